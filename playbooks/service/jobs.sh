# shellcheck disable=SC3043 # All shells of the nodes know `local`.
# Lets the jobs of `active_jobs` run on the active node only. A job is a timer, or a file of cron.
#
# A timer goes on elapsing on a standby, and its service has a condition. So `Persistent=` repeats no job after a failover.
# A file of cron has a condition of its own (job_conditions.sh).

# _sv_found_jobs: prints the jobs that work for the service.
# shellcheck disable=SC2046,SC2086
_sv_found_jobs() {
  [ -d /run/systemd/system ] || return 0
  _sv_read_units
  _sv_all_jobs | _sv_jobs_of "$(_sv_folders)" $units $(_sv_behind_sockets)
}

# _sv_report_jobs: warns of them. Prints the found and the listed ones, with those of their files that no failover moves, as one word.
# shellcheck disable=SC2086
_sv_report_jobs() {
  local jobs
  jobs=$(_sv_found_jobs)
  _sv_warn_of_jobs "$jobs"
  [ -z "$jobs${active_jobs-}" ] || _sv_files_of_jobs $jobs ${active_jobs-} | _sv_outside | tr '\n' ,
  echo -
}

# _sv_warn_of_hooks: names the scripts that logrotate runs for the service. It rotates the logs of each node, so it is no job to hold back.
_sv_warn_of_hooks() {
  for sv_job in /etc/logrotate.d/*/*; do
    if [ ! -f "$sv_job" ] || [ ! -x "$sv_job" ] || grep -qF "/run/hawiz-$name.owner" "$sv_job"; then continue; fi
    # shellcheck disable=SC2086
    awk -v OFS='\t' '!/^[ \t]*#/ { gsub(/\t/, " "); print FILENAME, FILENAME, "", $0 }' "$sv_job" | _sv_jobs_of "$(_sv_folders)" $units | grep -q . || continue
    echo "warning: job $sv_job: logrotate runs it on each node. Make this its first command:" \
      "[ -e /run/hawiz-$name.owner ] || [ ! -e /etc/hawiz/guard/$name ] || exit 0" >&2
  done
}

# _sv_warn_of_jobs [FOUND]: names those that run whichever node is active.
_sv_warn_of_jobs() {
  [ "$manager" = commands ] || _sv_warn_of_hooks
  for sv_job in ${1-$(_sv_found_jobs)}; do
    sv_text="Add it"
    [ "$sv_job" != /etc/crontab ] || sv_text="Move its line to a file in /etc/cron.d and add that"
    printf '%s\n' "${active_jobs-}" "$units" | grep -qxF -e "$sv_job" ||
      echo "warning: job $sv_job: it runs whichever node is active. $sv_text to \`active_jobs\`, or write accept = [\"job $sv_job\"]" >&2
  done
}

# _sv_jobs_are_usable: fails for an entry that hawiz cannot keep down.
_sv_jobs_are_usable() {
  if [ "$manager" = commands ] || [ ! -d /run/systemd/system ]; then echo "\`active_jobs\` needs units or \`compose\`" >&2; return 1; fi
  sv_job=$(printf '%s\n' "$active_jobs" |
    grep -vxE -m 1 'none|[A-Za-z0-9][-A-Za-z0-9_.@:]*[.]timer|/(etc/cron[.](d|hourly|daily|weekly|monthly)|var/spool/cron(/crontabs)?)/[A-Za-z0-9_][-A-Za-z0-9_.]*') ||
    return 0
  printf '%s\n' "$sv_job is neither a timer nor a file in /etc/cron.* or /var/spool/cron. Give a line of /etc/crontab a file in /etc/cron.d" >&2
  return 1
}

# _sv_job_services: prints the services of the timers.
_sv_job_services() {
  for sv_job in $(printf '%s\n' "$active_jobs" | sed -n '\,^[^/].*[.]timer$,p'); do
    _host_unit "$sv_job" Unit | grep . || echo "${sv_job%.timer}.service"
  done
}

# _sv_job_files_wanted: prints each file as its path, and then its lines after a blank.
_sv_job_files_wanted() {
  local unit
  for unit in $(_sv_job_services | sort -u); do
    printf '%s\n' "/etc/systemd/system/$unit.d/zzzz-hawiz-jobs-$name.conf" ' [Unit]' " ConditionPathExists=/run/hawiz-$name.owner"
  done
}

# _sv_job_files: prints the present ones in the same form. The last three hide files from cron; hawiz only removes them.
_sv_job_files() {
  for sv_file in /etc/systemd/system/*.d/"zzzz-hawiz-jobs-$name.conf" "/etc/hawiz/jobs/$name.sh" \
    "/etc/systemd/system/hawiz-jobs-$name.service" "/etc/systemd/system/hawiz-jobs-$name.path"; do
    [ ! -e "$sv_file" ] || { echo "$sv_file"; sed 's/^/ /' "$sv_file"; }
  done
}

# _sv_jobs_are_kept: whether they are set up as the site file says. Prints the present files.
_sv_jobs_are_kept() {
  _sv_job_files
  for sv_job in $(_sv_jobs_without_condition); do
    echo "a job in $sv_job lacks its condition, which keeps it to the active node: hawiz setup all" >&2
    return 1
  done
  [ "$(_sv_job_files | sort)" != "$(_sv_job_files_wanted | sort)" ] || return 0
  echo "the setup of its jobs does not match \`active_jobs\`: hawiz setup all" >&2
  return 1
}

# _sv_lay_job_files FILES: replaces the present ones. Without any, the jobs run on this node as they did before.
_sv_lay_job_files() {
  sv_before=$(_sv_job_files)
  [ -n "$sv_before$1" ] || return 0
  if [ -e "/etc/hawiz/jobs/$name.sh" ]; then systemctl stop "hawiz-jobs-$name.path" || :; sh "/etc/hawiz/jobs/$name.sh" "$name"; fi
  for sv_file in $(printf '%s\n' "$sv_before" | sed -n '\,^/,p'); do
    rm "$sv_file"
    rmdir "${sv_file%/*}" 2>/dev/null || :
    _disk_flush "${sv_file%/*}"
  done
  for sv_file in $(printf '%s\n' "$1" | sed -n '\,^/,p'); do
    (umask 022 && mkdir -p "${sv_file%/*}" && printf '%s\n' "$1" |
      awk -v "path=$sv_file" '/^\// { is_its = $0 == path; next } is_its { print substr($0, 2) }' | _disk_write "$sv_file") || return
    _disk_flush "${sv_file%/*}"
  done
  systemctl daemon-reload
  case $sv_before$1 in */etc/hawiz/jobs/*) ! _host_unit_runs "$(_sv_cron_unit)" || systemctl restart "$(_sv_cron_unit)" ;; esac
}

# _sv_job_processes: prints the ids of the processes of jobs that cron has started.
_sv_job_processes() { grep -lszxF "HAWIZ_JOB=$name" /proc/[0-9]*/environ | cut -d / -f 3; }

# _sv_no_job_runs
# shellcheck disable=SC2046
_sv_no_job_runs() {
  sv_pids=$(_sv_job_processes; _sv_processes $(_sv_job_services)) || return 126
  [ -z "$sv_pids" ]
}

# _sv_stop_jobs: they would write after the last copy.
_sv_stop_jobs() {
  # shellcheck disable=SC2046
  for sv_unit in $(_sv_job_services); do [ -z "$(_sv_processes "$sv_unit")" ] || systemctl stop "$sv_unit"; done
  for sv_try in $(seq 50); do
    sv_pids=$(_sv_job_processes)
    [ -n "$sv_pids" ] || return 0
    # shellcheck disable=SC2086
    kill -s "$([ "$sv_try" -lt 45 ] && echo TERM || echo KILL)" $sv_pids 2>/dev/null || :
    sleep 0.1
  done
}
