#!/bin/sh
# xCAT management node on shared storage: activate xcatmn2
# Printed by hawiz 0.1.0, plan d1ge57d1ge57.
# 2 parts, to be run one after the other, each on its node: hawiz_part=1 sh FILE, then 2, …
# To paste instead: type hawiz_part=1, paste all, and so on. Without hawiz_part nothing runs.
# Where one says "learnt: name=value", set that for the parts after it: name=value hawiz_part=2 sh FILE
# Each step: check, change, check again. Stops at the first failure; your shell is not changed.
# Gates are comments: read them. Deadlines are ignored here.
hawiz_say() { printf '%s\n' "$*" >&2; }
# NAME: says its value as one word that a shell reads as it is, and that a terminal only prints
hawiz_learnt() {
  eval "hawiz_value=\${$1-}"
  case $hawiz_value in
    '' | *[!A-Za-z0-9_@%+=:,./^-]*)
      if [ -z "$(printf %s "$hawiz_value" | tr -d ' -~')" ]; then
        hawiz_value=\'$(printf '%s\n' "$hawiz_value" | sed "s/'/'\\\\''/g")\'
      else
        hawiz_value="\"\$(printf '$(printf %s "$hawiz_value" | od -An -v -to1 | tr -d '\n' | sed 's/  */\\/g')')\""
      fi
      ;;
  esac
  hawiz_say "   learnt: $1=$hawiz_value"
}
# FUNCTION READING:SENSE SECONDS EVERY yes|no|settled: sets hawiz_answer (yes no unsettled cannot) and hawiz_out
hawiz_look() {
  hawiz_left=$3
  while :; do
    hawiz_out=$("$1")
    hawiz_code=$?
    hawiz_answer=cannot
    case $2:$hawiz_code in
      *:0 | catalog:*:3) hawiz_answer=yes ;;
      *:1 | catalog:*:5) hawiz_answer=no ;;
      catalog:*:4) hawiz_answer=unsettled ;;
      script:plain:*) if [ "$hawiz_code" -le 125 ]; then hawiz_answer=no; fi ;;
    esac
    case $2:$hawiz_answer in
      *:not:yes) hawiz_answer=no ;;
      *:not:no) hawiz_answer=yes ;;
    esac
    case $5:$hawiz_answer in yes:yes | no:no | settled:yes | settled:no | settled:cannot) return 0 ;; esac
    case $2:$hawiz_code in catalog:*:5) return 0 ;; esac
    if [ "$hawiz_left" -le 0 ]; then return 0; fi
    sleep "$4"
    hawiz_left=$((hawiz_left - $4))
  done
}
# WHY [CODE]
hawiz_failed() {
  hawiz_say "   failed: $1"
  if [ "$hawiz_on_failure" = continue ]; then
    hawiz_degraded=yes hawiz_go=no hawiz_result=failed
  elif [ "$hawiz_changed" = yes ]; then
    hawiz_stop "${2-6}" 'Stopped; changes made so far are still in place.'
  else
    hawiz_stop 4 "Not ready; nothing was changed${hawiz_part:+ by this part}."
  fi
}
# CODE TEXT: ends the part early, after the undo of its temporary changes
hawiz_stop() {
  for hawiz_each in $hawiz_open; do "hawiz_undo_$hawiz_each"; done
  hawiz_say "$2"
  if [ -n "$hawiz_later" ]; then hawiz_say "To undo the temporary changes of earlier parts, run part $hawiz_later."; fi
  exit "$1"
}
hawiz_begin() {
  hawiz_stage_go=yes hawiz_later=${hawiz_later-}
  trap 'hawiz_stop 129 Interrupted.' HUP
  trap 'hawiz_stop 130 Interrupted.' INT
  trap 'hawiz_stop 143 Interrupted.' TERM
}
# NUMBER yes|no: is this temporary change in place? Another part may have to know it
hawiz_made() {
  eval "hawiz_made_$1=\$2"
  if [ -n "${hawiz_part-}" ]; then hawiz_learnt "hawiz_made_$1"; fi
}
# NUMBER: the step before has ended this temporary change
hawiz_reversed() {
  case $hawiz_result in done | already) hawiz_made "$1" no ;; esac
}
# NUMBER DONE WITHIN EVERY TITLE: undoes a temporary change; its check must be false then
hawiz_undo() {
  eval "hawiz_value=\$hawiz_made_$1 hawiz_was=\${hawiz_before_$1-}"
  if [ "$hawiz_value" = no ]; then return 0; fi
  hawiz_say "-- undo: $5"
  hawiz_r
  hawiz_code=$? hawiz_answer=no
  hawiz_why="exit $hawiz_code"
  if [ "$hawiz_code" != 0 ]; then
    hawiz_answer=yes
  elif [ "$2" != - ]; then
    hawiz_look hawiz_d "$2" "$3" "$4" no
    hawiz_why="is it still so? $hawiz_answer"
  fi
  if [ "$hawiz_answer" = no ]; then hawiz_made "$1" no; return 0; fi
  hawiz_say "   failed: $hawiz_why; this temporary change is still in place"
  hawiz_degraded=yes
}
# DONE no|unsettled TITLE: stops if a change that is needed would be refused; with `unsettled` also if something is missing
hawiz_guard() {
  hawiz_look hawiz_c catalog:plain 0 1 settled
  case $hawiz_answer in no | "$2") ;; *) return 0 ;; esac
  hawiz_why=$hawiz_out hawiz_on_failure=stop
  if [ "$1" != - ]; then hawiz_look hawiz_d "$1" 0 1 settled; fi
  if [ "$hawiz_answer" != yes ]; then hawiz_failed "$3 would be refused: $hawiz_why"; fi
}
# NUMBER: left out if the command of that change has succeeded in the last 30 seconds
hawiz_implied() {
  eval "hawiz_value=\${hawiz_result_$1-} hawiz_time=\${hawiz_time_$1-0}"
  if [ "$hawiz_go:$hawiz_value" = yes:done ] && [ $(($(date +%s) - hawiz_time)) -lt 30 ]; then
    hawiz_say '   skipped: an earlier step has confirmed it'
    hawiz_go=no
  fi
}
hawiz_show() {
  if [ "$hawiz_go" = yes ]; then hawiz_say "$(printf %s "$hawiz_out" | tr '\001-\010\013-\037\177' '?')"; fi
}
# TITLE: a stage begins
hawiz_stage() {
  hawiz_say "=== $1"
  hawiz_title=$1 hawiz_go=yes hawiz_stage_go=yes hawiz_on_failure=stop
}
# yes|no: a stage that was begun in another part; nothing else is an answer
hawiz_continued() {
  case $1 in
    yes | no) hawiz_stage_go=$1 ;;
    *) hawiz_say "yes or no, not: $1"; exit 2 ;;
  esac
}
# stop|ask|continue TITLE [NAME]...: a step's turn; left out with its stage, or while a value is not known
hawiz_step() {
  hawiz_go=$hawiz_stage_go hawiz_on_failure=$1 hawiz_title=$2
  hawiz_result=skipped hawiz_temporary='' hawiz_final='' hawiz_was=''
  if [ "$hawiz_go" = no ]; then return 0; fi
  hawiz_say "-- $2"
  shift 2
  for hawiz_name; do
    eval "hawiz_value=\${$hawiz_name-}"
    if [ -z "$hawiz_value" ]; then
      hawiz_say "   skipped: \$$hawiz_name is not known"
      hawiz_go=no hawiz_degraded=yes
    fi
  done
}
# READING:SENSE WITHIN EVERY: false = left out
hawiz_when() {
  if [ "$hawiz_go" = no ]; then return 0; fi
  hawiz_look hawiz_w "$1" "$2" "$3" settled
  case $hawiz_answer in
    yes) ;;
    no) hawiz_say '   skipped: its condition is false'; hawiz_go=no ;;
    *) hawiz_failed "cannot tell whether it is its turn" ;;
  esac
}
# READING:SENSE: true = the whole stage is already done
hawiz_stage_done() {
  if [ "$hawiz_go" = no ]; then return 0; fi
  hawiz_look hawiz_d "$1" 0 1 settled
  case $hawiz_answer in
    yes) hawiz_say '   already done'; hawiz_go=no ;;
    no) ;;
    *) hawiz_failed "cannot tell whether it is already done" ;;
  esac
}
# NAME...: the words of the first line of what was printed
hawiz_learn() {
  if [ $# -eq 0 ]; then return 0; fi
  read -r "$@" <<hawiz_end
$hawiz_out
hawiz_end
  for hawiz_name; do
    eval "hawiz_value=\${$hawiz_name-}"
    if [ -z "$hawiz_value" ]; then hawiz_failed "it printed nothing for \$$hawiz_name"; return 0; fi
    hawiz_learnt "$hawiz_name"
  done
}
# READING:SENSE WITHIN EVERY [NAME]...: must be true
hawiz_check() {
  if [ "$hawiz_go" = no ]; then return 0; fi
  hawiz_look hawiz_c "$1" "$2" "$3" yes
  if [ "$hawiz_answer" != yes ]; then hawiz_failed "is it so? $hawiz_answer"; return 0; fi
  shift 3
  hawiz_learn "$@"
}
# READING:SENSE WITHIN EVERY yes|no|settled [NAME]...: says what is so here; with yes and no it must be that on each node
hawiz_report() {
  if [ "$hawiz_go" = no ]; then return 0; fi
  hawiz_look hawiz_c "$1" "$2" "$3" "$4"
  hawiz_say "   here: $hawiz_answer${hawiz_out:+ $(printf %s "$hawiz_out" | tr '\001-\010\013-\037\177' '?')}"
  case $4 in
    settled | "$hawiz_answer") ;;
    *) hawiz_failed "it must be $4 on each node"; return 0 ;;
  esac
  shift 4
  if [ "$hawiz_answer" = yes ]; then hawiz_learn "$@"; fi
}
# NAME NODE: it is this node, if the check before was true
hawiz_found() {
  if [ "$hawiz_go" = no ] || [ "$hawiz_answer" != yes ]; then return 0; fi
  eval "$1=\$2"
  hawiz_learnt "$1"
}
# done before the change: sets hawiz_already
hawiz_before() {
  hawiz_already=no
  if [ "$hawiz_done" = - ]; then return 0; fi
  hawiz_look hawiz_d "$hawiz_done" "$hawiz_within" "$hawiz_every" settled
  case $hawiz_answer in
    yes) hawiz_already=yes ;;
    no) ;;
    *) hawiz_failed 'cannot tell whether it is already done; nothing was run'; hawiz_already=cannot ;;
  esac
}
# done and every verify after the change: sets hawiz_ok, and hawiz_out to what done printed
hawiz_after() {
  hawiz_ok=no hawiz_number=0
  if [ "$hawiz_done" != - ]; then
    hawiz_look hawiz_d "$hawiz_done" "$hawiz_within" "$hawiz_every" yes
    if [ "$hawiz_answer" != yes ]; then return 0; fi
    hawiz_printed=$hawiz_out
  fi
  for hawiz_reading in $hawiz_verify; do
    hawiz_number=$((hawiz_number + 1))
    hawiz_look "hawiz_v$hawiz_number" "$hawiz_reading" "$hawiz_within" "$hawiz_every" yes
    if [ "$hawiz_answer" != yes ]; then return 0; fi
  done
  hawiz_out=$hawiz_printed hawiz_ok=yes
}
# DONE VERIFY WITHIN EVERY TRIES WAIT EXITS [NAME]...: look, change, look again
hawiz_change() {
  if [ "$hawiz_go" = no ]; then return 0; fi
  hawiz_done=$1 hawiz_verify=$2 hawiz_within=$3 hawiz_every=$4 hawiz_tries=$5 hawiz_wait=$6 hawiz_exits=$7
  shift 7
  hawiz_try=1 hawiz_printed=
  while :; do
    hawiz_before
    case $hawiz_already:$hawiz_try in
      yes:1) hawiz_say '   already done'; hawiz_result=already; hawiz_learn "$@"; return 0 ;;
      yes:*) hawiz_code=${hawiz_exits%% *} ;; # an earlier try has made it, and it must still be verified
      no:*) hawiz_run "$#" ;;
      *) return 0 ;;
    esac
    hawiz_ended=$hawiz_code hawiz_why="exit $hawiz_code"
    case " $hawiz_exits " in
      *" $hawiz_code "*)
        hawiz_after
        if [ "$hawiz_ok" = yes ]; then hawiz_result='done'; hawiz_learn "$@"; return 0; fi
        hawiz_why='not true after the change'
        ;;
    esac
    if [ "$hawiz_try" -ge "$hawiz_tries" ] || [ "$hawiz_ended" = "$hawiz_final" ]; then break; fi
    hawiz_say "   try $hawiz_try of $hawiz_tries: $hawiz_why"
    hawiz_try=$((hawiz_try + 1))
    sleep "$hawiz_wait"
  done
  if [ -n "$hawiz_temporary" ] && [ "$hawiz_done" != - ] && [ "$hawiz_why" = "exit $hawiz_ended" ]; then
    # A failed change whose check says the same as before needs no undo.
    hawiz_look hawiz_d "$hawiz_done" 0 1 settled
    if [ "$hawiz_answer:$hawiz_out" = "no:$hawiz_was" ]; then hawiz_made "$hawiz_temporary" no; fi
  fi
  hawiz_failed "$hawiz_why"
}
# CAPTURES: one try of the change; sets hawiz_code
hawiz_run() {
  hawiz_changed=yes
  if [ "$hawiz_try" = 1 ] && [ "$hawiz_done" != - ]; then hawiz_was=$hawiz_out; fi
  if [ "$hawiz_try" = 1 ] && [ -n "$hawiz_temporary" ]; then
    hawiz_open="$hawiz_temporary $hawiz_open"
    eval "hawiz_before_$hawiz_temporary=\$hawiz_was"
    hawiz_made "$hawiz_temporary" yes
    if [ -n "${hawiz_part-}" ]; then hawiz_learnt "hawiz_before_$hawiz_temporary"; fi
  fi
  if [ "$hawiz_done" = - ] && [ "$1" -gt 0 ]; then hawiz_printed=$(hawiz_r); else hawiz_r; fi
  hawiz_code=$?
}
# NUMBER stop|ask|continue DONE VERIFY WITHIN EVERY TITLE: is a change still in effect?
hawiz_still() {
  eval "hawiz_value=\$hawiz_result_$1"
  hawiz_on_failure=$2 hawiz_done=$3 hawiz_verify=$4 hawiz_within=$5 hawiz_every=$6
  case $hawiz_changed:$hawiz_value in yes:done) ;; yes:already) hawiz_verify= ;; *) return 0 ;; esac
  hawiz_after
  case $hawiz_ok:$hawiz_answer in
    yes:*) ;;
    no:no) hawiz_failed "$7: it was done, but is no longer in effect" ;;
    *) hawiz_failed "$7: cannot tell whether it is still in effect" 7 ;;
  esac
}
# DONE VERIFY WITHIN EVERY TEXT [NAME]...: a person does it
hawiz_manual() {
  if [ "$hawiz_go" = no ]; then return 0; fi
  hawiz_done=$1 hawiz_verify=$2 hawiz_within=$3 hawiz_every=$4
  hawiz_say "   by hand: $5"
  shift 5
  hawiz_printed=
  hawiz_before
  case $hawiz_already in
    yes) hawiz_say '   already done'; hawiz_result=already; hawiz_learn "$@"; return 0 ;;
    cannot) return 0 ;;
  esac
  hawiz_changed=yes
  if [ $# -gt 0 ]; then hawiz_say "   When it is done, type: $*"; else hawiz_say '   When it is done, type: yes'; fi
  read -r hawiz_printed </dev/tty
  if [ $# -eq 0 ] && [ "$hawiz_printed" != yes ]; then hawiz_failed 'not done'; return 0; fi
  hawiz_typed=$hawiz_printed
  hawiz_after
  if [ "$hawiz_ok" != yes ]; then hawiz_failed 'not true afterwards'; return 0; fi
  hawiz_out=$hawiz_typed hawiz_result='done'
  hawiz_learn "$@"
}
hawiz_end() {
  if [ "$hawiz_degraded" = yes ]; then hawiz_say 'Done, but some steps failed or were left out.'; exit 8; fi
  hawiz_say 'Done.'
}
hawiz_changed=no hawiz_degraded=no hawiz_open='' hawiz_newline='
'

# --- on xcatmn1, as root (sudo): paste there
if [ "${hawiz_part-}" = 1 ]; then
(
cd /
LC_ALL=C; export LC_ALL
XCATROOT=/opt/xcat; export XCATROOT
PATH=/opt/xcat/bin:/opt/xcat/sbin:"$PATH"; export PATH
hawiz_begin

# Verify that xcatmn1 is inactive
hawiz_stage_go=yes

hawiz_step stop 'does not hold 10.5.106.7'
hawiz_c() { (
set -eu
! ip-is 10.5.106.7
) </dev/null; }
hawiz_check script:plain 0 2

hawiz_step stop 'xcatd is stopped'
hawiz_c() { (
set -eu
systemctl is-inactive xcatd
) </dev/null; }
hawiz_check script:plain 0 2
hawiz_end
)
hawiz_status=$?
fi

# --- on xcatmn2, as root (sudo): paste there
if [ "${hawiz_part-}" = 2 ]; then
(
: "${bmc_password:?secret}"
cd /
LC_ALL=C; export LC_ALL
XCATROOT=/opt/xcat; export XCATROOT
PATH=/opt/xcat/bin:/opt/xcat/sbin:"$PATH"; export PATH
hawiz_functions() {
lsif() {
tabdump site | awk -F, '$1 == "mgtifname" { print $2 }'
}
}
hawiz_begin

# === 1 · Is the shared data here?   xcatmn2
hawiz_stage 'Is the shared data here?'

hawiz_step stop '/HA is mounted and can be written'
hawiz_c() { (
set -eu
mountpoint -q /HA
) </dev/null; }
hawiz_check script:plain 0 2

hawiz_step stop '/install lies on it'
hawiz_c() { (
set -eu
test -L /install
) </dev/null; }
hawiz_check script:plain 0 2

hawiz_step stop '/etc/xcat lies on it'
hawiz_c() { (
set -eu
test -L /etc/xcat
) </dev/null; }
hawiz_check script:plain 0 2

hawiz_step stop '/tftpboot lies on it'
hawiz_c() { (
set -eu
test -L /tftpboot
) </dev/null; }
hawiz_check script:plain 0 2

# === 2 · Take the address   [Admin] asks first · on xcatmn2
# gate: continue?
hawiz_stage 'Take the address'

hawiz_step stop 'Nobody answers on 10.5.106.7'
hawiz_c() { (
set -eu
arping -q -c 1 10.5.106.7
) </dev/null; }
hawiz_check script:not 0 2

# Before the next change: is every other node inactive, still? (xcatmn1)

# first verifies that the other nodes are inactive
hawiz_step stop 'Add 10.5.106.7/8 to eth0'
hawiz_d() { (
set -eu
a=$(ip -o -4 addr show dev eth0 to 10.5.106.7/32); test -n "$a"
) </dev/null; }
hawiz_r() { (
set -eu
ip addr add 10.5.106.7/8 brd + dev eth0 label eth0:0 && arping -q -U -c 3 -I eth0 10.5.106.7
) </dev/null; }
# undo  ip addr del 10.5.106.7/8 dev eth0
hawiz_change script:plain '' 30 2 1 3 '0'
hawiz_result_6=$hawiz_result

# === 3 · Start the services   [xCAT] asks first · on xcatmn2
#     xCAT's own order: the database first.
# gate: continue?
hawiz_stage 'Start the services'

# 3 tries, 3s apart, 5m each
hawiz_step stop 'Start postgresql'
hawiz_d() { (
set -eu
systemctl is-active -q postgresql
) </dev/null; }
hawiz_r() { (
set -eu
systemctl start postgresql
) </dev/null; }
# undo  systemctl stop postgresql
hawiz_change script:plain '' 30 2 3 3 '0'
hawiz_result_7=$hawiz_result

# waits up to 10m
hawiz_step stop 'PostgreSQL answers'
hawiz_c() { (
set -eu
pg_isready -q
) </dev/null; }
hawiz_check script:plain 600 2

hawiz_step stop 'Which domain does xCAT serve?'
hawiz_c() { (
set -eu
lsdef -t site -i domain
) </dev/null; }
hawiz_check script:plain 0 2 site_domain

# deadline 10m
hawiz_step stop 'Publish the zones of '"${site_domain-\$site_domain}"
hawiz_w() { (
set -eu
test "$site_domain" != none && getent hosts 10.5.106.7 | grep -qwF "xcatmn1.$site_domain"
) </dev/null; }
hawiz_when script:plain 30 2
hawiz_v1() { (
set -eu
systemctl is-active -q named
) </dev/null; }
hawiz_v2() { (
set -eu
dig +short @127.0.0.1 localhost
) </dev/null; }
hawiz_r() { (
set -eu
makedns -n
) </dev/null; }
# undo  none needed: the standby rewrites it when it becomes active
hawiz_change - 'script:plain script:plain' 30 2 1 3 '0 3'
hawiz_result_10=$hawiz_result

# optional
hawiz_step continue 'xCAT knows the interface as eth0:0'
hawiz_d() { (
set -eu
hawiz_functions
test "$(lsif)" = eth0:0
) </dev/null; }
hawiz_r() { (
set -eu
setif eth0:0
) </dev/null; }
# undo ($before: the output of the check before the change):
# undo  setif "$before"
hawiz_change script:plain '' 30 2 1 3 '0'
hawiz_result_11=$hawiz_result

# === 4 · The point of no return   asks you to type node3 · on xcatmn2
# gate: continue? the answer is: node3
hawiz_stage 'The point of no return'

hawiz_step stop 'Move the serial cable'
# undo  by hand: Move it back.
hawiz_manual - '' 30 2 'Move the serial cable from xcatmn1 to xcatmn2.'
hawiz_result_12=$hawiz_result

hawiz_step stop 'Cut the power of node3'
hawiz_r() { printf 'action=off\nip=node3-bmc\npassword=%s' "$bmc_password" | (
set -eu
fence_ipmilan
); }
# POINT OF NO RETURN: node3 loses its power; whatever runs there is lost or moves
hawiz_change - '' 30 2 1 3 '0'
hawiz_result_13=$hawiz_result

# Finally, verify that the changes are still in effect
hawiz_d() { (
set -eu
a=$(ip -o -4 addr show dev eth0 to 10.5.106.7/32); test -n "$a"
) </dev/null; }
hawiz_still 6 stop script:plain '' 10 2 'Add 10.5.106.7/8 to eth0'

# Finally, verify that the changes are still in effect
hawiz_d() { (
set -eu
systemctl is-active -q postgresql
) </dev/null; }
hawiz_still 7 stop script:plain '' 10 2 'Start postgresql'

# Finally, verify that the changes are still in effect
hawiz_v1() { (
set -eu
systemctl is-active -q named
) </dev/null; }
hawiz_v2() { (
set -eu
dig +short @127.0.0.1 localhost
) </dev/null; }
hawiz_still 10 stop - 'script:plain script:plain' 10 2 'Publish the zones of '"${site_domain-\$site_domain}"

# Finally, verify that the changes are still in effect
hawiz_d() { (
set -eu
hawiz_functions
test "$(lsif)" = eth0:0
) </dev/null; }
hawiz_still 11 continue script:plain '' 10 2 'xCAT knows the interface as eth0:0'
hawiz_end
)
hawiz_status=$?
fi
( exit "${hawiz_status-0}" )
