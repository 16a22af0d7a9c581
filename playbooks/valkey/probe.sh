# The facts by which hawiz compares the data of the nodes.

# _kv_probe: prints the facts of this node.
_kv_probe() {
  kv_role >/dev/null || return 126
  echo "role $kv_now"
  kv_mine=$(kv_has) || return 126
  echo "position $(_kv_as_intervals "$kv_mine")"
  # An append-only file has no position. The playbook's own checks judge that case by the times of the files.
  echo "accept unknown"
  if [ "$kv_now" = down ]; then
    echo "source files"
    _kv_data_files || return 0
    kv_x=$(find "$kv_folder/${kv_log:-$kv_snapshot}" -type f -exec stat -c %Y {} + 2>/dev/null | sort -n | tail -n 1)
    echo "last-write ${kv_x:+$(($(date +%s) - kv_x))}"
    return
  fi
  echo "source server"
  kv_info | awk -v "timeout=$(kv_set repl-timeout 60)" '
    { name = $0; sub(/:.*/, "", name); v[name] = substr($0, length(name) + 2) }
    END {
      if (v["repl_backlog_first_byte_offset"] + 0 > 0) printf "oldest offset:1-%.0f\n", v["repl_backlog_first_byte_offset"] - 1
      if (v["master_host"] == "") exit
      print "upstream " v["master_host"]
      down = v["master_link_down_since_seconds"]
      print "link " (v["master_sync_in_progress"] == 1 ? "copying" : v["master_link_status"] == "up" ? "up" : down + 0 < 0 ? "restarted" : "down")
      # The server knows only when it last heard its primary, and a silent link counts as down only after repl-timeout.
      print "last-write " (down == "" ? v["master_last_io_seconds_ago"] : down + 0 < 0 ? "unknown" : down + timeout)
    }'
}
