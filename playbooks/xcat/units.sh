# shellcheck disable=SC3043 # All shells of the nodes know `local`.
# Finds the units of DNS, DHCP and the console server under the names that they have on this node.

# xcat_units: the units of DNS and DHCP on this node, as lines `KIND UNIT STATE BOOT WHY`. KIND is dns, dhcp, or helper for what makedhcp
# starts beside the server. WHY is `listed` in `units`, `instead` of a listed one that the node lacks, or `besides`.
# shellcheck disable=SC2086,SC2116
xcat_units() {
  command -v systemctl >/dev/null 2>&1 || return 0
  asked=
  for u in $units; do
    case $u in
      named* | bind9*) asked="$asked $u named bind9" ;;
      *dhcp*) asked="$asked $u dhcpd isc-dhcp-server kea-dhcp4 kea-dhcp4-server dhcpd6 isc-dhcp-server6 kea-dhcp6 kea-dhcp6-server"
        asked="$asked kea-dhcp-ddns kea-dhcp-ddns-server kea-ctrl-agent" ;;
    esac
  done
  asked=$(_xcat_with_unit_file $asked)
  [ -n "$asked" ] || return 0
  shown=$(systemctl show -p Id,Names,LoadState,ActiveState,UnitFileState $asked) || return 126
  printf '%s\n\n' "$shown" | awk -F = -v units=" $(echo $units) " '
    NF { is[$1] = $2; next }
    is["LoadState"] == "loaded" && !(is["Id"] in seen) {
      seen[is["Id"]]; unit[++n] = is["Id"]; sub(/\.service$/, "", unit[n])
      kind[n] = unit[n] ~ /^(named|bind9)/ ? "dns" : unit[n] ~ /6|ddns|agent/ ? "helper" : "dhcp"
      state[n] = is["ActiveState"] " " (is["UnitFileState"] == "" ? "-" : is["UnitFileState"])
      m = split(is["Names"], name, " ")
      for (i = 1; i <= m; i++) {
        short = name[i]; sub(/\.service$/, "", short)
        if (index(units, " " short " ") || index(units, " " name[i] " ")) { listed[n]; covered[kind[n]] }
      }
    }
    { split("", is) }
    END { for (i = 1; i <= n; i++) print kind[i], unit[i], state[i], (i in listed ? "listed" : kind[i] == "helper" || kind[i] in covered ? "besides" : "instead") }'
}

# _xcat_with_unit_file UNIT...: prints those that have a file or run. systemd would search all its folders for each of the others.
_xcat_with_unit_file() {
  local unit file
  [ -d /run/systemd/units ] || { printf '%s\n' "$@"; return; }
  for unit; do
    unit=${unit%.service}
    for file in "/etc/systemd/system/$unit.service" /run/systemd/*/"$unit.service" "/run/systemd/units/invocation:$unit.service" \
      "/usr/local/lib/systemd/system/$unit.service" "/usr/lib/systemd/system/$unit.service" "/lib/systemd/system/$unit.service"; do
      case $unit in *[.@]*) ;; *) [ -e "$file" ] || [ -L "$file" ] || continue ;; esac
      echo "$unit"
      break
    done
  done
}

# xcat_others CONDITION: the units of xcat_units that `units` does not list and for which the awk condition holds, with commas; `none` if
# there are none
xcat_others() {
  present=$(xcat_units) || return 126
  printf '%s\n' "$present" | awk 'NF && $5 != "listed" && ('"$1"') { printf "%s%s", (n++ ? "," : ""), $2 } END { print (n ? "" : "none") }'
}

# xcat_others_running: prints the running units of DNS and DHCP that `units` does not list.
# shellcheck disable=SC2016
xcat_others_running() { xcat_others '$3 != "inactive" && $3 != "failed"'; }

# xcat_others_at_boot: prints the enabled units of DNS and DHCP that `units` does not list. systemd has no state of its own for an init
# script, as Debian's isc-dhcp-server is; `is-enabled` asks its links.
# shellcheck disable=SC2016
xcat_others_at_boot() {
  candidates=$(xcat_others '$4 ~ /^(enabled|generated)/') || return 126
  [ "$candidates" != none ] || { echo none; return; }
  enabled=$(for u in $(echo "$candidates" | tr , ' '); do
    if [ "$u" != none ] && systemctl is-enabled -q "$u" 2>/dev/null; then echo "$u"; fi
  done | paste -s -d , -)
  echo "${enabled:-none}"
}

# xcat_running_not_at_boot: xCAT's units that run, and that are disabled
xcat_running_not_at_boot() {
  others=$(xcat_others_running) || return 126
  for u in $units conserver goconserver $(echo "$others" | tr , ' '); do
    if runs "$u" && systemctl is-enabled "$u" 2>/dev/null | grep -qx disabled; then echo "$u"; fi
  done
}

# xcat_guard_files: the files of the boot guards, the drop-ins first
xcat_guard_files() {
  for of in xcat xcat-dhcp xcat-dns; do
    for file in /etc/systemd/system/*.d/"50-hawiz-guard-$of.conf" "/etc/systemd/system/hawiz-guard-$of.service" "/etc/hawiz/guard/$of"; do
      if [ -e "$file" ]; then echo "$file"; fi
    done
  done
}

# _xcat_guard_has_this_name: fails if the guard was installed with another site file. It would start nothing for this one.
_xcat_guard_has_this_name() {
  known=$(sed -n "s/^node='\(.*\)'\$/\1/p" /etc/hawiz/guard/xcat 2>/dev/null) || known=
  [ "${known:-$node}" = "$node" ] && return
  echo "it was set up as $known, and would keep the services down. In the site file, rename [nodes.$node] to [nodes.$known]" >&2
  return 1
}

# xcat_none FUNCTION: is its list empty?
xcat_none() { left=$("$1") || return 126; echo "$left"; [ "$left" = none ]; }

# xcat_stop_started UNIT...: stops those that did not run before the activation
xcat_stop_started() { for u in "$@"; do case $xcat_ran in *",$u,"*) ;; *) systemctl stop "$u" ;; esac; done; }

# xcat_unit UNIT: the units that do its work on this node, one a line, a running one first; nothing if the node has none
xcat_unit() {
  case $1 in named* | bind9*) of_kind=dns ;; *6* | *ddns*) of_kind= ;; *dhcp*) of_kind=dhcp ;; *) of_kind= ;; esac
  if [ -z "$of_kind" ] || ! command -v systemctl >/dev/null 2>&1; then xcat_installed "$1"; return; fi
  present=$(xcat_units) || return 126
  _xcat_of_kind "$of_kind" "$present"
}

# _xcat_of_kind KIND ROWS: the same from the output of xcat_units.
_xcat_of_kind() {
  printf '%s\n' "$2" | awk -v kind="$1" '$1 == kind { rank = 2 * ($3 != "active") + ($5 != "listed"); all[rank] = all[rank] $2 "\n" }
    END { printf "%s%s%s%s", all[0], all[1], all[2], all[3] }'
}

# xcat_installed UNIT...: those that the node has, one a line
xcat_installed() {
  for u in "$@"; do
    if command -v systemctl >/dev/null 2>&1; then
      if [ -n "$(_xcat_with_unit_file "$u")" ] && _host_unit_is "$u" LoadState loaded; then echo "$u"; fi
    elif [ -x "/etc/init.d/$u" ]; then echo "$u"; fi
  done
}

# runs UNIT: is it running? (for the two console servers, where which one runs is noted)
runs() {
  if command -v systemctl >/dev/null 2>&1; then [ -n "$(_xcat_with_unit_file "$1")" ] && _host_unit_runs "$1"
  elif command -v rc-service >/dev/null 2>&1; then rc-service "$1" status >/dev/null 2>&1
  else service "$1" status >/dev/null 2>&1; fi
}

# _xcat_has_server UNIT: whether it runs. A unit that systemd has made of an init script stays active after its dhcpd has died.
_xcat_has_server() {
  runs "$1" || { echo "$1 does not run"; return 1; }
  case $1 in isc-dhcp-server*) ;; *) return 0 ;; esac
  [ "$(_host_unit "$1" SubState 2>/dev/null)" != exited ] || [ -n "$(_host_processes dhcpd)" ] || { echo "$1 is active, but dhcpd has ended"; return 1; }
}

# _xcat_does_its_work UNIT: the same for the unit that stands for it on this node.
_xcat_does_its_work() {
  local kind='' rows found=''
  case $1 in named* | bind9*) kind=dns ;; *6* | *ddns*) ;; *dhcp*) kind=dhcp ;; esac
  if [ -n "$kind" ]; then
    rows=$(xcat_units) || return 126
    found=$(_xcat_of_kind "$kind" "$rows") found=${found%%"
"*}
    case $found:$rows in isc-dhcp-server*) ;; *"$kind $found active "*) return 0 ;; esac
  fi
  rows=$(_xcat_has_server "${found:-$1}") && return
  # shellcheck disable=SC2119
  if [ "$kind" = dns ] && _xcat_has_external_dns; then _node_skip "site.externaldns is set"; fi
  echo "$rows"
  return 1
}

# _xcat_last_console: prints the console server to start, or `none`, and where that is noted.
_xcat_last_console() {
  unit=$console why="asked for"
  if [ "$unit" = auto ]; then
    note=/etc/xcat/hawiz-console lock=/etc/xcat/console.lock
    if [ -f "$note" ] && ! [ "$lock" -nt "$note" ]; then
      why=$note
      read -r unit rest <"$note" || :
    elif [ -f "$lock" ]; then                             # xcatha.py keeps a line of `ps -ef` in it
      why=$lock
      read -r user pid parent c start tty time unit rest <"$lock" || :
      unit=${unit##*/}
    else
      unit=none why="nothing noted in /etc/xcat"
    fi
  fi
  case $unit in
    conserver | goconserver | none) echo "$unit ($why)" ;;
    *) echo "$why names no console server: $unit" >&2; exit 1 ;;
  esac
}

# _xcat_configure_console: both commands also start the server.
_xcat_configure_console() { case $console_unit in goconserver) makegocons ;; conserver) makeconservercf ;; esac; }

# _xcat_running_console: prints the console server that runs, or `none`.
_xcat_running_console() {
  for unit in goconserver conserver; do
    if runs "$unit"; then echo "$unit"; exit 0; fi
  done
  # A deactivation that broke off has stopped it already.
  if [ "$(xcat_noted state) $(xcat_noted by)" = "final $node" ] && [ -s /etc/xcat/hawiz-console ]; then cat /etc/xcat/hawiz-console; exit 0; fi
  echo none
}

# _xcat_units_before: prints the units that run before the activation, then the units of DNS, the web server and the clock, and that of
# a name server which runs beside an external one.
_xcat_units_before() {
  present=$(xcat_units)
  running=$(printf '%s\n' "$present" | awk '$3 == "active" { printf ",%s", $2 }')
  for u in conserver goconserver; do if runs "$u"; then running=$running,$u; fi; done
  dns=$(if [ -n "$present" ]; then _xcat_of_kind dns "$present"; else xcat_unit named; fi | head -n 1)
  web=$(xcat_installed httpd apache2 | head -n 1) time=$clock
  if [ "$clock" = ntpd ]; then
    clocks=$(xcat_installed ntpd chronyd chrony ntpsec ntp systemd-timesyncd)
    time=$(for u in $clocks; do if [ "$u" = ntpd ] || runs "$u"; then echo "$u"; fi; done; echo "$clocks")
    time=$(echo "${time:-ntpd}" | head -n 1)
  fi
  if xcat_serves; then running=serves$running; fi
  echo "$running, ${dns:-named} ${web:-none} $time $(if _xcat_keeps_other_dns; then echo "${dns:-none}"; else echo none; fi)"
}

# _xcat_stop_xcatd: stops xcatd, and the units of DNS and DHCP that did not run before the activation.
# shellcheck disable=SC2046
_xcat_stop_xcatd() {
  if command -v systemctl >/dev/null 2>&1; then systemctl stop xcatd; else service xcatd stop; fi
  # When xcatd starts, it starts the DHCP server too.
  xcat_stop_started $(xcat_units | awk '$3 != "inactive" { print $2 }')
}

# _xcat_others_guarded: fails if a unit of DNS or DHCP that `units` does not list has no boot guard.
_xcat_others_guarded() {
  others=$(xcat_others 1)
  for u in $(echo "$others" | tr , ' '); do
    case $u-$(_host_unit "$u" Requires) in
      none-* | *hawiz-guard-xcat*) ;;
      *) echo "$u has no boot guard. Run: hawiz run boot-guard --on $node" >&2; exit 1 ;;
    esac
  done
}

# _xcat_last_log: prints the state of the first unit that does not run, and the end of its log.
# shellcheck disable=SC2086
_xcat_last_log() {
  for unit in $(xcat_installed $units "$db"); do
    if runs "$unit"; then continue; fi
    echo "$unit is $(systemctl is-active "$unit"); the end of journalctl -u $unit:"
    journalctl -q -n 20 -o cat -u "$unit" | grep -aivE 'passw|secret' | tail -n 4
    break
  done | sed 's/^/note: /' >&2
}

# _xcat_has_other_dhcp: whether the node has a unit of DHCP that `units` does not list.
# shellcheck disable=SC2016
_xcat_has_other_dhcp() { found=$(xcat_others '$1 != "dns"'); [ "$found" != none ]; }

# _xcat_has_other_dns: whether the node has a unit of DNS that `units` does not list.
# shellcheck disable=SC2016
_xcat_has_other_dns() { found=$(xcat_others '$1 == "dns"'); [ "$found" != none ]; }

# _manager_parts: see node/managers.sh. With `address = "expect"`, another program may add the address.
_manager_parts() {
  manager_guard=xcat manager_units="$units $db" manager_folders=$shared
  [ "$address" = expect ] || manager_addresses="$vip $(printf '%s\n' "$more_vips" | cut -d ' ' -f 1)"
  [ "$shared_on" = all ] || manager_mount=$shared
}
