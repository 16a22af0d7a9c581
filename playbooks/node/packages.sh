# Finds missing programs, and names their packages. Each playbook has `_node_needed_programs`, which prints its own.

# _node_warn_of_missing_programs
_node_warn_of_missing_programs() {
  # shellcheck disable=SC2046
  set -- awk find xargs getent timeout $(_node_needed_programs)
  case $vip in '') ;; *:*) set -- "$@" ip ;; *) set -- "$@" ip arping ;; esac
  [ "$guard" != peers ] || [ ! -d /run/systemd/system ] || set -- "$@" ssh flock
  tools_missing=
  for tools_name; do
    case "$tools_missing " in *" $tools_name "*) continue ;; esac
    [ -x "$(PATH=$PATH:/usr/local/sbin:/usr/sbin:/sbin command -v "$tools_name")" ] || tools_missing="$tools_missing $tools_name"
  done
  [ -n "$tools_missing" ] || return 0
  # shellcheck disable=SC2086
  echo "warning: $node lacks programs that a failover or a new copy needs:$(echo "$tools_missing" | sed 's, /[^ ]*/, ,g')." \
    "$(_node_how_to_install $tools_missing)" >&2
}

# _node_how_to_install PROGRAM...: prints a sentence with the command for this distribution.
_node_how_to_install() {
  tools_family=$(_node_family) tools_packages=
  for tools_name; do
    tools_pair=$(_node_packages_of "$tools_name")
    case $tools_family in apt) tools_pair=${tools_pair% *} ;; dnf) tools_pair=${tools_pair#* } ;; *) tools_pair= ;; esac
    case "$tools_packages " in *" $tools_pair "*) ;; *) tools_packages=$tools_packages${tools_pair:+ $tools_pair} ;; esac
  done
  if [ -n "$tools_packages" ]; then echo "On $node: $tools_family install$tools_packages"; else echo "Install the package on $node"; fi
}

# _node_family: prints apt or dnf. For another distribution the names of the packages are not known.
_node_family() {
  case $(sed -n 's/^ID\(_LIKE\)\{0,1\}=//p' /etc/os-release 2>/dev/null) in
    *rhel* | *fedora* | *centos*) echo dnf ;;
    *debian* | *ubuntu*) echo apt ;;
  esac
}

# _node_packages_of PROGRAM: prints its package on Debian and that on Red Hat's systems, if they have one.
_node_packages_of() {
  case $1 in
    awk) echo gawk gawk ;;
    find | xargs) echo findutils findutils ;;
    getent | getconf) echo libc-bin glibc-common ;;
    timeout) echo coreutils coreutils ;;
    cmp) echo diffutils diffutils ;;
    flock | runuser | setsid | mountpoint | findmnt) echo util-linux util-linux ;;
    ip | ss) echo iproute2 iproute ;;
    nft) echo nftables nftables ;;
    arping) echo iputils-arping iputils ;;
    ssh) echo openssh-client openssh-clients ;;
    bash | gzip | rsync | tar) echo "$1 $1" ;;
    btrfs) echo 'btrfs-progs ' ;;
    zfs) echo 'zfsutils-linux ' ;;
    mariadb | mariadb-binlog | mariadb-dump) echo mariadb-client mariadb ;;
    my_print_defaults) echo mariadb-client-core mariadb-server ;;
    */psql | */pg_*) _node_packages_of_postgres "$1" ;;
  esac
}

# _node_packages_of_postgres PATH: the folder shows who has packaged it. Another build has no package.
_node_packages_of_postgres() {
  tools_version=$(printf %s "${1%/*}" | tr -dc 0-9)
  case $1 in
    /usr/bin/psql) echo postgresql-client postgresql ;;
    /usr/bin/pg_waldump) echo postgresql postgresql-contrib ;;
    /usr/bin/*) echo postgresql postgresql-server ;;
    /usr/lib/postgresql/*/psql | /usr/lib/postgresql/*/pg_basebackup) echo "postgresql-client-$tools_version postgresql" ;;
    /usr/lib/postgresql/*) echo "postgresql-$tools_version postgresql-server" ;;
    /usr/pgsql-*) echo "postgresql postgresql$tools_version-server" ;;
  esac
}
