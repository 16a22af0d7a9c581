# Clears the folders of a MariaDB or MySQL server that cannot start, so that a copy needs nothing from its files.
#
# aside_data is the data directory. Each line of aside_patterns is `FOLDER/GLOB`, for the logs and InnoDB files that may lie elsewhere.

# _aside_name: prints the beginning of the name under which former data is kept.
_aside_name() { echo "${aside_data%/}.before-clone"; }

# _aside_size: prints the KiB in the data directory.
_aside_size() { du -sk "$aside_data/" 2>/dev/null | awk '{ size = $1 } END { print size + 0 }'; }

# _aside_has_room KIB: can the files be kept beside a copy of this size? Within one file system they are only renamed.
_aside_has_room() {
  aside_parent=$(dirname "$aside_data")
  [ -e "$aside_data" ] || return 0
  if [ "$(stat -L -c %d "$aside_parent")" != "$(stat -L -c %d "$aside_data")" ]; then set -- "$(_aside_size)"; fi
  # A new server makes its redo log and its system tables first.
  [ "$(_host_free "$aside_parent")" -gt $(($1 + 262144)) ]
}

# _aside_is_mounted: fails if the volume of the data is missing. The copy would fill the disk below it, and the next mount would hide it.
_aside_is_mounted() {
  findmnt --fstab -nro TARGET 2>/dev/null | while read -r aside_at; do
    case $aside_data/ in "$aside_at"/*) ;; *) continue ;; esac
    findmnt --mountpoint "$aside_at" >/dev/null || { echo "$aside_at is in /etc/fstab, but is not mounted. On $node: mount $aside_at" >&2; exit 1; }
  done
}

# _aside_announce KIB: tells what will become of the files.
_aside_announce() {
  _aside_is_mounted || return
  if [ -z "$(_aside_list)" ]; then
    echo "$aside_data on $node is empty, and will be initialized" >&2
  elif _aside_has_room "$1"; then
    echo "note: if the server on $node does not start, its files will be moved to $(_aside_name)-TIME" >&2
  else
    echo "warning: if the server on $node does not start, its files in $aside_data will be deleted. There is too little disk space to keep them" >&2
  fi
}

# _aside_list: prints the files and folders of the server.
_aside_list() {
  [ ! -d "$aside_data" ] || find "${aside_data%/}/" -mindepth 1 -maxdepth 1 ! -name lost+found
  printf '%s\n' "$aside_patterns" | while IFS= read -r aside_pattern; do
    [ -d "${aside_pattern%/*}" ] || continue
    case $(readlink -f "${aside_pattern%/*}")/ in "$(readlink -f "$aside_data")"/*) continue ;; esac
    find "${aside_pattern%/*}/" -mindepth 1 -maxdepth 1 -name "${aside_pattern##*/}"
  done | sort -u
}

# _aside_is_configuration PATH FOLDER: whether it is a certificate, a key or an option file in that folder. No copy brings those.
_aside_is_configuration() {
  [ -f "$1" ] || return 1
  case ${1#"${2%/}/"} in */* | auto.cnf | mysqld-auto.cnf) return 1 ;; *.pem | *.crt | *key* | *.cnf | *.my | *.flag) ;; *) return 1 ;; esac
}

# _aside_is_unused: fails if a server still works in the data directory.
_aside_is_unused() {
  aside_pids=$(_host_processes 'mariadbd|mysqld') || return
  for aside_pid in $aside_pids; do
    [ ! "/proc/$aside_pid/cwd" -ef "$aside_data" ] || { echo "process $aside_pid still uses $aside_data. On $node: kill $aside_pid" >&2; return 1; }
  done
}

# _aside_move KIB: moves the files to aside_folder. Without room for them and a copy of this size, it deletes all but the configuration.
_aside_move() {
  _aside_is_unused || return
  aside_folder=$(_aside_name)-$(date -u +%Y%m%dT%H%M%SZ) aside_is_kept=1
  if ! _aside_has_room "$1"; then
    aside_is_kept=
    _aside_list | while IFS= read -r aside_file; do _aside_is_configuration "$aside_file" "$aside_data" || rm -rf -- "$aside_file" || exit; done || return
  fi
  mkdir -p "$aside_data" && mkdir -m 700 "$aside_folder" || return
  aside_files=$(_aside_list)
  _aside_each _aside_take || { _aside_each _aside_return; rmdir "$aside_folder"; return 1; }
  sync -f "$aside_folder"
}

# _aside_each FUNCTION: calls it with the former path and the path in aside_folder of each file.
_aside_each() {
  printf '%s\n' "$aside_files" | while IFS= read -r aside_file; do
    case $aside_file in
      '') ;;
      "${aside_data%/}"/*) "$1" "$aside_file" "$aside_folder/${aside_file##*/}" || exit ;;
      *) "$1" "$aside_file" "$aside_folder/other-folders$aside_file" || exit ;;
    esac
  done
}

# _aside_take PATH PATH-ASIDE
_aside_take() { mkdir -p "${2%/*}" && mv -T -- "$1" "$2"; }

# _aside_return PATH PATH-ASIDE: a file that has not left stays as it is.
_aside_return() { [ ! -e "$2" ] || [ -e "$1" ] || mv -T -- "$2" "$1"; }

# _aside_copy_configuration PATH PATH-ASIDE
_aside_copy_configuration() { ! _aside_is_configuration "$2" "$aside_folder" || cp -a -- "$2" "$1"; }

# _aside_make_folders USER: a replaced volume has none, or only one of root.
_aside_make_folders() {
  printf '%s\n' "$aside_data/*" "$aside_patterns" | while IFS= read -r aside_pattern; do
    aside_at=${aside_pattern%/*}
    [ -n "$aside_at" ] || continue
    mkdir -p "$aside_at" || exit
    [ "$aside_at" = "$aside_data" ] || [ -z "$(find "$aside_at/" -mindepth 1 -maxdepth 1 ! -name lost+found)" ] || continue
    [ "$(id -u)" != 0 ] || chown "$1:" "$aside_at/" || exit
    ! command -v restorecon >/dev/null || restorecon "$aside_at" || :
  done
}

# _aside_undo: removes the new files, and puts the former ones back.
_aside_undo() {
  if ! { _aside_is_unused && _aside_list | xargs -r -d '\n' rm -rf -- && _aside_each _aside_return; }; then
    echo "the former files of $node are in $aside_folder" >&2
    return 1
  fi
  find "$aside_folder" -type d -empty -delete
  [ -z "$aside_is_kept" ] || echo "the former files of $node are back in $aside_data" >&2
}

# _aside_finish: names the folder, or removes it if it has no data.
_aside_finish() {
  if [ -z "$aside_is_kept" ] || [ -z "$aside_files" ]; then rm -r "$aside_folder"; return; fi
  echo "note: the former files of $node are kept in $aside_folder. Delete them when you no longer need them" >&2
}

# _aside_log_pattern OPTION: prints the patterns for the logs with this base name, if it has a folder of its own.
_aside_log_pattern() {
  case $1 in /*) aside_at=${1%/*} ;; */*) aside_at=$aside_data/${1%/*} ;; *) return 0 ;; esac
  set -- "${1##*/}"
  for aside_end in '[0-9][0-9][0-9][0-9][0-9][0-9]*' index state; do echo "$aside_at/${1%.*}.$aside_end"; done
}

# _aside_find_patterns FUNCTION: sets aside_patterns. The function prints the value of an option.
_aside_find_patterns() {
  aside_patterns=$(
    for aside_name in log_bin log_bin_index relay_log relay_log_index; do _aside_log_pattern "$("$1" "$aside_name")"; done
    for aside_name in innodb_data_home_dir:'ib*' innodb_log_group_home_dir:'ib_logfile*' innodb_log_group_home_dir:'#innodb_redo' \
      innodb_undo_directory:'undo*' innodb_doublewrite_dir:'*.dblwr' aria_log_dir_path:'aria_log*'; do
      aside_at=$("$1" "${aside_name%:*}")
      case $aside_at in /*) echo "${aside_at%/}/${aside_name#*:}" ;; esac
    done
  )
}
