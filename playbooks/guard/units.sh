# Which units of a service start at boot, with the boot guard and after its removal.

# _guard_can_disable UNIT: a generator enables its units again at each reload. Only the boot guard keeps these down.
_guard_can_disable() {
  [ "$(systemctl is-enabled "$1" 2>/dev/null)" = enabled-runtime ] || return 0
  for guard_link in /run/systemd/generator*/*/"$1" /run/systemd/generator*/*/"$1.service"; do
    [ ! -L "$guard_link" ] || return 1
  done
}

# _guard_can_enable UNIT: other units, such as static ones, are started by what needs them.
_guard_can_enable() {
  case $(systemctl is-enabled "$1" 2>/dev/null | tail -n 1) in enabled | disabled) ;; *) return 1 ;; esac
}

# _guard_is_pulled_in UNIT: whether another unit may start it, although it is not enabled.
_guard_is_pulled_in() {
  systemctl show -p WantedBy -p RequiredBy -p TriggeredBy "$1" | cut -d = -f 2- | tr ' ' '\n' | grep . | while read -r guard_other; do
    printf '%s\n' "$units" | grep -qxF -e "$guard_other" -e "${guard_other%.service}" && continue
    case $guard_other in *.target) _guard_can_enable "$1" && continue ;; esac
    echo "$guard_other"
  done | grep .
}

# _guard_block_file UNIT: prints the path of the drop-in that keeps it down without hawiz.
_guard_block_file() { echo "/etc/systemd/system/$(_host_unit "$1" Id).d/standby.conf"; }

# _guard_block UNIT: writes that drop-in.
_guard_block() {
  guard_file=$(_guard_block_file "$1")
  (umask 022 && mkdir -p "${guard_file%/*}" &&
    printf '%s\n' "# Another node has the data of $name. Remove this file to let the unit start here." '[Unit]' \
      'ConditionPathExists=!/' | _disk_write "$guard_file")
  systemctl daemon-reload
  echo "note: $guard_file stays on $node, and keeps $1 down" >&2
}
