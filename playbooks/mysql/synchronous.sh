# Suspends the wait for semi-synchronous standbys, and restores it: see node/synchronous.toml. `_ms_set_semi_sync` keeps the record.

# _sync_is_primary: whether this node can have such a wait.
_sync_is_primary() { _rp_is primary; }

# _sync_is_required: whether a commit needs a standby now.
_sync_is_required() {
  ms_said=$(_ms_semi_sync) || exit 126
  printf '%s\n' "$ms_said" | grep -qE '_(source|master)_enabled[[:space:]]ON'
}

# _sync_suspend: lets the primary commit without a standby.
_sync_suspend() { _ms_set_semi_sync source OFF; }

# _sync_restore: makes commits need a standby again.
_sync_restore() { _ms_set_semi_sync source ON; }

# _sync_is_suspended: whether the wait is recorded, but not in force.
_sync_is_suspended() { ! _sync_is_required && _ms_uses_semi_sync; }

# _sync_can_restore: whether it is suspended, and enough standbys replicate.
_sync_can_restore() { _ms_lacks_semi_sync; }

# _ms_semi_sync_remedy: prints how commits stop waiting, as a string of SQL.
_ms_semi_sync_remedy() { echo "'Reconnect one, or suspend the wait: hawiz run suspend-sync --on $node'"; }

# _ms_waiting_commits: prints a query that has a row if five rows agree: the plugin is enabled, is on, waits without a standby, has a long
# timeout, and has no standby.
_ms_waiting_commits() {
  echo "select concat('commits wait for a semi-synchronous standby. ', $(_ms_semi_sync_remedy)) from
    (select * from performance_schema.global_variables union all select * from performance_schema.global_status) v
    where variable_name rlike '^rpl_semi_sync_(source|master)_'
    having sum(variable_name rlike '_(enabled|status|wait_no_(replica|slave))\$' and variable_value = 'ON'
      or variable_name like '%timeout' and variable_value + 0 > 30000 or variable_name like '%clients' and variable_value = '0') = 5"
}

# _ms_commits_do_not_wait: fails on a primary that lacks its semi-synchronous standby.
_ms_commits_do_not_wait() {
  ms_said=$(_ms_sql "$(_ms_waiting_commits)" 2>/dev/null) || _node_skip "the server does not answer"
  _ms_refuse "$ms_said"
}

# _ms_sync_is_in_force: fails if the wait could be restored.
_ms_sync_is_in_force() { ! _ms_lacks_semi_sync >/dev/null || _ms_refuse "semi-synchronous replication is suspended on $node"; }
