# Copies directories to the shared storage, and tells whether a copy is current.
# A finished copy has the mark .hawiz-copy: its origin, its time, a checksum of the listing of source and copy, and `used` after an activation.

# on_mount DIR: does it lie on a file system that is not the node's own?
on_mount() {
  if [ ! -d "$1" ]; then echo "there is no folder $1" >&2; return 1; fi
  disk=$(stat -L -c %d "$1") || return 126
  for own in / /etc /root /usr /var; do
    if [ "$(stat -L -c %d "$own")" = "$disk" ]; then echo "$1 is on this node's own file system, the same as $own" >&2; return 1; fi
  done
  if [ ! -w "$1" ]; then echo "$1 is not writable" >&2; return 1; fi
  df -P "$1" | awk -v dir="$1" 'END { print dir " is on " $1 }'
}

# shared_has DIR: is data of it at its place on the share, whatever this node uses? (A mount of its own has no such place.)
shared_has() {
  case "
$mounts
" in *"
$1
"*) return 1 ;; esac
  has_files "$shared$1"
}

# has_files DIR: is there anything in it but folders?
has_files() { [ -d "$1" ] && [ -n "$(find "$1/" ! -type d 2>/dev/null | head -n 1)" ]; }

# xcat_listing DIR: path, size and time of its files, without those that setup itself writes
xcat_listing() {
  find "$1/" \( -name 'hawiz-*' -o -name .hawiz-copy -o -name pg_hba.conf -o -name postgresql.conf \) -prune -o ! -type d -printf '%s %T@ %P\n' | sort
}

# xcat_origin: prints the line by which the mark of a copy names this node.
# shellcheck disable=SC2002
xcat_origin() { echo "from $node $(cat /etc/machine-id 2>/dev/null | cksum)"; }

# xcat_linked DIR: whether it leads to its place on the share.
xcat_linked() { [ -e "$shared$1" ] && [ "$(readlink -f "$1")" = "$(readlink -f "$shared$1")" ]; }

# xcat_copy_unused DIR: is the copy still as setup made it?
xcat_copy_unused() {
  [ ! -e "$shared/.hawiz/owner" ] && ! grep -qx used "$shared$1/.hawiz-copy" && grep -qxF "copy $(xcat_listing "$shared$1" | cksum)" "$shared$1/.hawiz-copy"
}

# xcat_copy_is DIR: `linked`, `missing`, `unmarked`, `foreign` (of another node), or, for a copy of this node's own directory: `current`,
# `outdated` (only the directory has changed since) or `diverged` (both have)
xcat_copy_is() {
  if xcat_linked "$1"; then echo linked
  elif ! has_files "$shared$1"; then echo missing
  elif [ ! -f "$shared$1/.hawiz-copy" ]; then echo unmarked
  elif ! grep -qxF -e "$(xcat_origin)" "$shared$1/.hawiz-copy"; then echo foreign
  elif ! has_files "$1" || grep -qxF "source $(xcat_listing "$1" | cksum)" "$shared$1/.hawiz-copy"; then echo current
  elif xcat_copy_unused "$1"; then echo outdated
  else echo diverged
  fi
}

# xcat_root DIR: what stands before the directory's path where the data is that the node will use: the share, or nothing
xcat_root() { if shared_has "$1" && [ "$(xcat_copy_is "$1")" != outdated ]; then echo "$shared"; fi; }

# whole DIR: can setup tell that the node gets the right data? If not, the operator decides.
whole() {
  choose="If it is the right data, skip this check. Otherwise rename it, and setup copies $1 of $node"
  case $(xcat_copy_is "$1") in
    missing)
      for d in $dirs; do
        if has_files "$1" && [ -f "$shared$d/.hawiz-copy" ] && [ "$(xcat_copy_is "$d")" = foreign ]; then
          echo "$shared has $d of another node, but no $1. Finish the setup of that node first" >&2
          return 1
        fi
      done ;;
    outdated) echo "$1 has changed since it was copied to $shared. That copy was never used; setup sets it aside and copies again" >&2 ;;
    diverged)
      echo "$shared$1 is a copy of this node's $1, made $(sed -n 's/^at //p' "$shared$1/.hawiz-copy"), and both have changed since. $choose" >&2
      return 1 ;;
    foreign)
      if [ "$1" = /etc/xcat ] && runs xcatd && defined=$(lsdef -t node 2>/dev/null | grep -c '(node)$'); then
        echo "xCAT on $node has $defined nodes of its own, and $shared has the data of another node. If that is the right data, skip this" \
          "check. Otherwise empty $shared and set up $node first" >&2
        return 1
      fi ;;
    unmarked)
      # Earlier versions of hawiz left no mark, but their notes. Those of this node may belong to a setup that was rolled back.
      if [ -e "$shared/etc/xcat/hawiz-tables" ] || [ -d "$shared/.hawiz" ]; then
        grep -qsxF -e "by $node" "$shared/etc/xcat/hawiz-tables" || return 0
      fi
      lacks="$1 is empty"
      if has_files "$1"; then
        lacks=$({ xcat_listing "$shared$1" | sed 's/^/share /'; xcat_listing "$1" | sed 's/^/node /'; } | awk -v dir="$1" '
          { path = $0; sub(/^[^ ]* [^ ]* [^ ]* /, "", path) }
          $1 == "share" { size[path] = $2; time[path] = $3; next }
          !(path in size) || size[path] != $2 || time[path] + 2 < $3 { if (!n++) first = path }
          END { if (n) print n " of the files in " dir " are missing there, older or of another size, such as " first }')
      fi
      if [ -n "$lacks" ]; then echo "hawiz did not make $shared$1 and cannot tell whether it is complete: $lacks. $choose" >&2; return 1; fi ;;
  esac
}

# xcat_links_out DIR [OPTION...]: its symbolic links that lead out of it, as lines `PATH<tab>TARGET<tab>relative|absolute`. PATH is below DIR,
# TARGET is absolute. The links in the root file system of an image are meant for the compute node.
xcat_links_out() {
  top=$1
  shift
  find "$top/" "$@" -name rootimg -prune -o -type l -printf '%P\t%l\n' 2>/dev/null | awk -F '\t' -v top="$top" '
    NF == 2 {
      n = split($2 ~ /^\// ? $2 : top "/" $1 "/../" $2, part, "/"); depth = 0; left = 0; target = ""
      for (i = 1; i <= n; i++) {
        if (part[i] == "..") { if (depth) depth--; if (depth < gsub("/", "/", top)) left = 1 }
        else if (part[i] != "" && part[i] != ".") kept[++depth] = part[i]
      }
      for (i = 1; i <= depth; i++) target = target "/" kept[i]
      if ($2 ~ /^\// ? index(target "/", top "/") != 1 : left) print $1 "\t" (target == "" ? "/" : target) "\t" ($2 ~ /^\// ? "absolute" : "relative")
    }'
}

# xcat_note_links present|missing: names the links in the shared directories that lead to a node's own disk, where the target is so
xcat_note_links() {
  for d in $dirs; do
    xcat_links_out "$d" -maxdepth 4 | while IFS=$(printf '\t') read -r path target how; do
      for other in $dirs "$shared"; do case $target/ in "$other"/*) continue 2 ;; esac; done
      if [ -e "$target" ]; then state=present; else state=missing; fi
      if [ "$state" = "$1" ]; then echo "$d/$path -> $target"; fi
    done
  done | awk -v state="$1" -v node="$node" '
    NR < 4 { list = list (NR > 1 ? ", " : "") $0 }
    END {
      if (NR > 3) list = list " and " NR - 3 " more"
      if (NR && state == "present") print "note: these links lead out of the shared data: " list ". Add their targets to dirs, or provide them on each node"
      else if (NR) print "note: " node " lacks the targets of these links, so it cannot serve them: " list
    }' >&2
}

# xcat_copied DIR: has the share what it needs of the directory?
xcat_copied() {
  case $(xcat_copy_is "$1") in
    missing) [ -d "$shared$1" ] && ! has_files "$1" ;;
    outdated) echo "$1 has changed since it was copied"; return 1 ;;
  esac
}

# xcat_copy DIR: the copy gets its name only when it is complete and marked
xcat_copy() {
  part=$shared$1.hawiz-part
  mkdir -p "$(dirname "$part")"
  if [ "$(xcat_copy_is "$1")" = outdated ]; then
    aside=$shared$1.hawiz-$(date +%Y%m%d-%H%M%S)
    mv -T "$shared$1" "$aside"
    echo "note: the outdated copy is now $aside" >&2
  fi
  if [ -d "$shared$1" ]; then find "$shared$1" -depth -type d -exec rmdir {} \;; fi
  rsync -aH --delete --numeric-ids "$1/" "$part/"
  # In a pass of their own, because NFS refuses most of them. _xcat_warn_of_attributes has said so.
  rsync -aHAX --numeric-ids "$1/" "$part/" 2>/dev/null || echo "note: $shared has not taken all ACLs and extended attributes of $1" >&2
  # From its new place a relative link would lead somewhere else.
  xcat_links_out "$1" | while IFS=$(printf '\t') read -r path target how; do
    if [ "$how" = relative ]; then ln -sfnT "$target" "$part/$path"; fi
  done
  printf '%s\nat %s\nsource %s\ncopy %s\n' "$(xcat_origin)" "$(date '+%F %R')" "$(xcat_listing "$1" | cksum)" "$(xcat_listing "$part" | cksum)" >"$part/.hawiz-copy"
  sync -f "$part"
  mv -T "$part" "$shared$1"
  _disk_flush "$shared$1"
}

# xcat_uncopy DIR: the node goes on with its own data, so the copy must not pass for the cluster's. The next setup continues from it.
# shellcheck disable=SC2015
xcat_uncopy() {
  case $(xcat_copy_is "$1") in missing) return 0 ;; current | outdated) ;; *) false ;; esac && xcat_copy_unused "$1" || {
    echo "$shared$1 stays: it is in use or was used. It may have newer data than $1 of $node" >&2
    return 1
  }
  mv -T "$shared$1" "$shared$1.hawiz-part"
  _disk_flush "$shared$1"
}

# xcat_unused_marks: the marks that do not say yet that their copy was used
xcat_unused_marks() {
  for d in $dirs "$(xcat_db_dir)"; do
    if [ -f "$shared$d/.hawiz-copy" ] && ! grep -qx used "$shared$d/.hawiz-copy"; then echo "$shared$d/.hawiz-copy"; fi
  done | sort -u
}
