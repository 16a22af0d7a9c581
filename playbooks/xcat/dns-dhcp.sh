# The configuration of DNS and DHCP, which makedns -n and makedhcp -n write anew. units.sh finds their units.

# xcat_configs dns|dhcp: its files on this node
xcat_configs() {
  case $1 in
    dns) set -- /etc/named.conf /etc/bind/named.conf ;;
    *) set -- /etc/dhcp/dhcpd.conf /etc/dhcpd.conf /etc/dhcp/dhcpd6.conf /etc/kea/kea-dhcp4.conf /etc/kea/kea-dhcp6.conf ;;
  esac
  for config in "$@"; do if [ -f "$config" ]; then echo "$config"; fi; done
}

# _xcat_has_extra_lines FILE OTHER: whether FILE has lines that OTHER lacks. Comments, brackets, xCAT's keys and its host declarations do not
# count, nor the lines that `own_lines` brings back.
_xcat_has_extra_lines() {
  returning=${own_lines:+$own_lines/$(basename "${1%.hawiz-before}")}
  [ -s "$returning" ] || returning=/dev/null
  awk '{ gsub(/^[ \t]+|[ \t]+$/, "") } other { has[$0]; next } /^#xCAT host declaration .* start$/, /#xCAT host declaration .* end$/ { next }
    /^# hawiz: begin of /, /^# hawiz: end of / { next }
    /^(#|\/\/)|^[][{};,]*$|secret/ || $0 in has { next }
    { found = 1 }
    END { exit !found }' other=1 "$2" "$returning" other=0 "$1"
}

# xcat_name_own_lines: names what a rebuild may drop.
xcat_name_own_lines() {
  _xcat_warn_of_missing_zone_files
  if xcat_serves; then return 0; fi
  added=''
  for config in $(xcat_configs dns; xcat_configs dhcp); do
    _xcat_is_packaged "$config" && lines='' || lines=$(_xcat_foreign_lines "$config")
    added=$added${lines:+"$config has: $lines. "}
  done
  [ -z "$added" ] || echo "warning: xCAT regenerates these files on $node, which drops manual edits; hawiz keeps copies. $added" >&2
}

# xcat_rebuild dns|dhcp COMMAND...: runs the command. A file that loses lines by it is kept for good.
xcat_rebuild() {
  of_kind=$1 code=0
  shift
  for config in $(xcat_configs "$of_kind"); do
    # After a run that broke off, the file itself may be half written.
    [ ! -e "$config.hawiz-open" ] || continue
    cp -p "$config" "$config.hawiz-before"
    _disk_flush "$config.hawiz-before"
    : >"$config.hawiz-open"
    _disk_flush "$config.hawiz-open"
  done
  "$@" || code=$?
  for config in $(xcat_configs "$of_kind"); do
    [ -e "$config.hawiz-open" ] || continue
    if _xcat_has_extra_lines "$config.hawiz-before" "$config"; then
      kept=$config.hawiz-$(date -u +%Y%m%d-%H%M%S)
      cp -p "$config.hawiz-before" "$kept"
      _disk_flush "$kept"
      lines=$(_xcat_foreign_lines "$kept")
      [ -z "$lines" ] || echo "note: $config no longer has: $lines. Its former text is in $kept" >&2
    fi
    _disk_flush "$config"
    rm "$config.hawiz-open"
  done
  return "$code"
}

# xcat_unbuild dns|dhcp: puts the files back as they were before xcat_rebuild
xcat_unbuild() {
  for config in $(xcat_configs "$1"); do
    if [ -e "$config.hawiz-before" ]; then _disk_overwrite "$config" "$config.hawiz-before"; fi
  done
}

# _xcat_has_renewed_dhcp: fails until makedhcp has run since the last active node's note. xcatd starts the server with its previous
# configuration, which lacks the nodes that were defined meanwhile.
_xcat_has_renewed_dhcp() {
  [ -n "$(xcat_noted domain)" ] || return 0
  for config in $(xcat_configs dhcp); do
    [ -z "$(find "$config" -newer /etc/xcat/hawiz-tables)" ] || return 0
  done
  echo "DHCP has the configuration from before $(xcat_noted by) was active"
  return 1
}

# xcat_needs_rebuild UNIT: a server that has served clients before the activation keeps its configuration
xcat_needs_rebuild() { case $xcat_ran in serves*",$1,"*) echo "$1 serves clients already"; return 1 ;; esac; }

# _xcat_dhcp_unit: prints the unit of the DHCP server that xCAT uses: ISC's dhcpd or Kea.
# shellcheck disable=SC2018,SC2019
_xcat_dhcp_unit() {
  backend=$(xcat_site dhcpbackend)
  backend=$(echo "${backend%%[!a-zA-Z]*}" | tr A-Z a-z)
  if [ "${backend:-auto}" = auto ]; then                  # xCAT before 2.18 has no such module, and only ISC's dhcpd
    backend=$(perl -I"$XCATROOT/lib/perl" -MxCAT::DHCP::Backend -e 'print xCAT::DHCP::Backend->default_backend' 2>/dev/null) || backend=
  fi
  servers=$(xcat_unit dhcpd)
  case $backend in kea) chosen=$(echo "$servers" | grep kea) ;; isc) chosen=$(echo "$servers" | grep -v kea) ;; *) chosen=$servers ;; esac || :
  chosen=${chosen:-$(echo "$units" | grep dhcp || echo dhcpd)}
  echo "$chosen" | head -n 1
}

# _xcat_lists_dns: whether `units` has a name server.
_xcat_lists_dns() { printf '%s\n' "$units" | grep -qE '^(named|bind9)'; }

# _xcat_has_external_dns: whether site.externaldns is set. Until xcatd runs here, the note of the last active node tells.
# shellcheck disable=SC2120
_xcat_has_external_dns() {
  if [ "${1-}" != noted ] && runs xcatd && external=$(xcat_site externaldns 2>/dev/null); then _xcat_is_set "$external"; return; fi
  [ -n "$(xcat_noted external-dns)" ]
}

# _xcat_is_set VALUE: as xCAT reads site.externaldns.
_xcat_is_set() { [ "${1:-0}" != 0 ]; }

# _xcat_serves_dns [noted]: whether the active node is the name server of xCAT's zones.
# shellcheck disable=SC2120
_xcat_serves_dns() {
  _xcat_lists_dns || { echo "units has no name server"; return 1; }
  ! _xcat_has_external_dns "$@" || { echo "site.externaldns is set"; return 1; }
}

# _xcat_keeps_other_dns: whether the last active node ran a name server beside the external one, for example as a cache.
_xcat_keeps_other_dns() { _xcat_lists_dns && [ "$(xcat_noted external-dns)" = beside ]; }

# _xcat_needs_makedns: whether DNS is to be configured. That needs a domain, and the long name of the virtual IP.
# shellcheck disable=SC2119
_xcat_needs_makedns() {
  _xcat_serves_dns || exit 1
  xcat_needs_rebuild "$dns_unit" || exit 1
  if [ "$site_domain" = none ]; then echo "xCAT's site table has no domain"; exit 1; fi
  names=$(names_of "$vip")
  for n in $names; do if [ "$n" = "$vip_name.$site_domain" ]; then exit 0; fi; done
  echo "$vip does not have the name $vip_name.$site_domain"
  echo "note: DNS is not started. Add $vip_name.$site_domain to the line of $vip in /etc/hosts, then run makedns -n" >&2
  exit 1
}

# _xcat_undo_makedhcp: stops the units of DHCP that did not run before. After makedhcp -n, it also restores their configuration.
# shellcheck disable=SC2046
_xcat_undo_makedhcp() {
  xcat_stop_started "$dhcp_unit" $(xcat_units | awk '$1 != "dns" && $3 != "inactive" { print $2 }'); [ "$flag" = -a ] || xcat_unbuild dhcp
}
