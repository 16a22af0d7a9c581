# Checks: all functions of a session that change nothing. The functions that record steps follow
# when they are first needed (steps.sh).

# lock.sh replaces this. A session with a lock then shows with each check that it is alive, and
# notices a lost lock.
hz_gone=
hz_beat() {
  :
}
# The text becomes the body of a function, so that nothing runs unless the shell could parse all of
# it. Then the tag is printed. It runs in a subshell, which does not start a program. The session
# has its own process group, so that a late check can be killed.
hz_text() { # tag text
  # hawiz uses its own umask for its files; a step gets the one of the login.
  [ -z "${hz_umask-}" ] || umask "$hz_umask"
  [ -z "${hz_shared-}" ] || exec 7<&- 8<&- 9<&-
  set -eu
  eval "hawiz_text() { :; $2
}"
  echo "$1"
  unset hz_l hz_n hz_x hz_y hz_c
  hawiz_text
}
hz_try() { # seq tag text
  hz_beat
  hz_begin "$1"
  hz_begin "$1" >&2
  (hz_text "$2" "$3") </dev/null
  hz_c=$?
}
hz_answer() { # seq [note]
  hz_end "$1" "$hz_c$2" >&2
  hz_line "@$hz_n.$1>$hz_c$hz_gone"
}
hz_look() { # seq tag text
  hz_skip=
  hz_try "$@"
  hz_answer "$1"
}
hz_feed() { # seq tag text stdin
  hz_skip=
  hz_beat
  hz_begin "$1"
  hz_begin "$1" >&2
  hz_put "$4" 2>/dev/null | (hz_text "$2" "$3")
  hz_c=$?
  hz_answer "$1"
}
# A check that was sent along with the request before it. With 1 it is left out unless the check
# before it was true, and so are all that follow. It is repeated for the given time, until it ends
# with one of the codes; the first of them means true. Each try is an answer, and says whether
# another one follows. A try costs no round trip and no record, so the pauses are shorter than those
# of the engine: from 5 ms to a 64th of the wait, and at least an eighth of the last try.
hz_ahead() { # seq 0|1 codes centiseconds tag text
  if [ "$2" = 1 ] && [ "$hz_c" != 0 ]; then hz_skip=1; fi
  [ -z "$hz_skip" ] || return 0
  hz_until=0
  if [ "$4" != 0 ] && [ -z "$hz_failed" ] && hz_clock; then hz_first=$hz_now hz_until=$((hz_now + $4)); fi
  while :; do
    hz_try "$1" "$5" "$6"
    case ,$3, in *",$hz_c,"*) break ;; esac
    hz_last=$hz_now
    [ "$hz_until" != 0 ] && [ -z "$hz_gone" ] && hz_clock && [ "$hz_now" -lt "$hz_until" ] || break
    hz_answer "$1" ' again'
    hz_x=$(((hz_now - hz_first) * 10 / 64)) hz_y=$(((hz_now - hz_last) * 10 / 8))
    hz_x=$((hz_x > hz_y ? hz_x : hz_y))
    hz_x=$((hz_x > 5 ? hz_x + 1000 : 1005))
    sleep "0.${hz_x#1}" 2>/dev/null || hz_until=0
    hz_clock
  done
  hz_answer "$1"
  hz_c=$((hz_c != ${3%%,*}))
}
hz_clock() { # hz_now: centiseconds, small enough for the numbers of mksh
  { read -r hz_x hz_y </proc/uptime; } 2>/dev/null || return
  hz_now=$(((${hz_x%.*} - ${hz_zero:=${hz_x%.*}}) * 100 + 1${hz_x#*.}))
}
# Text that is not plain ASCII is sent as escapes, because some shells change other bytes. This
# costs a fork.
hz_plain() { # escapes: hz_v
  hz_v=$(hz_put "$1"; echo .)
  hz_v=${hz_v%.}
}
# Holds the pipes by which the checks share one client of a server (playbooks/node/client.sh). Most
# shells make a pipe for a short here-document, which needs neither a process nor a file.
hz_share() {
  command exec 7<<END 8<<END 9<<END || return
-
END
-
END
closed
END
  [ -p "/proc/$$/fd/9" ] && [ "/proc/$$" -ef /proc/self ] && read -r hz_x <&7 && read -r hz_x <&8 &&
    command exec 7<>"/proc/$$/fd/7" 9<>"/proc/$$/fd/9" && hz_shared=1
} 2>/dev/null
# The client ends when its pipe is closed.
hz_unshare() {
  exec 7<&- 8<&- 9<&-
  hz_shared= hz_late=
}
# Gives the server up if a check of that session waits for it, and so has taken the line of pipe 9.
hz_give_up() { # pid
  [ -n "${hz_shared-}" ] && { echo late >&9 && read -r hz_x <&9; } 9<>"/proc/$1/fd/9" || return
  [ "$hz_x" != late ] || { read -r hz_x <&9; echo late >&9; hz_late=1; }
} 2>/dev/null
hz_kill() { # seq pid
  hz_begin "$1"
  kill -KILL "-$2" 2>/dev/null
  hz_end "$1" 0
}

# Runs in the background, because a slow log must not delay a failover. It has no answer, so it also
# works after the link is closed.
hz_syslog() { # seq lines
  if command -v logger >/dev/null 2>&1; then hz_line "$2" 2>/dev/null | logger -t hawiz >/dev/null 2>&1 & fi
}
