# Protects the site's own zone files and DHCP hosts from xCAT's commands, which delete more than they have written.

# _xcat_zone_folders: prints the folders in which BIND may have its zones.
# shellcheck disable=SC2046
_xcat_zone_folders() {
  sed -n 's/^[[:space:]]*directory[[:space:]]*"\([^"]*\)".*/\1/p' $(xcat_configs dns) /dev/null
  printf '%s\n' /var/named /var/lib/named /var/lib/bind
}

# _xcat_makedns: runs makedns -n, which deletes each file db.* in BIND's folder. Those of other zones than xCAT's get a second name
# meanwhile, and keep it if the run breaks off.
# shellcheck disable=SC2046
_xcat_makedns() {
  folders=$(_xcat_zone_folders)
  generated=$(awk '$1 == "zone" { has_key = 0 } /xcat_key|^\t\tkey / { has_key = 1 }
    has_key && $1 == "file" { gsub(/.*\/|[";]/, "", $2); print $2 }' $(xcat_configs dns) /dev/null)
  for folder in $folders; do
    for file in "$folder"/db.*; do
      name=${file##*/}
      if [ ! -f "$file" ] || printf '%s\n' "$generated" | grep -qxF "${name%.jnl}"; then continue; fi
      [ "$file" -ef "$folder/hawiz.$name" ] || { ln -f "$file" "$folder/hawiz.$name" && _disk_flush "$folder/"; } || return
    done
  done
  zone_code=0
  makedns -n || zone_code=$?
  for folder in $folders; do
    for kept in "$folder"/hawiz.db.*; do
      file=$folder/${kept##*/hawiz.}
      # A journal fits only the file that it was written for.
      case $kept in *.jnl) continue ;; esac
      if [ -f "$kept" ] && [ ! -e "$file" ]; then ln "$kept" "$file" && { [ ! -e "$kept.jnl" ] || ln "$kept.jnl" "$file.jnl"; } || return; fi
      if [ "$kept" -ef "$file" ]; then _disk_flush "$file" && rm -f "$kept" "$kept.jnl"; fi
    done
  done
  return "$zone_code"
}

# _xcat_warn_of_missing_zone_files: BIND would start without such a zone of `own_lines`.
_xcat_warn_of_missing_zone_files() {
  [ -n "${own_lines-}" ] && [ -r "$own_lines/named.conf" ] || return 0
  sed 's|//.*||; s/#.*//' "$own_lines/named.conf" | tr -s '{};" \t' '\n' | awk '
    $0 == "zone" { file = is_primary = "" }
    last == "type" { is_primary = /^(master|primary)$/ }
    last == "file" { file = $0 }
    is_primary && file != "" { print file; file = "" }
    { last = $0 }' | while read -r file; do
    for folder in '' $(_xcat_zone_folders); do if [ -e "$folder/$file" ]; then continue 2; fi; done
    echo "warning: $node lacks the zone file $file, which $own_lines/named.conf names. Keep that file in $own_lines too, and write its" \
      "full path there: file \"$own_lines/${file##*/}\";" >&2
  done
}

# _xcat_add_dhcp_hosts: runs makedhcp -a. If xCAT 2.18 declares the nodes in dhcpd.conf, it also drops all lines after the first
# declaration, so these are put back. They wait in a file, because the run may break off.
_xcat_add_dhcp_hosts() {
  for config in $(xcat_configs dhcp); do
    lines=$(sed -e '1,/^#xCAT host declaration .* start$/d' -e '/^# hawiz: begin of /,/^# hawiz: end of /d' "$config" |
      awk '!is_outside { is_outside = /#xCAT host declaration .* end$/; next } /^#xCAT host declaration .* start$/ { is_outside = 0; next } NF')
    [ -z "$lines" ] || printf '%s\n' "$lines" | (umask 077 && _disk_write "$config.hawiz-tail") || return
  done
  code=0
  makedhcp -a || code=$?
  for config in $(xcat_configs dhcp); do
    [ -e "$config.hawiz-tail" ] || continue
    if ! (own_lines='' && _xcat_has_extra_lines "$config.hawiz-tail" "$config"); then rm "$config.hawiz-tail"; continue; fi
    cp -p "$config" "$config.hawiz-plain"
    _disk_write_from "$config" cat "$config" "$config.hawiz-tail"
    if _xcat_accepts_configs "$config" >/dev/null 2>&1; then
      rm "$config.hawiz-tail"
      systemctl try-restart "$dhcp_unit" || code=1
    else
      _disk_overwrite "$config" "$config.hawiz-plain"
      kept=$config.hawiz-$(date -u +%Y%m%d-%H%M%S)
      mv "$config.hawiz-tail" "$kept"
      echo "warning: makedhcp -a has dropped lines of $config that no longer fit there. They are in $kept" >&2
    fi
    rm "$config.hawiz-plain"
  done
  return "$code"
}
