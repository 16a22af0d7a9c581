# shellcheck shell=sh
# The sender of a copy by rsync. rsync gets the paths that the lists show, and walks no tree.

check_file_system() {
  ! _disk_is_network "$type" || die "$folder on $node is on shared storage ($type), so it must not be copied. Use data = \"shared\""
}
check_sendable() { :; }
offered() { echo "lists,$(kept_ids | tr '\n' ,)"; }

# Whole seconds would miss a change in the second of the last copy.
sync_files() { rsync -aAX --modify-window=-1 --exclude=/.hawiz --exclude=/lost+found "$@"; }

# Sends a copy to `peer`, and sets `id`. `doubts` and `message` are for the commit.
deliver() {
  id=$epoch-$(now) sends=0 flushed=0 tick=0.012 is_idle=''
  open_lists
  : >"$lists/doubts"
  read_answer
  each load_held
  if [ "$last" = last ]; then
    each list_last
  else
    # The service should not wait for all its data to travel.
    if [ -n "$before" ] && [ "$base" = - ]; then
      find_moment
      [ -n "$is_idle" ] || send_and_verify
    fi
    if [ "$pause_limit" = 0 ]; then between_commands send_one_moment; else between_commands send_paused_moment; fi
  fi
  if [ -n "$is_idle" ] && [ "$sends$basis" = 0folder ] && [ "$base" != - ]; then
    id=$base
  else
    each list_removals
    # The commit need not wait for the list. `transfer` does.
    { each note_patch; keep_list "$id" "$base"; } &
  fi
  message=$lists/message
  if [ -s "$lists/doubts" ]; then
    unsteady=$(sort -u "$lists/doubts" | wc -l)
    sort -u "$lists/doubts" | head -n 100 >>"$message"
  fi
  echo end >>"$message"
}

# The receiver's answer is `lists BASE BASIS CHANGES SINCE`:
#   BASE     the id of a copy of which both have a list, or `-`
#   BASIS    `folder`, or `apart` if that copy is not in the folder
#   CHANGES  `same`, or `changes` if it has some to report
#   SINCE    without a BASE: the sender's time of its copy (0: one of another node), or `all` if any file may differ
read_answer() {
  # shellcheck disable=SC2086
  set -- $answer
  [ "$1" = lists ] || die "$peer has an outdated copier: hawiz setup all"
  base=$2 basis=$3 changes=$4
  trusted=0
  [ "$base" != - ] || [ "$5" = all ] || trusted=$(seconds_of $((($5 > activated ? $5 : activated) - 1000)))
}

load_held() {
  read_list "$base" >"$lists/base.$index"
  : >"$lists/removals.$index"
  if [ "$changes" = same ]; then
    cp "$lists/base.$index" "$lists/held.$index"
  else
    ask data "$ticket" "$index" changes </dev/null >"$lists/report"
    patched "$lists/base.$index" "$lists/report" >"$lists/held.$index"
  fi
}

# Nothing writes any more.
list_last() {
  list_after
  : >"$lists/backups.$index"
  plan_changes
  # A second rsync takes longer than the transfer of a few small files.
  if [ "$changes" = same ] && [ "$base" != - ]; then
    send_small_files "$lists/is" "$lists/plan.$index" >"$lists/corrected"
    mv "$lists/corrected" "$lists/plan.$index"
  fi
  send_changes
  mv "$lists/list.$index" "$lists/held.$index"
}

# After a first transfer, the receiver's folder is no longer what it has.
plan_changes() {
  compare "$lists/held.$index" "$lists/list.$index"
  plan "$lists/was" "$lists/is" "$lists/list.$index" "$lists/backups.$index" "$([ "$sends" != 0 ] || echo "$basis")" "$trusted" \
    >"$lists/plan.$index"
}

send_changes() {
  [ -s "$lists/plan.$index" ] || return 0
  words=$(awk -F '\t' -v removals="$lists/removals.$index" '
    $1 == "gone" { print $2 >>removals } !said[$1]++ { printf " %s ", $1 }' "$lists/plan.$index")
  # The other transfers give the folders around these files their attributes.
  push_backups
  if is_planned staged; then
    paths_with staged "$lists/plan.$index" | decode >"$lists/names"
    push "$work/recent" send --ignore-times --no-implied-dirs -0 --files-from="$lists/names"
  fi
  ! is_planned quick || push_planned quick compare
  ! is_planned checksum || push_planned checksum compare --checksum
  ! is_planned send || push_planned send send --ignore-times
}

push_backups() {
  [ -s "$lists/backups.$index" ] || return 0
  decode <"$lists/backups.$index" >"$lists/names"
  push "$(cat "$lists/staging.$index")" send --ignore-times --no-implied-dirs -0 --files-from="$lists/names"
}

is_planned() { case $words in *" $1 "*) ;; *) return 1 ;; esac; }

# `.` would bring the files in it. A name that does not exist brings only its attributes.
push_planned() { # WORDS REQUEST OPTION...
  paths_with "$1" "$lists/plan.$index" | sed 's|^[.]$|./.hawiz-none|' | decode >"$lists/names"
  shift
  push "$folder" "$@" --ignore-missing-args -0 --files-from="$lists/names"
}

push() { # FROM REQUEST OPTION...
  source=$1 request=$2 code=0
  shift 2
  [ "$numeric" = false ] || set -- --numeric-ids "$@"
  case $address in *:*) host=[$address] ;; *) host=$address ;; esac
  show_progress "$lists/log"
  sync_files -HS --force --info=progress2 -e "$shell" --rsync-path="data $ticket $index $request" "$@" "$source/" "$host:." \
    </dev/null >"$lists/log" 2>"$lists/errors" || code=$?
  stop_progress
  [ "$code" != 0 ] || return 0
  # A file has vanished or shrunk while it was read. The check after the transfer finds that.
  case $code$last in
    2[34]live) grep -qv '^$\|vanished\|No such file\|Not a directory\|No data available\|failed verification\|^rsync error: ' "$lists/errors" || return 0 ;;
  esac
  cat "$lists/errors" >&2
  exit "$code"
}

note_patch() { delta "$lists/base.$index" "$lists/held.$index" >"$lists/patch.$index"; }

list_removals() {
  [ -s "$lists/removals.$index" ] || return 0
  # A later attempt may have sent a path again.
  awk -F '\t' -v n="$index" 'FILENAME == ARGV[1] { gone[$0]; next } { delete gone[$1] }
    END { for (path in gone) print "gone\t" n "\t" path }' "$lists/removals.$index" "$lists/held.$index" >>"$lists/message"
}

# Removes what a copy has needed on the way. Other folders in `work` hold data.
tidy() {
  close_lists
  rm -rf "$store/work"
  [ -d "$work" ] || return 0
  make_work
  rm -rf "$work/staging" "$work/recent"
  rmdir "$work" 2>/dev/null || :
}
