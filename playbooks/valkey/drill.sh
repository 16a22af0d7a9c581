# Copies a standby for `hawiz drill`, and starts the copy.

# _kv_drill_folders: prints the folder of the data. The copy needs as much memory as the server, and may use half of the available one.
_kv_drill_folders() {
  _kv_load && kv_now=$(kv_info) || return
  awk -v "used=$(kv_value used_memory "$kv_now")" '$1 == "MemAvailable:" && used * 1.2 > $2 * 512 {
    printf "a second server needs %d MiB of memory, and a drill may use %d\n", used * 1.2 / 2^20, $2 / 2048; exit 1 }' /proc/meminfo >&2 || return
  _kv_folder "$kv_now"
}

# _kv_folder INFO: a server works in the folder of its data.
_kv_folder() { readlink "/proc/$(kv_value process_id "$1")/cwd" || kv_set dir .; }

# _kv_drill_copy: an append-only file is current. Otherwise the server sends a snapshot, as to a standby. The copy starts from the
# configuration files, so they decide which file it needs. `hawiz-drill` in the copy says whether that is an append-only file.
_kv_drill_copy() {
  _kv_load && kv_now=$(kv_info) || return
  kv_copy=$(copy_of "$(_kv_folder "$kv_now")")
  case $(kv_set appendonly no) in [Yy]*) kv_appends=1 ;; *) kv_appends=0 ;; esac
  case $kv_appends$(kv_value aof_enabled "$kv_now") in
    11) copy_folders '[.](aof|log)$|/temp-' && echo 1 >"$kv_copy/hawiz-drill"; return ;;
    01 | 10) echo "note: $node runs with another \`appendonly\` than its files have, so its next start reads old data" >&2 ;;
  esac
  copy_folders_once
  echo "$kv_appends" >"$kv_copy/hawiz-drill"
  if [ -n "$kv_login" ]; then
    # Only the server's own client reads the quotes of its configuration.
    REDISCLI_AUTH=$(_kv_answer 127.0.0.1 "ECHO ${kv_login#AUTH }")
    export REDISCLI_AUTH
  fi
  kv_said=$(kv_limit=24h && _kv_client "$kv_here" "" --rdb "$kv_copy.rdb")
  case $kv_said in
    *"finished with success"*) _kv_drill_install "$kv_appends" ;;
    *) echo "note: the copy has only the data that $node has saved: $(printf '%s\n' "$kv_said" | tail -n 1)" >&2 ;;
  esac
}

# _kv_drill_install APPENDS: puts the snapshot where the copy reads it. A snapshot is also a valid append-only file, which a server
# reads if it finds no folder of them.
_kv_drill_install() {
  kv_file=$(kv_set dbfilename dump.rdb)
  if [ "$1" = 1 ]; then
    kv_file=$(kv_set appendfilename appendonly.aof) kv_x=$(kv_set appenddirname appendonlydir)
    rm -rf "${kv_copy:?}/${kv_x##*/}"
  fi
  chown --reference="$kv_copy" "$kv_copy.rdb" && mv -fT "$kv_copy.rdb" "$kv_copy/${kv_file##*/}"
}

# _kv_drill_start: in the sandbox, which no standby can follow.
_kv_drill_start() {
  _kv_load || return
  kv_file=$(kv_set logfile /dev/null) kv_lines=$(grep -sc '' "$kv_file") || :
  if ! { kv_start && kv_loaded; }; then
    { journalctl -q -o cat -u "$kv_unit"; tail -n "+$((kv_lines + 1))" "$kv_file"; } 2>/dev/null |
      grep -iE "fatal|error|can't|denied|could not|>>>" | sed -E "s/(>>> '(requirepass|masterauth|primaryauth|user|tls-[a-z-]*pass))[[:space:]].*/\1 ...'/" | tail -n 3 >&2
    return 1
  fi
  kv_now=$(kv_info) || return
  if ! grep -qsx "$(kv_value aof_enabled "$kv_now")" "$(_kv_folder "$kv_now")/hawiz-drill"; then
    echo "a start does not read the data of the running server: \`dir\` or \`appendonly\` of its files or its unit differs" >&2
    return 1
  fi
  case $kv_now in
    *min_slaves_good_slaves*) kv_do "CONFIG SET min-replicas-to-write 0" && echo "min-replicas-to-write is not exercised" >&2 ;;
  esac
}
