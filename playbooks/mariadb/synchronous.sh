# shellcheck disable=SC3043 # All shells of the nodes know `local`.
# Suspends the wait for a semi-synchronous standby, and restores it: see node/synchronous.toml.
#
# The record is the configuration, which still has the wait.

# _sync_is_primary: whether this node can have such a wait.
_sync_is_primary() { my_is primary; }

# _sync_is_required: whether a commit needs a standby now.
_sync_is_required() {
  _my_read "select @@rpl_semi_sync_master_enabled + 0" || exit 126
  [ "$my_answer" = 1 ]
}

# _sync_suspend: lets the primary commit without a standby.
_sync_suspend() { _my_want rpl_semi_sync_master_enabled && sql "set global rpl_semi_sync_master_enabled = 0"; }

# _sync_restore: makes commits need a standby again.
_sync_restore() { sql "set global rpl_semi_sync_master_enabled = 1"; }

# _sync_is_suspended: whether the wait is recorded, but not in force.
_sync_is_suspended() { my_is primary >/dev/null && ! _sync_is_required && _my_wanted rpl_semi_sync_master_enabled; }

# _sync_can_restore: a new standby gets two seconds to connect.
_sync_can_restore() { _sync_is_suspended && _my_gets_confirmations 0.2 0.5 1.3; }

# _my_gets_confirmations [PAUSE...]: whether a standby would confirm the commits, now or after one of these pauses.
_my_gets_confirmations() {
  until _my_read "select $(_my_status rpl_semi_sync_master_clients) > 0" && [ "$my_answer" = 1 ]; do
    [ $# != 0 ] || return 1
    sleep "$1"
    shift
  done
}

# _my_commits_would_wait: prints the condition for a primary whose commits would wait for long.
_my_commits_would_wait() {
  echo "@@rpl_semi_sync_master_enabled and @@rpl_semi_sync_master_wait_no_slave and @@rpl_semi_sync_master_timeout > 30000
    and $(_my_status rpl_semi_sync_master_status) = 'ON' and $(_my_status rpl_semi_sync_master_clients) = 0"
}

# _my_semi_remedy: prints how commits stop waiting for a semi-synchronous standby.
_my_semi_remedy() { echo "Reconnect one, or suspend the wait: hawiz run suspend-sync --on $node"; }

# _my_commits_do_not_wait: fails on a primary that lacks its semi-synchronous standby.
_my_commits_do_not_wait() {
  my_is primary >/dev/null 2>&1 || _node_skip "it is not the primary"
  _my_read "select $(_my_commits_would_wait) or exists(select 1 from information_schema.processlist
    where time >= 5 and state like 'Waiting for semi-sync ACK%')" || return
  [ "$my_answer" != 1 ] || { echo "commits wait for a semi-synchronous standby. $(_my_semi_remedy)" >&2; return 1; }
}

# _my_sync_is_in_force: a primary without such a standby has another finding.
_my_sync_is_in_force() {
  my_is primary >/dev/null 2>&1 || _node_skip "it is not the primary"
  _my_gets_confirmations && _sync_is_suspended || return 0
  echo "semi-synchronous replication is configured, but suspended on $node" >&2
  return 1
}
