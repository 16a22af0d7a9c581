# shellcheck disable=SC3043 # All shells of the nodes know `local`.
# _sv_copier ORDER...: gives the copier an order.
_sv_copier() {
  if [ ! -e "/etc/hawiz/folders/$name/copier" ]; then echo "the copies are not set up: hawiz setup $node" >&2; return 1; fi
  HAWIZ_COPY_CHOICE=$copy_choice sh "/etc/hawiz/folders/$name/copier" "$@"
}

# _sv_has_copy_program: each method of copying has the name of its program. The copier's `reach` tests only the login.
_sv_has_copy_program() {
  PATH=$PATH:/usr/local/sbin:/usr/sbin:/sbin command -v "$data" >/dev/null ||
    { echo "$node lacks $data, so no copy succeeds. $(_node_how_to_install "$data")" >&2; return 1; }
}

# _sv_timer_has_not_failed NODE: the first copy to a node is repeated through the timer's unit.
_sv_timer_has_not_failed() {
  sv_file=/var/lib/hawiz-folders/$name/failed.$1
  [ -s "$sv_file" ] || return 0
  echo "a login can copy, but hawiz-copy-$name.service cannot: $(cat "$sv_file")" >&2
  return 1
}

# _sv_try_logins LINES: warns if a copy could not log in from or to the target. LINES are `NODE yes` for the nodes that are set up.
_sv_try_logins() {
  [ -e "/etc/hawiz/folders/$name/known_hosts" ] || _node_skip "$node has no keys of other nodes yet"
  for sv_peer in $(printf '%s\n' "$1" | sed -n 's/ yes$//p'); do
    case $target in "$node" | "$sv_peer") [ "$sv_peer" != "$node" ] || continue ;; *) continue ;; esac
    # A node that was set up without the other one gets its key at its next `setup`.
    grep -q "^$sv_peer " "/etc/hawiz/folders/$name/known_hosts" || continue
    sv_said=$(_sv_copier reach "$sv_peer" 2>&1) || echo "warning: $(printf '%s\n' "$sv_said" | tr -d '\r' | tail -n 2 | paste -s -d ' ' -)" >&2
  done
}

# Whether the copier is newer than that of hawiz 0.1, which lacks some orders.
_sv_copier_is_current() { grep -qs '^EDITION=' "/etc/hawiz/folders/$name/copier"; }

# _sv_later_copy [NODE]: prints a node that has a later copy than the stopped service here has sent. Earlier copiers cannot tell.
# shellcheck disable=SC2120 # The boot guard gives the argument.
_sv_later_copy() { _sv_is_here >/dev/null 2>&1 || _sv_copier later-copy "$@" 2>/dev/null || :; }

# _sv_was_not_restored: fails if this node was active last, and has lost data that it had sent.
_sv_was_not_restored() {
  sv_best=$(_sv_later_copy)
  [ -z "$sv_best" ] || { echo "$sv_best has newer data, so $node was restored from a snapshot: hawiz activate --on $sv_best" >&2; return 1; }
}

# _sv_rank: prints EPOCH/MARK. A restored node comes after its standbys, unless the operator has chosen it.
_sv_rank() {
  sv_own=$(_sv_copier rank) || return
  if [ "$node" != "$target" ] && [ -n "$(_sv_later_copy)" ]; then echo "${sv_own% *}/0"; else echo "${sv_own% *}/${sv_own#* }"; fi
}

# _sv_has_newest NODE RANKS [LOST]: whether no node has newer data. RANKS has a line `NODE EPOCH/MARK` for each.
_sv_has_newest() {
  sv_own=$(printf '%s\n' "$2" | awk -v node="$1" '$1 == node { print $2 }')
  sv_best=$(printf '%s\n' "$2" | awk '$2 ~ /^[0-9]+\/[0-9]+$/ { print $2, $1 }' | sort -t / -k 1,1n -k 2,2n | tail -n 1)
  if [ "${sv_best% *}" = "$sv_own" ]; then return 0; fi
  sv_best=${sv_best#* }
  sv_way="hawiz activate --on $sv_best. Then fail over to $1"
  [ -z "${3-}" ] || sv_way="hawiz failover --from $3 --to $sv_best --unplanned"
  echo "$sv_best has newer data: $sv_way" >&2
  return 1
}

# _sv_note_age STEP: says how old the data is. STEP, if not empty, can be overridden if there is no whole copy.
_sv_note_age() {
  sv_code=0
  sv_said=$(_sv_copier describe 2>&1) || sv_code=$?
  if [ "$sv_code" = 0 ]; then
    sv_lacking=$(_sv_mounts_without_copy)
    sv_said=$(printf '%s\n' "$sv_said" ${sv_lacking:+"It has NO copy of $sv_lacking, which is newer than the last \`setup\`"}; _sv_unsaved_data)
    [ -z "$sv_lacking" ] || [ -z "$1" ] || sv_code=1
  fi
  # A step shows one line.
  if [ "$sv_code" = 0 ]; then sv_said="note: $sv_said"; else sv_said="$sv_said${1:+. To continue with the data that it has: --override $1=REASON}"; fi
  printf '%s\n' "$sv_said" | awk '{ printf "%s%s", (NR > 1 ? ". " : ""), $0 } END { print "" }' >&2
  return "$sv_code"
}

# _sv_note_age_of_copy RANKS: the same, unless the node is known to have all data, or there was no active node yet.
_sv_note_age_of_copy() {
  sv_ranked=$(printf '%s\n' "$1" | grep -c '[0-9]/[0-9]') || :
  case $(_sv_copier rank) in
    '0 '*) ;;
    *' 99999999999999') [ "$sv_ranked" -gt "$(_sv_copier peers | wc -l)" ] || _sv_note_age '' ;;
    *) _sv_note_age '' ;;
  esac
}

# Whether one of the units may write to one of the folders. Copies and shared storage keep the ids of another node.
_sv_may_write() {
  [ -n "$folders" ] || _node_skip "the site file names no folders"
  for sv_unit in $units; do
    sv_user=$(_host_unit "$sv_unit" User 2>/dev/null) || _node_skip "systemd does not tell the user of $sv_unit"
    # A dynamic user has no entry, and systemd gives it the folder.
    if [ "${sv_user:-root}" = root ] || ! id "$sv_user" >/dev/null 2>&1; then return 0; fi
    sv_found=$(printf '%s\n' "$folders" | while IFS= read -r sv_folder; do
      runuser -u "$sv_user" -- find "$sv_folder/" -maxdepth 2 -type d -writable -print -quit 2>/dev/null || :
    done)
    [ -z "$sv_found" ] || return 0
  done
  echo "$sv_user cannot write to the folders on $node. Give it the same uid and gid as on the other node, or use chown" >&2
  return 1
}

# Whether the disks of the folders, and that of the copier's state, have room.
_sv_has_room() {
  set -f
  IFS='
'
  # shellcheck disable=SC2046
  _node_has_room $(_sv_folders) ${mount:+"$mount"} "/var/lib/hawiz-folders/$name"
}

# Whether the copier can give up its role. An older one keeps no room for it, and would fail after the stop of the service.
_sv_copier_can_save() {
  sv_store=/var/lib/hawiz-folders/$name
  if [ -s "$sv_store/spare.6" ] || _node_has_room "$sv_store" >/dev/null; then return 0; fi
  # Root may have blocks of its own.
  sv_code=0
  dd if=/dev/zero of="$sv_store/probe" bs=1024 count=256 2>/dev/null || sv_code=1
  rm -f "$sv_store/probe"
  [ "$sv_code" = 0 ] || echo "the disk of $sv_store is full, and the copier has no reserve. Free 1 MiB on $node" >&2
  return "$sv_code"
}

# Whether the copier was set up for the folders and the method of the site file.
_sv_copier_fits() {
  local wanted has='' file="/var/lib/hawiz-folders/$name/folders"
  case $data in rsync | btrfs | zfs) wanted="$data
$(_sv_folders)" ;; *) wanted= ;; esac
  [ ! -e "$file" ] || has=$(cat "$file")
  [ "$has" != "$wanted" ] || return 0
  [ "$(echo "$has" | tr -s / | sed 's,/$,,')" != "$(echo "$wanted" | tr -s / | sed 's,/$,,')" ] || return 0
  echo "its copier $([ -z "$has" ] && echo 'is not set up' || echo 'was set up for other folders or data'): hawiz setup all" >&2
  return 1
}
