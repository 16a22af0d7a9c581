# Finds the server of this node, and reads and edits its configuration files.

# kv_find: where the server is on this node. Sets kv_conf, kv_unit (empty: its program is started) and kv_tool (`$kv_tool-cli`,
# `$kv_tool-server`).
kv_find() {
  kv_conf=$node_conf kv_unit=$node_unit kv_name=
  if [ -z "$kv_conf" ]; then
    set --
    for kv_at in /etc/valkey/valkey.conf /etc/redis/redis.conf /etc/redis.conf /etc/redis6/redis6.conf; do
      if [ -e "$kv_at" ] && ! { [ "$kv_at" = /etc/redis.conf ] && [ -e /etc/redis/redis.conf ]; }; then set -- "$@" "$kv_at"; fi
    done
    if [ $# != 1 ]; then
      echo "one server is expected on $node, and $# are found: $*. Name it in the site file: vars = { conf = \"...\", unit = \"...\" }" >&2
      return 126
    fi
    kv_conf=$1 kv_name=${1##*/}
    kv_name=${kv_name%.conf}
    for kv_at in "$kv_name" "$kv_name-server"; do             # Red Hat, Debian; Debian's redis.service is a link to the other
      if [ -e "/lib/systemd/system/$kv_at.service" ] || [ -e "/etc/systemd/system/$kv_at.service" ]; then kv_unit=${node_unit:-$kv_at}; fi
    done
  fi
  for kv_at in $kv_name valkey redis redis6; do
    kv_tool=${node_bin_dir:+$node_bin_dir/}$kv_at
    if command -v "$kv_tool-server" >/dev/null; then return 0; fi
  done
  echo "there is no program valkey-server or redis-server. Name its folder in the site file: vars = { bin_dir = \"...\" }" >&2
  return 126
}

# _kv_load: finds the server and reads its configuration, once for each script.
_kv_load() {
  if [ -z "${kv_found-}" ]; then kv_find && _kv_read; fi
}

# _kv_config NAMES: prints `name value` for the settings that match NAMES and a few others, in the order in which the server reads
# $kv_conf and the files that it includes. Passwords keep their quotes. `@role FILE` has a `replicaof`, `@nopass FILE` lets the default
# user in without a password, and `@unread FILE` cannot be read.
_kv_config() {
  kv_base=${kv_conf%/*}
  _kv_scan "$1" "$kv_conf" ''
}

# _kv_scan NAMES FILE PARENTS: the same for one file. It calls itself, so its state is in its arguments.
_kv_scan() {
  case $3 in *"<$2>"*) return 0 ;; esac
  kv_lines=$(grep -aiE "^[[:space:]]*(include|dir|user|slave[-a-z]*|primary[a-z]*|$1)[[:space:]]" "$2" 2>/dev/null) ||
    [ $? = 1 ] || printf '@unread %s\n' "$2"
  set -- "$1" "$2" "$3" "${kv_lines:+$kv_lines$kv_nl}"
  while [ -n "$4" ]; do
    kv_line=${4%%"$kv_nl"*}
    set -- "$1" "$2" "$3" "${4#"$kv_line$kv_nl"}"
    kv_line=${kv_line#"${kv_line%%[![:space:]]*}"}
    kv_setting=${kv_line%%[[:space:]]*}
    kv_line=${kv_line#"$kv_setting"}
    kv_line=${kv_line#"${kv_line%%[![:space:]]*}"}
    kv_line=${kv_line%"${kv_line##*[![:space:]]}"}
    case $kv_setting in *[[:upper:]]*) kv_setting=$(echo "$kv_setting" | tr '[:upper:]' '[:lower:]') ;; esac
    case $kv_setting in slave*) kv_setting=replica${kv_setting#slave} ;; primary*) kv_setting=master${kv_setting#primary} ;; esac
    case $kv_setting/$kv_line in
      */\"\" | */\'\') kv_line= ;;
      requirepass/* | masterauth/* | masteruser/*) ;;
      *) while case $kv_line in *[\"\']*) ;; *) false ;; esac; do kv_line=${kv_line%%[\"\']*}${kv_line#*[\"\']}; done ;;
    esac
    case $kv_setting/$kv_line in
      include/*)
        case $kv_line in /*) ;; *) kv_line=$kv_base/$kv_line ;; esac
        kv_separators=$IFS IFS=$kv_nl
        for kv_included in $kv_line; do
          IFS=$kv_separators
          case $kv_included in *[*?[]*) [ -e "$kv_included" ] || [ ! -r "${kv_included%/*}" ] || continue ;; esac
          _kv_scan "$1" "$kv_included" "$3<$2>"
        done
        IFS=$kv_separators
        continue ;;
      user/default[[:space:]]*nopass*) printf '@nopass %s\n' "$2"; continue ;;
      user/*) continue ;;
      dir//*) kv_base=$kv_line ;;
      replicaof/[Nn][Oo][[:space:]]*) printf '@role %s\n' "$2"; kv_line= ;;
      replicaof/*) printf '@role %s\n' "$2"; kv_line="${kv_line%%[[:space:]]*} ${kv_line##*[[:space:]]}" ;;
    esac
    printf '%s %s\n' "$kv_setting" "$kv_line"
  done
}

# _kv_read: sets a variable for each setting that is needed to reach the server, or while it is down. It runs during the outage, so it
# starts one program.
_kv_read() {
  kv_nl='
'
  kv_plain_port=6379 kv_tls_port=0 kv_tls_replication=no kv_ca='' kv_ca_dir='' kv_cert='' kv_key='' kv_own_cert='' kv_own_key=''
  kv_wants_cert=yes kv_password='' kv_repl_password='' kv_repl_user='' kv_binds='* -::*' kv_source='' kv_read_only=yes kv_pidfile=''
  kv_role_files='' kv_nopass_file='' kv_unread='' kv_said=''
  kv_rest=$(_kv_config 'port|tls-[-a-z]*|requirepass|masterauth|masteruser|bind|replicaof|replica-read-only|pidfile')$kv_nl || return 126
  while [ -n "$kv_rest" ]; do
    kv_line=${kv_rest%%"$kv_nl"*} kv_rest=${kv_rest#*"$kv_nl"}
    kv_x=${kv_line#* }
    case $kv_x in [Yy][Ee][Ss]) kv_y=yes ;; [Nn][Oo]) kv_y=no ;; *) kv_y=$kv_x ;; esac
    case ${kv_line%% *} in
      port) kv_plain_port=$kv_x ;;
      tls-port) kv_tls_port=$kv_x ;;
      tls-replication) kv_tls_replication=$kv_y ;;
      tls-ca-cert-file) kv_ca=$kv_x ;;
      tls-ca-cert-dir) kv_ca_dir=$kv_x ;;
      tls-cert-file) kv_cert=$kv_x ;;
      tls-key-file) kv_key=$kv_x ;;
      tls-client-cert-file) kv_own_cert=$kv_x ;;
      tls-client-key-file) kv_own_key=$kv_x ;;
      tls-auth-clients) kv_wants_cert=$kv_y ;;
      requirepass) kv_password=$kv_x ;;
      masterauth) kv_repl_password=$kv_x ;;
      masteruser) kv_repl_user=$kv_x ;;
      bind) kv_binds=$kv_x ;;
      replicaof) kv_source=$kv_x ;;
      replica-read-only) kv_read_only=$kv_y ;;
      pidfile) kv_pidfile=$kv_x ;;
      @role) kv_role_files=$kv_role_files$kv_x$kv_nl ;;
      @nopass) kv_nopass_file=$kv_x ;;
      @unread) kv_unread=$kv_x ;;
    esac
  done
  # The password of an ACL file is a hash. Without a user of its own, replication has the same one in plain text.
  kv_x=$kv_password
  if [ -z "$kv_x$kv_repl_user" ]; then kv_x=$kv_repl_password; fi
  kv_login=${kv_x:+AUTH $kv_x$kv_nl}
  kv_repl_port=$port
  if [ "$kv_tls_replication" = yes ]; then kv_repl_port=$kv_tls_port; elif [ "$port" = "$kv_tls_port" ]; then kv_repl_port=$kv_plain_port; fi
  case " $kv_binds " in
    *[\ -]"* "* | *[\ -]"0.0.0.0 "* | *[\ -]"127.0.0.1 "* | "  ") kv_here=127.0.0.1 ;;
    *[\ -]"::* "* | *[\ -]":: "*) kv_here=::1 ;;
    *) kv_here=${kv_binds#-}; kv_here=${kv_here%% *} ;;
  esac
  kv_found=1
}

# kv_set NAME DEFAULT: prints a setting of the configuration files. For the data files, an option of the unit overrides them.
kv_set() {
  _kv_load || return
  kv_x=
  case $1 in dir | dbfilename | append*) kv_x=$(_kv_unit_options | sed -n "/ --$1 / { s/.* --$1 //; s/ \(--\|;\).*//; p; }") ;; esac
  [ -n "$kv_x" ] || kv_x=$(_kv_config "$1" | sed -n "s/^$1 \"\{0,1\}\([^\"]*\)\"\{0,1\}\$/\1/p" | tail -n 1)
  printf '%s\n' "${kv_x:-$2}"
}

# _kv_log: prints where the server writes its log.
_kv_log() {
  kv_log=$(kv_set logfile '' 2>/dev/null) || :
  printf '%s\n' "${kv_log:-its log${kv_unit:+ (journalctl -u $kv_unit)}}"
}

# kv_bind: prints the addresses that its configuration names.
kv_bind() {
  _kv_load || return
  printf '%s\n' "$kv_binds"
}

# _kv_unit_options: prints the command line of its unit, whose options override the files.
_kv_unit_options() {
  if [ -n "$kv_unit" ] && [ -d /run/systemd/system ]; then printf '%s\n' "${kv_options:-$(systemctl show -p ExecStart "$kv_unit")}"; fi
}

# _kv_real_file FILE: prints the file behind a link. The server's user may own the folder, and must not lead root to another file.
_kv_real_file() {
  if [ -L "$1" ]; then
    case $(stat -c %u "$1") in
      0 | "$(stat -L -c %u "$1")") ;;
      *) echo "the link $1 and its target have different owners, so hawiz does not write there" >&2; return 1 ;;
    esac
  fi
  readlink -f "$1"
}

# _kv_edit FILE ARGUMENT...: changes a file with sed, in one move, and writes it to the disk. CONFIG REWRITE would not change included
# files, and would copy their users and modules into the main file.
_kv_edit() {
  kv_file=$(_kv_real_file "$1") || return
  shift
  kv_edited=$(sed "$@" "$kv_file") && printf '%s\n' "$kv_edited" | _disk_write "$kv_file"
}

# _kv_append LINE: adds a setting to the end of the configuration, where it overrides the others. No command line shows it.
_kv_append() {
  kv_file=$(_kv_real_file "$kv_conf") || return
  # Red Hat's stop script takes quotes for a part of the password.
  set -- "$(printf '%s\n' "$1" | sed -E "s/^([a-z]+) \"([^[:space:]\"'\\\\]+)\"\$/\\1 \\2/")"
  if [ -n "$(tail -c 1 "$kv_file")" ]; then set -- "$kv_nl$1"; fi
  printf '%s\n' "$1" >>"$kv_file" && _disk_flush "$kv_file"
}

# _kv_aim: sets kv_upstream to the arguments of REPLICAOF. Without a virtual IP and a known primary that is a closed port: the server
# takes no writes, and keeps its data.
_kv_aim() {
  kv_upstream=${vip:-${kv_lead-}}
  kv_upstream=${kv_upstream:+$kv_upstream $kv_repl_port}
  kv_upstream=${kv_upstream:-127.0.0.1 1}
}

# _kv_starts_as primary|standby: whether the next start gives the server this role. A standby has the source of _kv_aim and takes no writes.
_kv_starts_as() {
  _kv_load && _kv_aim || return
  if [ -n "$kv_unread" ]; then echo "$kv_unread cannot be read" >&2; return 126; fi
  if [ "$1" = primary ]; then [ -z "$kv_source" ]; else [ "$kv_source/$kv_read_only" = "$kv_upstream/yes" ]; fi
}

# _kv_save_role primary|standby: writes the role for the next start into the configuration, and changes nothing else.
_kv_save_role() {
  if _kv_starts_as "$1"; then return 0; elif [ $? != 1 ]; then return 1; fi
  kv_old_role='/^[[:space:]]*\(replicaof\|slaveof\)[[:space:]]/Id'
  if [ "$1" = standby ]; then
    if [ "$kv_read_only" != yes ]; then
      _kv_append 'replica-read-only yes' || return
      echo "note: $node has \`replica-read-only yes\` now: a standby must not take writes" >&2
    fi
    _kv_edit "$kv_conf" -e "\$a replicaof $kv_upstream" -e "$kv_old_role" || return
  fi
  kv_rest=$kv_role_files
  while [ -n "$kv_rest" ]; do
    kv_line=${kv_rest%%"$kv_nl"*} kv_rest=${kv_rest#*"$kv_nl"}
    if [ "$1/$kv_line" = "standby/$kv_conf" ]; then continue; fi
    _kv_edit "$kv_line" -e "$kv_old_role" || return
    if [ "$kv_line" != "$kv_conf" ]; then
      echo "note: hawiz has removed \`replicaof\` from the included file $kv_line on $node. Do not let another tool put it back" >&2
    fi
  done
  kv_role_files='' kv_source=''
  if [ "$1" = standby ]; then kv_role_files=$kv_conf$kv_nl kv_source="$kv_upstream" kv_read_only=yes; fi
}

# _kv_can_save: whether hawiz can write the role into each file that has it.
_kv_can_save() {
  _kv_load || return
  if [ -n "$kv_unread" ]; then echo "$kv_unread cannot be read. hawiz needs the permission" >&2; return 1; fi
  kv_rest=$kv_conf$kv_nl$kv_role_files
  while [ -n "$kv_rest" ]; do
    kv_line=${kv_rest%%"$kv_nl"*} kv_rest=${kv_rest#*"$kv_nl"}
    kv_file=$(_kv_real_file "$kv_line") || return 1
    if [ ! -w "$kv_file" ] || [ ! -w "${kv_file%/*}/" ] || grep -qsF " $kv_file " /proc/self/mounts; then
      echo "$kv_file on $node cannot be replaced, so a restart would bring back the old role. Make the file and its folder writable" >&2
      return 1
    fi
    if [ "$(_host_free "$kv_file")" -lt 512 ]; then echo "the disk of $kv_file is full, so the file is not writable" >&2; return 1; fi
  done
  case $(_kv_unit_options) in
    *" --replicaof "* | *" --slaveof "* | *" --bind "*)
      echo "the unit $kv_unit has --replicaof or --bind on its command line. Move the option into $kv_conf" >&2
      return 1 ;;
  esac
}

