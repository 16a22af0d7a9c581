# Gives the cron jobs of `active_jobs` a condition, so that they end at once unless this node is active.
#
# A crontab has it before each command, and a shell script as its second line. Any other program in /etc/cron.daily and the like gets the
# name .hawiz-NAME, which run-parts leaves out, and a script with the condition takes its place.

# _sv_job_condition: HAWIZ_JOB marks the processes that a deactivation stops.
_sv_job_condition() { printf '%s\n' "[ -e /run/hawiz-$name.owner ] || exit 0; export HAWIZ_JOB=$name;"; }

# _sv_listed_cron_jobs: prints the files among `active_jobs` that exist, and that cron would run.
_sv_listed_cron_jobs() {
  for sv_job in $(printf '%s\n' "${active_jobs-}" | sed -n '\,^/,p'); do
    if [ -f "$sv_job" ] && ! _sv_cron_skips "$sv_job"; then echo "$sv_job"; fi
  done
}

# _sv_jobs_with_condition: prints the files that have it at least once.
_sv_jobs_with_condition() {
  grep -lsF -e "$(_sv_job_condition)" /etc/cron.d/* /etc/cron.*ly/* /var/spool/cron/* /var/spool/cron/crontabs/* | sed '\,/hawiz-[^/]*$,d'
}

# _sv_job_kind FILE: prints crontab, user (a crontab without a column for the user), script or program.
_sv_job_kind() {
  case $1 in
    */spool/cron/*) echo user ;;
    */cron.d/*) echo crontab ;;
    *) if [ ! -L "$1" ] && head -c 80 "$1" | head -n 1 | grep -aqE '^#! *[/a-z]*(/|/env +)(ba|da|k|z)?sh( |$)'; then echo script; else echo program; fi ;;
  esac
}

# _sv_text_with_condition FILE: prints what the file is to contain.
_sv_text_with_condition() {
  sv_kind=$(_sv_job_kind "$1")
  if [ "$sv_kind" = program ]; then printf '%s\n' '#!/bin/sh' "$(_sv_job_condition)" "exec ${1%/*}/.hawiz-${1##*/}"; return; fi
  sv_condition=$(_sv_job_condition) awk -v "kind=$sv_kind" '
    BEGIN {
      condition = ENVIRON["sv_condition"]; field = "[^ \t]+[ \t]+"
      # cronie allows a dash before the time, and the option -n before the command.
      head = "^[ \t]*-?(@[a-z]+[ \t]+|[0-9*~][^ \t]*[ \t]+" field field field field ")" (kind == "user" ? "" : field) "(-n[ \t]+)?"
    }
    kind == "script" { text[NR] = $0; has += $0 == condition; next }
    !index($0, condition) && match($0, head) { $0 = substr($0, 1, RLENGTH) condition " " substr($0, RLENGTH + 1) }
    { print }
    END { for (i = 1; i in text; i++) print text[i] (i == 1 && !has ? "\n" condition : "") }' "$1"
}

# _sv_has_condition FILE: whether each of its commands has it.
_sv_has_condition() {
  [ "$(_sv_job_kind "$1")" != program ] && [ "$(_sv_text_with_condition "$1")" = "$(cat "$1")" ]
}

# _sv_jobs_without_condition: prints the listed files in which a command lacks it.
_sv_jobs_without_condition() { for sv_file in $(_sv_listed_cron_jobs); do _sv_has_condition "$sv_file" || echo "$sv_file"; done; }

# _sv_unlisted_jobs_with_condition: prints the files that were taken out of `active_jobs`.
_sv_unlisted_jobs_with_condition() { _sv_jobs_with_condition | grep -vxF -e "${active_jobs:-none}" || :; }

# _sv_warn_of_job_edits: shows the lines that `setup` will write. A command may have a password, so it is left out.
_sv_warn_of_job_edits() {
  for sv_file in $(_sv_jobs_without_condition); do
    case $(_sv_job_kind "$sv_file") in
      program) echo "$sv_file on $node gets the name .hawiz-${sv_file##*/}. A script in its place starts it after: $(_sv_job_condition)" ;;
      *) _sv_text_with_condition "$sv_file" | awk -v "file=$sv_file on $node" -v "mark=HAWIZ_JOB=$name;" '
        NR == FNR { old[$0]; next }
        !($0 in old) { at = index($0, mark) + length(mark)
          print "line " FNR " of " file " becomes: " substr($0, 1, at) (length($0) > at ? "COMMAND" : "") }' "$sv_file" - ;;
    esac
  done | sed 's/^/warning: /' >&2
}

# _sv_conditions_fit: whether the listed files have the condition, and no others. Prints those that have it, for the undo.
_sv_conditions_fit() {
  _sv_jobs_with_condition
  sv_files=$(_sv_jobs_without_condition; _sv_unlisted_jobs_with_condition)
  [ -z "$sv_files" ] || { echo "to be changed: $(printf '%s\n' "$sv_files" | paste -s -d ' ' -)" >&2; return 1; }
}

# _sv_set_conditions FILES: these files get the condition, and the others lose it.
_sv_set_conditions() {
  for sv_file in $1; do _sv_has_condition "$sv_file" || _sv_add_condition "$sv_file" || return; done
  for sv_file in $(_sv_jobs_with_condition | grep -vxF -e "${1:-none}"); do _sv_remove_condition "$sv_file" || return; done
}

# _sv_add_condition FILE
_sv_add_condition() {
  sv_text=$(_sv_text_with_condition "$1") || return
  [ "$(_sv_job_kind "$1")" = program ] || { _sv_replace_job "$1" "$sv_text"; return; }
  # At each moment one of the two has the name. A program that may not be run stays so.
  sv_new=${1%/*}/.hawiz.new
  printf '%s\n' "$sv_text" >"$sv_new" && chmod --reference="$1" "$sv_new" && ln -fP "$1" "${1%/*}/.hawiz-${1##*/}" &&
    _disk_flush "$sv_new" && mv -f "$sv_new" "$1" && _disk_flush "$1"
}

# _sv_remove_condition FILE
_sv_remove_condition() {
  sv_text=$(sv_condition=$(_sv_job_condition) awk 'BEGIN { condition = ENVIRON["sv_condition"] } $0 == condition { next }
    at = index($0, condition " ") { $0 = substr($0, 1, at - 1) substr($0, at + length(condition) + 1) } { print }' "$1") || return
  sv_new=${1%/*}/.hawiz-${1##*/}
  if [ "$sv_text" = "$(printf '%s\n' '#!/bin/sh' "exec $sv_new")" ] && { [ -e "$sv_new" ] || [ -L "$sv_new" ]; }; then
    mv -f "$sv_new" "$1" && _disk_flush "$1"
  else
    _sv_replace_job "$1" "$sv_text"
  fi
}

# _sv_replace_job FILE TEXT: cron and run-parts leave out a temporary file only if its name begins with a dot. cron looks at the time of
# the folder, also if the file is a link.
_sv_replace_job() {
  sv_real=$(readlink -f "$1") || return
  sv_new=${sv_real%/*}/.hawiz.new
  rm -f "$sv_new" && cp -a "$sv_real" "$sv_new" && printf '%s\n' "$2" >"$sv_new" && _disk_flush "$sv_new" &&
    mv -f "$sv_new" "$sv_real" && _disk_flush "$sv_real" && touch -h "$1" "${1%/*}"
}
