# shellcheck disable=SC3043 # All shells of the nodes know `local`.
# Keeps the replication slots from filling the disk, and removes those of nodes that have left the site.
#
# The file hawiz-nodes in the data directory has a line `NODE ADDRESS` for each node that `setup` has seen.

# _pg_plan_slot_limit: prints the limit that the server needs, and the slots that it endangers. `none` stands for nothing.
# shellcheck disable=SC2034 # _pg_node_slots reads pg_slots.
_pg_plan_slot_limit() {
  local present size pg_slots="$all_pg_own_slot"
  _pg_up >/dev/null || { echo none none; return; }
  present=$(sql "select setting from pg_settings where name = 'max_slot_wal_keep_size'") || return
  [ "$present" = -1 ] || { echo none none; return; }
  # Half of the free space, to one digit, so that the run sets what its plan has shown.
  size=$(_host_free "$pg_data/pg_wal/" | awk '{
    size = int($1 / 2048); unit = "MB"
    if (size >= 1024) { size = int(size / 1024); unit = "GB" } else if (size < 40) size = 40
    printf "%d%s\n", substr(size, 1, 1) * 10 ^ (length(size) - 1), unit }')
  sql "select '$size ' || coalesce(string_agg(slot_name, ',' order by slot_name), 'none') from pg_replication_slots
    where not temporary and slot_name not in ($(slots "- $(_pg_unused_slots)")) and (slot_name not in ($(_pg_node_slots))
      or $(_pg_retained) > pg_size_bytes('$size'))"
}

# _pg_retained: prints an expression of SQL for the bytes of WAL that a slot retains.
_pg_retained() { echo "pg_wal_lsn_diff(case when pg_is_in_recovery() then pg_last_wal_replay_lsn() else pg_current_wal_lsn() end, restart_lsn)"; }

# _pg_has_slot_limit: false only if the server's slots may retain any amount of WAL.
_pg_has_slot_limit() {
  local value
  value=$(sql "select setting from pg_settings where name = 'max_slot_wal_keep_size'") || return 126
  [ "$value" != -1 ]
}

# _pg_slots_are_safe: fails and names each slot that is lost, is close to its limit, is unused, or may fill the disk.
_pg_slots_are_safe() {
  local said
  pg_find || return
  said=$(sql "select string_agg('the slot ' || slot_name || ' ' || fault, '. ' order by slot_name) from pg_replication_slots s,
    lateral (select $(_pg_retained), (to_jsonb(s) ->> 'safe_wal_size')::numeric, slot_name in ($(_pg_node_slots))) w(kept, rest, is_own),
    lateral (select case
      when to_jsonb(s) ->> 'wal_status' = 'lost' then 'has lost its WAL' || case when is_own then ', so its standby needs a new copy: hawiz run clone' else '' end
      when rest < kept / 3 then 'retains ' || pg_size_pretty(kept) || ', and is lost after ' || pg_size_pretty(greatest(rest, 0))
        || ' more. Let its client catch up, or raise max_slot_wal_keep_size'
      when active then null
      when rest is null and kept is not null then 'is inactive, and retains ' || pg_size_pretty(kept) || ' without a limit. To set one: hawiz setup all'
      when rest > $(_host_free "$pg_data/pg_wal/") * 1024.0 then 'is inactive, and may fill the disk. Lower max_slot_wal_keep_size'
      else 'is inactive, and retains ' || pg_size_pretty(coalesce(kept, 0))
        || case when is_own then '' else '. If it is not needed: select pg_drop_replication_slot(' || quote_literal(slot_name) || ')' end end) f(fault)
    where fault is not null") || return 126
  [ -z "$said" ] || { echo "$said"; return 1; }
}

# _pg_former_nodes: prints the recorded lines of the nodes that are not in the site file any more.
_pg_former_nodes() {
  [ -e "$pg_data/hawiz-nodes" ] || return 0
  printf '%s\n' "$all_address" | awk 'FILENAME == "-" { present[$1]; next } NF && !($1 in present)' - "$pg_data/hawiz-nodes"
}

# _pg_former_slots CONDITION: prints the slots of those nodes that meet it. A node that was renamed still has its slot.
_pg_former_slots() {
  local former pg_slots="$all_pg_own_slot"
  pg_find && former=$(_pg_former_nodes | cut -d ' ' -f 1) || return
  [ -z "$former" ] || sql "select slot_name from pg_replication_slots where slot_type = 'physical' and $1
    and slot_name in ($(slots "$former")) and slot_name not in ($(_pg_node_slots)) order by 1"
}

# _pg_await_former_clients: waits until the client of each such slot has sent a message, or the server has given it up. The slot of a node
# that was switched off stays active for wal_sender_timeout.
_pg_await_former_clients() {
  local used replies first tries=70
  _pg_up >/dev/null || return 0
  used=$(_pg_former_slots active) || return
  [ -n "$used" ] || return 0
  replies="select pid, reply_time from pg_stat_replication join pg_replication_slots on pid = active_pid where slot_name in ($(slots "$used"))"
  first=$(sql "$replies") || return
  while [ $((tries -= 1)) -gt 0 ] && sql "$replies" | grep -qxF -e "$first"; do sleep 1; done
}

# _pg_unused_slots: prints those to which no client is connected.
_pg_unused_slots() { _pg_former_slots "not active"; }

# _pg_drop_unused_slots
_pg_drop_unused_slots() {
  local unused
  unused=$(_pg_unused_slots) || return
  [ -z "$unused" ] || sql "select pg_drop_replication_slot(name) from unnest(array[$(slots "$unused")]) name"
}

# _pg_nodes_to_record: prints what the file must have. A former node stays in it while it has a slot.
_pg_nodes_to_record() {
  local left former address
  left=$(_pg_former_slots true) || return
  { printf '%s\n' "$all_address"
    _pg_former_nodes | while read -r former address; do
      if printf '%s\n' "$left" | grep -qxF "$(slot_of "$former")"; then echo "$former $address"; fi
    done; } | sort
}

# _pg_has_recorded_nodes
_pg_has_recorded_nodes() {
  local wanted
  pg_find && wanted=$(_pg_nodes_to_record) || return 126
  [ "$(cat "$pg_data/hawiz-nodes" 2>/dev/null)" = "$wanted" ]
}

# _pg_record_nodes: writes the file, after it has removed the addresses of former nodes from the password file.
_pg_record_nodes() {
  local wanted file keys rest
  pg_find && wanted=$(_pg_nodes_to_record) && file=$(_pg_password_file) || return
  keys=$(all_address=$(_pg_former_nodes) _pg_password_keys | grep -vxF -e "$(_pg_password_keys)") || keys=
  if [ -n "$keys" ] && [ -e "$file" ]; then
    rest=$(keys=$keys awk 'BEGIN { n = split(ENVIRON["keys"], key, "\n") } { for (i = 1; i <= n; i++) if (index($0, key[i]) == 1) next; print }' "$file") || return
    printf '%s\n' "$rest" | _pg_write "$file" || return
  fi
  printf '%s\n' "$wanted" | _pg_write "$pg_data/hawiz-nodes"
}
