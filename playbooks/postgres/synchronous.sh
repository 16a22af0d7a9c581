# shellcheck disable=SC3043 # All shells of the nodes know `local`.
# Suspends the wait for synchronous standbys, and restores it.
#
# The record is in postgresql.auto.conf, beside the empty value. So a rewind or a new copy takes both to a standby, or neither.

# _pg_commits_do_not_wait: fails if this primary lacks a synchronous standby.
_pg_commits_do_not_wait() {
  pg_lacks=$(sql "select $(_pg_commit_obstacle)") || return 126
  [ "$pg_lacks" = read-only ] || _pg_tell_commit_obstacle
}

# _pg_note_waiting_commits: warns if this standby would wait, as the primary, for a standby that does not answer now.
_pg_note_waiting_commits() {
  local waits
  waits=$(_pg_awaited_standbys) || return
  _pg_sync_is_met "$waits" "$(_pg_future_standbys)" ||
    echo "warning: commits on $to will wait for a synchronous standby ($waits), until you bring one back or $(_pg_way_to_commit)" >&2
}

# _pg_awaited_standbys: prints synchronous_standby_names, unless commits do not wait.
_pg_awaited_standbys() {
  sql "select current_setting('synchronous_standby_names')
    where $(_pg_server_value "'synchronous_commit'") !~* '^(off|local|false|no|0)$'"
}

# _sync_is_primary: whether this node can have such a wait.
_sync_is_primary() { pg_is primary; }

# _sync_is_required: whether a commit needs a standby now.
_sync_is_required() {
  local names
  names=$(_pg_awaited_standbys) || exit 126
  [ -n "$names" ]
}

# _pg_future_standbys: prints the names of each node besides the target whose server runs, a line for each.
_pg_future_standbys() {
  local other role
  printf '%s\n' "$all_pg_former_role" | while read -r other role; do
    case $other,$role in "$to",*) ;; *,primary | *,standby) _pg_value "$other" "$all_pg_standby_names" ;; esac
  done
}

# _sync_is_suspended: prints the value that hawiz has suspended here. Fails if there is none, or if somebody has set another one since.
_sync_is_suspended() {
  pg_find || exit 126
  grep -qs '^hawiz[.]suspended_standbys' "$pg_data/postgresql.auto.conf" &&
    grep -qx "synchronous_standby_names = ''" "$pg_data/postgresql.auto.conf" &&
    sed -n "s/^hawiz[.]suspended_standbys = '\(.*\)'\$/\1/p" "$pg_data/postgresql.auto.conf"
}

# _sync_suspend: the commits that wait return at once.
_sync_suspend() {
  local names rest
  pg_find && names=$(sql 'show synchronous_standby_names') || return
  rest=$(sed -E '/^hawiz[.](suspended|own)_standbys/d; s/^[[:space:]]*synchronous_standby_names/hawiz.own_standbys/' "$pg_data/postgresql.auto.conf") || return
  printf '%s\n' "$rest" "hawiz.suspended_standbys = '$(printf '%s\n' "$names" | sed "s/[\\\\']/&&/g")'" "synchronous_standby_names = ''" |
    _pg_write "$pg_data/postgresql.auto.conf" && pg_do reload
}

# _sync_restore: also on a standby, for its next promotion.
_sync_restore() {
  local rest
  pg_find && rest=$(sed -E '/^(hawiz[.]suspended_standbys|synchronous_standby_names)/d; s/^hawiz[.]own_standbys/synchronous_standby_names/' \
    "$pg_data/postgresql.auto.conf") || return
  printf '%s\n' "$rest" | _pg_write "$pg_data/postgresql.auto.conf" || return
  ! _pg_up >/dev/null || pg_do reload
}

# _sync_can_restore: whether the wait is suspended here, and its restoring would block no commit. A new standby gets two seconds to catch up.
_sync_can_restore() {
  local names streaming pause
  pg_find && names=$(_sync_is_suspended) || return
  [ ! -e "$pg_data/standby.signal" ] || return 0
  _pg_up >/dev/null || return
  for pause in 0 0.5 1.5; do
    sleep "$pause"
    streaming=$(sql "select application_name from pg_stat_replication where state = 'streaming'") || return 126
    if _pg_sync_is_met "$names" "$streaming"; then return 0; fi
    [ "$(sql "select count(*) from pg_stat_replication where state <> 'streaming'")" != 0 ] || break
  done
  echo "the standbys that stream do not satisfy $names" >&2
  return 1
}

# _pg_sync_is_in_force: fails while the wait is suspended. A primary without any standby has another finding.
_pg_sync_is_in_force() {
  local names
  pg_find || return
  names=$(_sync_is_suspended) || return 0
  [ -e "$pg_data/standby.signal" ] || [ "$(sql 'select count(*) from pg_stat_replication')" != 0 ] || return 0
  echo "synchronous replication ($names) is still suspended on $node" >&2
  return 1
}
