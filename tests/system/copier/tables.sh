#!/bin/sh
# tables.sh COPIER-FOLDER: the decisions of the copier, and what it reads from lists. It needs an empty working folder.
# shellcheck disable=SC1091,SC2154,SC2034
set -eu
export LC_ALL=C
. "$1/decisions.sh"
. "$1/rsync/changes.sh"
failures=0

expect() { # WHAT FOUND WANTED
  [ "$2" = "$3" ] || { printf '%s: "%s", not "%s"\n' "$1" "$2" "$3"; failures=$((failures + 1)); }
}

# A row is the verdict, the function and its arguments.
while read -r wanted row; do
  eval "decide_$row"
  expect "$row" "$verdict" "$wanted"
done <<'END'
active        admission active 9 5 same empty
superseded    admission standby 4 5 other filled
other-layout  admission standby 5 5 other filled
own-files     admission none 5 0 same filled
accepted      admission none 5 0 same empty
accepted      admission standby 5 5 same filled
behind        lineage 0 0 7 5 100
behind        lineage 7 900 7 5 100
behind        lineage 5 100 7 5 100
diverged      lineage 5 101 7 5 100
diverged      lineage 4 1 7 5 100
none          held '' 0 '' ''
none          held 9 0 1 ''
none          held 9 0 '' damaged
consistent    held 9 0 '' added
doubtful      held 9 2 '' ''
apart         place 1 consistent
folder        place 0 consistent
folder        place 1 doubtful
folder        place 1 none
folder        choice auto 1 3600
apart         choice auto 1 3601
folder        choice consistent 1 999999
apart         choice consistent 0 1
apart         choice newest 1 1
more          attempt 3 2 60000
last          attempt 4 0 5000
more          attempt 19 2 4999
last          attempt 20 0 0
last          attempt 4 3 0
ordinary      removal 0 0 0 0 first
ordinary      removal 1 1 1 0 first
emptied       removal 1 1 0 1 first
ordinary      removal 10 9 0 9 first
keep          removal 19 10 0 10 first
emptied       removal 19 10 0 10 again
ordinary      removal 20 10 0 10 again
ordinary      removal 19 10 10 10 first
usable        content filled new old
usable        content empty old old
usable        content empty new ''
suspect       content empty new old
suspect       content missing '' ''
regular       arrivals 210 60 0 idle 2 auto
stalled       arrivals 211 60 0 idle 3 auto
regular       arrivals 211 60 500 idle 0 auto
regular       arrivals 999 60 0 receiving 0 auto
doubtful      arrivals 1 60 0 idle 3 auto
regular       arrivals 1 60 0 idle 3 newest
END

# table FILE ROWS: rows are separated by commas, and their fields by blanks.
table() { printf '%s' "$2" | tr ', ' '\n\t' | awk NF >"$1"; }
words() { sort | tr '\t' ' ' | paste -s -d , -; }

# The first walk began at 100, and the moment is 110. A line is PATH TYPE SIZE MTIME INODE CTIME LINKS.
while IFS='|' read -r wanted was is tolerated births; do
  table was "$was"; table is "$is"; table tolerated "$tolerated"; table births "$births"
  expect "judge $was|$is|$tolerated|$births" "$(judge was is tolerated births 100 110 | words)" "$wanted"
done <<'END'
changed ./f|./f f 5 1 7 1 1|./f f 5 105 7 105 1||
grown ./f|./f f 5 1 7 1 1|./f f 6 105 7 105 1||
busy ./f|./f f 5 1 7 1 1|./f f 6 105 7 105 1|./f file|
changed ./f|./f f 5 1 7 1 1|./f f 6 105 8 105 1|./f file|
changed ./f|./f f 5 1 7 1 1||./f file|
busy ./db-journal|. d 1 1 2 1 2,./db-journal f 5 1 7 1 1|. d 1 105 2 105 2|./db-journal any|
busy ./db-journal||./db-journal f 5 111 7 111 1|./db-journal any|./db-journal 105
fresh ./new|. d 1 1 2 1 2|. d 1 105 2 105 2,./new f 5 105 7 105 1||./new 104
late ./new||./new f 5 111 7 111 1||./new 110
changed ./new||./new f 5 111 7 111 1||./new 109
changed ./new||./new f 5 111 7 111 1||./new 0
fresh ./new||./new f 5 105 7 105 1||./new 0
changed ./new,changed ./old|./old f 5 1 7 1 1|./new f 5 1 7 105 1||./new 1
changed ./moved||./moved d 1 1 7 105 2||./moved 1
||./made d 1 111 7 111 2||./made 111
stirred ./d|./d d 1 1 2 1 2|./d d 1 105 2 105 2||
END

table verdicts 'stirred ./d'
table plan 'gone ./d/f,gone ./e/f,send ./d/g'
expect maybe_missed "$(maybe_missed verdicts plan | words)" 'changed ./d/f'

table verdicts 'changed ./d/hot'
table staged './d/hot,./d/calm,./same'
table plan 'send ./d/hot,send ./d/calm,send ./d/other,checksum ./same'
expect prefer_staged "$(prefer_staged verdicts staged plan | words)" 'checksum ./same,send ./d,send ./d/hot,send ./d/other,staged ./d/calm'

table plan 'checksum ./db,gone ./old,send ./new'
table is './db f 4000000 1 7 1 1,./new f 9000000 1 8 1 1'
expect send_small_files "$(send_small_files is plan | words)" 'gone ./old,send ./db,send ./new'
table is './db f 4000001 1 7 1 1,./new f 5 1 8 1 1'
expect 'send_small_files, a large one' "$(send_small_files is plan | words)" 'checksum ./db,gone ./old,send ./new'

table list './one f 5 1 7 1 2,./two f 5 1 7 1 2,./plain f 5 1 8 1 1'
while IFS='|' read -r wanted was is backups basis since; do
  table was "$was"; table is "$is"; table backups "$backups"
  expect "plan $was|$is|$backups|$basis|$since" "$(plan was is list backups "$basis" "$since" | words)" "$wanted"
done <<'END'
send ./f||./f f 5 1 7 1 1||folder|0
gone ./f|./f f 5 1 7 1 1|||folder|0
send ./f|./f f 5 1 7 1 1|./f f 5 2 7 2 1||folder|0
checksum ./f|./f f 5 1 7 1 1|./f f 5 1 7 2 1||folder|0
send ./f|./f f 5 1 7 1 1|./f f 5 1 7 2 1||apart|0
send ./f|./f f 5 1 7 1 2|./f f 5 1 7 2 1||folder|0
checksum ./f|./f f 5 9 ? 9 1|./f f 5 1 7 1 1||folder|50
quick ./f|./f f 5 1 ? 9 1|./f f 5 1 7 49 1||folder|50
checksum ./f|./f f 5 1 ? 9 1|./f f 5 1 7 50 1||folder|50
checksum ./d/f,send ./d|./d/f f 5 1 ? 9 1|./d d 1 1 3 60 2,./d/f f 5 1 7 1 1||folder|50
quick ./d/f,send ./d|./d/f f 5 1 ? 9 1|./d d 1 60 3 60 2,./d/f f 5 1 7 1 1||folder|50
send ./one,send ./two||./one f 5 1 7 1 2||folder|0
send ./d|./d/db f 5 1 7 1 1,./d/db-wal f 5 1 8 1 1|./d/db f 5 2 7 2 1|./d/db,./d/db-wal|folder|0
END

while IFS='|' read -r wanted was is; do
  table was "$was"; table is "$is"
  expect "damage $was|$is" "$(damage was is | words)" "$wanted"
done <<'END'
|. d 1 1 2 1 2,./f f 5 1 7 1 1|. d 1 9 2 9 2,./f f 5 1 7 9 1
|./db-shm f 5 1 7 1 1,./db-wal f 0 1 8 1 1|
removed ./db-wal|./db-wal f 5 1 8 1 1|
written ./f|./f f 5 1 7 1 1|./f f 5 9 7 9 1
written ./f|./f f 5 1 7 1 1|./f f 5 1 8 9 1
added ./new,removed ./old|./old f 5 1 7 1 1|./new f 5 1 7 9 1
END

[ "$failures" = 0 ]
