# shellcheck disable=SC3043 # All shells of the nodes know `local`.
# Finds, starts and stops the server of this node.
#
# "Down" needs evidence. Whatever cannot be seen ends with 126.

# pg_find: where PostgreSQL is on this node. Sets pg_data, pg_conf
# (postgresql.conf), pg_bin, and pg_unit (empty: pg_ctl starts it).
pg_find() {
  if [ -n "${pg_known-}" ]; then return 0; fi
  _pg_package || return
  pg_bin=${node_bin_dir:-$pg_bin} pg_unit=${node_unit:-$pg_unit}
  if [ ! -x "$pg_bin/postgres" ]; then
    echo "there is no PostgreSQL server in $pg_bin" >&2; return 126
  fi
  case $pg_unit in postgresql@[0-9]*-*) ;; *) _pg_unit_folder || return ;; esac
  pg_conf=$pg_dir/postgresql.conf
  _pg_data_folder || [ -n "$node_data_dir" ] || return 126
  if [ -n "$node_data_dir" ] && [ "${node_data_dir%/}" != "$pg_data" ] &&
    ! [ "$node_data_dir" -ef "$pg_data" ]; then
    # The package's unit and configuration belong to another cluster.
    pg_data=${node_data_dir%/} pg_unit=$node_unit pg_conf=$pg_data/postgresql.conf
  fi
  pg_known=yes
}

# _pg_package: sets pg_bin, pg_unit and pg_dir (the folder with postgresql.conf)
# to those of the installed package.
_pg_package() {
  set --
  for pg_at in /etc/postgresql/${version:-*}/"$cluster" /usr/pgsql-${version:-*}/bin/postgres; do
    # pg_dropcluster leaves the folder if conf.d has a file.
    if [ -d "$pg_at/conf.d" ] && [ ! -e "$pg_at/postgresql.conf" ] && [ ! -e "$pg_at/start.conf" ]; then continue; fi
    if [ -e "$pg_at" ]; then set -- "$@" "${pg_at%/bin/postgres}"; fi
  done
  case $node_unit in
  postgresql@[0-9]*-*)
    pg_at=${node_unit#*@} pg_at=${pg_at%.service}
    set -- "/etc/postgresql/${pg_at%%-*}/${pg_at#*-}" ;;
  esac
  if [ $# -gt 1 ]; then
    for pg_at; do
      pg_x=${pg_at%/*}
      case $node_bin_dir in "$pg_at"/* | /usr/lib/postgresql/"${pg_x##*/}"/*) set -- "$pg_at" ;; esac
    done
  fi
  if [ $# -gt 1 ] && { [ -z "$node_bin_dir" ] || [ -z "$node_data_dir" ]; }; then
    echo "there are several: $*. Name one in the site file: version = \"...\"" >&2
    return 126
  fi
  case ${1-} in
  /etc/*) # Debian, Ubuntu
    pg_at=${1%/*} pg_at=${pg_at##*/}
    pg_bin=/usr/lib/postgresql/$pg_at/bin pg_unit=postgresql@$pg_at-${1##*/} pg_dir=$1 ;;
  /usr/*) # PostgreSQL's own packages for Red Hat
    pg_bin=$1/bin pg_unit=postgresql-${1#*-} pg_dir=/var/lib/pgsql/${1#*-}/data ;;
  *) pg_bin=/usr/bin pg_unit=postgresql pg_dir=/var/lib/pgsql/data ;;
  esac
}

# _pg_unit_folder: sets pg_dir to the folder that the unit gives to the server.
_pg_unit_folder() {
  [ -d /run/systemd/system ] || return 0
  pg_x=$(systemctl show -p ExecStart -p Environment -p EnvironmentFiles "$pg_unit") || return 126
  pg_x=$(printf '%s\n' "$pg_x" | _pg_folder_of_unit)
  pg_dir=${pg_x:-$pg_dir} pg_dir=${pg_dir%/}
}

# _pg_folder_of_unit: reads properties of a unit, and prints the folder of its
# server: that of -D, else PGDATA.
_pg_folder_of_unit() {
  awk '
    sub(/^ExecStart=/, "") {
      for (i = 1; i < NF; i++) if ($i ~ /^(-D|--pgdata)$/ && $(i + 1) ~ /^\//) option = $(i + 1)
    }
    sub(/^Environment=/, "") {
      if (match($0, /"PGDATA=[^"]*/)) variable = substr($0, RSTART + 8, RLENGTH - 8)
      else for (i = 1; i <= NF; i++) if ($i ~ /^PGDATA=/) variable = substr($i, 8)
    }
    sub(/^EnvironmentFiles?=/, "") && NF {
      while ((getline line <$1) > 0)
        if (sub(/^[ \t]*PGDATA=/, "", line)) { gsub(/["\047]/, "", line); file = line }
    }
    END { print (option != "" ? option : file != "" ? file : variable) }'
}

# _pg_data_folder: sets pg_data to the data directory that pg_conf leads to.
_pg_data_folder() {
  pg_data=$pg_dir
  [ -e "$pg_conf" ] || return 0
  if _pg_runs_in "/var/lib${pg_dir#/etc}"; then pg_data=/var/lib${pg_dir#/etc}; return 0; fi
  # The server takes 20 ms to answer, which counts during an outage. It is not
  # asked if the files leave no doubt.
  pg_x=$(grep -ishE '^[[:space:]]*(data_directory|include)' "$pg_conf" "$pg_dir"/conf.d/*.conf) || :
  if [ -r "$pg_conf" ] && _pg_plain_folder "$pg_x"; then return 0; fi
  pg_data=$("$pg_bin/postgres" -C data_directory -D "$pg_dir") && return
  # It also reads a file in the data directory, whose storage may have failed.
  pg_data=$(printf '%s\n' "$pg_x" | sed -n "s/^[[:space:]]*data_directory[[:space:]=]*'\(\/[^']*\)'.*/\1/p" | tail -n 1)
  pg_data=${pg_data:-$pg_dir}
  _node_has_storage "$pg_data" >/dev/null 2>&1 || [ $? != 1 ] || return 0
  return 126
}

# _pg_runs_in FOLDER: whether a server runs there that was started with the present configuration. Each check needs the folder, and this
# test starts no process.
_pg_runs_in() {
  local pid options file
  { read -r pid <"$1/postmaster.pid" && read -r options <"$1/postmaster.opts"; } 2>/dev/null && [ "/proc/$pid/cwd" -ef "$1" ] || return
  for file in "$pg_conf" "$pg_dir"/conf.d/*.conf; do [ "$1/postmaster.opts" -nt "$file" ] || [ ! -e "$file" ] || return; done
  case $options in *"\"-D\" \"$1\""*"\"config_file=$pg_conf\""*) ;; *) return 1 ;; esac
}

# _pg_plain_folder LINES: sets pg_data if these lines with data_directory or
# include can be read in one way only. Fails otherwise.
_pg_plain_folder() {
  pg_x=0
  while IFS= read -r pg_line; do
    case $pg_line in
    "" | "include_dir = 'conf.d'"*) ;;
    *"''"* | *\\*) return 1 ;;
    "data_directory = '/"*"'"*) pg_line=${pg_line#*\'} pg_data=${pg_line%%\'*} pg_x=$((pg_x + 1)) ;;
    *) return 1 ;;
    esac
  done <<END
$1
END
  pg_data=${pg_data%/}
  [ "$pg_x" -le 1 ]
}

# _pg_owner: prints the user that PostgreSQL runs as.
_pg_owner() {
  pg_user=$(stat -Lc %U "${pg_data:-/}" 2>/dev/null) || :
  case $pg_user in "" | root | UNKNOWN) echo postgres ;; *) echo "$pg_user" ;; esac
}

# as_pg COMMAND...: runs it as the user that PostgreSQL runs as.
as_pg() {
  if [ "$(id -u)" = 0 ]; then runuser -u "$(_pg_owner)" -- "$@"; else "$@"; fi
}

# _pg_write FILE: replaces the file by standard input, for the server's user only.
_pg_write() {
  # shellcheck disable=SC2016
  as_pg sh -c 'umask 077; dd of="$1.new" conv=fsync status=none && mv "$1.new" "$1"' sh "$(readlink -f "$1")" &&
    _disk_flush "$(readlink -f "$1")"
}

# _pg_make_standby: from now on the server starts as a standby.
_pg_make_standby() {
  as_pg touch "$pg_data/standby.signal" && _disk_flush "$pg_data/standby.signal"
}

# _pg_setting NAME: prints a setting as the files have it, whether or not a
# server runs.
_pg_setting() {
  pg_find || return
  # A new node may have its configuration and no data folder yet.
  if [ -d "$pg_data" ]; then set -- "$1" "$pg_data"; else set -- "$1" "${pg_conf%/*}"; fi
  { pg_complaint=$("$pg_bin/postgres" -C "$1" -D "$2" -c "config_file=$pg_conf" 2>&1 >&3) && return; } 3>&1
  # It quotes the line that it cannot read.
  printf '%s\n' "$pg_complaint" | sed 's/, near token .*//; s/password *=.*/password=.../' >&2
  return 126
}

# _pg_is_unset PATTERN: is it certain that no file sets a name that begins so?
# This is much faster than _pg_setting.
_pg_is_unset() {
  pg_find || return
  [ -r "$pg_conf" ] && _pg_sees "$pg_data/postgresql.auto.conf" || return 1
  pg_x=$(grep -ishE "^[[:space:]]*($1|include)" "$pg_conf" "${pg_conf%/*}"/conf.d/*.conf \
    "$pg_data/postgresql.auto.conf") || :
  case $pg_x in *"
"*) return 1 ;; "" | "include_dir = 'conf.d'"*) ;; *) return 1 ;; esac
}

# _pg_quick_setting NAME [DEFAULT]: like _pg_setting, but it may not notice that
# another line is wrong. The server is asked only if the files leave a doubt.
_pg_quick_setting() {
  pg_find || return
  if [ -r "$pg_conf" ] && _pg_sees "$pg_data/postgresql.auto.conf"; then
    pg_x=$(grep -isHE "^[[:space:]]*($1|include)" "$pg_conf" "${pg_conf%/*}"/conf.d/*.conf \
      "$pg_data/postgresql.auto.conf") || :
    if _pg_plain_value "$pg_x" "$@"; then return 0; fi
  fi
  _pg_setting "$1"
}

# _pg_plain_value LINES NAME [DEFAULT]: prints the value if these lines FILE:TEXT
# have one in pg_conf that needs no interpretation, or none. Fails otherwise.
_pg_plain_value() {
  pg_value=${3-?}
  while IFS= read -r pg_line; do
    case $pg_line in
    "" | "$pg_conf:include_dir = 'conf.d'"*) ;;
    *"''"* | *\\*) return 1 ;;
    "$pg_conf:$2 = '"*"'"*) pg_line=${pg_line#"$pg_conf:$2 = '"} pg_value=${pg_line%%\'*} ;;
    *) return 1 ;;
    esac
  done <<END
$1
END
  [ "$pg_value" != '?' ] && printf '%s\n' "$pg_value"
}

# _pg_standby_setting NAME: like _pg_setting, for a text that is empty by default
# and usually stands in postgresql.auto.conf, which overrules all other files.
_pg_standby_setting() {
  pg_find || return
  pg_x=$(grep -isE "^[[:space:]]*$1" "$pg_data/postgresql.auto.conf") || :
  case ${pg_x##*"
"} in
  *\\* | *\#*) _pg_setting "$1" ;;
  "$1 = '"*"'"*"'") printf '%s\n' "$pg_x" | sed "\$!d; s/^[^']*'//; s/'\$//; s/''/'/g" ;;
  "$1 = '"*"'") pg_x=${pg_x%\'}; printf '%s\n' "${pg_x##*\'}" ;;
  *) _pg_is_unset "$1" || _pg_setting "$1" ;;
  esac
}

# _pg_sees PATH: can this user tell whether the path exists?
_pg_sees() {
  while [ ! -e "$1" ] && [ -n "${1%/*}" ]; do set -- "${1%/*}"; done
  if [ -d "$1" ]; then [ -x "$1" ]; else [ -r "$1" ] || [ ! -e "$1" ]; fi
}

# _pg_listens: does anything listen on the port, by TCP or by a socket file?
_pg_listens() { _host_listens t "$port" || grep -qs "/[.]s[.]PGSQL[.]$port\$" /proc/net/unix; }

# _pg_processes: prints the ids of the server's processes.
_pg_processes() {
  pg_x=$(_host_processes 'postgres|postmaster') || return
  for pg_at in $pg_x; do
    pg_at=/proc/$pg_at
    # A file system that has failed may not tell the identity of a folder, but the kernel still knows its path.
    if [ "$pg_at/cwd" -ef "$pg_data" ] ||
      { [ ! -e "$pg_at/cwd" ] && [ "$(readlink "$pg_at/cwd")" = "$(readlink -m "$pg_data")" ]; }; then echo "${pg_at#/proc/}"; fi
  done
}

# _pg_look: sets pg_seen to `runs`, `down`, or `unsettled` with the reason in
# pg_why. A server that is unsettled does not run, but may write or start.
_pg_look() {
  pg_find || return
  if ! _pg_sees "$pg_data/postmaster.pid"; then
    echo "$(id -un) cannot read $pg_data: log in as root or as its owner" >&2; return 126
  fi
  pg_seen=runs pg_pid=
  if { read -r pg_pid <"$pg_data/postmaster.pid"; } 2>/dev/null; then
    pg_pid=${pg_pid#-}
    if [ "/proc/$pg_pid/cwd" -ef "$pg_data" ]; then _pg_has_port; return; fi
    # root in a container may be unable to look into the processes of others.
    if [ -d "/proc/$pg_pid" ] && as_pg test "/proc/$pg_pid/cwd" -ef "$pg_data"; then _pg_has_port; return; fi
    pg_seen=unsettled pg_why="processes of a dead server are left on $pg_data"
    if [ -n "$(_pg_processes)" ]; then return 0; fi
  elif [ -e "$pg_data/postmaster.pid" ] || ! { read -r pg_x <"$pg_data/PG_VERSION"; } 2>/dev/null; then
    pg_seen=unsettled pg_why="processes of a server are left on $pg_data, whose files cannot be read"
    if [ -n "$(_pg_processes)" ]; then return 0; fi
  fi
  if _pg_listens; then
    echo "port $port is in use, but no server is seen on $pg_data." \
      "If its data are elsewhere, set data_dir in the site file. If they were removed, end the server" >&2
    return 126
  fi
  pg_seen=down
  if [ -n "$pg_unit" ] && [ -d /run/systemd/system ]; then
    pg_x=$(_host_unit "$pg_unit" ActiveState) || return
    case $pg_x in
    activating | active | reloading)
      pg_seen=unsettled pg_why="the unit $pg_unit is $pg_x, but no server runs on $pg_data" ;;
    esac
  fi
}

# _pg_has_port: fails if the server that runs has another port than the site file.
# It may then be that of another system.
_pg_has_port() {
  { read -r pg_x; read -r pg_x; read -r pg_x; read -r pg_port; } 2>/dev/null <"$pg_data/postmaster.pid" || return 0
  [ "$pg_port" != "$port" ] || return 0
  echo "the server on $pg_data has the port $pg_port, not $port. In the site file, correct port," \
    "or name the other cluster: cluster = \"...\"" >&2
  return 126
}

# pg_runs: is a server running on the data directory? 1 only if it is down.
pg_runs() {
  # A unit needs a moment to notice that its server has ended.
  for pg_try in 0.1 0.2 0.4 0.8 0; do
    _pg_look || return
    case $pg_seen in runs) return 0 ;; down) return 1 ;; esac
    sleep "$pg_try"
  done
  echo "$pg_why. To end that: hawiz deactivate --on $node" >&2
  return 126
}

# _pg_up: like pg_runs, but ends the script if that cannot be told.
_pg_up() {
  pg_runs || { [ $? = 1 ] || exit 126; return 1; }
}

# _pg_server_value NAME: prints an expression of SQL for the server's value of a
# setting. The role or the database of this session may have another one.
_pg_server_value() {
  echo "(select case when v.source !~ 'database|user|client' then current_setting(v.name) else coalesce((select f.setting
    from pg_file_settings f where lower(f.name) = lower(v.name) order by seqno desc limit 1), v.boot_val) end
    from pg_settings v where v.name = $1)"
}

# _pg_text TEXT: prints it as a literal of SQL.
_pg_text() {
  case $1 in *[\\\']*) set -- "$(printf '%s\n' "$1" | sed "s/[\\\\']/&&/g")" ;; esac
  printf "E'%s'\n" "$1"
}

# pg_role: prints primary, standby or down.
pg_role() {
  pg_runs || { pg_x=$?; [ "$pg_x" = 1 ] || return "$pg_x"; echo down; return 0; }
  # A promotion changes both before the server takes a write. A standby may take no connections yet.
  pg_said=
  if [ -e "$pg_data/standby.signal" ] && [ "$(pg_control "Database cluster state")" = "in archive recovery" ]; then
    echo standby
  else
    sql "select case when pg_is_in_recovery() then 'standby' else 'primary' end" || return 126
  fi
}

# pg_is ROLE: has the server this role? Prints the role.
pg_is() {
  pg_now=$(pg_role) || return 126
  echo "$pg_now"
  [ "$pg_now" = "$1" ]
}

# _pg_is_stuck: is the server neither down nor able to tell its role?
_pg_is_stuck() {
  _pg_look || return
  if pg_role 2>&1; then return 1; fi
}

# pg_control FIELD: prints a field of the control file, whether or not a server
# runs. The file is read once for each script.
pg_control() {
  pg_find || return
  if [ -z "${pg_said-}" ]; then
    pg_said=$(LC_ALL=C "$pg_bin/pg_controldata" "$pg_data" 2>&1) || { printf '%s\n' "$pg_said" >&2; pg_said=; return 126; }
  fi
  # It only warns of a wrong checksum, and prints the fields.
  case $pg_said in *"CRC checksum does not match"*)
    echo "$pg_data/global/pg_control is damaged: its checksum is wrong" >&2; pg_said=; return 126 ;;
  esac
  [ -n "$pg_said" ] || { echo "$pg_bin/pg_controldata prints nothing" >&2; return 126; }
  pg_x="
$pg_said"
  case $pg_x in *"
$1:"*) ;; *) return 0 ;; esac
  pg_x=${pg_x#*"
$1:"} pg_x=${pg_x%%"
"*}
  printf '%s\n' "${pg_x#"${pg_x%%[! ]*}"}"
}

# pg_do start|stop|reload: by the unit, if there is one.
pg_do() {
  pg_find || return
  case $1 in
  start) _pg_start ;;
  stop) _pg_stop ;;
  *) as_pg "$pg_bin/pg_ctl" "$1" -s -D "$pg_data" ;;
  esac
}

# _pg_start: starts the server. The boot guard allows this start, because hawiz
# has proved that no other node is the primary.
_pg_start() {
  if [ -z "$pg_unit" ] || [ ! -d /run/systemd/system ]; then
    # Unlike systemctl, pg_ctl fails for a server that somebody has started already.
    if sql "select 1" >/dev/null 2>&1; then return 0; fi
    as_pg "$pg_bin/pg_ctl" start -s -w -t 3600 -D "$pg_data" -l "$pg_data/server.log" \
      -o "-c config_file='$pg_conf'" </dev/null && return
    tail -n 20 "$pg_data/server.log" | _pg_cause
    return 1
  fi
  systemctl reset-failed "$pg_unit" 2>/dev/null || :
  pg_done=0 pg_passes=$(_guard_passes "$pg_unit") pg_began=$(date +%s)
  for pg_pass in $pg_passes; do touch "$pg_pass"; done
  # Debian's start command waits two seconds after the server answers, and
  # systemd goes on without its client.
  systemctl start "$pg_unit" &
  pg_start=$!
  while kill -0 "$pg_start" 2>/dev/null; do
    if sql "select 1" >/dev/null 2>&1; then kill "$pg_start" 2>/dev/null || :; pg_start=; break; fi
    sleep 0.05
  done
  # shellcheck disable=SC2086
  if [ -n "$pg_start" ]; then wait "$pg_start" || _guard_start_again $? "$pg_unit" $pg_passes || pg_done=$?; fi
  for pg_pass in $pg_passes; do rm -f "$pg_pass"; done
  [ "$pg_done" = 0 ] || { journalctl -q -n 30 -o cat -u "$pg_unit" 2>/dev/null || :; _pg_collected_log "$pg_began"; } | _pg_cause
  return "$pg_done"
}

# _pg_accepts_its_rules: fails if the last start was refused for pg_hba.conf, and
# that file has not changed since. Only a running server can test the file, and
# neither a rewind nor a new copy replaces it.
_pg_accepts_its_rules() {
  if _pg_up; then return 0; fi
  pg_rules=$(_pg_hba_file 2>/dev/null) && pg_changed=$(stat -Lc %Z "$pg_rules" 2>/dev/null) || return 0
  if [ -n "$pg_unit" ] && [ -d /run/systemd/system ]; then
    pg_said=$(journalctl -q -n 8 -o cat -u "$pg_unit" --since "@$((pg_changed + 1))" 2>/dev/null &&
      _pg_collected_log $((pg_changed + 1))) || return 0
  else
    [ "$(stat -c %Y "$pg_data/server.log" 2>/dev/null || echo 0)" -gt "$pg_changed" ] || return 0
    pg_said=$(tail -n 4 "$pg_data/server.log")
  fi
  # The refusal of a client names that file too.
  case $(printf '%s\n' "$pg_said" | grep 'FATAL: ' | tail -n 1) in *"could not load "*"${pg_rules##*/}"*) ;; *) return 0 ;; esac
  printf '%s\n' "$pg_said" | _pg_cause
  echo "PostgreSQL on $node has refused to start because of $pg_rules. Correct that file" >&2
  return 1
}

# _pg_cause: reads the end of a log, and tells why the server did not start.
_pg_cause() { grep -E '(FATAL|PANIC|DETAIL|Error): |could not|invalid|unrecognized' | sed 's/password *=.*/password=.../' | tail -n 3 >&2 || :; }

# _pg_stop: stops the server, also one that was started outside its unit, and
# what a dead one has left.
_pg_stop() {
  if _pg_storage_has_failed; then _pg_end_processes; else _pg_stop_in_order; fi
}

# _pg_stop_in_order: the same for a server whose storage works.
_pg_stop_in_order() {
  if [ -n "$pg_unit" ] && [ -d /run/systemd/system ]; then
    systemctl stop "$pg_unit" || return
    [ -e "$pg_data/postmaster.pid" ] || return 0
  fi
  _pg_look || return
  if [ "$pg_seen" = runs ]; then as_pg "$pg_bin/pg_ctl" stop -s -m fast -t 3600 -D "$pg_data"; return; fi
  for pg_pid in $(_pg_processes); do kill -s QUIT "$pg_pid" 2>/dev/null || :; done
}

# _pg_end_processes: ends a server whose storage has failed. It can write no last checkpoint, and pg_ctl may not find it. The first
# signal still lets it send its WAL to the standbys.
_pg_end_processes() {
  if [ -n "$pg_unit" ] && [ -d /run/systemd/system ]; then systemctl --no-block stop "$pg_unit" || return; fi
  for pg_signal in INT QUIT KILL; do
    for pg_pid in $(_pg_processes); do kill -s "$pg_signal" "$pg_pid" 2>/dev/null || :; done
    for pg_pause in 0.1 0.4 0.5 1 1 2; do
      sleep "$pg_pause"
      [ -n "$(_pg_processes)" ] || return 0
    done
  done
  echo "the storage of $node has failed, and the processes $(_pg_processes | paste -s -d ' ' -) of PostgreSQL cannot be ended." \
    "Fence $node or power it off, then run: hawiz failover --from $node --unplanned" >&2
  return 1
}

# _pg_stop_promptly: like _pg_stop for a server that runs, but returns as soon as
# that has ended. The stop command of a unit looks only ten times a second, and
# systemd goes on without its client.
_pg_stop_promptly() {
  if [ -z "$pg_unit" ] || [ ! -d /run/systemd/system ]; then _pg_stop_in_order; return; fi
  systemctl stop "$pg_unit" &
  pg_client=$! pg_looks=0
  while [ "$pg_looks" -lt 200 ] && kill -0 "$pg_client" 2>/dev/null; do
    # The server removes this file last.
    if [ ! -e "$pg_data/postmaster.pid" ]; then kill "$pg_client" 2>/dev/null || :; return 0; fi
    sleep 0.005
    pg_looks=$((pg_looks + 1))
  done
  wait "$pg_client" && _pg_stop_in_order
}

# _pg_has_storage: fails and prints the cause if the storage of the data, the WAL or a tablespace has failed.
_pg_has_storage() {
  pg_find && _node_has_storage "$pg_data" || return
  for pg_volume in "$pg_data/pg_wal" "$pg_data"/pg_tblspc/*; do
    if [ -L "$pg_volume" ] || { [ -e "$pg_volume" ] && mountpoint -q "$pg_volume" 2>/dev/null; }; then _node_has_storage "$(readlink -m "$pg_volume")" || return; fi
  done
}

# _pg_storage_has_failed: true only if that is known.
_pg_storage_has_failed() {
  if _pg_has_storage >/dev/null 2>&1; then return 1; else [ $? = 1 ]; fi
}

# _pg_has_room: fails if the disk of the data, the WAL or a tablespace is full.
_pg_has_room() { _node_has_room "$pg_data" "$pg_data/pg_wal" "$pg_data"/pg_tblspc/*; }

# _pg_tell_room: like _pg_has_room, and names the slots that may keep WAL there.
# It reads their files, because a full disk usually ends the server.
_pg_tell_room() {
  pg_full=$(_pg_has_room) && return
  pg_done=$? pg_kept=$(find "$pg_data/pg_replslot" -mindepth 1 -maxdepth 1 -printf '%f, ' 2>/dev/null) || :
  pg_size=$(du -sm "$pg_data/pg_wal/" 2>/dev/null | cut -f 1)
  echo "$pg_full${pg_kept:+. The WAL takes $pg_size MiB; these replication slots may keep it: ${pg_kept%, }}"
  return "$pg_done"
}

# _pg_make_room_at_stop PID: begins the stop of this server, and makes room for its
# last checkpoint when no client can take that any more. It removes the caches of
# the catalogues, as each start of the server does.
_pg_make_room_at_stop() {
  pg_writer=$(sql "select pid from pg_stat_activity where backend_type = 'checkpointer'") || return 0
  # It must go on also if this script is killed.
  setsid sh -c "sleep 5; kill -s CONT $pg_writer" </dev/null >/dev/null 2>&1 &
  kill -s STOP "$pg_writer" && kill -s INT "$1" || return 0
  sleep 1
  rm -f "$pg_data/global/pg_internal.init" "$pg_data"/base/*/pg_internal.init
  kill -s CONT "$pg_writer"
}

# _pg_stop_primary: stops the primary when its standbys have all WAL, and waits
# for nobody else for long.
_pg_stop_primary() {
  pg_find || return
  if _pg_storage_has_failed; then _pg_end_processes; return; fi
  # A checkpoint that cannot write ends the server.
  pg_full=$(_pg_has_room) || :
  [ -n "$pg_full" ] || sql checkpoint || return
  forget_the_dead
  pg_others=$(sql "select pid from pg_stat_replication r left join pg_stat_activity a using (pid)
    where a.datid is not null or r.replay_lsn is null") || return
  read -r pg_main <"$pg_data/postmaster.pid"
  _pg_hurry "$pg_main" "$pg_others" </dev/null >/dev/null 2>&1 &
  pg_hurry=$! pg_done=0
  [ -z "$pg_full" ] || _pg_make_room_at_stop "$pg_main"
  _pg_stop_promptly || pg_done=$?
  kill "$pg_hurry" 2>/dev/null || :
  set -- "$pg_data"/pg_wal/archive_status/*.ready
  if [ -e "$1" ]; then
    echo "note: $# files in $pg_data/pg_wal of $node are not archived, from" \
      "$(basename "$1" .ready) on. Copy them to the archive, or take a new base backup" >&2
  fi
  return "$pg_done"
}

# _pg_hurry POSTMASTER SENDERS: ends what holds a shutdown. After 3 seconds these
# are the senders, whose clients are no standbys. After 10 it is the archiver,
# once the shutdown record is written and no sender is left.
_pg_hurry() {
  pg_waited=0
  while [ "/proc/$1/cwd" -ef "$pg_data" ]; do
    sleep 0.2
    pg_waited=$((pg_waited + 1))
    if [ "$pg_waited" = 15 ]; then
      for pg_pid in $2; do
        if [ "/proc/$pg_pid/cwd" -ef "$pg_data" ]; then kill "$pg_pid" || :; fi
      done
    fi
    if [ "$pg_waited" -lt 50 ] || [ "$(pg_control "Database cluster state")" != "shut down" ]; then continue; fi
    for pg_pid in $(_pg_processes); do
      if grep -qa walsender "/proc/$pg_pid/cmdline"; then continue 2; fi
    done
    kill -s QUIT "$1"
    return
  done
}

# forget_the_dead: ends the connections of silent standbys, for which a stop
# would wait (wal_sender_timeout). Nodes that hawiz reaches are no such. Others
# are dead if their host does not answer, or after 20 seconds.
forget_the_dead() {
  pg_find || return
  sql "select pid || ' ' || host(client_addr) || ' ' || (reply_time < now() - interval '20 s')
    from pg_stat_replication where reply_time < now() - interval '1 s'
      and application_name <> all (string_to_array('$all', ' '))
      and host(client_addr) <> all (regexp_split_to_array($(_pg_text "$all_address"), '\s'))" |
    while read -r pg_sender pg_host pg_dead; do
      [ -n "$pg_sender" ] || continue
      case $(LC_ALL=C "$pg_bin/psql" -Xw -c "" \
        "host=$pg_host port=$port dbname=postgres connect_timeout=2" 2>&1 </dev/null) in
      *timeout* | *"timed out"* | *"No route"* | *unreachable*) pg_dead=true ;;
      esac
      if [ "$pg_dead" = true ]; then sql "select pg_terminate_backend($pg_sender)" >/dev/null; fi
    done
}

# promotion: prints the statement that promotes a standby and returns when it
# takes writes. pg_promote itself looks only ten times a second. Without the commit,
# the snapshot of this loop would hold up the replay.
promotion() {
  cat <<'END'
do $$ begin
  if pg_is_in_recovery() then perform pg_promote(false); end if;
  while pg_is_in_recovery() loop perform pg_sleep(0.01); commit; end loop;
end $$
END
}

# _pg_unmanaged [setup]: fails and names the program if another one manages this server.
_pg_unmanaged() {
  pg_find || return
  _manager_is_absent "$@" || return
  # systemd restarts a Patroni that has ended.
  [ -e "$pg_data/patroni.dynamic.json" ] || return 0
  echo "Patroni has written $pg_data/patroni.dynamic.json. Fail over with Patroni, or hand over: disable it on all nodes, and delete that file" >&2
  return 1
}

# _manager_parts: see node/managers.sh. Debian's unit `postgresql` starts and stops all clusters.
_manager_parts() {
  pg_find || return
  manager_guard=$(_guard_name) manager_addresses=$vip manager_folders=$pg_data manager_server=postgres
  manager_units="$pg_unit ${pg_unit%@*}" manager_instance="$pg_data ${pg_conf%/*} $port"
}
