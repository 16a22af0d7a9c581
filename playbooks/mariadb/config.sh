# shellcheck disable=SC3043 # All shells of the nodes know `local`.
# Reads MariaDB's configuration, and writes the one file in it that belongs to hawiz.

# my_find: where MariaDB is on this node. Sets my_settings, my_unit (empty: its program is started) and my_server.
my_find() {
  my_settings=$node_settings my_unit=$node_unit my_server=
  if [ -z "$node_defaults" ]; then
    my_unit=${my_unit:-mariadb}
    for my_at in /etc/mysql/mariadb.conf.d /etc/my.cnf.d; do                # Debian, Red Hat
      if [ -z "$my_settings" ] && [ -d "$my_at" ]; then my_settings=$my_at/zz-hawiz.cnf; fi
    done
  fi
  for my_at in /usr/sbin/mariadbd /usr/libexec/mariadbd /usr/bin/mariadbd; do if [ -x "$my_at" ]; then my_server=$my_at; fi; done
  if [ -z "$my_server" ] && ! my_server=$(command -v mariadbd); then
    case $(PATH=$PATH:/usr/sbin:/usr/libexec mysqld --version 2>/dev/null) in
      '' | *MariaDB*) echo "there is no MariaDB server of version 10.5 or later on $node" >&2 ;;
      *) _my_refuse_mysql ;;
    esac
    return 126
  fi
  [ -n "$my_settings" ] && return
  echo "hawiz has no file for its settings on $node. Name one in the site file: vars = { settings = \"PATH\" }" >&2
  return 126
}

# _my_refuse_mysql: prints why.
_my_refuse_mysql() { echo "$node has MySQL. This playbook supports only MariaDB. Use the playbook mysql" >&2; }

# my_find_data: also sets my_data, as the configuration has it.
my_find_data() {
  my_find || return
  my_data=$(my_option datadir) || return 126
  [ -n "$my_data" ] || { _my_find_default_data && my_data=$my_default_data; }
}

# _my_find_default_data: sets my_default_data, which differs between packages. The program takes a tenth of a second to tell it.
_my_find_default_data() {
  [ -z "${my_default_data-}" ] || return 0
  if [ -z "$node_defaults" ] && { read -r my_at </run/mysqld/mysqld.pid; } 2>/dev/null && [ "/proc/$my_at/exe" -ef "$my_server" ]; then
    my_default_data=$(readlink "/proc/$my_at/cwd") && return
  fi
  my_default_data=$("$my_server" --no-defaults --verbose --help 2>/dev/null | sed -n 's|^datadir  *\(/.*[^/]\)/*$|\1|p')
  [ -n "$my_default_data" ] || { echo "$my_server on $node does not report its data directory. Set datadir in its configuration" >&2; return 126; }
}

# _my_read_options: sets my_said to the options that the server gets at its next start, from all files.
_my_read_options() { my_said=$(exec my_print_defaults ${node_defaults:+"--defaults-file=$node_defaults"} --mysqld); }

# _my_last_option NAME OPTIONS: prints the value that counts. An option without a value is ON, and OFF after `skip` or `disable`.
_my_last_option() {
  local rest="$1" key='' _lines="$2" _line value=''
  while :; do case $rest in *_*) key="$key${rest%%_*}[-_]" rest=${rest#*_} ;; *) break ;; esac; done
  key=$key$rest
  while _host_next_line; do
    _line=${_line#--}
    _line=${_line#loose[-_]}
    # shellcheck disable=SC2254 # It is a pattern.
    case $_line in
      $key=* | enable[-_]$key=*) value=${_line#*=} ;;
      $key | enable[-_]$key) value=ON ;;
      skip[-_]$key | skip[-_]$key=* | disable[-_]$key | disable[-_]$key=*) value=OFF ;;
    esac
  done
  printf '%s\n' "$value"
}

# my_option NAME: prints its value in the configuration.
my_option() {
  _my_read_options || return 126
  _my_last_option "$1" "$my_said"
}

# _my_is_on VALUE: does this value of an option mean ON?
_my_is_on() { case $1 in 1 | [Oo][Nn] | [Tt][Rr][Uu][Ee] | [Nn][Oo]_[Ll][Oo][Cc][Kk]*) ;; *) return 1 ;; esac; }

# _my_wanted NAME: is it on in the configuration, if the lines that hold only for a standby are left out?
_my_wanted() {
  _my_read_options || return 126
  _my_is_on "$(_my_last_option "$1" "$(printf '%s\n' "$my_said" | sed "/^--loose_$1=OFF\$/d")")"
}

# _my_rewrite FIRST LAST NAME...: writes hawiz's file without these settings, and with the lines FIRST and LAST around the others. A promotion waits
# for it, so no program reads the file. master_retry_count lets a standby wait for its primary for ever, and marks the end of this file
# among the options of all files.
_my_rewrite() {
  my_find || return
  my_text=$(my_first=$1 my_last=$2 && shift 2 && {
    printf '%s\n' '# hawiz writes this file' '[mysqld]' ${my_first:+"$my_first"} || exit
    if [ -e "$my_settings" ]; then
      while IFS= read -r my_x || [ -n "$my_x" ]; do
        case $my_x in '[mysqld]'* | '# hawiz'* | master_retry_count*) continue ;; esac
        for my_at; do case $my_x in "$my_at="* | "$my_at "*) continue 2 ;; esac; done
        printf '%s\n' "$my_x" || exit
      done <"$my_settings" || exit
    fi
    printf '%s\n' ${my_last:+"$my_last"} 'master_retry_count = 2147483647'
  }) || return
  printf '%s\n' "$my_text" | (umask 022 && _disk_write "$my_settings")
}

# my_keep NAME [VALUE]: stores a setting for the next start; without VALUE it removes the setting.
my_keep() { _my_rewrite "${2+$1 = $2}" "" "$1"; }

# _my_keep_role primary|standby: stores the role for the next start. On a standby, root's events would write in spite of read_only, and
# semi-synchronous commits would stop the replication. `loose_` tells these two lines from the settings for the time as a primary.
_my_keep_role() {
  case $1 in
    primary) set -- 'read_only = 0' ;;
    *) set -- 'read_only = 1
loose_event_scheduler = OFF
loose_rpl_semi_sync_master_enabled = OFF' ;;
  esac
  _my_rewrite "" "$1" read_only loose_event_scheduler loose_rpl_semi_sync_master_enabled
}

# _my_next_role OPTIONS: prints the role after the next start: primary or standby, or `overridden` if a file after hawiz's decides it.
_my_next_role() {
  case $1 in
    *--master_retry_count=2147483647*)
      if [ -n "$(_my_last_option read_only "${1##*--master_retry_count=2147483647}")" ]; then echo overridden; return; fi ;;
  esac
  if _my_is_on "$(_my_last_option read_only "$1")"; then echo standby; else echo primary; fi
}

# _my_keeps_role [ROLE]: can hawiz decide the role after the next start, and is it this one?
_my_keeps_role() {
  my_find && _my_read_options || return 126
  if [ "$(tail -n 1 "$my_settings" 2>/dev/null)" != 'master_retry_count = 2147483647' ]; then
    my_said=$(printf '%s\n' "$my_said" | sed '/^--master_retry_count=/d')    # an earlier hawiz adds its lines after the mark
  else
    case $my_said in
      *--master_retry_count=2147483647*) ;;
      *) echo "MariaDB of $node does not read $my_settings. Include it at the end of the configuration" >&2; return 1 ;;
    esac
  fi
  case $(_my_next_role "$my_said") in
    overridden) echo "on $node, a file after $my_settings sets read_only, so hawiz cannot store the role. Remove that line" >&2; return 1 ;;
    "${1-primary}" | "${1-standby}") ;;
    *) echo "read_only of $node would change at its next start: hawiz setup --on $node" >&2; return 1 ;;
  esac
}

# _my_can_keep: can hawiz's file be written? It is found out before a server stops.
_my_can_keep() {
  my_find || return
  if [ ! -w "${my_settings%/*}/" ] || [ -d "$my_settings.hawiz-new" ] || { [ -e "$my_settings" ] && [ ! -w "$my_settings" ]; }; then
    echo "hawiz cannot write $my_settings on $node, where it stores the role" >&2
    return 1
  fi
  [ "$(_host_free "${my_settings%/*}/")" != 0 ] || _node_has_reserve "${my_settings%/*}/" ||
    { echo "the disk of $my_settings on $node is full" >&2; return 1; }
}

# _my_has_disk_room: fails if the disk of the data or of the binary log is full.
_my_has_disk_room() { my_find_data && _node_has_room "$my_data" "$(_my_log)"; }

# _my_has_storage: fails if the file system of the data or of the binary log has failed.
_my_has_storage() {
  my_find_data && my_logs=$(_my_log) || return 126
  _node_has_storage "$my_data" >&2 && { [ "$my_logs" = "$my_data" ] || _node_has_storage "$my_logs" >&2; }
}
