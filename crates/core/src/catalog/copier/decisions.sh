# shellcheck shell=sh
# The decisions of the copier. Each function reads only its arguments, and sets `verdict` to one of the words that it names.

# decide_admission ROLE SENDER-EPOCH KNOWN-EPOCH same|other empty|filled: whether a node accepts a copy.
#   active  superseded  other-layout  own-files  accepted
decide_admission() {
  if [ "$1" = active ]; then verdict=active
  elif [ "$2" -lt "$3" ]; then verdict=superseded
  elif [ "$4" != same ]; then verdict=other-layout
  elif [ "$1 $5" = 'none filled' ]; then verdict=own-files
  else verdict=accepted; fi
}

# decide_lineage EPOCH MARK SENDER-EPOCH BASE-EPOCH BASE-MARK: whether the sender has all that this version has.
#   behind  diverged
decide_lineage() {
  verdict=diverged
  if [ "$1" = "$3" ] || [ "$1" = 0 ] || { [ "$1" = "$4" ] && [ "$2" -le "$5" ]; }; then verdict=behind; fi
}

# decide_held BEGAN UNSTEADY DIRTY OWN-CHANGES: which kind of copy the folders of a standby hold.
#   none  doubtful  consistent
decide_held() {
  if [ -z "$1" ] || [ -n "$3" ] || [ "$4" = damaged ]; then verdict=none
  elif [ "$2" != 0 ]; then verdict=doubtful
  else verdict=consistent; fi
}

# decide_place UNSTEADY HELD: where a complete copy goes. A doubtful one never replaces a consistent one.
#   folder  apart
decide_place() {
  verdict=folder
  if [ "$1" != 0 ] && [ "$2" = consistent ]; then verdict=apart; fi
}

# The seconds of data that `auto` gives up for a consistent copy.
MOST_FALLBACK=3600

# decide_choice auto|consistent|newest APART-UNSTEADY SECONDS-NEWER: which of two copies an activation takes.
#   folder  apart
decide_choice() {
  verdict=folder
  if [ "$2" = 0 ] || [ "$1" = newest ] || { [ "$1" = auto ] && [ "$3" -gt "$MOST_FALLBACK" ]; }; then verdict=apart; fi
}

# decide_attempt ATTEMPTS TRANSFERS MILLISECONDS: whether the search for a consistent copy goes on after this attempt.
#   more  last
decide_attempt() {
  verdict='more'
  if [ "$1" -ge 20 ] || [ "$2" -ge 3 ] || { [ "$1" -ge 4 ] && [ "$3" -ge 5000 ]; }; then verdict=last; fi
}

# decide_removal ENTRIES REPLACED ADDED REMOVED first|again: whether a copy looks like the loss of the sender's files.
# ADDED includes the new versions of those that are REPLACED. A service that finds its folder wiped begins anew. A spool
# loses most of its files again and again.
#   ordinary  emptied  keep
decide_removal() {
  if [ "$4" -gt 0 ] && [ $(($1 - $2 + $3)) -le 0 ]; then verdict=emptied
  elif [ "$4" -ge 10 ] && [ "$4" -gt $(($1 - $2 + $3)) ]; then
    if [ "$5" = first ]; then verdict=keep; else verdict=emptied; fi
  else verdict=ordinary; fi
}

# decide_content missing|empty|filled IDENTITY KNOWN-IDENTITY: whether a folder may be sent. A spool is often empty, and
# so is the place of a disk that is not mounted.
#   usable  suspect
decide_content() {
  verdict=suspect
  if [ "$1" = filled ] || { [ "$1" = empty ] && [ "$2" = "${3:-$2}" ]; }; then verdict=usable; fi
}

# decide_arrivals SECONDS-SILENT EVERY MILLISECONDS-TAKEN idle|receiving DOUBTFUL-IN-A-ROW CHOICE: whether a standby keeps up.
#   regular  stalled  doubtful
decide_arrivals() {
  if [ "$1" -gt $(($2 * 3 + $3 / 500 + 30)) ] && [ "$4" = idle ]; then verdict=stalled
  elif [ "$5" -ge 3 ] && [ "$6" != newest ]; then verdict=doubtful
  else verdict=regular; fi
}
