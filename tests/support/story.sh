# What the stories in shell share. `story.py` is the same for Python, and `cases.py` describes the exchange with pytest.
#
# A story reads this file first, sets up its servers, defines a function `case_NAME` for each case, and calls `play`. A case must pass
# as the first one, and after any of those before it.
# `shared_cases` may name a file with further cases.
# shellcheck shell=sh
set -eu
export NO_COLOR=1 LC_ALL=C.UTF-8 HAWIZ_TMPFS_STATE=1 PATH="$PATH:/usr/sbin:/sbin"

exec 8<&0 </dev/null
# The trap for EXIT must stop the servers after a time limit too.
trap 'exit 1' TERM
# shellcheck source=/dev/null
[ -z "${shared_cases-}" ] || . "$shared_cases"

say() { printf '== %s\n' "$*"; }
fail() { say "WRONG: $*"; exit 1; }
skip() { skipped=$*; }

await() { # COMMAND...
  tries=0
  until "$@"; do
    tries=$((tries + 1))
    [ "$tries" -lt 1200 ] || fail "never true: $*"
    sleep 0.05
  done
}

# once FUNCTION: a part of the set-up that only some cases need.
called=
once() {
  case " $called " in *" $1 "*) return 0 ;; esac
  called="$called $1"
  "$1"
}

play() {
  echo >&8
  while read -r played <&8; do
    skipped=
    "case_$played" 8<&-
    printf '%s\n' "$skipped" >&8
  done
}
