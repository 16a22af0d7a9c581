# shellcheck shell=sh
# Lists of files. A copy has an id, EPOCH-TIME, and both nodes keep a list of their own files as they were in that copy.
# So each node finds its changes by one walk, and the next copy sends only what one of them has changed.
#
# A list is sorted. A line has these fields, with tabs between them:
#   PATH TYPE SIZE MTIME INODE CTIME LINKS
# In PATH, `%`, tab and line break are %25, %09 and %0A. With `?` for INODE, the file may differ from that of the copy.
# A patch has such lines, and `PATH -` for a path that is gone. Its last line for a path counts.
TAB='	'
ENTRY='%p\0\t%y\t%s\t%T@\t%i\t%C@\t%n\n\0'
lists=$run/lists

# Makes `lists`, for the working files of one copy: in memory if they fit there.
open_lists() {
  close_lists
  if df --output=avail,iused -k "$run" "$store" | awk 'NR == 2 { memory = $1 } NR == 3 { exit memory >= $1 || memory > 2 * $2 && $2 > 0 }'; then
    mkdir "$store/working"
    ln -s "$store/working" "$lists"
  else
    mkdir "$lists"
  fi
}

close_lists() { if [ -e "$lists" ] || [ -L "$lists" ] || [ -e "$store/working" ]; then rm -rf "$lists" "$store/working"; fi; }

# Reads `PATH\0REST\0`.
encode() { sed -z '1~2 { s/%/%25/g; s/\t/%09/g; s/\n/%0A/g; }' | tr -d '\0'; }
# Reads paths, and prints them as `xargs -0` takes them.
decode() { tr '\n' '\0' | sed -z 's/%0A/\n/g; s/%09/\t/g; s/%25/%/g'; }

# list_tree FOLDER LIST: a list that lacks files would remove them on the standby, so its end must arrive.
list_tree() {
  {
    if look_in "$1" -printf "$ENTRY" 2>"$2.errors" || { [ -s "$2.errors" ] && ! grep -qv '^find: .*No such file' "$2.errors"; }; then
      printf '~\0\n\0'
    fi
  } | encode | sort -S 128M >"$2"
  [ "$(tail -n 1 "$2")" = '~' ] || die "$node cannot list the files of $1: $(head -n 1 "$2.errors")"
  truncate -s -2 "$2"
}

# list_paths FOLDER: prints the lines for those paths of standard input that exist.
# shellcheck disable=SC2016
list_paths() {
  decode | (cd "$1" && xargs -0r sh -c 'find "$@" -maxdepth 0 -printf "$0" 2>/dev/null || :' "$ENTRY") | encode | sort
}

# list_inside FOLDER: the same, but no path is followed through a symbolic link.
list_inside() {
  awk '{ wanted[$0]; for (up = $0; !(up in said); sub(/\/[^\/]*$/, "", up)) { said[up]; print up } }' | list_paths "$1" |
    awk -F '\t' '{ up = $1; sub(/\/[^\/]*$/, "", up) } $1 == "." || up in real { print; if ($2 == "d") real[$1] }'
}

# patched LIST PATCH
patched() {
  [ -s "$2" ] || { cat "$1"; return; }
  awk -F '\t' 'FILENAME == ARGV[1] { new[$1] = $0; next } !($1 in new)
    END { for (path in new) if (new[path] != path "\t-") print new[path] }' "$2" "$1" >"$lists/unsorted"
  sort -S 128M "$lists/unsorted"
}

# delta OLD NEW: prints the patch between two lists.
delta() {
  comm -23 "$1" "$2" | sed 's/\t.*/\t-/'
  comm -13 "$1" "$2"
}

# compare OLD NEW: writes the lines that only one of them has to `was` and `is`.
compare() {
  comm -23 "$1" "$2" >"$lists/was"
  comm -13 "$1" "$2" >"$lists/is"
}

# ---------------------------------------------------------------- the lists that a node keeps

# The oldest first.
kept_ids() { [ ! -d "$store/lists" ] || find "$store/lists" -mindepth 1 -maxdepth 1 -name '[0-9]*' -printf '%f\n' | sort -V; }
has_list() { [ -n "$1" ] && [ -d "$store/lists/$1" ]; }

# read_list ID: prints the list of `folder`; nothing if there is none.
read_list() { ! has_list "$1" || patched "$store/lists/$1/$index" "$store/lists/$1/$index.patch"; }

# keep_list ID FORMER-ID: the new lists are the former ones with `patch.INDEX`. Without room for them, the next copy
# compares all files.
keep_list() {
  ! has_list "$1" || return 0
  [ ! -e "$store/lists/new" ] || rm -rf "$store/lists/new"
  # In a condition, `set -e` would not apply.
  set +e
  (
    set -e
    mkdir -p "$store/lists/new"
    each derive_list "$2"
    _disk_sync "$store/lists/new"/* "$store/lists/new"
    mv -T "$store/lists/new" "$store/lists/$1"
  ) 2>/dev/null
  set -e
  [ ! -e "$store/lists/new" ] || rm -rf "$store/lists/new"
  # The last copy has no time for this. The next one has.
  [ "${last-}" != last ] && [ "${next_mark-}" != "$END" ] || return 0
  needed=$(cat "$store"/sent.* 2>/dev/null || :)$NL$snapshot
  for old in $(kept_ids | head -n -2); do
    case $NL$needed$NL in *"$NL$old$NL"*) ;; *) rm -rf "$store/lists/$old" ;; esac
  done
}

# A small patch is kept as it is, so that a copy writes only what has changed.
derive_list() { # FORMER-ID
  former=$store/lists/$1/$index new=$store/lists/new/$index
  if has_list "$1"; then
    ln "$former" "$new"
    cat "$former.patch" "$lists/patch.$index" >"$new.patch"
  else
    : >"$new"
    cp "$lists/patch.$index" "$new.patch"
  fi
  sizes=$(stat -c %s "$new.patch" "$new")
  [ "${sizes%"$NL"*}" -gt $((${sizes#*"$NL"} / 8 + 65536)) ] || return 0
  patched "$new" "$new.patch" >"$new.whole"
  mv -f "$new.whole" "$new"
  : >"$new.patch"
}
