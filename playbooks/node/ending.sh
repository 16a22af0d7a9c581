# Tells whether the processes of a stopped service have ended. A server may close its port first, and save its data afterwards.
# survivors.sh finds the holders of a port, and describes PORTS.

# _node_list_servers PORTS [ADDRESSES]: before the stop of a service without units. Prints one word, with `PID:START-TIME:SERVER,` for
# each server that listens on a port, and for its descendants in the same cgroup.
_node_list_servers() {
  surv_servers=$(_node_port_holders "$1" "${2-}" | cut -d ' ' -f 1)
  _node_process_table | surv_servers=$surv_servers awk '
    function cgroup(pid,  file, line, text) {
      file = "/proc/" pid "/cgroup"
      while ((getline line <file) > 0) text = text line
      close(file)
      return text
    }
    BEGIN { for (n = split(ENVIRON["surv_servers"], ids); n > 0; n--) servers[ids[n]] }
    { parent[$1] = $2; start[$1] = $3 }
    END {
      for (pid in start) {
        for (up = pid; (up in parent) && !(up in servers); ) up = parent[up]
        if (up + 0 > 1 && (up in parent) && cgroup(up) == cgroup(pid)) printf "%s:%s:%s,", pid, start[pid], up
      }
      print "-"
    }'
}

# _node_process_table: prints `PID PARENT START-TIME` for each process that has not ended.
_node_process_table() {
  { cat /proc/[0-9]*/stat 2>/dev/null || :; } | awk '{ pid = $1; sub(/.*\) /, "") } NF > 19 && $1 != "Z" { print pid, $2, $20 }'
}

# _node_servers_have_ended LIST PORTS [ADDRESSES]: `_node_have_ended` for the processes of `_node_list_servers`.
_node_servers_have_ended() {
  [ "$1" != - ] || _node_skip "hawiz has seen no process of the service before the stop"
  surv_left=$(_node_process_table | awk -v "list=,$1" 'match(list, "," $1 ":" $3 ":[0-9]+") { print substr(list, RSTART + 1, RLENGTH - 1) }')
  _node_have_ended "$surv_left" "$2" "${3-}"
}

# _node_have_ended PROCESSES PORTS [ADDRESSES]: each word is a PID, or an entry of `_node_list_servers`. A server that still listens is
# not ending, so it is not awaited; `_node_has_no_survivor` tells whether it is the service's.
_node_have_ended() {
  [ -n "$1" ] || return 0
  surv_found=" $(_node_port_holders "$2" "${3-}" | awk '{ printf "%s ", $1 }')"
  surv_listener=
  for surv_entry in $1; do
    case $surv_found in *" ${surv_entry##*:} "*) surv_listener=${surv_entry##*:}; continue ;; esac
    surv_pid=${surv_entry%%:*}
    surv_name=$(cat "/proc/$surv_pid/comm" 2>/dev/null) || continue
    printf '%s\n' "process $surv_pid ($surv_name) of the service has not ended, and may still save data. If it hangs, on $node: kill $surv_pid" >&2
    return 1
  done
  [ -z "$surv_listener" ] || _node_skip "process $surv_listener still listens"
}
