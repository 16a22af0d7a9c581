# Compares what SELinux allows on two nodes. A drill is not confined, so only the failover would show a difference.

# _node_selinux_settings: prints one word with commas: the mode, each boolean that is on, and TYPE/PROTOCOL/PORT for each local port label.
_node_selinux_settings() {
  PATH=$PATH:/usr/sbin:/sbin
  se_mode=$(getenforce 2>/dev/null) || se_mode=$(sed 's/1/Enforcing/; s/0/Permissive/' /sys/fs/selinux/enforce 2>/dev/null) || se_mode=Disabled
  {
    echo "$se_mode"
    if [ "$se_mode" != Disabled ]; then
      { getsebool -a 2>/dev/null || echo 'unknown --> on'; } | awk '$3 == "on" { print $1 }'
      { semanage export 2>/dev/null || :; } |
        awk '$1 == "port" && $2 ~ /^-[am]$/ { for (i = 3; i < NF; i++) value[$i] = $(i + 1); print value["-t"] "/" value["-p"] "/" $NF }'
    fi
  } | paste -s -d , -
}

# _node_warn_of_selinux SOURCE OWN: on the target, with the words of both. What only the target allows does no harm.
_node_warn_of_selinux() {
  [ "$1" != "$2" ] || return 0
  printf '%s\n' "$2" "$1" | awk -F , -v "node=$node" -v "from=$from" '
    NR == 1 { mode = $1; for (i = 2; i <= NF; i++) own[$i]; next }
    $1 != mode { print "warning: SELinux is " tolower(mode) " on " node ", but " tolower($1) " on " from ". Give both the same mode in /etc/selinux/config" }
    $1 == "Disabled" || mode == "Disabled" { next }
    "unknown" in own || $2 == "unknown" { print "warning: SELinux booleans: getsebool does not list them on both nodes"; next }
    {
      for (i = 2; i <= NF; i++) if ($i in own) continue
        else if (split($i, label, "/") == 3) print "warning: SELinux label of port " label[3] ": only " from " has " label[1] ". On " node \
          ": semanage port -a -t " label[1] " -p " label[2] " " label[3]
        else print "warning: SELinux boolean " $i ": it is on only on " from ". On " node ": setsebool -P " $i " on"
    }' >&2
}
