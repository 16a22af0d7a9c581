# shellcheck shell=sh
# SQLite's files do not fit together if they are read while it writes. So a backup is sent in the place of a busy database.

# Prints the SQLite databases to which the suspects belong.
# shellcheck disable=SC2016
busy_databases() {
  cut -f 2 "$lists/suspects.$index" | sed -E 's/([^/])-(wal|shm|journal)$/\1/' | sort -u | grep -vxF -f "$lists/untolerated.$index" |
    decode | (cd "$folder" && xargs -0r sh -c 'for file; do
      if [ -f "$file" ] && [ ! -L "$file" ] && head -c 15 -- "$file" | grep -qa "^SQLite format 3"; then printf "%s\0\n\0" "$file"; fi
    done' sh) | encode
}

# The backups go where there is more room, so that a full data disk prevents no failover.
find_staging() {
  staging=$work/staging
  [ "$(df -Pk "$store" | awk 'END { print $4 }')" -le "$(df -Pk "$folder" | awk 'END { print $4 }')" ] || staging=$store/work/$index
}

open_staging() {
  [ "$staging" != "$work/staging" ] || try_work || return 1
  rm -rf "$staging" && mkdir -p "$staging/files" 2>/dev/null
}

# Without a backup a database is a file like any other. Its program may lock it for good.
back_up_databases() {
  busy_databases >"$lists/databases"
  [ -s "$lists/databases" ] || return 0
  find_staging
  if ! open_staging; then
    cat "$lists/databases" >>"$lists/untolerated.$index"
    echo "$node has no room for a backup of SQLite in $staging" >&2
    return 0
  fi
  printf '%s\n' "$staging/files" >"$lists/staging.$index"
  while IFS= read -r path; do
    database=$(printf '%s\n' "$path" | decode | tr -d '\0')
    if said=$(sqlite_backup "$folder/$database" 2>&1 && stage_backup 2>&1); then
      printf '%s\n' "$path" "$path-wal" "$path-shm" "$path-journal" >>"$lists/backups.$index"
      printf '%s\t%s\n' "$path" file "$path-wal" any "$path-shm" any "$path-journal" any >>"$lists/tolerated.$index"
    else
      printf '%s\n' "$path" >>"$lists/untolerated.$index"
      printf 'SQLite makes no backup of %s: %s\n' "$folder/${path#./}" "${said##*"$NL"}" >&2
    fi
  done <"$lists/databases"
}

stage_backup() {
  copy=$staging/files/$database
  mkdir -p "${copy%/*}" && cp --attributes-only --preserve=all -- "$folder/$database" "$staging/backup" &&
    mv "$staging/backup" "$copy" && touch "$copy" || return
  # Empty files replace the logs that the receiver has. SQLite takes them for none.
  for log in "$copy-wal" "$copy-shm" "$copy-journal"; do cp --attributes-only --preserve=all "$copy" "$log" || return; done
}

# One transaction reads all pages. Otherwise each write would restart the backup.
sqlite_backup() (
  cd "$staging" || exit
  rm -f backup backup-wal backup-shm backup-journal
  if command -v sqlite3 >/dev/null; then
    sqlite3 -init /dev/null -bail -readonly "$1" '.timeout 5000' 'BEGIN' 'SELECT count(*) FROM sqlite_master' '.backup backup' </dev/null
  elif python=$(command -v python3 || command -v /usr/libexec/platform-python); then
    "$python" -I -c 'import pathlib, sqlite3, sys
uri = pathlib.Path(sys.argv[1]).as_uri() + "?mode=ro"
if hasattr(sqlite3.Connection, "backup"):
    source = sqlite3.connect(uri, uri=True, isolation_level=None)
    source.execute("BEGIN")
    source.execute("SELECT count(*) FROM sqlite_master").fetchall()
    copy = sqlite3.connect("backup")
    copy.execute("PRAGMA synchronous = OFF")
    source.backup(copy)
    copy.close()
    sys.exit()
# Python 3.6 of RHEL 8 lacks that method. A single step reads all pages in one transaction too.
import ctypes
lib, source, copy = ctypes.CDLL("libsqlite3.so.0"), ctypes.c_void_p(), ctypes.c_void_p()
READ_ONLY_URI, DONE = 0x41, 101
lib.sqlite3_backup_init.restype, lib.sqlite3_errstr.restype = ctypes.c_void_p, ctypes.c_char_p
code = lib.sqlite3_open_v2(uri.encode(), ctypes.byref(source), READ_ONLY_URI, None) or lib.sqlite3_open(b"backup", ctypes.byref(copy))
if not code:
    lib.sqlite3_busy_timeout(source, 5000)
    backup = ctypes.c_void_p(lib.sqlite3_backup_init(copy, b"main", source, b"main"))
    code = lib.sqlite3_backup_step(backup, -1) if backup else lib.sqlite3_errcode(copy)
    lib.sqlite3_backup_finish(backup)
    lib.sqlite3_close(copy)
sys.exit(None if code == DONE else lib.sqlite3_errstr(code).decode())' "$1" </dev/null
  else
    echo 'install sqlite3'
    exit 1
  fi
)
