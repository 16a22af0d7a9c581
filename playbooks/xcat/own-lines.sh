# Adds the site's lines to the files that xCAT writes anew. The folder `own_lines` has them in files of the same names.

# _xcat_with_own_lines FILE: prints it with the present lines at its end, but before the nodes. `makedhcp NODE` drops what follows those.
_xcat_with_own_lines() {
  sed -e '/^# hawiz: begin of /,/^# hawiz: end of /d' -e '/^#xCAT host declaration .* start$/,$d' "$1" || return
  [ ! -s "$own_lines/${1##*/}" ] || printf '%s\n' "# hawiz: begin of $own_lines/${1##*/}" "$(cat "$own_lines/${1##*/}")" "# hawiz: end of these lines"
  sed -n -e '/^# hawiz: begin of /,/^# hawiz: end of /d' -e '/^#xCAT host declaration .* start$/,$p' "$1"
}

# _xcat_outdated_configs dns|dhcp: prints the files that lack them.
_xcat_outdated_configs() {
  for config in $(xcat_configs "$1"); do
    case $config in */kea/*) continue ;; esac
    [ "$(_xcat_with_own_lines "$config")" = "$(cat "$config")" ] || echo "$config"
  done
}

# _xcat_has_own_lines: whether no file lacks them.
_xcat_has_own_lines() { [ -z "$(_xcat_outdated_configs dns; _xcat_outdated_configs dhcp)" ]; }

# _xcat_add_own_lines: a server that does not start with them gets its former files back.
_xcat_add_own_lines() {
  code=0
  for server in "dns $dns_unit" "dhcp $dhcp_unit"; do
    outdated=$(_xcat_outdated_configs "${server% *}")
    [ -n "$outdated" ] || continue
    for config in $outdated; do
      cp -p "$config" "$config.hawiz-plain"
      _disk_write_from "$config" _xcat_with_own_lines "$config"
    done
    if ! _xcat_accepts_configs "$outdated" >&2 || ! systemctl restart "${server#* }"; then
      echo "${server#* } does not accept the lines in $own_lines, and runs without them" >&2
      for config in $outdated; do _disk_overwrite "$config" "$config.hawiz-plain"; done
      systemctl start "${server#* }" || :
      code=1
    fi
    for config in $outdated; do rm "$config.hawiz-plain"; done
  done
  return "$code"
}

# _xcat_accepts_configs FILES: asks the server's own check, if the node has it.
_xcat_accepts_configs() {
  for config in $1; do
    case $config in */named.conf) set -- named-checkconf ;; *6.conf) set -- dhcpd -6 -t -cf ;; *) set -- dhcpd -t -cf ;; esac
    ! command -v "$1" >/dev/null || "$@" "$config" || return
  done
}

# _xcat_serves_own_lines: fails if the active node has lost some, as by a `makedhcp -n` of the operator.
_xcat_serves_own_lines() {
  xcat_serves || _node_skip "$node is not active"
  for config in $(xcat_configs dns; xcat_configs dhcp); do
    own=$own_lines/${config##*/}
    if [ -s "$own" ] && own_lines='' _xcat_has_extra_lines "$own" "$config"; then echo "$config lacks lines of $own"; return 1; fi
  done
}

# _xcat_foreign_lines FILE: prints what xCAT cannot have written from its tables, and `own_lines` does not bring back: the zones without
# its key, the hosts without its comment, and the options and statements that its code for DHCP does not know.
_xcat_foreign_lines() {
  own=${1%.hawiz-*}
  own=${own_lines:+$own_lines/${own##*/}}
  [ -s "$own" ] || own=/dev/null
  code_of_dhcp=$(find "$XCATROOT/lib/perl/xCAT_plugin/dhcp.pm" "$XCATROOT/lib/perl/xCAT/DHCP" -name '*.pm' 2>/dev/null) || :
  # shellcheck disable=SC2086 # Paths without blanks.
  sed '/^# hawiz: begin of /,/^# hawiz: end of /d' "$1" | awk -v "file=${1##*/}" '
    function found(what) { if (!seen[what]++ && part == "file") print what }
    part == "code" { for (i = split($0, words, /[^-_.A-Za-z0-9]+/); i; i--) known[words[i]]; has_code = 1; next }
    /^#xCAT host declaration .* start$/, /#xCAT host declaration .* end$/ { next }
    $1 == "host" { sub(/[{].*/, "", $2); found("host " $2); is_in_host = 1 }
    $1 == "option" && !($2 in known) { found("option " $2) }
    has_code && file ~ /^dhcpd/ && !is_in_host && $1 ~ /^[a-z][-a-z]*;?$/ && /;/ {
      split($0, words, /[ \t;]+/); i = words[1] == "" ? 2 : 1
      if (!(words[i] in known)) found(words[i])
      else if (words[i] ~ /^(allow|deny|ignore)$/ && !(words[i + 1] in known)) found(words[i] " " words[i + 1])
    }
    /[}]/ { is_in_host = 0 }
    $1 == "zone" && $2 ~ /^"/ { zone = $2 }
    /xcat_key|^\t\tkey |type[ \t]+hint/ { zone = "" }
    { depth += gsub(/[{]/, "{") - gsub(/[}]/, "}") }
    zone != "" && !depth && /[}]/ { found("zone " zone); zone = "" }' part=code $code_of_dhcp part=own "$own" part=file - |
    head -n 5 | paste -s -d '|' - | sed 's/|/ | /g'
}

# _xcat_foreign_values FILE: on the active node, prints the statements for ISC's dhcpd with a number or an address that makedhcp would not
# write. It takes such values as they are from the tables, the host's addresses or its code.
_xcat_foreign_values() {
  [ "${1##*/}" = dhcpd.conf ] && xcat_serves && tables=$(xcat_read site network 2>/dev/null) || return 0
  { printf '%s\n' "$tables" 43200 600; ip -o -4 addr; [ ! -s "${own_lines:+$own_lines/dhcpd.conf}" ] || cat "$own_lines/dhcpd.conf"; } | awk '
    !is_file { for (i = split($0, words, /[^.A-Za-z0-9]+/); i; i--) known[words[i]]; if (/ dynamicrange=.*\//) computes_range = 1; next }
    /^#xCAT host declaration .* start$/, /#xCAT host declaration .* end$/ { next }
    /^# hawiz: begin of /, /^# hawiz: end of / { next }
    { sub(/#.*/, ""); $1 = $1 }
    /^(option (routers|(log|ntp|domain-name)-servers|interface-mtu)|next-server|[a-z]+-lease-time) / || /^range / && !computes_range {
      for (i = split($0, words, /[ ,;]+/); i; i--) if (words[i] ~ /^[0-9.]+$/ && !(words[i] in known) && !seen[$0]++) print
    }' - is_file=1 "$1" | head -n 5 | paste -s -d '|' - | sed 's/|/ | /g'
}
