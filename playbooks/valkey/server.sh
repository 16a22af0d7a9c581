# Asks and starts the server. One that does not answer is down only if there is evidence.

# _kv_client ADDRESS COMMANDS [OPTION...]: prints what the server there answers at $port. If that is this node's TLS port, it uses
# this node's certificates.
_kv_client() {
  kv_host=$1 kv_input=$2
  shift 2
  if [ "$port" = "$kv_tls_port" ]; then
    set -- "$@" --tls ${kv_ca:+--cacert "$kv_ca"} ${kv_ca_dir:+--cacertdir "$kv_ca_dir"}
    if [ "$kv_wants_cert" != no ]; then set -- "$@" --cert "${kv_own_cert:-$kv_cert}" --key "${kv_own_key:-$kv_key}"; fi
  fi
  printf '%s\n' "$kv_input" | timeout "${kv_limit:-5}" "$kv_tool-cli" -h "$kv_host" -p "$port" "$@" 2>&1 || :
}

# _kv_port_fits: whether $port belongs to the server with this configuration. Another instance may have it.
_kv_port_fits() {
  case $port in "$kv_plain_port" | "$kv_tls_port") return 0 ;; esac
  # Its command line may name the port.
  kv_x=$(_kv_client "$kv_here" "${kv_login}INFO server" | tr -d '\r' | sed -n 's/^config_file://p')
  if [ "$kv_x" -ef "$kv_conf" ]; then return 0; fi
  case $(_kv_unit_options) in *" --port $port "*) return 0 ;; esac
  kv_x="port $kv_plain_port"
  if [ "$kv_tls_port" != 0 ]; then kv_x="$kv_x and TLS port $kv_tls_port"; fi
  echo "$kv_conf on $node has $kv_x, but the input \`port\` is $port. Correct \`port\` or \`conf\` in the site file" >&2
  return 126
}

# kv_send ADDRESS COMMANDS: prints what the server there answers; 127.0.0.1 is this node's own. The password comes from this node's
# configuration, and all nodes share it.
kv_send() {
  _kv_load || return
  if [ "$1" = 127.0.0.1 ]; then
    _kv_port_fits || return
    set -- "$kv_here" "$2"
  fi
  _kv_client "$1" "$kv_login$2"
}

# kv_ask ADDRESS COMMANDS: the same without carriage returns.
kv_ask() {
  _kv_load || return
  kv_send "$@" | tr -d '\r'
}

# _kv_answer ADDRESS COMMANDS: the same without the answer to the login. An empty line follows an error.
_kv_answer() {
  _kv_load || return
  kv_ask "$@" | sed "${kv_login:+1 { /^OK\$/!N; d; \}}"
}

# kv_do COMMANDS [MORE]: at this node's own server. Each must answer OK. MORE follows at once, and kv_said has its answers.
kv_do() {
  _kv_load || return
  kv_said=$(kv_send 127.0.0.1 "$1${2:+$kv_nl$2}") || return
  kv_rest=$kv_said$kv_nl kv_sent=$1$kv_nl
  # A server without a password rejects the login, and obeys.
  if [ -n "$kv_login" ]; then
    case $kv_rest in OK* | "ERR AUTH"*) kv_rest=${kv_rest#*"$kv_nl"}; kv_rest=${kv_rest#"$kv_nl"} ;; esac
  fi
  while [ -n "$kv_sent" ]; do
    case $kv_rest in
      OK*) kv_rest=${kv_rest#*"$kv_nl"} kv_sent=${kv_sent#*"$kv_nl"} ;;     # also "OK Already connected to specified master"
      # The error about a disabled command quotes its arguments, which may be a password.
      *) kv_rest=${kv_rest%%"$kv_nl"*} kv_rest=${kv_rest%%, with args*}; printf '%s\n' "${kv_rest:-the server does not answer}" >&2; return 1 ;;
    esac
  done
}

# _kv_why ANSWER: prints why this is not the expected answer.
_kv_why() {
  case $1 in
    *NOAUTH* | *WRONGPASS*)
      echo "the server rejects the password of $kv_conf for the default user (ACL). To give all nodes the primary's present password: hawiz setup all" ;;
    '' | OK) echo "the server does not answer. If it hangs, end its process" ;;
    *) printf '%s\n' "$1" | sed '/^OK$/d; /^ERR AUTH/d; /^$/d; s/, with args.*//' | head -n 1 ;;
  esac
}

# kv_info [ADDRESS]: prints the server's INFO, all of one moment. If the server does not answer, the result is unknown.
# shellcheck disable=SC2120
kv_info() {
  _kv_load || return
  if [ $# = 0 ]; then _kv_port_fits || return; fi
  kv_text=$(kv_ask "${1:-127.0.0.1}" INFO)
  case $kv_text in
    *loading:*role:*) printf '%s\n' "$kv_text" ;;
    *) _kv_why "$kv_text" >&2; return 126 ;;
  esac
}

# _kv_settings [ADDRESS]: prints `name:value` for each setting of the running server, as INFO does for its fields.
_kv_settings() {
  _kv_answer "${1:-127.0.0.1}" 'CONFIG GET *' | awk '
    NR % 2 { name = $0; next }
    { print name ":" $0; if (name == "databases") whole = 1 }
    END { if (!whole) { print "CONFIG GET is disabled, or the server does not answer" | "cat >&2"; exit 126 } }'
}

# kv_runs: whether anything listens on the port. The kernel tells every user, without asking the server.
kv_runs() { _host_listens t "$port"; }

# _kv_addresses HOST: prints it, and the addresses that it stands for.
_kv_addresses() { echo "$1"; timeout 3 getent ahosts "$1" | cut -d ' ' -f 1; }

# _kv_exists PID: whether there is such a process, also of another user.
_kv_exists() { case $(kill -0 "$1" 2>&1) in *"o such process"*) return 1 ;; esac; }

# _kv_may_be_server PID: whether this is a server's process, or one that the login user cannot see. After a crash, any new process may get
# the number in the pid file, also one of this check. So a hidden one must exist before and after the look at it.
_kv_may_be_server() {
  case $1 in '' | 0 | *[!0-9]*) return 1 ;; esac
  _kv_exists "$1" || return 1
  case $(cat "/proc/$1/stat" 2>/dev/null) in
    *") "[ZX]" "* | *"-cli) "*) return 1 ;;
    *"("*redis*")"* | *"("*valkey*")"*) return 0 ;;
    ?*) return 1 ;;
  esac
  _kv_exists "$1"
}

# _kv_sign_of_life: prints why a server that has not answered may run. It prints nothing if the server is down.
_kv_sign_of_life() {
  # If the configuration was lost with its storage, the port and the unit still tell.
  if [ -n "$kv_unread" ] && { [ -z "$kv_unit" ] || [ ! -d /run/systemd/system ] || ! _kv_storage_has_failed; }; then
    echo "$kv_unread cannot be read"; return
  fi
  for kv_at in "$port" "$kv_plain_port" "$kv_tls_port"; do
    [ "$kv_at" != 0 ] || continue
    if (_host_listens t "$kv_at"); then echo "port $kv_at is open"; return; elif [ $? != 1 ]; then echo "its ports are unknown"; return; fi
  done
  if [ -r "$kv_pidfile" ] && kv_x=$(cat "$kv_pidfile") && _kv_may_be_server "$kv_x"; then echo "its process $kv_x exists"; return; fi
  if [ -n "$kv_unit" ] && [ -d /run/systemd/system ]; then
    kv_x=$(_host_unit "$kv_unit" MainPID) || kv_x=unknown
    if [ "$kv_x" != 0 ]; then echo "its unit $kv_unit has MainPID=$kv_x"; fi
    return
  fi
  if [ -r "$kv_pidfile" ] || { [ ! -e "$kv_pidfile" ] && [ -x "${kv_pidfile%/*}" ]; }; then return; fi
  # Neither a unit nor a file names the process. A server works in its data folder.
  if [ ! -e /proc/1/stat ]; then echo "the processes of other users are hidden"; return; fi
  kv_folder=$(kv_set dir .)
  _host_processes '(redis|valkey).*server.*' | while read -r kv_x; do
    if ! _kv_may_be_server "$kv_x" || grep -qsF '[sentinel]' "/proc/$kv_x/cmdline"; then continue; fi
    case $kv_folder in /*) if [ -e "/proc/$kv_x/cwd" ] && ! [ "/proc/$kv_x/cwd" -ef "$kv_folder" ]; then continue; fi ;; esac
    echo "the process $kv_x may be this server"
    break
  done
}

# kv_role: prints primary, standby or down, and sets kv_now to it. It runs during the outage, so it starts few processes.
kv_role() {
  _kv_load || return
  kv_text=$(kv_send 127.0.0.1 "INFO replication") || return 126
  case $kv_text in
    *role:master*) kv_now=primary ;;
    *role:slave* | *role:replica*) kv_now=standby ;;
    *)
      kv_x=$(_kv_sign_of_life) || kv_x="a check has failed"
      if [ -n "$kv_x" ]; then
        printf '%s\n' "the server on $node may run ($kv_x): $(_kv_why "$kv_text")" >&2
        return 126
      fi
      kv_now=down ;;
  esac
  echo "$kv_now"
}

# kv_is ROLE: whether the server has this role. Prints its role.
kv_is() {
  kv_role || return 126
  [ "$kv_now" = "$1" ]
}

# _kv_takes_writes: whether a client can write here. Prints the role.
_kv_takes_writes() {
  kv_role || return 126
  case $kv_now/$kv_text in
    primary/*) ;;
    down/* | *_read_only:1*) return 1 ;;
    *_read_only:0*) echo "this standby takes writes. On $node: CONFIG SET replica-read-only yes, and the same in $kv_conf" >&2 ;;
    *) echo "the server does not report whether it is read-only" >&2; return 126 ;;
  esac
}

# kv_start: starts the server. The boot guard allows it, because hawiz has proved that no other node is the primary.
kv_start() {
  _kv_load && _kv_port_fits || return
  kv_done=0
  if [ -n "$kv_unit" ] && [ -d /run/systemd/system ]; then
    _guard_start "$kv_unit" || kv_done=$?
  elif [ "$(id -u)" = 0 ]; then
    # The configuration often belongs to root. The data belongs to the server's user.
    kv_x=$(stat -L -c %U "$(kv_set dir .)") || return
    if [ "$kv_x" = root ]; then kv_x=$(stat -L -c %U "$kv_conf"); fi
    runuser -u "$kv_x" -- "$kv_tool-server" "$kv_conf" --daemonize yes >/dev/null || kv_done=$?
  else
    "$kv_tool-server" "$kv_conf" --daemonize yes >/dev/null || kv_done=$?
  fi
  return "$kv_done"
}

# kv_loaded: waits until the server has read its data.
kv_loaded() {
  kv_end=$(($(date +%s) + 30))
  while :; do
    if kv_now=$(kv_info 2>/dev/null); then
      if [ "$(kv_value loading "$kv_now")" = 0 ]; then return 0; fi
      kv_end=$(($(date +%s) + 30))
    fi
    if _node_unit_has_failed "${kv_unit-}"; then echo "$kv_unit has failed. See $(_kv_log)" >&2; return 1; fi
    if [ "$(date +%s)" -ge "$kv_end" ]; then echo "the server does not answer. See $(_kv_log)" >&2; return 1; fi
    sleep 0.1
  done
}

# _guard_name: prints the name of the boot guard. A host may have several servers.
_guard_name() { if [ "$port" = 6379 ]; then echo valkey; else echo "valkey-$port"; fi; }

# _guard_is_possible: whether this node can have a boot guard.
_guard_is_possible() { [ -d /run/systemd/system ] && _kv_load && [ -n "$kv_unit" ]; }

# _guard_stop_command: prints what stops a service that has no unit.
_guard_stop_command() { :; }

# _kv_warn_of_missing_guard: for `setup`.
_kv_warn_of_missing_guard() {
  if [ -z "$kv_unit" ] && [ -d /run/systemd/system ]; then
    echo "warning: $node has no boot guard, because the site file names no unit: vars = { unit = \"...\" }" >&2
  elif [ ! -d /run/systemd/system ]; then
    echo "warning: $node has no boot guard without systemd. A primary that you start after a crash may empty its standbys: use hawiz activate --on $node" >&2
  fi
}

# _node_needed_programs: see node/packages.sh.
_node_needed_programs() { echo runuser; }

# _node_ports: see node/firewall.sh.
_node_ports() { echo "$port:replication"; _node_ssh_port; }
