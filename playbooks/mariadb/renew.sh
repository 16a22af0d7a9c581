# Gives a server that cannot start a new data directory, into which `clone` can load.

# _my_find_files: sets the variables of mysql-family/aside.sh.
_my_find_files() { my_find_data && aside_data=$my_data && _aside_find_patterns my_option; }

# _my_can_renew KIB: fails if new files would not let the server start. Otherwise it tells what becomes of the present ones.
_my_can_renew() {
  _my_find_files || return
  if _my_has_unit && _host_unit_is "$my_unit" LoadState masked; then
    echo "MariaDB cannot start, because its unit is masked. On $node: systemctl unmask $my_unit" >&2
    return 1
  fi
  my_x=$(_my_refused_option "$(_my_installed_plugins)")
  [ -z "$my_x" ] || { printf '%s\n' "$my_x. Correct it on $node" >&2; return 1; }
  _aside_announce "$1"
}

# _my_installed_plugins: prints the libraries that INSTALL PLUGIN has recorded, as far as that table's file still shows them.
_my_installed_plugins() { grep -aoE '[a-z][a-z0-9_]*[.]so' "$my_data/mysql/plugin.MAD" 2>/dev/null | sort -u | paste -s -d ';' -; }

# _my_renew: leaves an empty, read-only server, at which only the login of hawiz works. If that does not start either, the files were not
# the cause, and it puts them back.
_my_renew() {
  my_need=$(there "$my_lead" "$(_my_size_query)") && _my_find_files || return
  if _my_has_unit; then systemctl stop "$my_unit" || return; fi
  _aside_move "$my_need" || return
  if _my_initialize && my_start; then _aside_finish; return; fi
  _node_last_log "$my_unit" "$(_my_error_log)"
  if _my_has_unit; then systemctl stop "$my_unit" || return; fi
  _aside_undo || return
  echo "MariaDB on $node does not start with a new data directory either. Correct the cause that its log names" >&2
  return 1
}

# _my_error_log: prints the file, if the server logs to one. Needs my_find_data.
_my_error_log() {
  my_x=$(my_option log_error) || return
  case $my_x in /*) echo "$my_x" ;; ON) echo "$my_data/$(uname -n).err" ;; ?*) echo "$my_data/$my_x" ;; esac
}

# _my_initialize: makes the system tables. No port is open meanwhile.
_my_initialize() {
  my_owner=$(my_option user) && my_owner=${my_owner:-mysql} || return
  set -- ${node_defaults:+"--defaults-file=$node_defaults"} "--datadir=$my_data"
  [ "$(id -u)" != 0 ] || set -- "$@" "--user=$my_owner"
  _aside_make_folders "$my_owner" && _aside_each _aside_copy_configuration || return
  my_said=$(mariadb-install-db "$@" --skip-test-db --skip-name-resolve --auth-root-authentication-method=socket 2>&1 </dev/null) ||
    { printf '%s\n' "$my_said" | grep -F ERROR | head -n 3 >&2; return 1; }
  # Its errors would quote the password.
  _my_own_login | "$my_server" "$@" --bootstrap --skip-log-bin >/dev/null 2>&1 || { echo "the login of hawiz cannot be created on $node" >&2; return 1; }
}

# _my_own_login: prints the statements that let the client in, with the user and the password of its option files.
_my_own_login() {
  my_said=$(my_print_defaults ${node_defaults:+"--defaults-file=$node_defaults"} client client-server client-mariadb mysql mariadb-client)
  my_name=$(_my_last_option user "$my_said") my_word=$(_my_last_option password "$my_said")
  my_how="mysql_native_password using password($(_my_text "$my_word"))"
  # unix_socket works only for the user of the same name. Any other login has worked with just what the option files have.
  if [ -z "$my_word" ] && [ "${my_name:=$(id -un)}" = "$(id -un 2>/dev/null)" ]; then my_how=unix_socket; fi
  my_name="$(_my_text "${my_name:-$(id -un)}")@localhost"
  printf '%s\n' "set sql_mode = '';" "flush privileges;" "create or replace user $my_name identified via $my_how;" \
    "grant all on *.* to $my_name with grant option;"
}
