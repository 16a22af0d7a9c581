# shellcheck shell=sh
# Which ports are in use.

# listeners PORT: prints `all` for a program that listens there on all addresses, `local` on the loopback, and else `one`.
listeners() {
  cat /proc/net/tcp /proc/net/tcp6 2>/dev/null |
    awk -v "port=$1" '$4 == "0A" && $2 ~ sprintf(":%04X$", port) { print $2 ~ /^0+:/ ? "all" : $2 ~ /^(0100007F|0+1000000):/ ? "local" : "one" }'
}

# ports_of_unit UNIT: prints the TCP ports of this unit and of its parts. Debian's postgresql.service has no process of its own.
ports_of_unit() {
  for part in "$1" $(systemctl show -p ConsistsOf -- "$1" 2>/dev/null | cut -d = -f 2); do own_ports "$part"; done
}

# own_ports UNIT: prints the TCP ports on which its processes listen.
own_ports() {
  group=$(systemctl show -p ControlGroup -- "$1" 2>/dev/null)
  case $group in ControlGroup=/?*) group=${group#*=} ;; *) return 0 ;; esac
  {
    cat "/sys/fs/cgroup$group/cgroup.procs" "/sys/fs/cgroup/systemd$group/cgroup.procs" | head -n 20 | while read -r pid; do ls -l "/proc/$pid/fd"; done
    cat /proc/net/tcp /proc/net/tcp6
  } 2>/dev/null | awk '$NF ~ /^socket:/ { own[$NF] } $4 == "0A" && ("socket:[" $10 "]") in own { print substr($2, length($2) - 3) }' |
    sort -u | while read -r port; do echo "$((0x$port))"; done
}

# needs_port PORT PATTERN: no listener of these kinds may be there.
needs_port() {
  if listeners "$1" | grep -qE "$2"; then echo "has a program that listens on port $1 already"; fi
}

# own_address ADDRESS: prints the address from which this node reaches that one.
own_address() { ip -o route get "$1" 2>/dev/null | sed -n '/^local /d; s/.* src \([^ ]*\).*/\1/p'; }
