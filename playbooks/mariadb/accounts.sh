# shellcheck disable=SC3043 # All shells of the nodes know `local`.
# The accounts of the user that replicates. `setup` makes one for each address from which a node connects.
#
# A pair that was built by hand often has one only for the standby's address, and only on the primary. After a failover the former primary
# could not follow.

# _my_accounts CONDITION: prints the hosts of its accounts that may replicate and meet the condition.
_my_accounts() { _my_read_accounts "$1" && { [ -z "$my_answer" ] || printf '%s\n' "$my_answer"; }; }

# _my_read_accounts CONDITION: sets my_answer to them.
_my_read_accounts() {
  _my_quote "$repl_user"
  _my_read "set sql_mode = ''; select host from mysql.user where user = $my_quoted and repl_slave_priv = 'Y' and ($1) order by 1" </dev/null
}

# _my_account_hosts: prints all of them.
_my_account_hosts() { _my_accounts true; }

# _my_fits ADDRESS...: prints the condition that an account admits one of them. One with a netmask may.
_my_fits() {
  local address host by_name=unknown condition="host like '%/%'"
  # A reverse look-up waits long if no name server answers, and only an account with a host name needs it.
  if _my_read_accounts "host rlike '[a-z]' and host not rlike ':|^localhost\$'"; then by_name=$my_answer; fi
  for address; do
    for host in "$address" ${by_name:+$(getent hosts "$address" || :)}; do
      _my_quote "$host"
      condition="$condition or $my_quoted like host"
    done
  done
  echo "($condition)"
}

# _my_fits_a_node: the same for the addresses of the site.
# shellcheck disable=SC2046
_my_fits_a_node() { _my_fits $(_node_site_addresses "$all_my_sources"); }

# _my_is_of_hawiz: prints the condition that `setup` has created an account. Its privileges tell, because no how-to has just these.
_my_is_of_hawiz() {
  echo "(select group_concat(privilege_type order by privilege_type) from information_schema.user_privileges
    where grantee = concat(quote(user), '@', quote(host))) <=> 'BINLOG MONITOR,EVENT,LOCK TABLES,PROCESS,RELOAD,REPLICATION SLAVE,SELECT,SHOW VIEW,TRIGGER'"
}

# _my_is_for_nodes: prints the condition that an account can serve the nodes. hawiz lets no account for a network read the data.
_my_is_for_nodes() {
  echo "(host not rlike '[%/]' or not $(_my_is_of_hawiz) and (select_priv = 'Y' or '${grant_rights-}' <> 'true'))"
}

# _my_addresses_without_account: prints each address of the site that lacks such an account.
_my_addresses_without_account() {
  local address serves
  serves=$(_my_is_for_nodes)
  for address in $(_node_site_addresses "$all_my_sources"); do
    _my_read_accounts "$(_my_fits "$address") and $serves" || return
    [ -n "$my_answer" ] || echo "$address"
  done
}

# _my_repl_clients: prints the addresses from which the user is connected, with commas. The server may show their names.
# shellcheck disable=SC2086
_my_repl_clients() {
  local hosts
  hosts=$(sql "set sql_mode = ''; select distinct regexp_replace(host, ':[0-9]+\$', '') from information_schema.processlist
    where user = $(_my_text "$repl_user") and host <> 'localhost' and host not like 'localhost:%'" 2>/dev/null) || hosts=
  _node_resolve $hosts | paste -s -d , - | grep . || echo -
}

# _my_wide_accounts: prints the accounts of hawiz for all hosts, and those for an address that neither belongs to a node nor is connected.
_my_wide_accounts() {
  local own
  _node_knows_all "$all_my_sources" || return 0
  own=$(_my_accounts "$(_my_is_of_hawiz)") || return
  printf '%s\n' "$own" | grep -E '^(%|[0-9.]+|.*:.*)$' | grep -vxF -e "$(_node_site_addresses "$all_my_sources
$all_my_repl_clients")" || :
}

# _my_locked_out: prints the clients that lose their account with those, or `none`.
_my_locked_out() {
  local address found strangers=
  if my_is primary >/dev/null && _my_wide_accounts | grep -qx %; then
    for address in $(_node_strangers "$all_my_repl_clients" "$all_my_sources" | tr , ' '); do
      found=$(_my_accounts "$(_my_fits "$address") and host <> '%'") || return
      [ -n "$found" ] || strangers=${strangers:+$strangers,}$address
    done
  fi
  echo "${strangers:-none}"
}

# _my_drop_wide_accounts: their sessions go on, so the replication is not interrupted.
_my_drop_wide_accounts() {
  local hosts host
  hosts=$(_my_wide_accounts) || return
  for host in $hosts; do sql "set sql_mode = ''; drop user if exists $(_my_text "$repl_user")@'$host'" || return; done
}

# _my_create_user: makes the user that replicates and copies, with the stored password. The binary log would have the password of CREATE USER
# as it was typed, and a plugin that validates passwords refuses a hash. SET PASSWORD is logged with the hash.
_my_create_user() {
  local address account
  _my_read_word || return
  for address in $(_node_site_addresses "$all_my_sources"); do
    account="$(_my_text "$repl_user")@'$address'"
    printf '%s\n' "create user if not exists $account identified by 'UNUSED-$(cat /proc/sys/kernel/random/uuid)';" \
      "set password for $account = password($(_my_text "$my_word"));" \
      "grant replication slave, binlog monitor, reload, process, select, show view, trigger, event, lock tables on *.* to $account;"
  done | _my_secret_sql
}

# _my_passwords_differ: whether the accounts for the nodes have several passwords, as after the change of one.
_my_passwords_differ() {
  local count
  count=$(sql "set sql_mode = ''; select count(distinct authentication_string) from mysql.user where user = $(_my_text "$repl_user")
    and repl_slave_priv = 'Y' and plugin = 'mysql_native_password' and $(_my_fits_a_node)") || exit 126
  [ "$count" -gt 1 ]
}

# _my_share_password: gives all of them the password on standard input.
_my_share_password() {
  local hosts host
  IFS= read -r my_word
  hosts=$(_my_accounts "plugin = 'mysql_native_password' and $(_my_fits_a_node)") || return
  for host in $hosts; do
    printf '%s\n' "set password for $(_my_text "$repl_user")@$(_my_text "$host") = password($(_my_text "$my_word"));"
  done | _my_secret_sql
}

# _my_hosts_of_standby: prints those hosts between commas, or `any` if this node does not replicate.
_my_hosts_of_standby() {
  if _my_is_down; then echo any; return; fi
  _my_link && my_said=$(_my_account_hosts) || return
  if [ "$my_links" = 0 ]; then echo any; else echo ",$(printf '%s\n' "$my_said" | tr '\n' ,)"; fi
}

# _my_lacking_accounts LINES: prints the hosts for which the primary or a standby needs an account, with commas between them. LINES has
# the output of _my_hosts_of_standby after the name of each node.
_my_lacking_accounts() {
  my_new=$(_my_addresses_without_account) && my_said=$(_my_account_hosts) || return
  {
    printf '%s\n' "$my_new"
    printf '%s\n' "$my_said" | while read -r my_one; do
      if printf '%s\n' "$1" | grep -v ' any$' | grep -qvF ",$my_one,"; then echo "$my_one"; fi
    done
  } | sed '/^$/d' | paste -s -d , -
}

# _my_grant_again HOSTS: repeats the grants of each account, or those of the first one where there is none. An error would show the
# hash of the password.
_my_grant_again() {
  my_said=$(_my_accounts "$(_my_fits_a_node)" && _my_account_hosts) || return
  printf '%s\n' "$1" | tr , '\n' | while read -r my_one; do
    my_model=$(printf '%s\n' "$my_said" | grep -m 1 -xF -e "$my_one" || printf '%s\n' "$my_said" | head -n 1)
    my_x=$(_my_raw "show grants for $(_my_text "$repl_user")@$(_my_text "$my_model")" </dev/null) || exit
    printf '%s\n' "$my_x" | awk -v "old=@\`$my_model\`" -v "new=@\`$my_one\`" 'BEGIN { print "set sql_log_off = 1, sql_mode = \047\047;" }
      (at = index($0, old)) { print substr($0, 1, at - 1) new substr($0, at + length(old)) ";" }' | sql 2>/dev/null ||
      { echo "MariaDB refuses the grants for $repl_user at $my_one. Compare: SHOW GRANTS FOR '$repl_user'@'$my_model'" >&2; exit 1; }
  done
}

# _my_grants_for_a_copy: prints a statement for each account of a node that lacks a privilege which `clone` needs.
_my_grants_for_a_copy() {
  my_said=$(_my_accounts "$(_my_fits_a_node) and $(_my_is_for_nodes)") || return
  printf '%s\n' "$my_said" | while read -r my_one; do
    [ -n "$my_one" ] || continue
    _my_quote "$repl_user" && my_name=$my_quoted && _my_quote "$my_one" && my_name=$my_name@$my_quoted
    _my_read "set sql_mode = ''; show grants for $my_name" </dev/null || exit
    my_x=$(_my_lacking_rights "$my_answer" SELECT "SHOW VIEW" TRIGGER EVENT RELOAD "LOCK TABLES" "BINLOG MONITOR|REPLICATION CLIENT")
    [ -z "$my_x" ] || printf '%s\n' "set sql_mode = ''; grant $my_x on *.* to $my_name;"
  done
}
