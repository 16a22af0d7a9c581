# shellcheck disable=SC3043 # All shells of the nodes know `local`.
# Finds the periodic jobs of a service. `hawiz init` has these functions too.

# _sv_cron_skips FILE: whether cron or run-parts leaves it out because of its name. On Debian a dot is enough, so operators rename a job
# to NAME.disabled. Red Hat's run-parts has lists instead.
_sv_cron_skips() {
  case $1 in */cron.*/*) ;; *) return 1 ;; esac
  if ! _sv_has_crond; then
    case ${1##*/} in *.*) return 0 ;; *) return 1 ;; esac
  fi
  case $1 in *.rpmsave | *.rpmorig | *.rpmnew) return 0 ;; */cron.d/*) return 1 ;; *.swp | *.cfsaved) return 0 ;; esac
  grep -qsxF -e "${1##*/}" "${1%/*}/jobs.deny" || { [ -r "${1%/*}/jobs.allow" ] && ! grep -qxF -e "${1##*/}" "${1%/*}/jobs.allow"; }
}

# _sv_cron_unit: prints the name of the unit of cron.
_sv_cron_unit() { if _sv_has_crond; then echo crond.service; else echo cron.service; fi; }

# _sv_has_crond: whether that is Red Hat's.
_sv_has_crond() { [ -e /usr/sbin/crond ]; }

# _sv_job_texts: prints `JOB<tab>FILE<tab>USER<tab>COMMAND` for each command of a timer that runs, and of cron. A job that
# already runs on an active node only is left out.
_sv_job_texts() {
  local job
  _sv_timer_texts
  set --
  for job in /etc/crontab /etc/cron.d/* /etc/cron.*ly/* /var/spool/cron/* /var/spool/cron/crontabs/*; do
    case $job in *[!-A-Za-z0-9_./]*) continue ;; /etc/cron.*ly/*) [ -x "$job" ] || continue ;; esac
    if [ -f "$job" ] && [ -r "$job" ] && ! _sv_cron_skips "$job"; then set -- "$@" "$job"; fi
  done
  { cat /etc/systemd/system/hawiz-jobs-*.path 2>/dev/null || :; } | awk -v "jobs=$*" '
    sub(/^PathChanged=/, "") { is_watched[$0] }
    END {
      count = split(jobs, files, " ")
      for (i = 1; i <= count; i++) {
        job = files[i]; text = ""
        while (!(job in is_watched) && (getline <job) > 0) {
          # A script that tests for the active node is no job to hold back.
          if (/\/run\/hawiz-.*[.]owner/) { if (job ~ /^\/etc\/cron[.][^\/]*ly\//) { text = ""; break }; continue }
          if (/^[ \t]*(#|$)/) continue
          user = job ~ /^\/var\// ? job : job ~ /ly\// || $1 !~ /^[-0-9*@~]/ ? "" : $1 ~ /^-?@/ ? $2 : $6; sub(/.*\//, "", user)
          gsub(/\t/, " "); text = text job "\t" job "\t" user "\t" $0 "\n"
        }
        close(job); printf "%s", text
      }
    }'
}

# _sv_timer_texts: prints those of the timers. systemd is asked for all of them at once, and puts an empty line between its answers.
_sv_timer_texts() {
  sv_timers=$(systemctl list-units --type=timer --state=active --plain --no-legend --no-pager 2>/dev/null | cut -d ' ' -f 1)
  [ -n "$sv_timers" ] || return 0
  # shellcheck disable=SC2046,SC2086
  systemctl show -p TriggeredBy -p FragmentPath -p User -p ExecStart -p WorkingDirectory -p DropInPaths \
    $(systemctl show --value -p Unit $sv_timers) | sv_timers=$sv_timers awk -v RS= -F '\n' '
    BEGIN { for (i = split(ENVIRON["sv_timers"], jobs, "\n"); i; i--) active[jobs[i]] }
    { file = user = text = ""; count = 0
      for (i = 1; i <= NF; i++) {
        line = $i
        if (sub(/^TriggeredBy=/, "", line)) { gsub(/"/, "", line); gsub(/\\\\/, "\\", line); count = split(line, jobs, " ") }
        else if (sub(/^FragmentPath=/, "", line)) file = line
        else if (sub(/^User=/, "", line)) user = line
        else text = text " " line
      }
      for (i = 1; i <= count; i++)
        if (jobs[i] in active && !seen[jobs[i]]++ && text !~ /-hawiz-jobs-/) print jobs[i] "\t" file "\t" user "\t" text }'
}

# _sv_all_jobs: the same without those of hawiz, and with the lines of the local scripts that they start.
_sv_all_jobs() {
  _sv_job_texts | awk -F '\t' -v OFS='\t' '$1 ~ /(^|\/)hawiz-/ { next } {
      print
      for (i = split($4, words, /[^-A-Za-z0-9_.\/]+/); i; i--) {
        script = words[i]
        if (script !~ /^\/(usr\/local|opt|root|home|srv)\// || seen[$1, script]++ || system("test -f " script)) continue
        for (n = 0; n < 200 && (getline line <script) > 0 && (n || line ~ /^#!/); n++)
          if (line !~ /^[ \t]*#/) { gsub(/\t/, " ", line); print $1, $2, $3, line }
        close(script)
      }
    }'
}

# _sv_jobs_of FOLDERS UNIT...: reads the output of _sv_all_jobs. Prints the jobs that run as a user of these units, or that name one of
# their programs, folders or web applications.
_sv_jobs_of() {
  sv_places=$1
  shift
  sv_places=$(printf '%s\n' "$sv_places" "$(_sv_programs_of "$@" | grep -v '/\(ba\|da\)\?sh$\|/\(env\|perl\|php\|python\|java\|node\|ruby\|docker\)[0-9.]*$')" \
    "$(_sv_working_folders "$@")" "$(_sv_web_applications "$@" | cut -f 2 | sed -E 's,^(/(usr/share|var/lib)/[^/]+).*,\1,')") \
    sv_users=$(_sv_users_of "$@") awk -F '\t' '
    BEGIN { n = split(ENVIRON["sv_places"], places, "/?\n"); for (i = split(ENVIRON["sv_users"], all, "\n"); i; i--) users[all[i]] }
    function names(place,  at) { return place != "" && (at = index($4, place)) && substr($4, at + length(place), 1) !~ /[-A-Za-z0-9_.]/ }
    { is_own = $3 in users; for (i = 1; i <= n; i++) is_own += names(places[i]) }
    is_own && !seen[$1]++ { print $1 }'
}

# _sv_jobs_of_packages UNIT...: reads the same, and prints the jobs that come with the packages of these units.
_sv_jobs_of_packages() {
  sv_files=$(_host_units FragmentPath "$@" 2>/dev/null | grep ^/ | while IFS= read -r sv_path; do
    dpkg-query -S "$sv_path" "${sv_path#/usr}" | sed -n 's/: .*//p' | xargs -r dpkg-query -L
    rpm -qlf "$sv_path" || :
  done 2>/dev/null | grep 'cron\|[.]service$') awk -F '\t' '
    BEGIN { for (i = split(ENVIRON["sv_files"], all, "\n"); i; i--) files[all[i]] = files["/usr" all[i]] = 1 }
    $2 in files && !seen[$1]++ { print $1 }'
}
