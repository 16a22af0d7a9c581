# Prints the places that move with the service: its folders, or all of the storage on which they lie.
_sv_moved_places() {
  printf '%s\n' "$folders" | while IFS= read -r sv_folder; do
    case $data:$mount in
      drbd:?* | shared:?*) readlink -f "$mount" ;;
      shared:) _host_mount "$sv_folder/" TARGET | grep -vx / || readlink -f "$sv_folder" ;;
      *) readlink -f "$sv_folder" ;;
    esac || :
  done
}

# Prints what the links in the folders lead to, and the errors of `find`. BusyBox has no `realpath -m`.
_sv_link_ends() {
  sv_missing=$(realpath -m / >/dev/null 2>&1 && echo -m) || :
  printf '%s\n' "${folders:-$mount}" | while IFS= read -r sv_folder; do
    # shellcheck disable=SC2016
    set -- sh -c 'cd "$0" 2>/dev/null || { [ ! -e "$0" ] || { echo "find: cannot enter $0" >&2; exit 1; }; exit 0; }
      LC_ALL=C find . \( -path ./.hawiz -o -path ./lost+found \) -prune -o -type l -exec sh -c "$2" "$1" {} +' \
      "$sv_folder" "$sv_missing" 'realpath $0 "$@" 2>/dev/null || :'
    if [ "$data" = shared ]; then _sv_in_share "$sv_folder" "$@"; else "$@"; fi 2>&1 || :
  done
}

# The same, without what moves. Programs, settings and logs are no data of the service, and files vanish while it runs.
_sv_outer_links() {
  # The links in a volume name paths of the container.
  [ "$data" != none ] && [ "$manager" != compose ] || return 0
  _sv_link_ends | sort -u | sv_moved=$(_sv_moved_places) awk '
    BEGIN { count = split(ENVIRON["sv_moved"], places, "\n") }
    /^find: .*No such file/ || ($0 "/") ~ "^/(usr|lib|lib64|bin|sbin|etc|proc|sys|run|tmp|var/log|var/cache)/" { next }
    { for (n = 1; n <= count; n++) if (index($0 "/", places[n] "/") == 1) next; print }'
}

# Prints a fact for each such place. The other node prints none, so each one differs.
_sv_link_facts() {
  case $data in
    drbd | shared) sv_remedy="move it to ${mount:-the shared storage}" ;;
    *) sv_remedy="add its folder to \`folders\`" ;;
  esac
  _sv_outer_links | while IFS= read -r sv_path; do
    sv_shown=$(printf '%s\n' "$sv_path" | tr '\t' ' ')
    if [ "${sv_path#/}" = "$sv_path" ]; then
      _sv_fact required "search for links" "$sv_shown" "let root read the folders, or accept this"
    elif [ -d "$sv_path" ] || [ -f "$sv_path" ]; then
      _sv_fact required "link to $sv_shown" "is not copied" "$sv_remedy, or accept this"
    fi
  done
}

# Names such places in an unplanned failover, which no comparison stops. They need not exist on this node.
_sv_note_links() {
  sv_outer=$(_sv_outer_links | grep ^/ | grep -v ^/dev/ | head -n 3 | paste -s -d , -)
  [ -z "$sv_outer" ] || echo "warning: links lead to $sv_outer, of which $node has no copy" >&2
}
