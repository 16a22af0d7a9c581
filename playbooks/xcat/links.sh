# shellcheck disable=SC3043 # All shells of the nodes know `local`.
# Finds the directories that have left the shared storage. `xcatconfig -c`, for example, replaces the link /root/.xcat by a local one.

# _xcat_is_own_mount DIR: whether `mounts` names it.
_xcat_is_own_mount() { [ -n "$mounts" ] && echo "$mounts" | grep -qxF -e "$1"; }

# _xcat_leads_to_share DIR: whether it is a link to its place there. The storage need not be mounted, and is not entered for a plain link.
_xcat_leads_to_share() { [ "$(readlink "$1")" = "$shared$1" ] || [ "$(readlink -m "$1")" = "$(readlink -m "$shared$1")" ]; }

# _xcat_left_dirs: prints them. A node without any link was never set up.
_xcat_left_dirs() {
  local dir left='' is_set_up=''
  for dir in $dirs $([ "$db" = sqlite ] || xcat_db_dir); do
    ! _xcat_is_own_mount "$dir" || continue
    if _xcat_leads_to_share "$dir"; then is_set_up=1; else left="$left $dir"; fi
  done
  # shellcheck disable=SC2086
  [ -z "$is_set_up" ] || [ -z "$left" ] || printf '%s\n' $left
}

# _xcat_way_to_share DIR: prints how its files return there.
_xcat_way_to_share() { echo "To keep its files, on $node: rsync -aHAX $1/ $shared$1/. Then: hawiz setup all"; }

# _xcat_link_facts: prints a fact for each. Its value has the node's name, so it differs from that of any other node.
_xcat_link_facts() {
  local dir
  for dir in $(_xcat_left_dirs); do
    _sv_fact required "shared directory $dir" "is local on $node" "it has left the shared storage. $(_xcat_way_to_share "$dir")"
  done
}

# _xcat_uses_share: fails if the active node has such a directory. _xcat_is_linked examines the other nodes.
_xcat_uses_share() {
  local dir
  ! _xcat_other_owner || return 0
  for dir in $(_xcat_left_dirs); do
    echo "$dir on $node is not on the shared storage, so a failover would lose its changes. $(_xcat_way_to_share "$dir")"
    return 1
  done
}

# _xcat_links_hide_nothing: fails if a new link would replace files of the active node by older ones.
_xcat_links_hide_nothing() {
  local dir
  ! _xcat_other_owner || return 0
  for dir in $(_xcat_left_dirs); do
    if [ ! -d "$dir" ] || ! has_files "$shared$dir"; then continue; fi
    # `whole` judges a copy that has this node's mark.
    case $(xcat_copy_is "$dir") in current | outdated | diverged) continue ;; esac
    rsync -rltnu --out-format=%n "$dir/" "$shared$dir/" | grep -qv '/$' || continue
    echo "$dir on $node has newer files than $shared$dir. $(_xcat_way_to_share "$dir")" >&2
    return 1
  done
}

# _xcat_warn_of_attributes: names a file whose capabilities or ACL the shared storage cannot keep, such as ping in a diskless image.
_xcat_warn_of_attributes() {
  local dir file
  case $(_host_mount "$shared" FSTYPE) in nfs* | cifs | smb*) ;; *) return 0 ;; esac
  for dir in $dirs; do
    if xcat_linked "$dir" || has_files "$shared$dir" || [ ! -d "$dir" ]; then continue; fi
    file=$({ PATH=$PATH:/usr/sbin getcap -r "$dir/"; find "$dir/" -xdev -exec ls -ld {} + | sed -n 's,^..........+[^/]*,,p'; } 2>/dev/null | head -n 1)
    [ -z "$file" ] || echo "warning: $shared cannot keep capabilities and ACLs, such as those of ${file%% *}" >&2
  done
}

# _xcat_last_writes: prints `TIME:FILE,` for hawiz's note and for the newest file of xCAT's folder and its database, or `-` without a note.
_xcat_last_writes() {
  stat --printf '%Y:%n,' /etc/xcat/hawiz-tables 2>/dev/null || { echo -; return 0; }
  find /etc/xcat/ "$(xcat_db_dir)/" -type f -printf '%Ts:%p,\n' 2>/dev/null | grep -x '[0-9]*:[-_./A-Za-z0-9]*,' | sort -n | tail -n 1
}

# _xcat_sees_writes LIST: fails if this node has an older version of such a file. The database may have removed the newest one since.
_xcat_sees_writes() {
  local write file time
  [ "${1:--}" != - ] || _node_skip "no active node has told of its writes"
  for write in $(echo "$1" | tr , ' '); do
    file=${write#*:}
    # NFS renews the attributes of a file when it is opened.
    if time=$(stat -L -c %Y - 2>/dev/null <"$file"); then [ "$time" -lt "${write%%:*}" ]; else [ "$file" = /etc/xcat/hawiz-tables ]; fi 2>/dev/null || continue
    echo "$file on $node is missing or older than on the source, so $shared is another copy. Mount the same storage on both nodes"
    return 1
  done
}
