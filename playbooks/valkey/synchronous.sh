# shellcheck disable=SC3043 # All shells of the nodes know `local`.
# Suspends `min-replicas-to-write`, and restores it: see node/synchronous.toml.
#
# The record is the configuration, which still has the number. So a restart of the server restores it too.

# _sync_is_primary: whether this node can have such a wait.
_sync_is_primary() { kv_is primary; }

# _kv_required_standbys: prints the number that is in force.
_kv_required_standbys() {
  local settings
  _kv_load && settings=$(_kv_settings) || return 126
  kv_value min-replicas-to-write "$settings"
}

# _sync_is_required: whether a commit needs a standby now.
_sync_is_required() {
  local count
  count=$(_kv_required_standbys) || exit 126
  [ "${count:-0}" != 0 ]
}

# _sync_suspend: lets the primary commit without a standby.
_sync_suspend() {
  local count
  _kv_load && count=$(_kv_required_standbys) || return
  [ "$(kv_set min-replicas-to-write 0)" = "$count" ] || _kv_append "min-replicas-to-write $count" || return
  kv_do "CONFIG SET min-replicas-to-write 0"
}

# _sync_restore: makes commits need a standby again.
_sync_restore() { kv_do "CONFIG SET min-replicas-to-write $(kv_set min-replicas-to-write 0)"; }

# _sync_is_suspended: whether the wait is recorded, but not in force.
_sync_is_suspended() { [ "$(kv_set min-replicas-to-write 0)" != 0 ] && kv_is primary >/dev/null && ! _sync_is_required; }

# _sync_can_restore: whether it is suspended, and enough standbys replicate.
_sync_can_restore() { _sync_is_suspended && [ "$(kv_info | grep -c ',state=online,')" -ge "$(kv_set min-replicas-to-write 0)" ]; }

# _kv_has_its_standbys: fails on a primary that rejects writes for lack of standbys.
_kv_has_its_standbys() {
  local state
  kv_is primary >/dev/null 2>&1 || _node_skip "it is not the primary"
  state=$(kv_info && _kv_settings 2>/dev/null) || _node_skip "its settings cannot be read"
  _kv_limits "$state" | sed -n "s/^standbys: \(.*\)/\1. Reconnect them, or suspend that: hawiz run suspend-sync --on $node/p" | { ! grep . >&2; }
}

# _kv_sync_is_in_force: fails if the setting could be restored.
_kv_sync_is_in_force() {
  (_sync_can_restore) 2>/dev/null || return 0
  echo "min-replicas-to-write is configured, but suspended on $node" >&2
  return 1
}
