# Starts and stops a Compose project, and tells whether all its containers work.

# _sv_is_own_description TEXT: whether this node has written it, or nobody has. Its containers are then those of its data.
_sv_is_own_description() {
  case $1 in '' | "node	$node
"*) ;; *) return 1 ;; esac
}

# _sv_defined_services DESCRIPTION: prints those of its services that the project's files still have.
_sv_defined_services() {
  sv_usual=$(_compose_call "$compose" "$1" config --services) || return
  for sv_service in $(printf '%s\n' "$1" | awk -F '\t' '$1 == "container" && !seen[$2]++ { print $2 }'); do
    if printf '%s\n' "$sv_usual" | grep -qxF -e "$sv_service" || _compose_call "$compose" "$1" config --quiet "$sv_service" 2>/dev/null; then
      echo "$sv_service"
    fi
  done
}

# _sv_lacking_volumes DESCRIPTION: prints `NAME KEY FOLDER` for each plain volume that Docker does not know on this node.
_sv_lacking_volumes() {
  sv_names=$(_compose_docker volume ls --quiet) || return 126
  printf '%s\n' "$1" | _compose_mounts "$copy_exclude" | sv_names=$sv_names awk -F '\t' '
    $6 != "-" && !index("\n" ENVIRON["sv_names"] "\n", "\n" $6 "\n") && !seen[$6]++ { print $6, $7, $5 }'
}

# _sv_has_volumes REPORTS
_sv_has_volumes() { sv_text=$(_sv_lacking_volumes "$(_sv_project "$1")") && echo "$sv_text" && [ -z "$sv_text" ]; }

# _sv_create_volumes DESCRIPTION: Docker gives the folder of a new volume to root, also if it holds a copy.
_sv_create_volumes() {
  sv_lacking=$(_sv_lacking_volumes "$1") || return
  sv_name=$(printf '%s\n' "$1" | awk -F '\t' '$1 == "project" { print $2 }')
  printf '%s\n' "$sv_lacking" | while read -r sv_volume sv_key sv_path; do
    [ -n "$sv_volume" ] || continue
    sv_owner=$(stat -c '%u:%g %a' "$sv_path" 2>/dev/null) || sv_owner=
    set -- --label "com.docker.compose.project=$sv_name" --label "com.docker.compose.volume=$sv_key"
    [ "$sv_key" != - ] || set --
    _compose_docker volume create "$@" "$sv_volume" >/dev/null || exit
    [ -z "$sv_owner" ] || { chown "${sv_owner% *}" "$sv_path" && chmod "${sv_owner#* }" "$sv_path"; } || exit
  done
}

# _sv_name_images DESCRIPTION: gives each image the name that it has there, and prints `image SERVICE NAME`. An image that was named by its
# digest has none after `docker load`, so it goes by its id.
_sv_name_images() {
  sv_named=$(_compose_docker images --no-trunc --format '<{{.Repository}}:{{.Tag}} {{.ID}}>') || return
  printf '%s\n' "$1" | awk -F '\t' '$1 == "container" && !seen[$2]++ { print $2, $4, $5 }' | while read -r sv_service sv_image sv_id; do
    # One list answers for most images. It has another spelling of some names, such as `docker.io/library/redis`.
    if [ "${sv_named#*"<$sv_image $sv_id>"}" = "$sv_named" ] &&
      [ "$(_compose_docker image inspect --format '{{.ID}}' "$sv_image" 2>/dev/null)" != "$sv_id" ]; then
      _compose_docker image inspect "$sv_id" >/dev/null 2>&1 || continue
      case $sv_image in *@* | sha256:*) sv_image=$sv_id ;; *) _compose_docker tag "$sv_id" "$sv_image" || exit ;; esac
    fi
    printf 'image\t%s\t%s\n' "$sv_service" "$sv_image"
  done
}

# _sv_override DESCRIPTION SERVICES: prints a file for Compose that keeps their images, and attaches their anonymous volumes.
_sv_override() {
  sv_images=$(_sv_name_images "$1") || return
  { printf '%s\n' "$2" "$sv_images" "$1" | grep -v ^mount; printf '%s\n' "$1" | _compose_mounts "$copy_exclude"; } | awk -F '\t' '
    function add(list, item) { return list (list == "" || item == "" ? "" : ", ") item }
    function quoted(text) { gsub(/[\\"]/, "\\\\&", text); gsub(/[$]/, "&&", text); return "\"" text "\"" }
    NF == 1 { keys[$1] }
    $1 == "container" { count[$2]++ }
    $1 == "image" && $2 in keys { keys[$2] = "\"image\": " quoted($3) ", \"pull_policy\": \"never\"" }
    $1 == "mount" && count[$2] == 1 && length($6) == 64 && $6 !~ /[^0-9a-f]/ {
      mounts[$2] = add(mounts[$2], "{\"type\": \"volume\", \"source\": " quoted($6) ", \"target\": " quoted($3) "}")
      if (!seen[$6]++) volumes = add(volumes, quoted($6) ": {\"external\": true}")
    }
    END {
      for (name in keys) services = add(services, quoted(name) ": {" add(keys[name], name in mounts ? "\"volumes\": [" mounts[name] "]" : "") "}")
      print "{\"services\": {" services "}, \"volumes\": {" volumes "}}"
    }'
}

# _sv_compose_up OPTION...: `compose up`, for the containers that the node's data have had last. The project's files may name newer
# images, which somebody has not started yet.
# shellcheck disable=SC2046,SC2086 # Ids, and names of services.
_sv_compose_up() {
  systemctl -q is-active docker || systemctl start docker || return
  sv_description=$(cat "$compose/.hawiz-compose" 2>/dev/null) || :
  if _sv_is_own_description "$sv_description"; then
    sv_description=$(_compose_describe "$compose") && sv_services=$(_sv_defined_services "$sv_description") || return
    set -- up "$@" --no-recreate
  else
    sv_services=$(_sv_defined_services "$sv_description") && sv_rows=$(_compose_containers "$compose") || return
    # They are from an earlier time as the active node. A power cut may have damaged their own files, such as a lock or the log.
    sv_ids=$(printf '%s\n' "$sv_services" "$sv_rows" | awk 'NF == 1 { wanted[$1] } $2 == "exited" || $2 == "created" && !($3 in wanted) { print $1 }')
    [ -z "$sv_ids" ] || _compose_docker rm $sv_ids >/dev/null || return
    sv_file=/var/lib/hawiz-folders/$name/override.json
    _sv_create_volumes "$sv_description" && _sv_override "$sv_description" "$sv_services" >"$sv_file" || return
    set -- --file "$sv_file" up "$@"
  fi
  _compose_call "$compose" "$sv_description" "$@" $(printf '%s\n' "$sv_services" "$sv_description" | awk -F '\t' '
    NF == 1 { count[$1] = 0 } $1 == "container" && $2 in count { count[$2]++ }
    END { for (name in count) if (count[name] > 1) print "--scale=" name "=" count[name] }') $sv_services
}

# _sv_create_containers: on the target of a planned failover. What would keep the project from starting shows before the outage.
_sv_create_containers() {
  _sv_has_images_of_copy || return
  sv_path=$(_compose_mounts "$copy_exclude" <"$compose/.hawiz-compose" | awk -F '\t' '$4 ~ /^(folder|file|written)$/ { print $5 }' |
    while IFS= read -r sv_path; do [ -e "$sv_path" ] || printf '%s\n' "$sv_path"; done | head -n 1)
  [ -z "$sv_path" ] || { printf '%s\n' "$node lacks $sv_path, which a container mounts. Create it as on the active node" >&2; return 1; }
  _sv_compose_up --no-start --force-recreate || return
  # Otherwise the last copy would have to flush the new images and containers, during the outage.
  _sv_folders | xargs -r -d '\n' sync -f 2>/dev/null || :
  # shellcheck disable=SC2046 # Ids.
  for sv_address in $(_compose_docker container inspect --format '{{range .HostConfig.PortBindings}}{{range .}}{{.HostIp}} {{end}}{{end}}' \
    $(_compose_containers "$compose" | cut -d ' ' -f 1)); do
    case $sv_address in 0.0.0.0 | :: | 127.* | "$vip") continue ;; esac
    _host_has_address "$sv_address" ||
      { echo "a container publishes a port at $sv_address, which $node lacks. Set that address in a file of \`copy_exclude\`" >&2; return 1; }
  done
}

# _sv_has_containers: whether the project has any on this node.
_sv_has_containers() { sv_rows=$(_compose_containers "$compose") && [ -n "$sv_rows" ]; }

# _sv_remove_containers: keeps their volumes.
_sv_remove_containers() { _compose_containers "$compose" | cut -d ' ' -f 1 | xargs -r docker rm; }

# _sv_container_faults: prints `KIND ID SERVICE TEXT` for each container that does not serve. KIND is `starting`, `failing` for one that
# may recover by itself, or `down`.
_sv_container_faults() {
  sv_rows=$(_compose_containers "$compose") || return 126
  sv_ids=$(printf '%s\n' "$sv_rows" | awk 'NF == 3 && $3 != "-" { print $1 }')
  # shellcheck disable=SC2086 # Ids.
  sv_rows=$([ -z "$sv_ids" ] || _compose_docker container inspect --format '{{.ID}} {{index .Config.Labels "com.docker.compose.service"}} '\
'{{.State.Status}} {{.State.ExitCode}} {{if .State.Health}}{{.State.Health.Status}}{{else}}-{{end}} {{.RestartCount}} {{.State.StartedAt}} '\
'{{.State.FinishedAt}} {{or .HostConfig.RestartPolicy.Name "no"}} {{len .HostConfig.PortBindings}} '\
'{{index .Config.Labels "com.docker.compose.depends_on"}}' $sv_ids) || return 126
  sv_description=$(cat "$compose/.hawiz-compose" 2>/dev/null) || :
  sv_found=$(printf '%s\n' "$sv_rows" "$sv_description" | awk -v "recent=$(date -u -d '10 seconds ago' +%FT%T)" '
    /\t/ { if ($1 == "container" && !($2 in row)) missing[$2]; next }
    NF { row[$2]; rows[++count] = $0; needs = needs "," $11 }
    END {
      for (i = 1; i <= count; i++) {
        $0 = rows[i]; at = $1 " " $2
        if ($3 == "restarting" || $3 == "running" && $6 > 0 && $7 > recent) print "failing", at, "is restarting"
        else if ($3 == "running" && $5 == "unhealthy") print "failing", at, "is unhealthy"
        else if ($3 == "running" && $5 == "starting") print "starting", at, "has not passed its health check yet"
        else if ($3 == "paused") print "down", at, "is paused"
        else if ($3 == "created") print "down", at, "was not started"
        else if ($3 == "running" || $4 == 0 && index(needs, "," $2 ":service_completed_successfully")) continue
        else if ($4 != 0 || $9 ~ /^(always|unless-stopped)$/ || $10 > 0 || index(needs, "," $2 ":service_healthy")) print "down", at, "has exited with code " $4
        else print "ended", at, $7, $8
      }
      for (name in missing) print "down", "-", name, "has no container"
    }')
  # A failover asks twice a second while the project starts. A health check would slow that start down, and is needless beside a
  # container that is down. So those come first.
  sv_is_down=
  printf '%s\n' "$sv_found" | sort -s -k 1,1 | while read -r sv_kind sv_id sv_service sv_text; do
    case $sv_kind in
      '') continue ;;
      starting) if [ -n "$sv_is_down" ] || _sv_passes_health_check "$sv_id"; then continue; fi ;;
      ended) ! _sv_has_ended_by_design "$sv_id" "${sv_text% *}" "${sv_text#* }" || continue; sv_kind=down sv_text="is stopped" ;;
    esac
    # The owner may have taken it out of the files, or it belongs to a profile. One that the description has waits for its start.
    case $sv_kind:$sv_text:$sv_description in
      'down:is paused:'* | 'down:was not started:'*"container	$sv_service	"*) sv_is_down=yes ;;
      down:*)
        [ -n "${sv_usual+set}" ] || sv_usual=$(_compose_call "$compose" "$sv_description" config --services 2>/dev/null) || sv_usual=
        [ -z "$sv_usual" ] || printf '%s\n' "$sv_usual" | grep -qxF -e "$sv_service" || continue
        sv_is_down=yes ;;
    esac
    echo "$sv_kind $sv_id $sv_service $sv_text"
  done
}

# _sv_passes_health_check ID: runs it now. Docker waits for a whole interval before the first one, by default 30 seconds.
_sv_passes_health_check() {
  _compose_docker container inspect --format '{{range .Config.Healthcheck.Test}}{{printf "%s\x00" .}}{{end}}' "$1" |
    sed -z '1 { /^CMD$/d; s/^CMD-SHELL$/sh\x00-c/; }; $d' | timeout 5 xargs -0 docker exec "$1" >/dev/null 2>&1
}

# _sv_has_ended_by_design ID STARTED FINISHED: for a container with exit code 0 that nothing restarts. A job ends by itself, and soon.
_sv_has_ended_by_design() {
  sv_path=$(_compose_docker container inspect --format '{{.HostnamePath}}' "$1")
  ! grep -qs '"HasBeenManuallyStopped":true' "${sv_path%/*}/config.v2.json" && [ $(($(date -d "$3" +%s) - $(date -d "$2" +%s))) -lt 600 ]
}

# _sv_project_serves: whether each container runs and is healthy, or has ended by design.
_sv_project_serves() {
  _compose_runs "$compose" || { echo "no container of $name runs"; return 1; }
  sv_faults=$(unset sv_usual; _sv_container_faults) || return 126
  [ -n "$sv_faults" ] || return 0
  printf '%s\n' "$sv_faults" | awk '{ $1 = $2 = ""; sub(/^ +/, ""); printf "%sthe container %s", (NR > 1 ? "; " : ""), $0 } END { print "" }'
  return 1
}

# _sv_note_container_logs: prints the state and the end of the log of the first containers that have failed.
_sv_note_container_logs() {
  (unset sv_usual; _sv_container_faults) | awk '$1 != "starting" { print (/was not started$/ ? 2 : 1), $0 }' | sort -s -k 1,1 | head -n 2 |
    while read -r _ _ sv_id sv_service sv_text; do
      # A log may quote a password.
      sv_lines=$([ "$sv_id" = - ] || _compose_docker logs --tail 40 "$sv_id" 2>&1 | tr -d '\000\r' |
        grep -aivE 'passw[a-z]*["'\'']? *[=:]|secret|://[^ /]*:[^ /]*@|^[[:space:]]*$' | _node_without_repeats | tail -n 4)
      printf '%s\n' "the container $sv_service $sv_text${sv_lines:+; the end of its log:}" ${sv_lines:+"$sv_lines"} | sed 's/^/note: /' >&2
    done
}

# _sv_resume_project: starts the containers, and does not wait for them.
_sv_resume_project() {
  # shellcheck disable=SC2046 # Ids.
  set -- $(_compose_containers "$compose" 2>/dev/null | awk '$2 == "paused" { print $1 }')
  [ $# = 0 ] || _compose_docker unpause "$@" >/dev/null || return
  rm -f "/run/hawiz-$name.stray"
  _sv_compose_up --detach || return
  [ ! -e "/etc/hawiz/folders/$name/copier" ] || { _sv_copier release-containers && _compose_save "$compose" "$node"; } || :
}

# _sv_start_project: also waits until they serve. An application may restart a few times while its database recovers.
_sv_start_project() {
  _sv_resume_project || { _sv_note_container_logs; return 1; }
  sv_began=$(date +%s) sv_good=0
  sv_progress=$sv_began
  while [ "$sv_good" -lt 3 ]; do
    sv_faults=$(unset sv_usual; _sv_container_faults) || return
    sv_now=$(date +%s) sv_good=$((sv_good + 1))
    [ -z "$sv_faults" ] || sv_good=0
    # A container may serve long before its first health check.
    if _sv_is_holding && _sv_answers_here 1; then _sv_release || :; fi
    case $sv_faults in *'health check yet'*) sv_progress=$sv_now ;; esac
    if printf '%s\n' "$sv_faults" | grep -q ^down || [ "$sv_now" -gt $((sv_progress + 45)) ] || [ "$sv_now" -gt $((sv_began + 600)) ]; then
      _sv_note_container_logs
      _sv_project_serves >&2
      return
    fi
    sleep 0.3
  done
}

# _sv_stop_project: Compose knows the order. It leaves those of `compose run` and of other profiles, and may refuse the files.
# shellcheck disable=SC2046 # Ids.
_sv_stop_project() {
  sv_rows=$(_compose_containers "$compose") || return
  set -- $(printf '%s\n' "$sv_rows" | awk '$2 == "paused" { print $1 }')
  [ $# = 0 ] || _compose_docker unpause "$@" >/dev/null || :
  _compose_call "$compose" "$(cat "$compose/.hawiz-compose" 2>/dev/null || _compose_describe "$compose")" stop || :
  set -- $(_compose_containers "$compose" | awk '$2 ~ /^(running|restarting|paused)$/ { print $1 }')
  [ $# = 0 ] || docker stop "$@" </dev/null
}

# _sv_note_stray_start: says for a day that the watcher has stopped the project here.
_sv_note_stray_start() {
  [ -z "$(find "/run/hawiz-$name.stray" -mtime -1 2>/dev/null)" ] ||
    echo "somebody has started $name on this standby, and the watcher has stopped it at $(cat "/run/hawiz-$name.stray")"
}
