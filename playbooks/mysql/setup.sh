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

# _ms_unused_accounts: prints the statements that drop the accounts for addresses that neither belong to a node nor are connected. Prints
# none if a name cannot be resolved.
# shellcheck disable=SC2086
_ms_unused_accounts() {
  if _ms_account_hosts | grep -qvE '^[0-9.]+$|:'; then return 0; fi
  ms_said=$(_ms_sql "select regexp_replace(host, ':[0-9]+\$', '') from information_schema.processlist where user = 'hawiz_replication'") || return
  _ms_sql "select concat('drop user hawiz_replication@', quote(host), ';') from mysql.user where user = 'hawiz_replication'
    and not find_in_set(host, $(_ms_text "$({ _ms_account_hosts; _ms_addresses $ms_said; } | paste -s -d , -)"))"
}

# _ms_refusing_nodes: prints the nodes that refuse the password of this one, between commas, or `new` if it has none.
_ms_refusing_nodes() {
  [ -s "$(_ms_password_file)" ] || { echo new; return; }
  printf '%s\n' "$all_address" | while read -r ms_name ms_at; do
    case $(_ms_there "$ms_at" "do 0" 2>&1 </dev/null) in *'ERROR 1045'*) printf ,%s "$ms_name" ;; esac &
  done | cat
  echo ,
}

# _ms_passwords_agree LINES: by the lines `NODE REFUSING-NODES`. One refusal makes each node take the entered password, because nothing tells
# which of the stored ones that is. A new node has no accounts yet.
_ms_passwords_agree() {
  printf '%s\n' "$1" | awk '$2 != "new" { is_set_up[$1]; refusing = refusing $2 }
    END { for (name in is_set_up) if (index(refusing, "," name ",")) exit 1 }'
}

# _ms_is_set_up_and_down: whether the server is down on a node that `setup` has given the password.
_ms_is_set_up_and_down() { [ -s "$(_ms_password_file)" ] && _rp_is down; }

# _ms_link_has_stored_password: false if the server replicates as hawiz_replication, with another password than the stored one.
_ms_link_has_stored_password() {
  ms_said=$(_ms_sql "select sha2(user_password, 256) from mysql.slave_master_info where user_name = 'hawiz_replication'") || exit 126
  [ -z "$ms_said" ] || [ "$ms_said  -" = "$(sha256sum <"$(_ms_password_file)")" ]
}

# _ms_link_has_former_password: the opposite, or its source refuses it, in which case an earlier step replaces the stored one. While the
# applier is stopped, a change of the connection would delete the relay log; `rejoin` then brings the password.
_ms_link_has_former_password() {
  [ -s "$(_ms_password_file)" ] && _rp_is standby >/dev/null && _ms_link && [ "$ms_applier" = Yes ] || return 1
  [ "$ms_user $ms_errno" = "hawiz_replication 1045" ] || ! _ms_link_has_stored_password
}

# _ms_take_password: a receiver that somebody has stopped stays so.
_ms_take_password() {
  ms_password=$(cat "$(_ms_password_file)") && _ms_link || return
  ms_start="start replica io_thread"
  [ "$ms_io" != No ] || [ "$ms_errno" = 1045 ] || ms_start=
  _ms_sql "stop replica io_thread; change replication source to source_password = $(_ms_text "$ms_password"); $ms_start"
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

# _ms_is_unused: whether this is a server that takes writes, but has no database, no standby and no virtual IP.
_ms_is_unused() {
  _rp_is primary >/dev/null || { echo "it is $rp_role"; return 1; }
  ms_said=$(_ms_sql "select exists(select 1 from information_schema.schemata where schema_name not in $(_ms_system_schemas))
    or exists(select 1 from information_schema.processlist where command like 'Binlog Dump%')") || exit 126
  [ "$ms_said" = 0 ] && ! _host_has_address "$vip" && return
  echo "it is in use"
  return 1
}
