# shellcheck disable=SC3043 # All shells of the nodes know `local`.
# Finds the data that the service keeps outside its folders, and that a failover would leave behind.
#
# A report has the lines `NAME<tab>CHECKSUM<tab>FILE`, in base64. NAME is the file or the folder that the operator is told of. A file that the
# other node has too, such as one of a program that was just installed, is no loss.

# _sv_sample FILE: prints a checksum of its size and its beginning.
_sv_sample() { { stat -c %s "$1" && head -c 65536 "$1"; } 2>/dev/null | cksum | tr ' ' -; }

# _sv_not_excluded: copies the paths that `copy_exclude` does not name.
_sv_not_excluded() {
  local path _lines _line
  while IFS= read -r path; do
    _lines=$copy_exclude
    while _host_next_line; do
      # shellcheck disable=SC2295 # It is a pattern.
      case $_line in '') ;; /*) case $path/ in ${_line%/}/*) continue 2 ;; esac ;; *) case $path/ in */${_line%/}/*) continue 2 ;; esac ;; esac
    done
    printf '%s\n' "$path"
  done
}

# _sv_stray_files: prints `NAME<tab>FILE` for the files that are open for writing, for SQLite databases, and for some of each folder with
# recent files.
# shellcheck disable=SC2046,SC2086 # Ids and units.
_sv_stray_files() {
  local pids open others path folder
  pids=$(_sv_own_processes) || return
  open=$({ _sv_written_files $pids; [ "$data" = none ] || _sv_sqlite_files $(_sv_users_of $units $(_sv_behind_sockets)); } |
    _sv_outside | _sv_not_excluded | sort -u | head -n 20)
  printf '%s\n' "$open" | awk 'NF { print $0 "\t" $0 }'
  [ "$data" != none ] || return 0
  others=$(_sv_folders; _sv_programs_of $units; _sv_web_applications $units | cut -f 2)
  _sv_recent_files "$(_sv_folders; printf '%s\n' "$mount")" $pids | _sv_outside | open=$open awk '
    BEGIN { count = split(ENVIRON["open"], named, "\n") }
    { for (i = 1; i <= count; i++) if (index($0, named[i]) == 1) next
      folder = $0; sub(/\/[^\/]*$/, "", folder) }
    ++files[folder] <= 3 && ++all <= 90' | _sv_not_excluded | while IFS= read -r path; do
    folder=$(_sv_top_folder "${path%/*}" "$others")
    printf '%s\t%s\n' "$folder" "$path"
  done
}

# _sv_report_stray_data: prints the report, after `1:`, or `0:` if the service has no process here.
_sv_report_stray_data() {
  local files place path
  _sv_read_units
  files=$(_sv_stray_files) || return
  if [ -z "$files" ] && [ -z "$(_sv_own_processes)" ]; then echo 0:; return; fi
  printf '1:%s\n' "$(printf '%s\n' "$files" | while IFS='	' read -r place path; do
    if [ -z "$path" ] || _disk_is_shared "$path" || [ "$(stat -f -c %T "$path" 2>/dev/null)" = tmpfs ]; then continue; fi
    printf '%s\t%s\t%s\n' "$place" "$(_sv_sample "$path")" "$path"
  done | base64 -w 0)"
}

# _sv_lacking_places REPORT: prints the names of which this node lacks a file.
_sv_lacking_places() {
  local place sum path
  printf '%s\n' "${1#*:}" | base64 -d | while IFS='	' read -r place sum path; do
    [ "$place" != "$path" ] && [ "$(_sv_sample "$path")" = "$sum" ] || printf '%s\n' "$place"
  done | sort -u
}

# _sv_stray_data_facts REPORT: the target prints a fact for each name that it lacks. The source prints none, so each one differs.
_sv_stray_data_facts() {
  local place
  [ "$node" != "$from" ] || return 0
  _sv_lacking_places "$1" | while IFS= read -r place; do
    _sv_fact required "data in $place" "lacks what $name has written there on $from" "it is outside \`folders\`. Add it there, or accept this"
  done
}

# _sv_stray_note: prints the file in which `setup` keeps the report of the active node, for an unplanned failover.
_sv_stray_note() { echo "/var/lib/hawiz-folders/$name/outside"; }

# _sv_active_report REPORTS: prints that of a node with the service among the lines `NODE REPORT`, or else the one that is kept.
_sv_active_report() { { printf '%s\n' "$1" | sed -n 's/^[^ ]* 1:/1:/p'; cat "$(_sv_stray_note)" 2>/dev/null || echo 1:; } | head -n 1; }

# _sv_has_stray_note REPORTS: whether the kept report has the same names.
_sv_has_stray_note() {
  [ "$(_sv_active_report "$1" | cut -c 3- | base64 -d | cut -f 1 | sort -u)" = "$(_sv_active_report '' | cut -c 3- | base64 -d | cut -f 1 | sort -u)" ]
}

# _sv_note_stray_data: names them in an unplanned failover.
_sv_note_stray_data() {
  local places
  places=$(_sv_lacking_places "$(_sv_active_report '')" | _sv_outside | paste -s -d ' ' -)
  [ -z "$places" ] || echo "warning: $name also keeps data in $places, of which $node has no copy" >&2
}
