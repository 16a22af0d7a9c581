# shellcheck disable=SC3043 # All shells of the nodes know `local`.
# Moves the scheduled events with the role of the primary. A standby has all of them disabled, and cannot tell which ones ran.

# _ms_events: prints the state of the scheduler and the enabled events, as one word.
_ms_events() {
  _ms_sql "set group_concat_max_len = 1000000; select concat_ws(',', if(@@event_scheduler = 'ON', 'ON', 'OFF'),
    group_concat(concat(hex(event_schema), '.', hex(event_name)) order by 1)) from information_schema.events where status = 'ENABLED'"
}

# _ms_statements_for_events EVENTS: prints what enables those of them that this server has. ALTER EVENT would also replace the definer
# and the character set. It is logged, so the former primary disables the event.
_ms_statements_for_events() {
  [ "$1" != unknown ] || return 0
  _ms_sql "set names utf8mb4; select concat('set names ',
      if(concat(definer, event_schema, event_name) rlike '^[ -~]*\$', concat(character_set_client, '; set collation_connection = ', collation_connection),
        'utf8mb4'),
      '; alter definer = ', quote(left(definer, char_length(definer) - char_length(substring_index(definer, '@', -1)) - 1)),
      '@', quote(substring_index(definer, '@', -1)),
      ' event \`', replace(event_schema, '\`', '\`\`'), '\`.\`', replace(event_name, '\`', '\`\`'), '\` enable;')
    from information_schema.events where status <> 'ENABLED' and find_in_set(concat(hex(event_schema), '.', hex(event_name)), '$1');
    select 'set persist event_scheduler = ON;' from dual where '$1' like 'ON,%' and @@event_scheduler = 'OFF'"
}

# _ms_note_disabled_events: names the events that stay disabled, because nothing tells whether they ran.
_ms_note_disabled_events() {
  local names
  names=$(_ms_sql "select group_concat(event_schema, '.', event_name separator ', ') from information_schema.events
    where status like '%SIDE_DISABLED'" 2>/dev/null) || return 0
  [ "$names" = NULL ] || printf '%s\n' "note: these events will stay disabled on $node, until ALTER DEFINER = ... EVENT ... ENABLE: $names" >&2
}
