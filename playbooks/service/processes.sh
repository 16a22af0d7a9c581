# shellcheck disable=SC3043 # All shells of the nodes know `local`.
# What the running processes of a service use. `hawiz init` has these functions too.

# _sv_read_units: saves a check that needs many properties of the units a request for each.
# shellcheck disable=SC2086 # Units.
_sv_read_units() { _host_keep_units ControlGroup,User,WorkingDirectory,ExecStart,EnvironmentFiles,FragmentPath,After,Requires,Wants $units; }

# _sv_processes UNIT...: prints the ids of their processes. Fails if systemd does not tell.
_sv_processes() {
  local _lines _line root
  [ $# != 0 ] || return 0
  _lines=$(_host_units ControlGroup "$@" 2>/dev/null) || { echo "\`systemctl show\` does not name the cgroups of $*" >&2; return 126; }
  while _host_next_line; do
    case $_line in /?*) ;; *) continue ;; esac
    root=/sys/fs/cgroup
    [ -d "$root$_line" ] || root=$root/systemd
    _sv_processes_below "$root$_line"
  done
}

# _sv_processes_below FOLDER: prints those of a cgroup and of the cgroups in it.
_sv_processes_below() {
  local pid inner
  { while read -r pid; do echo "$pid"; done <"$1/cgroup.procs"; } 2>/dev/null || :
  for inner in "$1"/*/; do [ ! -d "$inner" ] || _sv_processes_below "${inner%/}"; done
}

# _sv_written_files PID...: prints the files with data that they have open for writing. Logs, locks and what a system may
# remove at any time do not count. Nor does a file outside the root directory of its process, which could not open it again.
_sv_written_files() {
  [ $# != 0 ] || return 0
  for sv_pid; do
    sv_root=$(readlink "/proc/$sv_pid/root") || continue
    find "/proc/$sv_pid/fd" -type l -perm -u=w -lname "${sv_root%/}/*" -printf '%p %l\n' 2>/dev/null || :
  done | awk '{ path = substr($0, length($1) + 2) }
    path !~ "^/(dev|proc|sys|run|tmp|var/(tmp|log|cache|run|lock))/|/logs?/|[._-](log|pid|lock|lck)$|\t" && !seen[path]++' |
    while read -r sv_link sv_path; do
      # In a container the same path is another file.
      if [ -f "$sv_path" ] && [ -s "$sv_path" ] && [ "$sv_link" -ef "$sv_path" ]; then printf '%s\n' "$sv_path"; fi
    done
}

# _sv_users_of UNIT...: prints the users of these units and of their processes, except for root and nobody. The account of a package
# whose pages they serve counts too.
_sv_users_of() {
  [ $# != 0 ] || return 0
  {
    _host_units User "$@"
    { _sv_processes "$@"; _sv_web_applications "$@"; } |
      awk -F '\t' 'NF == 1 { print "/proc/" $1 } $2 ~ /^\/var\/(lib|cache)\// { print $2 }' | xargs -r -d '\n' stat -c %U || :
  } 2>/dev/null | awk '!/^(root|nobody|UNKNOWN)?$/ && !seen[$0]++'
}

# _sv_sqlite_files USER...: prints their SQLite databases. A web application opens one only during a request.
_sv_sqlite_files() {
  for sv_user; do
    timeout 10 find /var/lib /var/www /srv /opt -xdev -maxdepth 4 \
      \( -name '.*' -o -name '*cache*' -o -name '*backup*' -o -name 'hawiz*' -o -name tmp -o -name docker -o -name containers \) -prune -o \
      -type f -user "$sv_user" \( -name '*.db' -o -name '*.db3' -o -path '*sqlite*' \) -print 2>/dev/null || :
  done | head -n 100 | while IFS= read -r sv_path; do
    if head -c 15 "$sv_path" 2>/dev/null | grep -qx 'SQLite format 3'; then printf '%s\n' "$sv_path"; fi
  done
}

# _sv_working_folders UNIT...: prints those that are their own.
_sv_working_folders() {
  local all
  all=$(_host_units WorkingDirectory "$@" 2>/dev/null) || :
  [ -z "$all" ] || printf '%s\n' "$all" | sed -nE 's,^[-!]?(/(opt|srv|home|var/www|var/lib|usr/local)/.*[^/])/*$,\1,p'
}

# _sv_programs_of UNIT...: prints the programs and scripts of their start commands.
_sv_programs_of() {
  for sv_unit; do
    sv_folder=$(_sv_working_folders "$sv_unit")
    _host_units ExecStart "$sv_unit" 2>/dev/null | sed -n 's/.*argv\[\]=\(.*\) ; ignore_errors.*/\1/p' | tr ' ' '\n' |
      while IFS= read -r sv_path; do
        case $sv_path in
          /*) ;;
          *)
            # A server of Python gets a module, as in `shop.wsgi:application`.
            [ -z "$sv_folder" ] || [ -f "$sv_folder/$sv_path" ] || sv_path=$(printf %s "${sv_path%%:*}" | tr . /).py
            sv_path=$sv_folder/${sv_path#./} ;;
        esac
        [ -f "$sv_path" ] || continue
        case $sv_path in *.py | *.js | *.mjs | *.php | *.rb | *.pl | *.sh | *.[jw]ar | *.dll) ;; *) [ -x "$sv_path" ] || continue ;; esac
        printf '%s\n' "$sv_path"
      done
  done
}

# _sv_program_in FOLDER PROGRAMS: prints the first one that lies in it, also by a link. Fails if none does.
_sv_program_in() {
  sv_real=$(readlink -m "$1")
  printf '%s\n' "$2" | while IFS= read -r sv_path; do
    case $sv_path:$(readlink -m "${sv_path%/*}/")/:$(readlink -m "$sv_path") in ?*:"$sv_real"/*) printf '%s\n' "$sv_path"; break ;; esac
  done | grep .
}

# _sv_web_applications UNIT...: prints `URL-PATH<tab>FOLDER` for what Apache or nginx serves, if it is among them.
_sv_web_applications() {
  for sv_unit; do
    shift
    case ${sv_unit%.service} in apache2 | httpd | nginx) set -- "$@" "/etc/${sv_unit%.service}" ;; esac
  done
  [ $# != 0 ] || return 0
  for sv_unit; do
    cat "$sv_unit"/conf-enabled/* "$sv_unit"/sites-enabled/* "$sv_unit"/conf.d/*.conf 2>/dev/null || :
  done | tr -d '";' | awk '$1 == "Alias" { print $2 "\t" $3 } $1 == "DocumentRoot" || $1 == "root" { print "/\t" $2 }' |
    sed -E '\,\t/usr/share/(javascript|doc|httpd|apache2|nginx)(/|$),d; s,/$,,'
}

# _sv_recent_files SKIPPED PID...: prints the files that the users of these processes have written within a day, or since the oldest one
# started. Such files may be open only for a moment. SKIPPED has folders that need no search.
_sv_recent_files() {
  local _lines _line
  sv_skipped=$1
  shift
  [ $# != 0 ] || return 0
  sv_minutes=$(for sv_pid; do cat "/proc/$sv_pid/stat" 2>/dev/null || :; done | awk -v "now=$(cut -d . -f 1 /proc/uptime)" '
    { sub(/.*[)] /, ""); age = int((now - $20 / 100) / 60); if (age > most) most = age } END { print (most > 1440 ? most : 1440) }')
  sv_owners=$(for sv_pid; do stat -c %u "/proc/$sv_pid" 2>/dev/null || :; done | sort -u | grep -vx '0\|65534') || return 0
  set -- /var/lib /var/spool /var/www /srv /opt /data
  _lines=$(findmnt -n -l -o TARGET 2>/dev/null | grep -E '^/(var/(lib|spool|www)|srv|opt|data|mnt)/' | grep -vE '/(docker|containers|kubelet|lxcfs)(/|$)' || :)
  while _host_next_line; do _disk_is_shared "$_line" || set -- "$@" "$_line"; done
  # A crontab is compared as a job, and the mail of cron to a user belongs to its node.
  set -- "$@" -xdev -maxdepth 5 '(' -path /var/spool/cron -o -name '.*' -o -name log -o -name logs -o -name '*cache*' -o -name 't*mp' -o -name sessions -o -name run \
    -o -name 'hawiz*' -o -name docker -o -name containers -o -name node_modules -o -name '*venv'
  _lines=$sv_skipped
  while _host_next_line; do [ -z "$_line" ] || set -- "$@" -o -path "${_line%/}"; done
  for sv_uid in $sv_owners; do
    timeout 10 find "$@" ')' -prune -o -type f -uid "$sv_uid" -mmin "-$sv_minutes" -size +0 ! -name '*.log' ! -name '*.log.*' ! -name '*.pid' \
      ! -name '*.lock' ! -path "/var/spool/mail/$(id -nu "$sv_uid" 2>/dev/null)" -print 2>/dev/null || :
  done | grep -v '	' | sort -u
}

# _sv_top_folder FOLDER OTHERS: prints the highest folder above it that has its owner, and none of the paths OTHERS in it.
_sv_top_folder() {
  while :; do
    case ${1%/*} in /var/lib | /var/spool | /var/www | /var | /srv | /opt | /mnt | '') break ;; esac
    case $(stat -c %u "$1") in 0) break ;; "$(stat -c %u "${1%/*}")") ;; *) break ;; esac
    case "$2
" in *"${1%/*}/"* | *"${1%/*}
"*) break ;; esac
    set -- "${1%/*}" "$2"
  done
  printf '%s\n' "$1"
}
