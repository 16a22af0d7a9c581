# Copies a standby for `hawiz drill`, and starts the copy.

# _my_drill_folders: prints the folders of the data, of InnoDB and Aria, of the binary log, and those that links lead to.
_my_drill_folders() {
  my_find_data && _my_read_options || return
  printf '%s\n' "$my_data"
  for my_at in innodb_data_home_dir innodb_log_group_home_dir innodb_undo_directory aria_log_dir_path; do
    _my_last_option "$my_at" "$my_said" | grep ^/ || :
  done
  # A folder such as /var/log holds more than the binary log, and the copy reads that log only at its start.
  _my_log | grep -vxE '/var/log|/var/lib|/var|/tmp' || :
  find "$my_data/" -mindepth 1 -maxdepth 1 -type l -xtype d
  find "$my_data/" -maxdepth 2 -name '*.isl' -exec sed -s 's|/[^/]*$|\n|' {} +
}

# _my_drill_copy: copies the files while the standby works, and then those that have changed while it holds its commits. It goes on
# receiving. The lock ends with its session, also if this script is killed.
_my_drill_copy() {
  my_find_data || return
  if _my_is_down; then copy_folders; return; fi
  copy_folders_once
  my_copy=$(copy_of "$my_data")
  my_logs=$(sql "select substring_index(coalesce(@@relay_log_basename, ''), '/', -1)")
  # The server does not tell the default name. The file of a table has no hyphen.
  my_logs=${my_logs:-[^/]*-relay-bin}
  mkfifo "$my_copy.in" "$my_copy.out"
  _my_client -NB --unbuffered --skip-reconnect <"$my_copy.in" >"$my_copy.out" &
  exec 5>"$my_copy.in" 6<"$my_copy.out"
  echo "set lock_wait_timeout = 30, wait_timeout = 86400; backup stage start; backup stage block_commit;
    flush no_write_to_binlog engine logs; select 1;" >&5
  read -r my_x <&6 || return 1
  copy_folders "/${my_logs}[^/]*\$|[.](info|log|err|CSV|CSM)\$|/ibtmp|/#sql"
  echo "backup stage end;" >&5
  exec 5>&- 6<&-
  wait $!
}

# _my_drill_start: in the sandbox. Its relay log is of another moment than its data, and no standby can confirm a commit.
_my_drill_start() {
  my_start || { journalctl -q -o cat -u "$my_unit" 2>/dev/null | grep -iE '\[ERROR\]|failed' | head -n 3 >&2; return 1; }
  _my_link || return
  sql "set sql_mode = ''; stop all slaves; reset slave $(_my_text "$link_name") all; set global rpl_semi_sync_master_wait_no_slave = 0"
  [ "$link_semi" = 0 ] || echo "semi-synchronous replication is not exercised" >&2
}
