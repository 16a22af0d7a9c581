# Prints the folders for `hawiz drill`.
_sv_drill_folders() {
  if _sv_starts_containers; then echo "Docker cannot run in a sandbox. To test with a real failover and failback: hawiz drill --live" >&2; return 1; fi
  case $data:$mount in
    drbd:* | shared:?*) echo "only the active node can read $mount. To test with a real failover and failback: hawiz drill --live" >&2; return 1 ;;
    none:*) return 0 ;;
    shared:) _sv_root_reads_folders || return ;;
    *) _sv_copier age >/dev/null || return ;;
  esac
  printf '%s\n' "$folders"
}

# A drill copies the folders as root, whom NFS gives no rights by default.
_sv_root_reads_folders() {
  printf '%s\n' "$folders" | while IFS= read -r sv_folder; do
    if [ ! -e "$sv_folder" ] || ls "$sv_folder/" >/dev/null 2>&1; then continue; fi
    echo "root may not read $sv_folder, as on NFS with root_squash. To test with a real failover and failback: hawiz drill --live" >&2
    exit 1
  done
}

# Prints which copy the folders hold. Fails while the next one is being written.
_sv_held_copy() {
  awk -F = '$1 == "partial" && $2 != "" { exit 1 } $1 ~ /^(apart_)?(epoch|mark)$/' "/var/lib/hawiz-folders/$name/state"
}

# Copies the folders between two copies of the timer, which it does not hold up. Each pass copies only what has changed.
_sv_drill_copy() {
  case $data in
    none) return 0 ;;
    shared)
      sv_said=$(copy_folders 2>&1) && return
      case $sv_said in *"keeps changing"*) echo "the active node wrote while its files were copied" >&2; return 0 ;; esac
      printf '%s\n' "$sv_said" >&2
      return 1 ;;
  esac
  sv_tries=0
  until sv_held=$(_sv_held_copy) && copy_folders_once && _sv_each_layer copy-apart && sv_now=$(_sv_held_copy) && [ "$sv_now" = "$sv_held" ]; do
    # A pass that fails without a new copy will fail again.
    if sv_now=$(_sv_held_copy) && [ "$sv_now" = "$sv_held" ] && [ "${sv_failed-}" = "$sv_now" ]; then return 1; fi
    sv_failed=$sv_held sv_tries=$((sv_tries + 1))
    [ "$sv_tries" -lt 600 ] || { echo "a copy to $node has not ended for five minutes: hawiz status" >&2; return 1; }
    sleep 0.5
  done
  _sv_each_layer put-in-copy
}

# _sv_each_layer ORDER: a failover may take a copy that is not in the folders yet. The copier does the same for the drill.
_sv_each_layer() {
  _sv_copier_is_current || return 0
  printf '%s\n' "$folders" | while IFS= read -r sv_folder; do
    sv_copy=$(copy_of "$sv_folder") || exit
    case $1 in
      copy-apart) _sv_copier "$1" "$sv_folder" "$sv_copy.layer" ;;
      *) _sv_copier "$1" "$sv_copy.layer" "$sv_copy" ;;
    esac || exit
  done
}

# Prints a checksum of the units, and of the sizes and times of the programs that they start.
_sv_version() {
  for sv_unit in $units; do
    systemctl cat "$sv_unit"
    systemctl show -p ExecStart "$sv_unit" | tr ' ' '\n' | sed -n 's/^path=//p; /^\/.*[.]\([jw]ar\|py\|js\|rb\|php\|dll\|sh\)$/p' |
      xargs -r stat -Lc '%n %s %Y'
  done 2>/dev/null | cksum
}
