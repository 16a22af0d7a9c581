# shellcheck shell=sh disable=SC2016,SC3013
# Reads a Compose project from Docker. The playbook `service`, its copier and `hawiz init` have these functions.
#
# The description of a project is in the file .hawiz-compose of its folder, so each copy of the data has the one that fits it.
# Tabs separate the fields of its lines, and `-` stands for an empty one:
#   node       NAME                             the node that has written it
#   project    NAME FILES ENV-FILES             as they were given to Compose, with commas
#   container  SERVICE NUMBER IMAGE IMAGE-ID
#   network    SERVICE NAME
#   mount      SERVICE PATH KIND SOURCE VOLUME KEY
# VOLUME is the name of a plain volume, and KEY its name in the project's files. KIND is one of:
#   folder  it is copied            shared   it is on a network file system
#   file    it is compared          written  the same, but the container may write to it
#   system  it belongs to the node  foreign  the container may write to it, and no copy can cover it

_compose_docker() {
  # ARGUMENT...: Docker's client, for a question. A boot guard may answer as a user who reaches Docker only by sudo
  if [ -w /run/docker.sock ] || [ ! -e /run/docker.sock ]; then set -- docker "$@"; else set -- sudo -n docker "$@"; fi
  timeout 20 "$@" </dev/null
}
_compose_containers() {
  # FOLDER: prints `ID STATE SERVICE` for each container of its project, and `-` for the service of `compose run`
  _label='{{.Label "com.docker.compose.'
  _listed=$(_compose_docker ps -a --no-trunc --filter label=com.docker.compose.project \
    --format "{{.ID}}:{{.State}}:${_label}oneoff\"}}:${_label}service\"}}:${_label}project.working_dir\"}}") ||
    return 126
  printf '%s\n' "$_listed" | while IFS=: read -r _id _state _once _service _at; do
    [ "$_once" != True ] || _service=-
    if [ "$_at" = "${1%/}" ] || [ "$_at" -ef "$1" ]; then echo "$_id $_state $_service"; fi
  done
}
_compose_runs() {
  # FOLDER: whether a container of its project runs, restarts or is paused. Ends the script if that is not known
  if _found=$(_compose_containers "$1" 2>&1); then
    case $_found in *' running '* | *' restarting '* | *' paused '*) return 0 ;; esac
    return 1
  fi
  # With `live-restore` the containers outlive their daemon.
  for _process in /proc/[0-9]*/comm; do
    { read -r _program <"$_process"; } 2>/dev/null || continue
    case $_program in dockerd | containerd-shim* | conmon) _found=${_found:-no answer within 20 s} _process= ;; esac
    [ -n "$_process" ] || break
  done
  [ -z "$_process" ] || [ ! -e /proc/1/comm ] || return 1
  printf '%s\n' "Docker does not tell whether the project runs: $(printf '%s\n' "$_found" | tail -n 1)" >&2
  exit 126
}
_compose_files() {
  # FOLDER: reads a description, and prints the project's files. A container still names one that its owner has removed
  _listed=$(awk -F '\t' '$1 == "project" && $3 != "-" { gsub(/,/, "\n", $3); print $3 }')
  [ -n "$_listed" ] || return 0
  printf '%s\n' "$_listed" | while IFS= read -r _path; do
    if [ -e "$_path" ] || [ -n "$(printf '%s\n' "$_path" | _compose_outside "$1")" ]; then printf '%s\n' "$_path"; fi
  done | grep . && return 0
  for _path in compose.yaml compose.yml docker-compose.yml docker-compose.yaml; do
    if [ -e "$1/$_path" ]; then printf '%s\n' "$1/$_path"; return 0; fi
  done
}
_compose_call() {
  # FOLDER DESCRIPTION ARGUMENT...: runs Compose for that project, with the name and the files that its owner gave
  (
    cd "$1" || exit
    _named=$(printf '%s\n' "$2" | awk -F '\t' '$1 == "project" {
      print "--project-name=" $2
      for (i = 1; i <= split($4, file, ","); i++) if (file[i] != "-") print "--env-file=" file[i] }'
      printf '%s\n' "$2" | _compose_files "$1" | sed 's/^/--file=/')
    _at=$1
    shift 2
    set -f
    IFS='
'
    # shellcheck disable=SC2086
    set -- --project-directory "$_at" $_named "$@"
    if ! command -v docker-compose >/dev/null || docker compose version >/dev/null 2>&1; then
      exec docker compose "$@" </dev/null
    fi
    exec docker-compose "$@" </dev/null
  )
}
_compose_inspect() {
  # ID...: the lines of a description. A project also has its folder, and a mount `TYPE SOURCE VOLUME WRITABLE`
  _label='(index .Config.Labels "com.docker.compose'
  _compose_docker container inspect --format "{{\$s := or $_label.service\") .Name -}}
    {{printf \"project\\t%s\\t%s\\t%s\\t%s\\n\" (or $_label.project\") \"-\")
      (or $_label.project.config_files\") \"-\") (or $_label.project.environment_file\") \"-\")
      (or $_label.project.working_dir\") \"-\") -}}
    {{printf \"container\\t%s\\t%s\\t%s\\t%s\\n\" \$s (or $_label.container-number\") \"1\") .Config.Image .Image -}}
    {{range \$name, \$_ := .NetworkSettings.Networks}}{{printf \"network\\t%s\\t%s\\n\" \$s \$name}}{{end -}}
    {{range .Mounts}}{{printf \"mount\\t%s\\t%s\\t%s\\t%s\\t%s\\t%t\\n\" \$s .Destination .Type (or .Source \"-\")
      (or .Name \"-\") .RW}}{{end}}" "$@"
}
_compose_kind() {
  # SOURCE WRITABLE: prints the kind of a bind mount
  case $1/ in /dev/* | /proc/* | /sys/* | /run/* | /var/run/* | /var/log/* | /tmp/ | /etc/localtime/ | /etc/hosts/ | \
    /etc/hostname/ | /etc/timezone/ | /etc/machine-id/ | /etc/resolv.conf/ | /etc/os-release/ | /etc/passwd/ | \
    /etc/group/ | /lib/modules/* | /usr/lib/modules/* | /usr/share/zoneinfo/*) echo system; return ;;
  esac
  if _disk_is_shared "$1"; then echo shared; return; fi
  if [ -f "$1" ]; then
    case $2$1 in true/etc/* | true/usr/* | false*) echo file ;; *) echo written ;; esac
  elif [ -e "$1" ] && [ ! -d "$1" ]; then
    echo system
  elif _compose_is_of_node "$1"; then
    case $2${1%/}/ in
      true/ | true/bin/ | true/boot/* | true/etc/* | true/lib/ | true/sbin/ | true/usr/*) echo system ;;
      true/var/lib/?* | */.ssh/*) echo system ;;
      true*) echo foreign ;;
      *) echo system ;;
    esac
  else
    case $2$1 in false/etc/* | false/usr/* | false/lib/*) echo file ;; *) echo folder ;; esac
  fi
}
_compose_is_of_node() {
  # FOLDER: whether it holds the system, the logins or the engine of a node, so that no copy may replace it
  case ${1%/}/ in
    / | /bin/ | /boot/* | /etc/ | /home/ | /lib/ | /root/ | /sbin/ | /usr/ | /usr/bin/ | /usr/local/ | /var/ | \
      /var/lib/ | /etc/ssh/* | /etc/systemd/* | /etc/hawiz/* | /var/lib/hawiz* | */.ssh/*) return 0 ;;
    */volumes/*/_data/*) return 1 ;;
    /var/lib/docker/* | /var/lib/containerd/*) return 0 ;;
  esac
  [ -e "$1/.ssh/authorized_keys" ] && cut -d : -f 6 /etc/passwd | grep -qxF -e "${1%/}"
}
_compose_classify() {
  # VOLUMES: reads the output of _compose_inspect, and gives each mount its kind. VOLUMES: see _compose_read
  while IFS='	' read -r _word _service _path _type _source _volume _is_written; do
    if [ "$_word" != mount ]; then
      printf '%s\n' "$_word	$_service	$_path${_type:+	$_type}${_source:+	$_source}"
      continue
    fi
    IFS='	' read -r _ _driver _key _options _device <<END
$(printf '%s\n' "$1" | awk -F '\t' -v "name=$_volume" '$1 == name')
END
    case $_type:$_driver:$_options in
      bind:*) _kind=$(_compose_kind "$_source" "$_is_written") ;;
      volume:local:,) _kind=folder ;;
      volume:local:*bind*) _kind=$(_compose_kind "$_device" "$_is_written") _source=$_device _volume=- ;;
      volume:local:nfs* | volume:local:cifs* | volume:local:ceph*) _kind=shared _source=- _volume=- ;;
      tmpfs:* | volume:local:tmpfs*) _kind=system _volume=- ;;
      *) _kind=foreign _volume=- ;;
    esac
    printf '%s\n' "mount	$_service	$_path	$_kind	$_source	$_volume	${_key:--}"
  done
}
_compose_read() {
  # ID...: prints the description of these containers
  _lines=$(_compose_inspect "$@") || return 126
  _names=$(printf '%s\n' "$_lines" | awk -F '\t' '$1 == "mount" && $4 == "volume" { print $6 }')
  # shellcheck disable=SC2086
  _volumes=$([ -z "$_names" ] || _compose_docker volume inspect --format '{{printf "%s\t%s\t%s\t%s,%s\t%s" .Name
    .Driver (or (index .Labels "com.docker.compose.volume") "-") (index .Options "type") (index .Options "o")
    (index .Options "device")}}' $_names) || return 126
  # A container keeps the files of its own creation, and a start by hawiz has added one. Compose 1 has relative paths.
  printf '%s\n' "$_lines" | awk -F '\t' '$1 != "project" { if (NF) print; next }
    { count = split($3, file, ","); files = ""
      for (i = 1; i <= count; i++) files = files (i > 1 ? "," : "") (file[i] ~ /^(\/|-$)/ ? "" : $5 "/") file[i]
      $0 = $1 FS $2 FS files FS $4 }
    { gsub(/,[^,]*[\/]hawiz-folders[\/][^,\t]*/, ""); if (length($0) > length(most[$2])) most[$2] = $0 }
    END { for (name in most) print most[name] }' | _compose_classify "$_volumes" | sort -u
}
_compose_describe() {
  # FOLDER: prints the present description. A service stays in it while it runs, or while the files start it by default
  _rows=$(_compose_containers "$1") || return 126
  _rows=$(printf '%s\n' "$_rows" | sed '/ -$/d')
  _former=$(sed '/^node/d' "$1/.hawiz-compose" 2>/dev/null) || :
  [ -n "$_rows" ] || { printf '%s\n' "$_former"; return 0; }
  # shellcheck disable=SC2046
  _now=$(_compose_read $(printf '%s\n' "$_rows" | cut -d ' ' -f 1)) || return 126
  _all=$(printf '%s\n' "$_now" - "$_former" | awk -F '\t' '$0 == "-" { is_former = 1 }
    !is_former && $1 == "container" { present[$2] }
    NF > 1 && (!is_former || $1 != "project" && !($2 in present))' | sort -u)
  _kept=$(printf '%s\n' "$_rows" | awk '$2 ~ /^(running|restarting|paused)$/ { print $3 }')
  [ -n "$_kept" ] || _kept=$(printf '%s\n' "$_former" | awk -F '\t' '$1 == "container" { print $2 }')
  if printf '%s\n' "$_all" | awk -F '\t' '$1 == "container" { print $2 }' | grep -qvxF -e "${_kept:--}" &&
    _usual=$(_compose_call "$1" "$_now" config --services 2>/dev/null); then
    _all=$(printf '%s\n' "$_kept" "$_usual" "$_all" | awk -F '\t' 'NF == 1 { kept[$1] } $1 == "project" || $2 in kept')
  fi
  printf '%s\n' "$_all" | sed '/^[^	]*$/d'
}
_compose_save() {
  # FOLDER NODE: writes the present description, if it has changed. 126: Docker does not answer
  _text=$(_compose_describe "$1") || return 126
  [ -n "$_text" ] || return 0
  _text=$(printf 'node\t%s\n%s\n' "$2" "$_text")
  [ "$_text" = "$(cat "$1/.hawiz-compose" 2>/dev/null)" ] || printf '%s\n' "$_text" | _disk_write "$1/.hawiz-compose"
}
_compose_mounts() {
  # EXCLUDED: reads a description, and prints its mounts, except those that are named there by SERVICE:PATH or by path
  _excluded=$1 awk -F '\t' 'BEGIN { count = split(ENVIRON["_excluded"], excluded, "\n") }
    $1 == "mount" {
      line[NR] = $0; source[NR] = $5 == "-" ? NR : $5
      for (i = 1; i <= count; i++) {
        sub(/\/$/, "", excluded[i])
        if (excluded[i] == $2 ":" $3 || excluded[i] ~ /^\// && index($5 "/", excluded[i] "/") == 1) left[source[NR]]
      }
    }
    END { for (i = 1; i <= NR; i++) if (i in line && !(source[i] in left)) print line[i] }'
}
_compose_outside() {
  # FOLDERS: reads paths, and prints those that are in none of these folders, after their links are followed
  _real=$(printf '%s\n' "$1" | sed '/^$/d' | xargs -r -d '\n' readlink -m --)
  while IFS= read -r _path; do
    [ -z "$_path" ] || printf '%s\t%s\n' "$(readlink -m -- "$_path")" "$_path"
  done | _real=$_real awk -F '\t' 'BEGIN { count = split(ENVIRON["_real"], real, "\n") }
    { for (i = 1; i <= count; i++) if (index($1 "/", real[i] "/") == 1) next; print $2 }'
}
_compose_folders() {
  # FOLDER EXCLUDED [MORE]: reads a description, and prints the folders to copy. None lies in another one
  { printf '%s\n' "${1%/}" "${3-}"; _compose_mounts "$2" | awk -F '\t' '$4 == "folder" { print $5 }'; } |
    while IFS= read -r _path; do
      [ -n "$_path" ] || continue
      _real=$(readlink -m -- "$_path")
      # A link in the project's folder is copied, so its target must have the same path on each node.
      case $_path in "${1%/}"/?*) _path=$_real ;; esac
      printf '%s/\t%s\t%s\n' "$_real" "$([ "$_path" = "${1%/}" ] && echo 1 || echo 2)" "${_path%/}"
    done | sort | awk -F '\t' 'NR == 1 || index($1, outer) != 1 { outer = $1; print $3 }'
}
