# The account and the plugin that `setup` adds.

# _ms_is_unique LINES: fails if another line `NODE ID/UUID` has a value of this node.
_ms_is_unique() {
  _ms_refuse "$(printf '%s\n' "$1" | awk -F '[ /]' -v "node=$node" '
    { id[$1] = $2; uuid[$1] = $3; if ($2 > most) most = $2; if ($1 == node) place = NR }
    END {
      for (other in id) if (other != node && uuid[other] == uuid[node]) {
        print other " has the same server_uuid. On the standby, stop MySQL, remove auto.cnf from its data, and start it"; exit
      }
      for (other in id) if (other != node && id[other] == id[node]) {
        print other " has the same server_id. On " node ": SET PERSIST server_id = " most + place; exit
      }
    }')"
}

# _ms_account_hosts: prints the addresses from which the nodes connect. A primary reaches the virtual IP from that address.
# shellcheck disable=SC2046,SC2086
_ms_account_hosts() { _ms_addresses $vip $(printf '%s\n' "$all_address" | cut -d ' ' -f 2); }

# _ms_has_accounts: whether each node has one here, and this node has the password.
_ms_has_accounts() {
  ms_said=$(_ms_sql "select host from mysql.user where user = 'hawiz_replication'") || return 126
  [ -s "$(_ms_password_file)" ] && ! _ms_account_hosts | grep -qvxF "$ms_said"
}

# _ms_unlogged STATEMENTS: runs them on a standby too, where `read_only` stays.
_ms_unlogged() {
  ms_was=$(_ms_sql "select @@super_read_only") && ms_code=0 || return
  _ms_sql "set global super_read_only = OFF; set sql_log_bin = 0; $1" || ms_code=$?
  [ "$ms_was" = 0 ] || _ms_sql "set global super_read_only = ON" || return
  return "$ms_code"
}

# _ms_create_accounts: reads their password from standard input.
_ms_create_accounts() {
  ms_password=$(cat) ms_statements=
  [ "${#ms_password}" -le 32 ] || _ms_refuse "MySQL replicates only with a password of at most 32 characters" || return
  for ms_host in $(_ms_account_hosts); do
    set -- "hawiz_replication@$(_ms_text "$ms_host")" "identified with caching_sha2_password by $(_ms_text "$ms_password")"
    ms_statements="$ms_statements create user if not exists $1 $2; alter user $1 $2 password expire never;
      grant replication slave, backup_admin on *.* to $1;"
  done
  _ms_unlogged "$ms_statements" || return
  if [ -z "$(_ms_sql "show global variables like 'clone_buffer_size'")" ]; then _ms_unlogged "install plugin clone soname 'mysql_clone.so'" || return; fi
  printf '%s' "$ms_password" | _rp_store_password "$(_ms_password_file)"
}

# _rp_note_leftovers: names what `uninstall` does not remove.
_rp_note_leftovers() {
  ms_data=$(_rp_noted data)
  [ -n "$ms_data" ] || return 0
  echo "warning: keep the account hawiz_replication and the read-only settings in mysqld-auto.cnf. ${ms_data}hawiz-gtids can be deleted" >&2
  _guard_note_kept "${ms_data%/}.before-clone-*"
}
