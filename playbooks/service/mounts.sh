# Compares what the containers of a service need beside its folders. That includes the containers that a site's own commands or units start.

# _sv_own_containers: prints the ids of the running containers that mount one of the folders or publish the port, and of the others of
# their Compose projects. A question must not start Docker by its socket.
_sv_own_containers() {
  systemctl -q is-active docker 2>/dev/null || return 0
  sv_ids=$(_compose_docker ps --quiet --no-trunc 2>/dev/null | grep .) || return 0
  # shellcheck disable=SC2086 # Ids.
  _compose_docker container inspect --format '{{.ID}}{{"\t"}}{{index .Config.Labels "com.docker.compose.project"}}'\
'{{range .Mounts}}{{"\t"}}{{.Source}}{{end}}{{range .HostConfig.PortBindings}}{{range .}}{{"\t"}}:{{.HostPort}}{{end}}{{end}}' $sv_ids 2>/dev/null |
    sv_places=$(printf '%s\n' "$folders" "$mount" "${port:+:$port}" | sed 's,/$,,') awk -F '\t' '
      BEGIN { count = split(ENVIRON["sv_places"], places, "\n") }
      { project[$1] = $2
        for (i = 3; i <= NF; i++) for (n = 1; n <= count; n++) if (places[n] != "" && index($i "/", places[n] "/") == 1) { own[$1]; if ($2 != "") ours[$2] } }
      END { for (id in project) if (id in own || project[id] in ours) print id }'
}

# _sv_starts_containers: whether the service is made of containers of Docker.
_sv_starts_containers() {
  # shellcheck disable=SC2086
  [ "$manager" = compose ] || { printf '%s\n' "$start"; [ -z "$units" ] || systemctl show -p ExecStart $units; } 2>/dev/null |
    grep -qE '(^|[ /=;&])docker(-compose)? ' || _sv_folders | grep -q ^/var/lib/docker/
}

# _sv_report_containers: like _sv_report_project, for any kind of service.
_sv_report_containers() {
  [ "$manager" != compose ] || { _sv_report_project; return; }
  # A unit without containers may only share a folder with one, such as a backup.
  sv_ids=$(if [ "$manager" = commands ] || _sv_starts_containers; then _sv_own_containers; fi)
  # shellcheck disable=SC2086 # Ids.
  echo "1:$({ [ -z "$sv_ids" ] || _compose_read $sv_ids || :; } | base64 -w 0)"
}

# _sv_container_facts REPORT: prints the facts for the description of the source.
_sv_container_facts() {
  sv_description=$(printf '%s\n' "${1#*:}" | base64 -d)
  [ -n "$sv_description" ] || return 0
  if [ "$manager" = compose ]; then _sv_engine_facts; else _sv_unmanaged_facts; fi
  sv_moved=$(_sv_folders; printf '%s\n' "$mount")
  printf '%s\n' "$sv_description" | _compose_mounts "$copy_exclude" | while IFS='	' read -r _ sv_service sv_place sv_kind sv_path _; do
    if [ "$sv_kind" = system ] || [ -z "$(printf '%s\n' "$sv_path" | _compose_outside "$sv_moved")" ]; then continue; fi
    _sv_mount_fact "$sv_kind" "$sv_service:$sv_place" "$sv_path"
  done
  # Compose reads .env beside its first file.
  printf '%s\n' "$sv_description" | awk -F '\t' '$1 == "project" && $3 ~ /^\// {
    first = $3; sub(/,.*/, "", first); sub(/[^\/]*$/, ".env", first); list = $3 "," ($4 == "-" ? first : $4); gsub(/,/, "\n", list); print list }' |
    _compose_outside "$sv_moved" | while IFS= read -r sv_path; do _sv_file_fact warning "$sv_path" "to copy it: hawiz setup all"; done
  _sv_network_facts
}

# _sv_mount_fact KIND SERVICE:PATH SOURCE: for a mount that no copy covers.
_sv_mount_fact() {
  case $1 in
    file) if [ -d "$3" ]; then _sv_folder_fact "$3"; else _sv_file_fact warning "$3" "to copy it: hawiz setup all"; fi ;;
    written) _sv_file_fact required "$3" "a container can write to it, and no copy has it. Move it into a folder that is copied" ;;
    shared) [ "$3" = - ] || _sv_fact required "storage for $3" "$(_host_mount "$3" SOURCE)" "mount the same share on both nodes" ;;
    folder)
      [ "$node" != "$from" ] || [ "$manager" = compose ] ||
        _sv_fact "$(_sv_class_of_mount "$2" "$3")" "volume $2" "is not copied" "add $3 to \`folders\`, or use \`compose\`" ;;
    foreign) [ "$node" != "$from" ] || _sv_fact "$(_sv_class_of_mount "$2" "$3")" "volume $2" "is not copied" "hawiz cannot copy $3. Accept this if it holds no data of the service" ;;
  esac
}

# _sv_class_of_mount SERVICE:PATH SOURCE: prints `required` if a failover would lose what a container writes there.
# shellcheck disable=SC2046 # Ids.
_sv_class_of_mount() {
  case ${1#*:}/ in */log/* | */logs/* | *cache*/* | */tmp/*) echo other; return ;; esac
  if _compose_docker container inspect --format '{{range .Mounts}}{{.RW}} {{.Destination}}{{"\n"}}{{end}}' $(_compose_docker ps --quiet) 2>/dev/null |
    grep -F " ${1#*:}" | sort -r | head -n 1 | grep -q '^false '; then echo warning; else echo required; fi
}

# _sv_note_foreign_mounts: names, in an unplanned failover, the mounts of the project that no copy covers.
_sv_note_foreign_mounts() {
  [ "$manager" = compose ] || return 0
  sv_text=$(_compose_mounts "$copy_exclude" <"$compose/.hawiz-compose" 2>/dev/null | awk -F '\t' '$4 == "foreign" { print $2 ":" $3 }' | paste -s -d ' ' -)
  [ -z "$sv_text" ] || echo "warning: $node has no copy of these mounts: $sv_text" >&2
}

# Prints what must be equal, so that the volumes and the images of one node work on the other.
_sv_engine_facts() {
  # A failover may leave a node whose Docker has ended.
  if sv_text=$(_compose_docker info --format '{{.DockerRootDir}}' 2>/dev/null); then :; else sv_text=$(cat "/var/lib/hawiz-folders/$name/docker-root"); fi
  _sv_fact required "data-root of Docker" "$sv_text" "set the same in /etc/docker/daemon.json"
  _sv_fact required architecture "$(uname -m)" "an image runs on one kind of processor"
}

# Prints the images that the containers have on the source, and would get on the target.
_sv_unmanaged_facts() {
  printf '%s\n' "$sv_description" | awk -F '\t' '$1 == "container" && !seen[$4]++ { print $4, $5 }' | while read -r sv_image sv_id; do
    [ "$node" = "$from" ] || sv_id=$sv_image
    _sv_fact warning "image $sv_image" "$(_sv_image_sum "$sv_id")" "a failover would start another version. Pull the same one on both nodes, or use \`compose\`"
  done
}

# _sv_image_sum IMAGE: an image that each node has built has another id on each. The files of a small one are compared, else its layers.
# shellcheck disable=SC2016
_sv_image_sum() {
  sv_size=$(_compose_docker image inspect --format '{{.Size}}' "$1" 2>/dev/null) || { echo missing; return 0; }
  {
    _compose_docker image inspect --format '{{.Config.Entrypoint}} {{.Config.Cmd}} {{.Config.Env}}' "$1"
    if [ "$sv_size" -gt 10000000 ]; then
      _compose_docker image inspect --format '{{.RootFS.Layers}}' "$1"
    else
      _compose_docker save "$1" | tar -x --to-command='tar -x --to-command="echo \$TAR_FILENAME \$(cksum)" 2>/dev/null; cat >/dev/null' | sort
    fi
  } | cksum | sed 's/^/checksum /; s/ [0-9]*$//'
}

# Prints the networks that Compose does not create, as far as their names tell.
_sv_network_facts() {
  printf '%s\n' "$sv_description" | sort -r | awk -F '\t' '$1 == "project" { own = $2 "_" }
    $1 == "network" && index($3, own) != 1 && !seen[$3]++ { print $3 }' | while read -r sv_name; do
    sv_text=exists
    [ "$node" = "$from" ] || _compose_docker network inspect "$sv_name" >/dev/null 2>&1 || sv_text=missing
    _sv_fact warning "network $sv_name" "$sv_text" "create it on both nodes: docker network create $sv_name"
  done
}
