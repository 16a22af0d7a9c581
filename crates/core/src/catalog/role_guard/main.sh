# shellcheck shell=sh disable=SC3043 # All shells of the nodes know `local`.

key_comment=hawiz-guard-$name

authorized_keys() {
  for peer in $peers; do
    ! select_login "${peer%%=*}" || echo "restrict,command=\"/bin/sh /etc/hawiz/guard/$name answer\" $key_type $public_key $key_comment"
  done
}

# with_keys COMMAND: `lines` are the keys of the other nodes, and `key_file` is where this node admits them.
with_keys() {
  lines=$(authorized_keys)
  select_login "$node" || return 0
  find_key_file
  "$1"
}

add_keys() { [ -z "$lines" ] || write_keys "$lines"; }
remove_keys() { [ -z "$(own_keys)" ] || write_keys ''; }
has_keys() { [ "$(own_keys)" = "$lines" ] || die "$key_file lacks the keys of the other nodes"; }

start_helpers() { start_keeper; start_watcher; }

is_installed() {
  with_keys has_keys
  ! needs_keeper || systemctl -q is-active "$keeper" || die "$keeper does not run"
  for unit in $units; do
    ! systemctl show -p NeedDaemonReload "$unit" | grep -q =yes || die "systemd has not loaded the boot guard for $unit"
    [ "$kind" = service ] || systemctl show -p ExecStartPre "$unit" | grep -qF "/etc/hawiz/guard/$name " ||
      die "a drop-in cancels the boot guard. See: systemctl cat $unit"
  done
}

# fits ADDRESS NODES ADDRESSES [UNITS]: was it set up with these values of the site file? ADDRESSES has lines NODE ADDRESS.
fits() {
  local known="$node" peer count=1 name_of_peer now
  [ "$1" = "$address" ] || die "it was set up for ${address:-no virtual IP}"
  for peer in $peers; do known="$known ${peer%%=*}" count=$((count + 1)); done
  for peer in $2; do
    case " $known " in *" $peer "*) count=$((count - 1)) ;; *) count=-1; break ;; esac
  done
  [ "$count" = 0 ] || die "it was set up for the nodes $(echo "$known" | tr ' ' '\n' | sort | paste -s -d ' ' -)"
  for peer in $peers; do
    now="
$3" name_of_peer=${peer%%=*}
    case $now in *"
$name_of_peer "*) now=${now#*"
$name_of_peer "} now=${now%%[[:space:]]*} ;; *) continue ;; esac
    [ "${now:-${peer#*=}}" = "${peer#*=}" ] || die "it was set up for another address of $name_of_peer"
  done
  [ "${4-$units}" = "$units" ] || die "it was set up for the units $(echo "$units" | paste -s -d ' ' -)"
}

case ${1-} in
  boot) start_helpers; boot ;;
  before-start) start_helpers; before_start; prepare_start ;;
  finish-start) script_start finish ;;
  keep-address) keep_address ;;
  watch) watch ;;
  watch-standby) script_watch ;;
  compare) compare_and_open ;;
  restart-watch) stop_helper "$watcher"; start_watcher ;;
  reach) if [ "${2-}" != lately ] || ! has_reached_lately; then reach; fi ;;
  release) release_lock; note_normal_stop ;;
  stopping) stopping ;;
  wait) wait_for_peers ;;
  answer) answer ;;
  why) explain ;;
  serves) serves ;;
  try) try_logins "$2" ;;
  fits) shift; fits "$@" ;;
  add-keys) with_keys add_keys; start_helpers ;;
  remove-keys) stop_helper "$keeper"; stop_helper "$watcher"; rm -f "$saved" "$run.starting" "$run.unstarted" "$run.position"; with_keys remove_keys && remove_other_keys ;;
  is-installed) is_installed ;;
  *) die "order for operators: why. systemd and hawiz give the others" ;;
esac
