# Compares /etc/hosts with xCAT's tables, and takes over the names of the last active node.

# xcat_hosts [ATTRIBUTES]: the lines of /etc/hosts from which makedns builds the zones, and those of nodes, as ADDRESS,NAME,NAME;ADDRESS,NAME
xcat_hosts() {
  if [ $# = 0 ]; then attributes=$(xcat_attributes) || return $?; else attributes=$1; fi
  xcat_awk "$attributes" '
    END {
      for (l = 1; l <= n_lines; l++) {
        n = split(line[l], word, " "); fits = 0
        for (k = 1; k <= n_nets; k++) if (inside(word[1], nets[k])) fits = 1
        for (k = 2; k <= n; k++) { short = word[k]; sub(/\..*/, "", short); if (("node", word[k]) in seen || ("node", short) in seen) fits = 1 }
        if (fits) { gsub(/ /, ",", line[l]); printf "%s%s", (found++ ? ";" : ""), line[l] }
      }
      print (found ? "" : "-")
    }'
}

# xcat_unlisted ATTRIBUTES: the nodes for which /etc/hosts differs from the tables, each with one of these words: `unknown` (neither
# has an address), `absent` (only the tables have one), `differs` (another address, or an alias or an interface is missing)
xcat_unlisted() {
  xcat_awk "$1" '
    END {
      for (k = 1; k <= n_nodes; k++) {
        name = nodes[k]; ip = of["node", name, "ip"]; short = tolower(name); sub(/\..*/, "", short)
        if (!(short in at)) { print name, (!is_ip(ip) ? "unknown" : ip in taken ? "differs" : "absent"); continue }
        differs = is_ip(ip) && at[short] != ip
        n = split(further[name], word, /[ ,|!:]/)
        for (i = 1; i <= n; i++) if (is_ip(word[i]) && !(word[i] in taken)) differs = 1
        n = split(tolower(of["node", name, "hostnames"]), word, /[ ,]+/)
        for (i = 1; i <= n; i++) { sub(/\..*/, "", word[i]); if (word[i] != "" && !(word[i] in at)) differs = 1 }
        if (differs) print name, "differs"
      }
    }'
}

# xcat_new_nodes WORDS: the nodes of xcat_unlisted with one of these words, with commas. One that was so on the last active node as well is
# left as it is, unless it is `absent`: makehosts would replace a line that an operator wrote.
xcat_new_nodes() {
  attributes=$(xcat_read node) || return 126
  xcat_unlisted "$attributes" | known=$(xcat_noted unlisted) awk -v words=" $1 " '
    index(words, " " $2 " ") && ($2 == "absent" || (ENVIRON["known"] != "" && !index("," ENVIRON["known"] ",", "," $1 ","))) {
      printf "%s%s", (n++ ? "," : ""), $1 }'
}

# _xcat_other_hosts HOSTS: the lines of /etc/hosts that are not among these, in the same form. No activation copies them. Left out are
# the lines that each system has, and the loopback address of this node's own name.
_xcat_other_hosts() {
  printf '%s\n' "$1" | tr ';,' '\n ' | awk -v "own= $node $(uname -n | cut -d . -f 1) " '
    !here { moves[$0]; next }
    { sub(/\r$/, ""); sub(/#.*/, ""); gsub(/[,;]/, " "); $1 = $1 }
    $0 in moves || $1 == "127.0.1.1" || $1 ~ /^f[ef]..:/ { next }
    {
      text = ""
      for (i = 2; i <= NF; i++) {
        short = $i; sub(/\..*/, "", short)
        if ($1 !~ /^(127\.|::1$)/ || $i !~ /^(localhost|ip6-)/ && !index(own, " " short " ")) text = text "," $i
      }
      if (text != "") printf "%s%s", (found++ ? ";" : ""), $1 text
    }
    END { print (found ? "" : "-") }' here=0 - here=1 /etc/hosts
}

# _xcat_compare_hosts HOSTS: prints each as `present` or `lacking`, by this node's /etc/hosts, with its address and names.
_xcat_compare_hosts() {
  printf '%s\n' "$1" | tr ';,' '\n ' | awk '
    here { sub(/\r$/, ""); sub(/#.*/, ""); for (i = 2; i <= NF; i++) has[$1, tolower($i)]; next }
    NF > 1 { state = "present"; for (i = 2; i <= NF; i++) if (!(($1, tolower($i)) in has)) state = "lacking"; print state, $0 }
    ' here=1 /etc/hosts here=0 -
}

# _xcat_lacking_hosts HOSTS: counts and names those that this node's /etc/hosts has not so; nothing if it has all.
_xcat_lacking_hosts() {
  _xcat_compare_hosts "$1" | awk '
    $1 == "lacking" { n++; if (n < 6) list = list (n > 1 ? ", " : "") $3 " (" $2 ")" }
    END { if (n) print n (n > 1 ? " hosts: " : " host: ") list (n > 5 ? ", and more" : "") }'
}

# _xcat_note_other_hosts: names the lines of the last active node that this one lacks and does not get.
_xcat_note_other_hosts() {
  last=$(xcat_noted by)
  if [ "${last:-$node}" = "$node" ]; then _node_skip "there is no saved state of another node"; fi
  lacks=$(_xcat_lacking_hosts "$(xcat_noted others)")
  [ -z "$lacks" ] || echo "note: /etc/hosts lacks $lacks. $last had these lines, and no activation copies them. Add them if they are needed" >&2
}

# missing_hosts HOSTS: names those that this node's /etc/hosts has not so; never false, since a run may go on without them
missing_hosts() {
  lacks=$(_xcat_lacking_hosts "$1")
  if [ -z "$lacks" ]; then echo "/etc/hosts has them all"; return 0; fi
  case $hosts in
    keep) echo "note: /etc/hosts lacks $lacks, and is left as it is" >&2 ;;
    *) echo "/etc/hosts lacks $lacks. The activation adds them" >&2 ;;
  esac
}

# noted_hosts: the hosts that the last active node knew, when that was another one
noted_hosts() {
  last=$(xcat_noted by)
  if [ "${last:-$node}" = "$node" ]; then echo -; return 0; fi
  if [ "$(xcat_noted state)" != final ]; then
    echo "note: $last was not deactivated. Entries added to its /etc/hosts after $(date -r /etc/xcat/hawiz-tables '+%F %R') are" \
      "missing here, unless they are in xCAT's tables" >&2
  fi
  xcat_noted hosts
}

# xcat_merged_hosts: /etc/hosts with the names of the note, and without those that are gone or have another address now. Other names stay.
# If the file is younger than the note, a name keeps the address that it has here.
xcat_merged_hosts() {
  last=$(xcat_noted by) younger=0
  if [ "${last:-$node}" = "$node" ]; then cat /etc/hosts; return; fi
  if [ /etc/hosts -nt /etc/xcat/hawiz-tables ]; then younger=1; fi
  { xcat_noted hosts | tr ';,' '\n ' | sed 's/^/hosts /'; xcat_noted gone | tr ';,' '\n ' | sed 's/^/gone /'; } | awk -v younger="$younger" '
    function key(ip, name) { return tolower(name) (ip ~ /:/) }
    function stays(ip, name) { return !((ip, tolower(name)) in gone) && ((ip, tolower(name)) in wanted || !(key(ip, name) in moved)) }
    function block(ip,  n, i, word, text) {
      text = lines[ip]; n = split(names[ip], word, " ")
      for (i = 1; i <= n; i++) if (stays(ip, word[i]) && !((ip, tolower(word[i])) in wanted)) text = text " " word[i]
      return text
    }
    { raw = $0; sub(/\r$/, ""); sub(/#.*/, ""); $1 = $1 }
    part == 1 && NF > 1 {
      before[$1] = before[$1] (before[$1] == "" ? "" : "\n") $0
      for (i = 2; i <= NF; i++) { names[$1] = names[$1] " " $i; has[$1, tolower($i)]; if ($1 !~ /^127\./) known[key($1, $i)] }
    }
    part == 2 && NF > 2 && $1 == "gone" { gone[$2, tolower($3)] }
    part == 2 && NF > 2 && $1 == "hosts" {
      if (younger && key($2, $3) in known && !(($2, tolower($3)) in has) && !(key($2, $3) in moved)) { kept = kept " " $3; next }
      if (!($2 in lines)) order[++n_order] = $2
      text = ($2 in lines) ? lines[$2] "\n" : ""; lines[$2] = text substr($0, 7)
      for (i = 3; i <= NF; i++) { wanted[$2, tolower($i)]; moved[key($2, $i)] }
    }
    part == 3 {
      if (NF < 2) { print raw; next }
      if ($1 in lines) { text = block($1); if (text == before[$1]) print raw; else if (!($1 in written)) print text; written[$1]; next }
      text = $1
      for (i = 2; i <= NF; i++) if (stays($1, $i)) text = text " " $i
      if (text == $0) print raw; else if (text != $1) print text
    }
    END {
      for (k = 1; k <= n_order; k++) if (!(order[k] in written)) print lines[order[k]]
      if (kept != "") print "note: /etc/hosts is newer than the saved state of xCAT, so it keeps its own address for" kept | "cat 1>&2"
    }' part=1 /etc/hosts part=2 - part=3 /etc/hosts
}

# _xcat_unmerge_hosts: removes from /etc/hosts what the activation has merged into it, and restores what it has replaced.
_xcat_unmerge_hosts() {
  # Lines that were added or removed since stay so.
  text=$(awk '
    part == 1 { after[$0]; next }
    part == 2 { now[$0]; if (!($0 in after)) added[++n] = $0; next }
    { had[$0]; if (!($0 in after) || $0 in now) print }
    END { for (i = 1; i <= n; i++) if (!(added[i] in had)) print added[i] }' part=1 /etc/hosts.hawiz-after part=2 /etc/hosts part=3 /etc/hosts.hawiz-before)
  printf '%s\n' "$text" >/etc/hosts.hawiz-undone
  _disk_overwrite /etc/hosts /etc/hosts.hawiz-undone
  rm /etc/hosts.hawiz-undone
  touch -r /etc/hosts.hawiz-before /etc/hosts
}

# _xcat_new_nodes_resolve: fails if a node that was defined since the last note has no address.
_xcat_new_nodes_resolve() {
  lacking=$(xcat_new_nodes 'unknown absent')
  lacking=$(for n in $(echo "$lacking" | tr , ' '); do getent hosts "$n" >/dev/null || echo "$n"; done | paste -s -d , -)
  if [ -z "$lacking" ]; then exit 0; fi
  echo "$lacking: no address in /etc/hosts, so no DNS record and no lease. Run: chdef NODE ip=ADDRESS (if it has none); makehosts NODE;" \
    "makedns -n; makedhcp -a" >&2
  exit 1
}

# _xcat_note_removed_nodes: names the nodes that xCAT no longer has, but /etc/hosts does.
_xcat_note_removed_nodes() {
  if [ "$(xcat_noted state)" = final ] || [ "$(xcat_noted by)" = "$node" ]; then exit 0; fi
  attributes=$(xcat_read node)
  removed=$(xcat_awk "$attributes" '
    END {
      while ((getline row <"/etc/xcat/hawiz-tables") > 0) if (sub(/^nodes /, "", row)) n = split(row, was, ",")
      for (k = 1; k <= n; k++) if (!(("node", was[k]) in seen) && tolower(was[k]) in at) printf "%s%s", (found++ ? ", " : ""), was[k]
    }')
  if [ -n "$removed" ]; then
    echo "note: xCAT no longer has $removed, but /etc/hosts and DNS do. If they are gone, delete their lines and those of their" \
      "interfaces, then run makedns -n" >&2
  fi
}

# _xcat_merge_hosts: keeps the former file for the undo.
_xcat_merge_hosts() {
  xcat_merged_hosts >/etc/hosts.hawiz-after
  cp -p /etc/hosts /etc/hosts.hawiz-before
  _disk_flush /etc/hosts.hawiz-before /etc/hosts.hawiz-after
  _disk_overwrite /etc/hosts /etc/hosts.hawiz-after
}
