# What a planned failover compares between the management nodes.

# _xcat_facts: prints all facts of this node.
_xcat_facts() {
  class=other
  [ "$node" = "$from" ] || class=required
  defects=$(xcat_defects) || [ "$node" = "$from" ] || exit 126
  printf '%s\n' "$defects" | sed "/^\$/d; s/^/$class\t/"
  printf 'other\tversion of xCAT\t%s\n' "$({ rpm -q --qf '%{VERSION}' xCAT-server || dpkg-query -W -f '${Version}' xcat-server; } 2>/dev/null)"
  _xcat_link_facts
  [ "$node" = "$from" ] && class=warning || class=own
  _xcat_provided | sed "s/^/$class\t/"
  { _sv_job_facts "$xcat_jobs" "$all"; _xcat_host_facts "$xcat_other_hosts"; } | _files_leave_out
  [ "$node" != "$from" ] || { _xcat_own_line_facts; _xcat_address_facts; }
}

# _xcat_provided: prints NAME, VALUE and REMEDY for what clients may need, and the share does not have.
_xcat_provided() {
  ! command -v in.tftpd >/dev/null || printf 'program in.tftpd\tinstalled\tinstall the TFTP server\n'
  for config in /etc/httpd/conf.d/xcat*.conf /etc/apache2/conf-enabled/xcat*.conf /etc/apache2/conf.d/xcat*.conf; do
    [ ! -e "$config" ] || printf 'file %s\tpresent\tto copy it: hawiz setup all\n' "$config"
  done
  [ "${db_rules-}" != sync ] && hba=$(_xcat_local_hba) || return 0
  # The target needs no rule for the source's own address.
  awk -v "own=$([ "$node" != "$from" ] || xcat_own_address | cut -d ' ' -f 1)" '$1 ~ /^host/ && index($4, own "/") != 1 && !seen[$2, $3, $4]++ {
    print "rule of pg_hba.conf for " $2 " " $3 " " $4 "\tpresent\tadd it on both nodes, or set db_rules = \"sync\"" }' "$hba" 2>/dev/null || :
}

# _xcat_host_facts HOSTS: prints a fact for each of these lines that this node's /etc/hosts has.
_xcat_host_facts() {
  _xcat_compare_hosts "$1" | while read -r state place host _; do
    [ "$state" = lacking ] || _sv_fact warning "line $place $host" "in /etc/hosts" "no failover moves this line of /etc/hosts. Add it on $to"
  done
}

# _xcat_own_line_facts: names what somebody has added to the configuration of DNS and DHCP.
_xcat_own_line_facts() {
  for config in $(xcat_configs dns; xcat_configs dhcp); do
    if _xcat_is_packaged "$config"; then continue; fi
    lines=$(_xcat_foreign_values "$config")
    [ -z "$lines" ] || printf 'warning\tvalues in %s\t%s\t%s\n' "$config" "$lines" \
      "xCAT regenerates that file on $to from its tables, which have other values. Set them with chdef if you need them, and run makedhcp -n"
    lines=$(_xcat_foreign_lines "$config")
    [ -n "$lines" ] || continue
    place=${own_lines:+$own_lines/${config##*/}}
    case $config in */kea/*) place= ;; *) place=". Move them to ${place:-a file in the folder of the input own_lines}" ;; esac
    case $config:$lines in */named.conf:*zone*) place="$place. Move the files of these zones into the same folder, and write their full paths there" ;; esac
    printf 'warning\tmanual edits in %s\t%s\t%s\n' "$config" "$lines" "xCAT regenerates that file on $to, without them$place"
  done
}

# _xcat_is_packaged FILE: whether it is still the sample of its package.
_xcat_is_packaged() {
  if rpm -qf "$1" >/dev/null 2>&1; then ! rpm -Vf "$1" | grep -q "5.* $1\$"; return; fi
  dpkg-query -W -f '${Conffiles}\n' 2>/dev/null | grep -qF " $1 $(md5sum <"$1" | cut -d ' ' -f 1)"
}

# _xcat_address_facts: names the further addresses of this node that xCAT's networks use, and that would stay here.
_xcat_address_facts() {
  ip -o -4 addr show secondary | while read -r _ link _ place _; do
    printf '%s\n' "$vip" "$(xcat_own_address)" "${more_vips-}" | grep -qwF "${place%/*}" && continue
    lsdef -t network -l </dev/null 2>/dev/null | grep -qwF "${place%/*}" || continue
    printf 'warning\taddress %s\t%s\t%s\n' "${place%/*}" "serves a network of xCAT" "to move it: more_vips = [\"${place%/*} ${place#*/} $link\"]"
  done
}
