# shellcheck shell=sh disable=SC2154
# What programs and units need. Each function needs_NAME prints a line for each thing that this node lacks.
# A line that begins with `?` is a guess. It counts only if the active node does not print it too.
set +e

# moves PATH: whether the failover may bring it. The variable moved has such folders, one on each line.
moves() {
  while IFS= read -r moving; do
    case ${moving:+$1} in '') ;; "$moving" | "${moving%/}"/*) return 0 ;; esac
  done <<END
$moved
END
  return 1
}

# needs_program NAME: also its interpreter and its libraries.
needs_program() {
  case $1 in
  */*)
    if moves "$1"; then return 0; fi
    if [ ! -f "$1" ] || [ ! -x "$1" ]; then echo "lacks the program $1, or may not run it"; return 0; fi ;;
  *) command -v "$1" >/dev/null || echo "lacks the program $1"; return 0 ;;
  esac
  first=$(head -c 200 "$1" 2>/dev/null | head -n 1 | tr -d '\0\r')
  case $first in
  '#!'*)
    read -r interpreter word _ <<END
${first#??}
END
    [ -x "$interpreter" ] || moves "$interpreter" || echo "lacks $interpreter, which runs $1"
    case $interpreter:$word in */env:[a-z]*) command -v "$word" >/dev/null || echo "?lacks $word, which runs $1" ;; esac ;;
  ?ELF*) ldd "$1" 2>/dev/null | program=$1 awk '/=> not found/ { print "?lacks the library " $1 " of " ENVIRON["program"] }' ;;
  esac
}

needs_arping() {
  command -v arping >/dev/null || echo "!lacks the program arping, so clients may look for the address at its old place for minutes"
}

# needs_room FOLDER...
needs_room() {
  df -Pk "$@" 2>/dev/null | awk 'NR > 1 && $2 > 0 && $4 < 1024 && !seen[$6]++ { print "?has no free space in " $6 }'
}

# needs_path PATH NOUN
needs_path() {
  # The unit, or one that it requires, makes these when it starts.
  case $1 in /run/* | /var/run/* | /tmp/* | /dev/*) return 0 ;; esac
  for own in $made; do
    case $1 in /var/*/"$own" | /var/*/"$own"/*) return 0 ;; esac
  done
  [ -e "$1" ] || moves "$1" || echo "lacks the $2 $1"
}

# needs_of_command WORD...: a command of a unit, as systemd shows it.
needs_of_command() {
  for word; do
    case ${word#-*=} in
    /var/log/* | *[*?%\$]*) ;;
    /*.conf | /*.cfg | /*.cnf | /*.ini | /*.toml | /*.yml | /*.yaml | /*.json | /*.xml | /*.properties | /*.pem | /*.crt | /*.key | \
      /*.py | /*.js | /*.mjs | /*.jar | /*.war | /*.sh | /*.pl | /*.rb | /*.php | /*.dll | /etc/*)
      needs_path "${word#-*=}" file | sed 's/^/?/'
      needs_to_read "${word#-*=}"
      case $word in *.pem | *.crt) needs_valid_certificate "${word#-*=}" ;; esac ;;
    esac
  done
}

# needs_to_read FILE: as the user of the unit.
needs_to_read() {
  [ -e "$1" ] && ! moves "$1" && can_act_as "$user" || return 0
  runuser -u "$user" -- test -r "$1" 2>/dev/null || echo "?does not let $user read $1"
}

# needs_of_unit UNIT: what systemd needs to start it.
needs_of_unit() {
  [ -d /run/systemd/system ] || return 0
  said=$(systemctl show -- "$1") || return 0
  if printf '%s\n' "$said" | grep -qE '^Root(Directory|Image)=.'; then return 0; fi
  made=$(printf '%s\n' "$said" | sed -nE 's/^(State|Cache|Logs)Directory=//p')
  user=$(printf '%s\n' "$said" | sed -n 's/^User=//p')
  set -f
  {
    printf '%s\n' "$said"
    systemctl cat -- "$1" 2>/dev/null | sed -nE 's/^ *Standard(Output|Error) *= *(append|file|truncate):/Log=/p; s/^ *LoadCredential *= *[^:]*:/Credential=/p'
    # Since version 250. What an earlier unit or the failover brings may meet the condition.
    [ -n "$moved" ] || systemd-analyze condition --unit="$1" 2>&1 | sed -n 's/^[^ ]*: \([CA].*\) failed\.$/Unmet=\1/p'
  } | while IFS='=' read -r key value; do
    # shellcheck disable=SC2046,SC2086
    case $key=$value in
    LoadState=bad-setting | LoadState=error) echo "cannot load the unit: systemctl status $1" ;;
    LoadState=masked) echo "?has masked the unit" ;;
    Unmet=*=/run/* | Log=*%* | Credential=*%*) ;;
    Unmet=*) echo "?does not meet $value" ;;
    Requires=?* | Requisite=?* | BindsTo=?*)
      for other in $value; do
        case $other in *.slice | sysinit.target) continue ;; esac
        case $(systemctl show -p LoadState -- "$other") in *=not-found | *=masked) echo "lacks the unit $other, or has masked it" ;; esac
      done ;;
    User=?*) case $said in *DynamicUser=yes*) ;; *) id -u "$value" >/dev/null 2>&1 || echo "lacks the user $value" ;; esac ;;
    Group=[!0-9]* | SupplementaryGroups=[!0-9]*)
      case $key$said in Group*DynamicUser=yes*) continue ;; esac
      for group in $value; do getent group "$group" >/dev/null || echo "lacks the group $group"; done ;;
    WorkingDirectory=/*)
      needs_path "$value" folder
      [ ! -d "$value" ] || moves "$value" || { needs_room "$value"; needs_access "$user" "$value"; } ;;
    ReadWritePaths=?* | ReadOnlyPaths=?* | BindPaths=?* | BindReadOnlyPaths=?*)
      for path in $value; do
        case $path in /*) needs_path "${path%%:*}" path ;; esac
        case $key$path in ReadWritePaths/*) [ ! -d "$path" ] || moves "$path" || needs_access "$user" "$path" ;; esac
      done ;;
    Log=/*/*) needs_path "${value%/*}" folder | sed 's/^/?/' ;;
    Credential=/*) needs_path "$value" file | sed 's/^/?/' ;;
    EnvironmentFiles=/*'(ignore_errors=no)') needs_path "${value% (*}" file ;;
    ExecStart=*'path=/'*ignore_errors=no* | ExecStartPre=*'path=/'*ignore_errors=no*)
      value=${value#*path=} && needs_program "${value%% ;*}"
      value=${value#*argv\[\]=} && needs_of_command ${value%% ; ignore_errors*}
      [ "$key" != ExecStart ] || needs_valid_configuration $(_sv_start_command "$1" "${value%% ; ignore_errors*}") ;;
    esac
  done | sed "s|\$| (for $1)|"
  set +f
}

# needs_access USER FOLDER
needs_access() {
  can_act_as "$1" || return 0
  runuser -u "$1" -- test -x "$2" -a -w "$2" 2>/dev/null || echo "?does not let $1 write in $2"
}

# can_act_as USER
can_act_as() { [ "$(id -u)" = 0 ] && [ -n "$1" ] && id -u "$1" >/dev/null 2>&1 && command -v runuser >/dev/null; }
