# The servers that can test their configuration without starting. `hawiz check` has these functions too.

# _sv_start_command UNIT [COMMAND]: prints the words of this start command, or of the unit's last one, with the values of the unit's
# variables. A variable without a plain value stays.
_sv_start_command() {
  sv_text=$(systemctl show -p ExecStart -p Environment -p EnvironmentFiles -- "$1") || return 0
  {
    printf '%s\n' "$sv_text" | sed -n 's/^Environment=//p' | xargs -r printf '%s\n' 2>/dev/null || :
    printf '%s\n' "$sv_text" | sed -n 's/^EnvironmentFiles=\(.*\) (.*/\1/p' | xargs -r -d '\n' grep -hs = || :
  } | sv_words=${2:-$(printf '%s\n' "$sv_text" | sed -n 's/.*argv\[\]=\(.*\) ; ignore_errors.*/\1/p' | tail -n 1)} awk -F = '
    { name = $1; gsub(/[ \t]/, "", name); sub(/[^=]*=/, ""); gsub(/["\047\r]/, ""); value["$" name] = value["${" name "}"] = $0 }
    END { for (count = split(ENVIRON["sv_words"], words, " "); ++i <= count;) print (words[i] in value ? value[words[i]] : words[i]) }'
}

# _sv_test_configuration USER PROGRAM ARGUMENT...: takes the start command of a unit. Prints what the test prints.
# Status 1: the server refuses it; 2: there is no test; 3: the test has failed without a verdict.
# shellcheck disable=SC2046,SC2086
_sv_test_configuration() {
  # The test may create the log files. They must not belong to another user than at a start.
  [ -x "${2-}" ] && [ "$(id -u)" = "$(id -u "${1:-root}" 2>/dev/null)" ] || return 2
  sv_program=$2 sv_files=$(_sv_configuration_arguments "$@")
  case $sv_files in *[\$\\]*) return 2 ;; esac
  case ${sv_program##*/} in
    nginx) set -- -T -q ${sv_files:+-c "$sv_files"} ;;
    apachectl | apache2ctl | httpd) set -- -t ${sv_files:+-f "$sv_files"} ;;
    haproxy) [ -n "$sv_files" ] || return 2; set -- -c $(printf ' -f %s' $sv_files) ;;
    *) return 2 ;;
  esac
  timeout 10 "$sv_program" "$@" 2>&1 </dev/null || return $(($? == 1 ? 1 : 3))
}

# _sv_configuration_arguments WORD...: prints the files and folders that a start command names.
_sv_configuration_arguments() { printf '%s\n' "$@" | sed -n '/^-[cf]$/ { n; p; }'; }

# Reads the output of a test that has failed, and prints its cause in one line.
_sv_configuration_error() {
  grep -iE -A 1 'emerg|error|alert' | head -n 2 | sed 's/^[0-9/]* [0-9:]* //; s/ [0-9]*#[0-9]*://' | tr '\t' ' ' | paste -s -d ' ' -
}

# _sv_nginx_lacks_port OUTPUT: takes that of a test. Whether nginx has the port on the source, and this configuration does not name it.
# Port 80 is its default, and the folders may bring more files.
_sv_nginx_lacks_port() {
  case ,$service_uses:$1 in *,listener:nginx,*'# configuration file '*) ;; *) return 1 ;; esac
  sv_text=$(printf '%s\n' "$1" | sed 's/#.*//')
  [ "$port" != 80 ] && ! printf '%s\n' "$sv_text" | grep -w listen | grep -qE "[[:space:]:]$port([^0-9]|\$)|[0-9]-[0-9]" &&
    ! printf '%s\n' "$sv_text" | grep -w include | grep -qF "${folders:-//}"
}

# _sv_configuration_is_valid [PATHS]: fails if a unit would not start. No error counts that a failover may remove: it brings the
# address, the mount, the folders and these files, and systemd brings a unit's variables and its folder in /run.
_sv_configuration_is_valid() {
  [ -z "$mount" ] || _node_skip "its files may be on the storage that only the active node has"
  for sv_unit in $units; do
    sv_text=$(systemctl show -p RootDirectory -p RootImage -p BindPaths -p BindReadOnlyPaths "$sv_unit")
    if printf '%s\n' "$sv_text" | grep -qE '^(Root|Bind)[A-Za-z]*=.'; then continue; fi
    sv_status=0
    # shellcheck disable=SC2046
    sv_said=$(set -f; _sv_test_configuration "$(_host_unit "$sv_unit" User)" $(_sv_start_command "$sv_unit")) || sv_status=$?
    if [ "$sv_status" = 0 ] && [ -z "${1-}" ] && _sv_nginx_lacks_port "$sv_said"; then
      echo "$sv_unit would not listen at port $port. To copy the files that differ: hawiz setup all" >&2
      return 1
    fi
    [ "$sv_status" = 1 ] || continue
    # The error of HAProxy does not name a variable that it has read.
    # shellcheck disable=SC2046
    if _sv_configuration_arguments $(_sv_start_command "$sv_unit") | xargs -r grep -rqsE '^[^#]*"[^"]*[$][{A-Z]'; then
      case $sv_said in *'[ALERT]'*) continue ;; esac
    fi
    # shellcheck disable=SC2016
    sv_text=$(printf '%s\n' "$folders" "${1-}" /run/ '${' 'annot assign requested address' | grep .)
    if printf '%s\n' "$sv_said" | _sv_configuration_error | grep -qF "$sv_text"; then continue; fi
    printf '%s\n' "$sv_unit would not start: $(printf '%s\n' "$sv_said" | _sv_configuration_error). Correct that, or copy working files from the active node: hawiz setup all" >&2
    return 1
  done
}

# _sv_web_servers_would_start: the same for `status`. Other services cost it only one request to systemd.
_sv_web_servers_would_start() {
  service_uses=''
  # shellcheck disable=SC2086 # Units.
  case $(_host_units ExecStart $units) in
    *'/nginx ;'* | *'/apachectl ;'* | *'/apache2ctl ;'* | *'/httpd ;'* | *'/haproxy ;'*) _sv_configuration_is_valid "${sync_files-}" ;;
  esac
}
