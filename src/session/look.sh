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
  set -eu
  eval "hawiz_text() { :; $2
}"
  echo "$1"
  unset hz_l hz_n hz_x hz_y hz_c
  hawiz_text
}
hz_look() { # seq tag text
  hz_skip=
  hz_beat
  hz_begin "$1"
  hz_begin "$1" >&2
  (hz_text "$2" "$3") </dev/null
  hz_c=$?
  hz_end "$1" "$hz_c" >&2
  hz_line "@$hz_n.$1>$hz_c$hz_gone"
}
hz_feed() { # seq tag text stdin
  hz_skip=
  hz_beat
  hz_begin "$1"
  hz_begin "$1" >&2
  hz_put "$4" 2>/dev/null | (hz_text "$2" "$3")
  hz_c=$?
  hz_end "$1" "$hz_c" >&2
  hz_line "@$hz_n.$1>$hz_c$hz_gone"
}
# A check that was sent along with the request before it. With 1 it is left out unless the check
# before it was true, and so are all that follow.
hz_ahead() { # seq 0|1 tag text
  if [ "$2" = 1 ] && [ "$hz_c" != 0 ]; then hz_skip=1; fi
  if [ -z "$hz_skip" ]; then hz_look "$1" "$3" "$4"; fi
}
# Text that is not plain ASCII is sent as escapes, because some shells change other bytes. This
# costs a fork.
hz_plain() { # escapes: hz_v
  hz_v=$(hz_put "$1"; echo .)
  hz_v=${hz_v%.}
}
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
