# Finds the role of this node's server, and starts and stops it.

# there ADDRESS [TEXT]: at the server there, as the user that replicates. A certificate need name only the virtual IP, if there is one.
# The boot guard has no `vip`, and checks no name.
there() {
  my_trust=--skip-ssl-verify-server-cert
  case ${vip-unset} in '' | "$1") my_trust= ;; esac
  mariadb "--defaults-file=$node_login" -h "$1" -P "$port" $my_trust "--connect-timeout=${my_patience-5}" -NB ${2+-e "$2"} || return 126
}

# _my_text TEXT: prints it as a string of SQL, for sql_mode = ''.
_my_text() { _my_quote "$1" && printf '%s\n' "$my_quoted"; }

# _my_quote TEXT: sets my_quoted to that string.
_my_quote() {
  case $1 in *[\\\']*) set -- "$(printf '%s\n' "$1" | sed "s/[\\\\']/\\\\&/g")" ;; esac
  my_quoted="'$1'"
}

# _my_status NAME: prints this status variable as an expression of SQL.
_my_status() { echo "(select variable_value from information_schema.global_status where variable_name = '$1')"; }

# _my_has_unit: does systemd start the server?
_my_has_unit() { [ -n "$my_unit" ] && [ -d /run/systemd/system ]; }

# _my_has_no_socket_unit: fails if systemd listens for the server. It would keep the port open, and each query would start a stopped server.
_my_has_no_socket_unit() {
  _my_has_unit || return 0
  my_sockets=
  for my_one in $(_host_unit "$my_unit" TriggeredBy); do
    case $my_one in *.socket) if _host_unit_runs "$my_one"; then my_sockets="$my_sockets $my_one"; fi ;; esac
  done
  [ -n "$my_sockets" ] || return 0
  echo "MariaDB on $node uses socket activation, so hawiz cannot stop it or tell that it is down. Run there: systemctl disable --now$my_sockets"
  return 1
}

# _my_process: does a server work in my_data? Unknown if there is one that may. Sets my_pid.
_my_process() {
  my_doubt=
  my_x=$(_host_processes 'mariadbd|mysqld') || return
  for my_pid in $my_x; do
    my_at=/proc/$my_pid
    if [ "$my_at/cwd" -ef "$my_data" ]; then return 0; fi
    # One that has ended has no network; one in another network belongs to a container.
    [ "$my_at/net/dev" -ef /proc/self/net/dev ] || continue
    if [ ! -e "$my_at/cwd" ] || [ ! -d "$my_data/mysql" ]; then my_doubt=$my_pid; fi
  done
  [ -n "$my_doubt" ] || return 1
  echo "process $my_doubt on $node is a MariaDB server, and hawiz cannot see whether it uses $my_data" >&2
  return 126
}

# _my_is_held_by_guard: whether the unit waits for its boot guard, or for its next attempt. That guard sees the lock of a run.
_my_is_held_by_guard() {
  case $(systemctl show -p SubState -p ExecStartPre "$my_unit" | sort) in
    */etc/hawiz/guard/*" before-start "*SubState=auto-restart*) ;;
    *) grep -qszx before-start "/proc/$(_host_unit "$my_unit" ControlPID)/cmdline" ;;
  esac
}

# my_runs: is the server running? No only with evidence: there is no process and no open port, and its unit does not start it.
my_runs() {
  my_find_data || return
  if my_refusal=$(_my_rows "do 0" 2>&1); then return 0; fi
  if _my_process; then return 0; elif [ $? != 1 ]; then return 126; fi
  case $my_refusal in
    *"ERROR 200"[23]*"(2)"* | *"ERROR 200"[23]*"(111)"* | *"ERROR 200"[23]*"(115)"*) ;;        # no socket, or nobody behind it
    *"ERROR 2002"*"(5)"*) ;;                                                                    # the socket is on a failed volume
    *) printf '%s\n' "$my_refusal" >&2; return 126 ;;
  esac
  my_x=$(my_option port) || return 126
  for my_at in "$port" $my_x; do
    if _host_listens t "$my_at"; then echo "a server listens on port $my_at of $node, but not at the configured socket" >&2; return 126; fi
  done
  my_x=
  if _my_has_unit; then my_x=$(_host_unit "$my_unit" ActiveState) || return; fi
  case $my_x in
    inactive | failed) return 1 ;;
    ?*)
      # Between two attempts. A standby does no harm if the next one succeeds.
      if [ "$my_x" = activating ] && _my_keeps_role standby 2>/dev/null; then return 1; fi
      if _my_is_held_by_guard; then return 1; fi
      echo "MariaDB of $node does not answer, but its unit is $my_x. If it cannot start: systemctl stop $my_unit" >&2
      return 126 ;;
  esac
  [ -r /proc/1/comm ] || { echo "this user cannot see the processes of $node. Let hawiz become root there" >&2; return 126; }
  return 1
}

# my_role: prints primary (it takes writes), standby or down. Any other answer is unknown.
my_role() { _my_read_role && echo "$my_now"; }

# _my_read_role: sets my_now to that word. With the shared client, that needs no process.
_my_read_role() {
  # Only MariaDB reads such a comment.
  set -- "select if(0 /*M! + 1 */, if(@@global.read_only in ('0', 'OFF'), 'primary', 'standby'), 'mysql'), substring_index(user(), '@', -1)"
  if { _my_shared_rows "$1" && my_now=${node_answer%?}; } || my_now=$(_my_rows "$1" 2>&1); then
    case $my_now in mysql[[:space:]]*) _my_refuse_mysql; return 126 ;; esac
    case ${my_now#???????[[:space:]]} in
      localhost | 127.0.0.1 | ::1) case $my_now in primary* | standby*) my_now=${my_now%%[[:space:]]*}; return 0 ;; esac ;;
    esac
    printf '%s\n' "the client on $node must log in through the socket and print plain results. Its output: $my_now" >&2
    return 126
  fi
  set -- "$my_now"
  (my_runs) || { [ $? = 1 ] || return 126; my_now=down; return 0; }
  printf '%s\n' "MariaDB runs on $node, but did not answer" "$1" >&2
  (_my_how_to_leave) >&2
  return 126
}

# _my_how_to_leave: prints how to end a server whose storage has failed. While it runs, it may still acknowledge writes.
_my_how_to_leave() {
  if _my_has_storage 2>/dev/null || [ $? != 1 ]; then return 0; fi
  if _my_has_unit; then my_x="systemctl kill -s KILL $my_unit; systemctl stop $my_unit"; elif _my_process; then my_x="kill -KILL $my_pid"; else return 0; fi
  echo "The storage of $node has failed, so its server must end first. If it does not, fence $node or power it off. On $node: $my_x"
}

# my_is ROLE: prints the role, and tells whether it is this one.
my_is() {
  _my_read_role || return 126
  echo "$my_now"
  [ "$my_now" = "$1" ]
}

# _my_is_down: like `my_is down`, but silent. It ends the script if that is unknown.
_my_is_down() {
  _my_read_role || exit 126
  [ "$my_now" = down ]
}

# my_start: the boot guard allows this start, because the node is a standby or no other node is the primary.
my_start() {
  my_find || return
  my_done=0
  if _my_has_unit; then
    _guard_start "$my_unit" || my_done=$?
  else
    if [ "$(id -u)" = 0 ] && [ -z "$(my_option user)" ]; then set -- --user=mysql; else set --; fi
    setsid "$my_server" ${node_defaults:+"--defaults-file=$node_defaults"} "$@" </dev/null >/dev/null 2>&1 &
    my_x=$!
    until my_said=$(sql "select 1" 2>&1); do
      case $my_said in *"ERROR 1045"* | *"ERROR 1698"*) printf '%s\n' "$my_said" >&2; return 1 ;; esac
      if ! kill -0 "$my_x" 2>/dev/null; then echo "MariaDB ended. Its log has the reason" >&2; return 1; fi
      sleep 0.1
    done
  fi
  return "$my_done"
}

# my_stop: ends when each connected standby has been sent everything. Changed pages are written before, so that the stop is short.
my_stop() {
  my_runs || { [ $? = 1 ]; return; }
  _my_has_no_socket_unit >&2 || return
  my_pages=$(sql "select @@innodb_max_dirty_pages_pct") || return
  sql "set global innodb_max_dirty_pages_pct = 0" || return
  my_end=$(($(date +%s) + 30))
  while my_x=$(sql "select $(_my_status innodb_buffer_pool_pages_dirty) > 500") && [ "$my_x" = 1 ] && [ "$(date +%s)" -lt "$my_end" ]; do
    sleep 0.2
  done
  my_forget_the_dead
  sql "shutdown wait for all slaves" || { sql "set global innodb_max_dirty_pages_pct = $my_pages"; return 1; }
  # The unit's own stop would not wait for the standbys.
  while _my_process 2>/dev/null || _host_listens t "$port"; do sleep 0.05; done
  if _my_has_unit; then systemctl stop "$my_unit" || return; fi
  until my_runs 2>/dev/null; [ $? = 1 ]; do sleep 0.05; done
}

# my_forget_the_dead: a shutdown would wait a minute for standbys whose host does not answer.
my_forget_the_dead() {
  sql "select id, left(host, length(host) - length(substring_index(host, ':', -1)) - 1) from information_schema.processlist
    where command like 'Binlog Dump%'" |
    while read -r my_id my_host; do
      _my_answers "$my_host" "$port" || [ $? = 1 ] || sql "kill $my_id" </dev/null || :
    done
}

# _my_answers HOST PORT [SECONDS]: does a server answer there, if only with a refusal? Exit code 1: the port is closed. 2: the host is silent.
_my_answers() {
  case $(timeout 3 mariadb --no-defaults --skip-ssl -h "$1" -P "$2" -u "$repl_user" --protocol=tcp "--connect-timeout=${3-2}" -e "" 2>&1 </dev/null || echo "($?)") in
    *"(101)"* | *"(110)"* | *"(113)"* | *"(124)"*) return 2 ;;
    *"ERROR 200"[235]*) return 1 ;;
  esac
}
