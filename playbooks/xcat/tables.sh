# Reads xCAT's tables, and keeps a note of them on the share for the next activation.

# xcat_is_up: is there an xcatd to ask? A client of xCAT needs a third of a second to find that there is none.
xcat_is_up() {
  _host_listens t 3001 || runs xcatd || { echo "xcatd does not run on $node" >&2; return 1; }
}

# xcat_db_state: a checksum of xCAT's tables, without its logs. It costs far less than lsdef.
# shellcheck disable=SC2016
xcat_db_state() {
  case $(engine_of /etc/xcat/cfgloc) in
    postgresql)
      xcat_sql postgresql "set statement_timeout = 5000;
        select md5(string_agg(query_to_xml('select md5(array_agg(t)::text) from ' || oid::regclass || ' t', true, true, '')::text, '' order by oid))
        from pg_class where relkind = 'r' and pg_table_is_visible(oid) and has_table_privilege(oid, 'select')
          and relname !~ '^(pg_|auditlog|eventlog|isnm_perf)'" ;;
    mariadb)
      listed=$(xcat_sql mariadb 'show tables' | grep -vxE 'auditlog|eventlog|isnm_perf.*' | sed 's/.*/`&`/' | paste -s -d , -)
      sums=$(xcat_sql mariadb "checksum table $listed") && [ -n "$sums" ] && printf '%s\n' "$sums" | md5sum ;;
    sqlite) [ -s /etc/xcat/site.sqlite ] && find /etc/xcat/ -maxdepth 1 -name '*.sqlite*' ! -name '*log.sqlite*' -exec md5sum {} + | md5sum ;;
    *) return 1 ;;
  esac
}

# xcat_read site|network|node...: what the playbook needs of these objects, as lines `TYPE OBJECT: ATTRIBUTE=VALUE`. The output of lsdef is
# kept in xcatd's folder below /run, and used again while the database is in the same state, for at most ten minutes.
# shellcheck disable=SC2015
xcat_read() {
  xcat_is_up || return 1
  # Asked before lsdef, so that a change during the listing outdates it.
  read_state=$([ -d /run/xcat ] && xcat_db_state 2>/dev/null) || read_state=
  read -r read_at read_keys </proc/uptime
  for read_type in "$@"; do
    case $read_type in
      site) read_keys=domain,dhcpbackend,dhcplease,externaldns,master,nameservers,ntpservers,logservers ;;
      network) read_keys=net,mask,mgtifname,tftpserver,nameservers,ntpservers,logservers,gateway,dynamicrange,mtu ;;
      *) read_keys=ip,mac,nicips,otherinterfaces,hostnames,groups,servicenode,xcatmaster,tftpserver,nfsserver,conserver ;;
    esac
    read_file=/run/xcat/hawiz-$read_type
    if [ -n "$read_state" ] && [ -s "$read_file" ] && awk -v now="$read_at" -v state="$read_keys $read_state" '
      NR > 1 { print } NR == 1 && ($0 != $1 " " state || now - $1 > 600) { exit 1 }' "$read_file"; then continue; fi
    read_lines=$(lsdef -t "$read_type" -i "$read_keys" -c) || return $?
    read_lines=$(printf '%s\n' "$read_lines" | sed "s/^/$read_type /")
    printf '%s\n' "$read_lines"
    [ -z "$read_state" ] || {
      read_part=$(mktemp "$read_file.XXXXXX") && printf '%s\n' "$read_at $read_keys $read_state" "$read_lines" >"$read_part" &&
        mv "$read_part" "$read_file" || rm -f "$read_part"
    } 2>/dev/null
  done
}

# xcat_attributes: prints what xcat_read gives for the site, the networks and the nodes.
xcat_attributes() { xcat_read site network node; }

# xcat_site ATTRIBUTE: its value in the site table
xcat_site() {
  of_site=$(xcat_read site) || return $?
  printf '%s\n' "$of_site" | sed -n "s/^site clustersite: $1= *//p"
}

# xcat_mgtifname: the interface that xCAT's tables name for the network
xcat_mgtifname() {
  of_nets=$(xcat_read network) || return $?
  printf '%s\n' "$of_nets" | awk -v net="$network:" '$2 == net { found = 1; if (sub(/^[^=]* mgtifname=/, "")) print } END { exit !found }' ||
    { echo "xCAT's networks table has no $network" >&2; return 1; }
}

# _xcat_interfaces: prints that interface, and the one that they should name.
_xcat_interfaces() {
  found=$(xcat_mgtifname)
  wanted=$label                                           # Kea finds no interface by a label; ISC's dhcpd does not mind
  case $dhcp_unit in *kea*) wanted=$nic ;; esac
  echo "${found:-none} $wanted"
}

# xcat_awk ATTRIBUTES PROGRAM [NAME=VALUE...]: runs the program after these lines and /etc/hosts were read. It gets of[TYPE, OBJECT, ATTRIBUTE],
# nodes[1..n_nodes], nets[1..n_nets], further[NODE] (addresses of its other interfaces), line[1..n_lines], at[NAME] and taken[ADDRESS].
xcat_awk() {
  awk_input=$1 awk_program=$2
  shift 2
  printf '%s\n' "$awk_input" | awk '
    function number(a,  p) { split(a, p, "."); return ((p[1] * 256 + p[2]) * 256 + p[3]) * 256 + p[4] }
    function is_ip(a) { return a ~ /^[0-9]+\.[0-9]+\.[0-9]+\.[0-9]+$/ }
    function inside(a, net,  base, size) {
      base = of["network", net, "net"]
      if (a ~ /:/ || base ~ /:/) return a ~ /:/ && base ~ /:/
      size = 4294967296 - number(of["network", net, "mask"])
      return is_ip(a) && is_ip(base) && int(number(a) / size) == int(number(base) / size)
    }
    tables && $2 ~ /:$/ && $3 ~ /=/ {
      object = substr($2, 1, length($2) - 1); value = substr($0, index($0, "=") + 1); key = substr($3, 1, index($3, "=") - 1)
      if (!(($1, object) in seen)) { seen[$1, object]; if ($1 == "node") nodes[++n_nodes] = object; else if ($1 == "network") nets[++n_nets] = object }
      of[$1, object, key] = value
      if (key ~ /^nicips|^otherinterfaces$/) further[object] = further[object] " " value
    }
    tables { next }
    { sub(/\r$/, ""); sub(/#.*/, "") }
    NF > 1 && $1 !~ /^(127\.|::1$|f[ef]..:)/ {
      $1 = $1; line[++n_lines] = $0; taken[$1]
      for (i = 2; i <= NF; i++) { short = tolower($i); sub(/\..*/, "", short); if (!(short in at) || at[short] ~ /:/) at[short] = $1 }
    }'"$awk_program" "$@" tables=1 - tables=0 /etc/hosts
}

# xcat_noted KEY: what the note on the share says
xcat_noted() { if [ -r /etc/xcat/hawiz-tables ]; then sed -n "s/^$1 //p" /etc/xcat/hawiz-tables; fi; }

# _xcat_last_use: says which node has written the note, and when.
_xcat_last_use() {
  last=$(xcat_noted by)
  [ -n "$last" ] || _node_skip "$node sees no saved state of xCAT"
  echo "$last saved the state of xCAT at $(date -r /etc/xcat/hawiz-tables '+%F %R')"
}

# xcat_tables [final]: the note for the next activation: `domain X`, `network OBJECT MGTIFNAME`, `nodes …`, `hosts …`, `others …` (the rest of
# /etc/hosts), `gone …` (names that were removed from an active node's /etc/hosts), `unlisted …`, `own …`, `leases …`, `external-dns only|beside`
# (a name server runs here too), and `state final` if the node is being deactivated
xcat_tables() {
  attributes=$(xcat_attributes) || return $?
  xcat_awk "$attributes" '
    END {
      if (of["site", "clustersite", "domain"] != "") print "domain", of["site", "clustersite", "domain"]
      for (k = 1; k <= n_nets; k++) print "network", nets[k], of["network", nets[k], "mgtifname"]
      for (k = 1; k <= n_nodes; k++) printf "%s%s%s", (k == 1 ? "nodes " : ","), nodes[k], (k == n_nodes ? "\n" : "")
    }'
  if _xcat_is_set "$(printf '%s\n' "$attributes" | sed -n 's/^site clustersite: externaldns= *//p')"; then
    case $(xcat_units | awk '$1 == "dns" { print $3 }') in active*) echo external-dns beside ;; *) echo external-dns only ;; esac
  fi
  moving=$(xcat_hosts "$attributes")
  printf 'hosts %s\nothers %s\n' "$moving" "$(_xcat_other_hosts "$moving")"
  removed=$({ xcat_noted gone; if [ "$(xcat_noted by)" = "$node" ]; then xcat_noted hosts; fi; } | tr ';,' '\n ' | awk '
    { sub(/\r$/, ""); sub(/#.*/, "") }
    { for (i = 2; i <= NF; i++) if (here) has[$1, tolower($i)]; else if (!(($1, tolower($i)) in has)) print $1 "," $i }
    ' here=1 /etc/hosts here=0 - | sort -u | paste -s -d ';' -)
  differing=$(xcat_unlisted "$attributes" | cut -d ' ' -f 1 | paste -s -d , -)
  printf 'gone %s\nunlisted %s\nown %s\n' "${removed:--}" "${differing:--}" "$(xcat_own_addresses | paste -s -d ' ' -)"
  xcat_leases "$attributes" | sed 's/^/leases /'
  printf 'state %s\nby %s\n' "${1:-open}" "$node"
}

# note_tables [final]: writes the note, whole or not at all
note_tables() {
  _xcat_note_db_rules
  now=$(xcat_tables "$@")
  # What has worked before must work after an activation, too.
  works=$({ for kind in dns dhcp tftp http; do if xcat_asks "$kind" >/dev/null; then echo "$kind"; fi; done; [ $# != 0 ] || xcat_noted answers; } | sort -u)
  case $now in *"external-dns "*) works=$(printf '%s\n' "$works" | sed '/^dns$/d') ;; esac
  { printf '%s\n' "$now"; printf '%s\n' "$works" | sed -n 's/^./answers &/p'; } >/etc/xcat/hawiz-tables.new
  rm -f "/etc/xcat/hawiz-tables.before-$node"
  if [ -e /etc/xcat/hawiz-tables ]; then cp -p /etc/xcat/hawiz-tables "/etc/xcat/hawiz-tables.before-$node"; fi
  _disk_flush /etc/xcat/hawiz-tables.new "/etc/xcat/hawiz-tables.before-$node"
  mv /etc/xcat/hawiz-tables.new /etc/xcat/hawiz-tables
  _disk_flush /etc/xcat/hawiz-tables
}

# tables_noted [final]: whether the note says already what xCAT's tables say.
tables_noted() {
  _xcat_db_rules_are_noted || return 1
  now=$(xcat_tables "$@")
  [ "$now" = "$(sed '/^answers /d' /etc/xcat/hawiz-tables 2>/dev/null)" ]
}

# xcat_unnote: puts the earlier note back. It tells a later activation which names this node lacks again.
xcat_unnote() {
  if [ "$(xcat_noted by)" != "$node" ]; then return 0; fi
  if [ -e "/etc/xcat/hawiz-tables.before-$node" ]; then mv "/etc/xcat/hawiz-tables.before-$node" /etc/xcat/hawiz-tables; else rm /etc/xcat/hawiz-tables; fi
  _disk_flush /etc/xcat/hawiz-tables
}

# xcat_in_service: does xcatd run here, and has no other node taken over? Only then are this node's notes of use to the next one.
xcat_in_service() {
  if _xcat_other_owner; then echo "$owner is recorded as the active node"; return 1; fi
  runs xcatd || { echo "xcatd does not run"; return 1; }
}

# tables_fit NOTE [ask]: have xCAT's tables what this site file names? By the word of xcatd (ask), else as it was noted last.
tables_fit() {
  if [ "${2-}" = ask ] && runs xcatd && tables=$(xcat_tables 2>/dev/null); then by="read from xcatd"
  elif [ -s "$1" ]; then tables=$(cat "$1") by="read from the saved state"
  else echo "$1 has no saved state yet; the network is checked when xcatd runs"; return 0; fi
  nets=$(printf '%s\n' "$tables" | awk '$1 == "network" { printf "%s%s", (n++ ? ", " : ""), $2 }')
  case ", $nets, " in
  *", $network, "*) ;;
  *) printf '%s\n' "xCAT's networks table has no $network. Its networks: ${nets:-none}. Write the right one: network = \"...\"" >&2; return 1 ;;
  esac
  echo "$by: network $network"
  case $tables in
  "domain "*) ;;
  *) echo "note: xCAT's site table has no domain: named and dhcpd are not started (chdef -t site domain=...)" >&2 ;;
  esac
}
