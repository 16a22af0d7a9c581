# shellcheck disable=SC3043 # All shells of the nodes know `local`.
# Finds xCAT's database, and checks that this node can start it and log in to it.

# engine_of FILE: the database a cfgloc names (never its password); no file is SQLite
engine_of() {
  if [ ! -e "$1" ]; then echo sqlite; return 0; fi
  engine_line=$(head -n 1 "$1") || return $?
  case $engine_line in
    Pg:*) echo postgresql ;;
    mysql:*) echo mariadb ;;
    SQLite:* | '') echo sqlite ;;
    *) echo "not known to hawiz" ;;
  esac
}

# xcat_db_dir: the directory of the database. Debian and Ubuntu have another one than the default.
xcat_db_dir() {
  if [ "$db_dir" = /var/lib/pgsql ] && [ ! -L "$db_dir" ] && ! has_files "$db_dir" && ! has_files "$shared$db_dir" &&
    { [ -d /var/lib/postgresql ] || [ -L /var/lib/postgresql ]; }; then echo /var/lib/postgresql; else echo "$db_dir"; fi
}

# xcat_pg_folders: the folder of the data and that of the configuration with which this node starts PostgreSQL
# shellcheck disable=SC2020
xcat_pg_folders() {
  if [ -d /etc/postgresql ] && command -v pg_lsclusters >/dev/null 2>&1; then
    clusters=$(pg_lsclusters -h) || return 126
    printf '%s\n' "$clusters" | awk 'NF && (!n++ || $3 == 5432) { found = ($5 ~ /^\// ? $5 : $6) " /etc/postgresql/" $1 "/" $2 } END { print found; exit !n }' && return 0
    echo "pg_lsclusters lists no cluster on $node. Create it: pg_createcluster VERSION main" >&2
    return 1
  fi
  pgdata=$(systemctl show -p Environment postgresql 2>/dev/null | tr ' =' '\n\n' | awk 'last == "PGDATA" { found = $0 } { last = $0 } END { print found }')
  pgdata=${pgdata:-$(xcat_db_dir)/data}
  echo "$pgdata $pgdata"
}

# _xcat_pg_configuration: prints only the second. With one cluster that needs no pg_lsclusters, which is slow.
_xcat_pg_configuration() {
  local both
  set -- /etc/postgresql/*/*/postgresql.conf
  if [ $# = 1 ] && [ -e "$1" ]; then echo "${1%/*}"; return; fi
  both=$(xcat_pg_folders) && echo "${both#* }"
}

# xcat_db_fits [ROOT]: would this node's server start on the data in the database's directory, or on its copy below ROOT?
xcat_db_fits() {
  folder=$(xcat_db_dir)
  data=$folder account=mysql sign=mysql
  if [ "$db" = postgresql ]; then
    both=$(xcat_pg_folders) || return $?
    data=${both% *} account=postgres sign=PG_VERSION
    case $(readlink -m "$data")/ in
      "$(readlink -m "$folder")"/*) ;;
      *) on_mount "$data" >/dev/null 2>&1 || {
          echo "PostgreSQL on $node keeps its data in $data, outside $folder. Write db_dir = \"$data\" into the site file" >&2; return 1; } ;;
    esac
  fi
  # mysqlsetup removes this limit only on its own node, in a file that is not shared.
  if [ "$db" = mariadb ] && options=$(my_print_defaults --mysqld 2>/dev/null) && grep -qs "host=" "${1-}/etc/xcat/cfgloc" &&
    ! grep -qsE 'host=(localhost|127\.)' "${1-}/etc/xcat/cfgloc"; then
    bound=$(printf '%s\n' "$options" | sed -n 's/^--bind[-_]address=//p' | tail -n 1)
    case ,$bound, in
      *,127.*, | *,localhost,* | *,::1,*)
        case ,$bound, in *",$vip,"*) ;; *)
          echo "MariaDB on $node would listen only on $bound, and xCAT connects to $vip. Remove bind-address from its configuration" \
            "(Ubuntu: /etc/mysql/mariadb.conf.d/50-server.cnf)" >&2
          return 1 ;;
        esac ;;
    esac
  fi
  data=${1-}$data
  if ! has_files "$data"; then
    echo "$db on $node uses the data directory $data, which is empty or missing. Install the version that the first node has, or correct db_dir" >&2
    return 1
  fi
  if [ -e "$data/$sign" ] && uid=$(id -u "$account" 2>/dev/null) && [ "$(stat -L -c %u "$data/$sign")" != "$uid" ]; then
    echo "$data belongs to user id $(stat -L -c %u "$data/$sign"), and $account is $uid on $node. Give $account the same ids on all nodes" >&2
    return 1
  fi
  if [ -s "$data/PG_VERSION" ] && [ ! -d /etc/postgresql ] && program=$(postgres --version 2>/dev/null); then
    case "$program." in
      *" $(cat "$data/PG_VERSION")."*) ;;
      *) echo "$data is of version $(cat "$data/PG_VERSION"), and $node has $program. Install the same version" >&2; return 1 ;;
    esac
  fi
}

# xcat_rejects FILE ADDRESS: is it certain that no rule of this pg_hba.conf is for a database at this IPv4 address?
xcat_rejects() {
  [ -r "$1" ] && awk -v own="$2" '
    function number(a,  p) { split(a, p, "."); return ((p[1] * 256 + p[2]) * 256 + p[3]) * 256 + p[4] }
    own !~ /^[0-9.]+$/ || /^[ \t]*include/ { may = 1 }
    $1 ~ /^host/ && $2 != "replication" && $4 !~ /:/ {
      if ($4 !~ /^[0-9.\/]+$/) may = 1
      size = split($4, part, "/") == 2 ? 2 ^ (32 - part[2]) : 4294967296 - number($5)
      if (int(number(own) / size) == int(number(part[1]) / size)) may = 1
    }
    END { exit may }' "$1"
}

# xcat_defects: what would keep xCAT from starting on this node, a line each: NAME, VALUE and REMEDY, with tabs
xcat_defects() {
  for p in lsxcatd lsdef chdef makedns makedhcp; do
    command -v "$p" >/dev/null || printf 'program %s\tmissing\tinstall the xCAT packages of the other node\n' "$p"
  done
  case $db in postgresql) driver=DBD::Pg ;; mariadb) driver=DBD::mysql ;; *) driver=DBD::SQLite ;; esac
  perl -M"$driver" -e 1 2>/dev/null || printf 'Perl module %s\tmissing\tinstall its package\n' "$driver"
  for u in $units; do
    found=$(xcat_unit "$u") || return 126
    [ -n "$found" ] || printf 'unit %s\tmissing or masked\tinstall or unmask it\n' "$u"
  done
  [ "$db" = postgresql ] && conf=$(_xcat_pg_configuration 2>/dev/null) || return 0
  server=$(command -v postgres) || :
  own=$(xcat_own_address | cut -d ' ' -f 1)
  if grep -qs '^Pg:' /etc/xcat/cfgloc && ! grep -qE 'host=(localhost|127\.|/)' /etc/xcat/cfgloc && xcat_rejects "${db_conf:-$conf}/pg_hba.conf" "$own"; then
    printf 'pg_hba.conf\tdoes not admit this node\t%s\n' "xcatd connects from $own. Add to that of $node: host all all $own/32 md5"
  fi
  case $conf in /etc/postgresql/*) server=${conf#/etc/postgresql/}; server=/usr/lib/postgresql/${server%/*}/bin/postgres ;; esac
  if [ -z "$server" ]; then :
  elif [ ! -x "$server" ]; then printf 'program postgres\tmissing\tinstall %s\n' "$server"
  elif ! why=$("$server" -C port -D "$conf" 2>&1); then
    printf 'configuration of PostgreSQL\trefused\t%s\n' "$(printf '%s\n' "$why" | sed 's/.*LOG: *//; s/\t/ /g; q')"
  fi
}

# xcat_mysql ARGUMENT...: runs MariaDB's client under the name that it has here.
xcat_mysql() { if command -v mysql >/dev/null 2>&1; then mysql "$@"; else mariadb "$@"; fi; }

# _xcat_psql ARGUMENT...: runs PostgreSQL's client. Debian's `psql` is a Perl script that takes longer than a query.
_xcat_psql() {
  local program
  program=$(command -v psql) || program=psql
  if [ "$program" -ef /usr/share/postgresql-common/pg_wrapper ]; then
    for program in /usr/lib/postgresql/*/bin/psql psql; do [ ! -x "$program" ] || break; done
  fi
  "$program" "$@"
}

# xcat_db_read FILE: sets cfg_host, cfg_name, cfg_user and cfg_word from a cfgloc
xcat_db_read() {
  IFS='|' read -r cfg_place cfg_user cfg_word <"$1" || [ -n "$cfg_place" ] || return 126
  cfg_host='' cfg_name='' cfg_port='' cfg_place=";${cfg_place#*:};"
  case $cfg_place in *\;host=*) cfg_host=${cfg_place##*;host=} cfg_host=${cfg_host%%;*} ;; esac
  case $cfg_place in *\;dbname=*) cfg_name=${cfg_place##*;dbname=} cfg_name=${cfg_name%%;*} ;; esac
  case $cfg_place in *\;port=*) cfg_port=${cfg_place##*;port=} cfg_port=${cfg_port%%;*} ;; esac
}

# xcat_sql postgresql|mariadb STATEMENT: its rows, through a new connection with xCAT's account
# shellcheck disable=SC1007
xcat_sql() {
  cfg_host= cfg_name= cfg_user= cfg_word= cfg_port=
  xcat_db_read /etc/xcat/cfgloc || return 126
  case $1 in
    postgresql) (export PGPASSWORD="$cfg_word" PGCONNECT_TIMEOUT=5; _xcat_psql -X -w -qAt -h "$cfg_host" -p "${cfg_port:-5432}" -U "$cfg_user" -d "$cfg_name" -c "$2") ;;
    *) (export MYSQL_PWD="$cfg_word"; xcat_mysql --no-defaults --connect-timeout=5 -BN -h "$cfg_host" -P "${cfg_port:-3306}" -u "$cfg_user" -e "$2" "$cfg_name") ;;
  esac
}

# xcat_db_admits: can xCAT open a new connection? Linux connects to a secondary address from the node's own address, and pgsqlsetup and
# mysqlsetup admit only the address of their day. A running xcatd does not show it: lsdef uses the old connection, chdef a new one.
xcat_db_admits() { xcat_sql "$db" 'select 1' >/dev/null; }

# xcat_db_admit: makes the running server admit it. PostgreSQL's line is written by a step of its own.
# shellcheck disable=SC1007
xcat_db_admit() {
  if [ "$db" = postgresql ]; then systemctl reload postgresql; return; fi
  cfg_name= cfg_user= cfg_word=
  xcat_db_read /etc/xcat/cfgloc
  account="'$cfg_user'@'$(xcat_own_address | cut -d ' ' -f 1)'"
  quoted=$(printf '%s\n' "$cfg_word" | sed "s/[\\\\']/\\\\&/g")
  printf "GRANT ALL ON \`%s\`.* TO %s IDENTIFIED BY '%s';\n" "$cfg_name" "$account" "$quoted" | xcat_mysql -u root 2>/dev/null || {
    echo "root cannot grant the access in MariaDB. Run in MariaDB: GRANT ALL ON $cfg_name.* TO $account IDENTIFIED BY '(as in /etc/xcat/cfgloc)'" >&2
    return 1
  }
}

# _xcat_db_is_closed: fails if a process has a file of the database open.
# shellcheck disable=SC2012
_xcat_db_is_closed() {
  if [ "$(id -u)" != 0 ]; then echo "only root can list the open files of other users" >&2; exit 126; fi
  open=$(ls -l /proc/[0-9]*/fd 2>/dev/null | awk -v here=" -> $(readlink -m "$(xcat_db_dir)")/" 'i = index($0, here) { print substr($0, i + 4) }')
  [ -z "$open" ] || { printf '%s\n' "$open" | head -n 5; exit 1; }
}
