# Finds the transactions that a standby has written itself, without a need for its primary.

# _my_unshared_writes: prints the GTIDs of this server that no other node has, as far as these answer. They are errant, unless it has written them
# as the primary and each of those nodes has a later copy. Fails with 3 if there are some and no node answers. Needs _my_link.
_my_unshared_writes() {
  if _my_wrote_as_standby; then _my_written_by "$link_id" "$link_logged"; return; fi
  my_own=$(sql "select @@gtid_binlog_state") || return 126
  my_own=$(_my_written_by "$link_id" "$my_own") my_code=3
  for my_at in $(printf '%s\n' "$all_address" | awk -v "me=$node" -v "lost=${from-}" '$1 != me && $1 != lost { print $2 }'); do
    [ -n "$my_own" ] || break
    my_said=$(my_patience=1 there "$my_at" "select concat(@@gtid_binlog_state, ',', @@gtid_slave_pos)" 2>/dev/null) || continue
    # A node that has not come so far proves nothing.
    [ -z "$(_my_beyond "$my_own" "$my_said")" ] || continue
    my_own=$(_my_unknown "$my_own" "$my_said") my_code=0
  done
  [ -z "$my_own" ] || { [ "$my_code" = 0 ] && echo "$my_own"; } || return 3
}

# _my_has_no_own_writes: for the target of a failover whose source cannot be asked.
_my_has_no_own_writes() {
  _my_link || return 126
  # Clients may have used a standby without read_only.
  my_is standby >/dev/null || _node_skip "$node is not read-only"
  my_own=$(_my_unshared_writes) || { [ $? = 3 ] || return 126; _node_skip "no other node can confirm what $node has written"; }
  [ -n "$my_own" ] || return 0
  echo "$node has transactions of its own (errant GTID $my_own), so its data may differ. Choose another standby if there is one, or override this check" >&2
  return 1
}

# _my_standby_has_not_written: for `status`. Its replication goes on until a transaction of the primary conflicts.
_my_standby_has_not_written() {
  { _my_link 2>/dev/null && [ "$link_io $link_sql" = "Yes Yes" ]; } || _node_skip "$node does not replicate"
  _my_wrote_as_standby || return 0
  my_there=$(there "$link_host" "select concat(@@gtid_binlog_state, ',', @@gtid_slave_pos)" 2>/dev/null) || return 126
  _my_no_errant "$my_there"
}

# _my_has_readable_log: a server that is down may have been restored from older files, and only its position tells.
_my_has_readable_log() {
  { [ "$all" != "$node" ] && _my_is_down && [ "$(my_has 2>/dev/null)" = unknown ]; } || _node_skip "$node has not crashed, or is the only node"
  [ -z "$(mariadb-binlog --no-defaults --version 2>/dev/null)" ] || return 0
  echo "mariadb-binlog does not run on $node, so hawiz cannot tell whether a standby has newer data" >&2
  return 1
}
