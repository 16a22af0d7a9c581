# Finds the transactions that a standby has written itself, also while its primary cannot be asked.
#
# A former primary has GTIDs of its own by right. So the note `confirmed` has the GTIDs that the primary had when this node became its standby.

# _ms_note_confirmed: writes that note on a standby, and removes it elsewhere.
_ms_note_confirmed() {
  if _ms_link && [ -n "$ms_host" ] &&
    ms_said=$(_ms_there "$ms_host" "select concat('=', replace(@@global.gtid_executed, '\\n', '')) from dual where not @@read_only" 2>/dev/null) &&
    [ -n "$ms_said" ]; then
    _rp_note confirmed "$ms_said"
  else
    _rp_forget confirmed
  fi
}

# _ms_own_writes: prints the GTIDs of this server that the note does not have.
_ms_own_writes() {
  ms_noted=$(_rp_noted confirmed)
  _ms_sql "set @rest = gtid_subtract(@@global.gtid_executed, '${ms_noted#=}');
    select replace(gtid_subtract(@rest, gtid_subtract(@rest, concat(@@server_uuid, ':1-9223372036854775806'))), '\\n', '')"
}

# _ms_unshared_writes: sets ms_own to those of them that no other node has, and ms_is_asked if one has answered.
_ms_unshared_writes() {
  ms_own=$(_ms_own_writes) || return 126
  ms_is_asked=
  for ms_at in $(printf '%s\n' "$all_address" | awk -v "me=$node" -v "lost=${from-}" '$1 != me && $1 != lost { print $2 }'); do
    [ -n "$ms_own" ] || break
    ms_said=$(_ms_there "$ms_at" "select replace(gtid_subtract('$ms_own', @@global.gtid_executed), '\\n', '')" 2>/dev/null) || continue
    ms_own=$ms_said ms_is_asked=1
  done
}

# _ms_has_no_own_writes: fails with 1 if this standby has written since it became one, and with 126 if that may be so.
_ms_has_no_own_writes() {
  _ms_unshared_writes || return
  [ -n "$ms_own" ] || return 0
  if [ -n "$(_rp_noted confirmed)" ]; then echo "it has errant transactions: $ms_own" >&2; return 1; fi
  [ -n "$ms_is_asked" ] || _node_skip "no other node can confirm what $node has written"
  echo "it has transactions of its own that no other node has ($ms_own). They are errant, unless $node wrote them as the primary" >&2
  return 126
}

# _rp_has_no_own_writes: the same for a target.
_rp_has_no_own_writes() {
  { _rp_is standby >/dev/null && _ms_link; } || _node_skip "$node is no running standby"
  ms_code=0
  ms_why=$(_ms_has_no_own_writes 2>&1) || ms_code=$?
  [ "$ms_code" != 0 ] || { printf %s "$ms_why" >&2; return 0; }
  [ "$ms_io" != Yes ] || [ "$(_ms_there "$ms_host" "select @@read_only" 2>/dev/null)" != 0 ] || _node_skip "another check asks the source"
  echo "$ms_why. Choose another standby if there is one, or override this check" >&2
  return "$ms_code"
}

# _ms_has_no_errant: fails if this standby has transactions that its primary lacks.
_ms_has_no_errant() {
  { _ms_link 2>/dev/null && [ -n "$ms_host" ]; } || _node_skip "$node is no running standby"
  # The primary is read later, so it has all that this node has received.
  if [ "$ms_io" = Yes ] && ms_own=$(_rp_position) && ms_own=$(_ms_there "$ms_host" "select concat('=',
    replace(gtid_subtract('${ms_own#empty}', @@global.gtid_executed), '\\n', '')) from dual where not @@read_only" 2>/dev/null) && [ -n "$ms_own" ]; then
    [ "$ms_own" = = ] || { echo "it has errant transactions: ${ms_own#=}"; return 1; }
  else
    _ms_has_no_own_writes
  fi
}

# _rp_without_own_writes POSITION: prints it without the writes that this standby is known to have made itself. They are no lead.
_rp_without_own_writes() {
  ms_own=
  [ -z "$(_rp_noted confirmed)" ] || [ "$node" = "${to-}" ] || [ "$node" = "${from-}" ] || _ms_unshared_writes || return
  [ -n "$ms_own" ] || { printf '%s\n' "$1"; return; }
  echo "note: $node has transactions of its own ($ms_own), which no other node gets" >&2
  _ms_gtids "gtid_subtract('$1', '$ms_own')"
}
