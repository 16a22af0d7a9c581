# Gives a new server the password, and a standby the one that its primary has got. No other login that works is replaced.

# _kv_use_given: reads the password from standard input into kv_given, and logs in with it from now on.
_kv_use_given() {
  _kv_load || return
  IFS= read -r kv_given
  kv_given=$(_kv_quoted "$kv_given")
  kv_login="AUTH $kv_given$kv_nl"
}

# _kv_use_working: like _kv_use_given, but keeps the login of the configuration if the server rejects the given password.
_kv_use_working() {
  _kv_load || return
  kv_stored=$kv_login
  _kv_use_given || return
  if _kv_rejects_given; then kv_login=$kv_stored; fi
}

# _kv_rejects_given: whether this node's server does.
_kv_rejects_given() { case $(_kv_client "$kv_here" "AUTH $kv_given") in WRONGPASS*) ;; *) return 1 ;; esac; }

# _kv_primary_has_given: whether a primary that is in use demands the given password and accepts it. Then it is no typing error.
_kv_primary_has_given() {
  for kv_peer in $(printf '%s\n' "$all_address" | cut -d ' ' -f 2); do
    kv_state=$(kv_limit=2 _kv_client "$kv_peer" "AUTH $kv_given${kv_nl}INFO" | tr -d '\r')
    case $kv_state in OK*role:master*) _kv_is_unused "$kv_state" || return 0 ;; esac
  done
  return 1
}

# _kv_can_take_given: fails unless this server, which rejects the given password, is a standby whose password hawiz can replace.
_kv_can_take_given() {
  kv_text=$(_kv_client "$kv_here" "${kv_login}INFO replication")
  case $kv_text in
    *role:master*) echo "$node is a primary with another password, which \`setup\` does not replace. If it is to be a standby: hawiz deactivate --on $node" ;;
    *role:*)
      [ -n "$(kv_value aclfile "$(_kv_settings)")" ] || return 0
      echo "the users of $node are in an ACL file. Give the default user the primary's password there, then: ACL LOAD" ;;
    *) echo "the server on $node rejects this password, and that of $kv_conf. Log in there with its present one, then: CONFIG SET requirepass PASSWORD" ;;
  esac >&2
  return 1
}

# _kv_has_former_password: whether this is a standby whose password no primary accepts, and another node rejects.
_kv_has_former_password() {
  _kv_load || return
  case $(_kv_client "$kv_here" "${kv_login}INFO replication") in *role:slave* | *role:replica*) ;; *) return 1 ;; esac
  kv_text=$(for kv_peer in $(printf '%s\n' "$all_address" | cut -d ' ' -f 2); do kv_limit=2 _kv_client "$kv_peer" "${kv_login}INFO replication"; done)
  case $kv_text in *role:master*) return 1 ;; *WRONGPASS*) ;; *) return 1 ;; esac
}

# _kv_take_given: replaces the password of this standby. The file comes first, so that a start after an interruption has the new one.
_kv_take_given() {
  kv_state=$(_kv_settings) || return
  if [ -z "$(kv_value masteruser "$kv_state")" ]; then
    _kv_append "masterauth $kv_given" && kv_do "CONFIG SET masterauth $kv_given" || return
  fi
  _kv_store_given && kv_do "CONFIG SET requirepass $kv_given"
}

# _kv_store_given: writes the given password into the configuration. CONFIG REWRITE leaves a line `user default` with the hash of the former
# one, which overrides requirepass.
_kv_store_given() {
  _kv_append "requirepass $kv_given" || return
  kv_x=$(_kv_hash "$kv_password")
  ! grep -qF "#$kv_x" "$kv_conf" || _kv_edit "$kv_conf" -e "/^user default / s/#$kv_x/#$(_kv_hash "$kv_given")/"
}

# _kv_hash WORD: prints the hash of a password that is written as in the configuration.
_kv_hash() { printf '%s\n' "$1" | sed '/^"/ { s/^"//; s/"$//; s/\\\(.\)/\1/g; }' | tr -d '\n' | sha256sum | cut -d ' ' -f 1; }

# _kv_given_fits: whether no node has another password than the given one, or the primary has this one. Warns of nodes that do not answer.
_kv_given_fits() {
  _kv_port_fits || return
  printf '%s\n' "$all_address" | while read -r kv_x kv_peer; do
    if [ "$kv_x" = "$node" ]; then kv_peer=$kv_here; fi
    case $(kv_limit=2 _kv_client "$kv_peer" "AUTH $kv_given") in
      WRONGPASS*)
        if ! (_kv_primary_has_given); then
          echo "the server on $kv_x rejects this password: it has another one, or its default user is off (ACL). Enter the primary's present one" >&2
          exit 1
        fi
        if [ "$kv_x" = "$node" ]; then _kv_can_take_given || exit; else echo "$kv_x has another password than the primary until it is set up" >&2; fi ;;
      *"not known"* | *"name resolution"* | *"not resolve"*)
        echo "$node cannot resolve $kv_peer. Give $kv_x its address in the site file: vars = { address = \"...\" }" >&2
        exit 1 ;;
      '' | "Could not connect"*) echo "warning: $node does not reach the server on $kv_x. Until it does, the boot guard keeps a primary on $node down" >&2 ;;
    esac
  done
}

# _kv_has_clients INFO: whether a client other than hawiz is connected to this primary, or has read from it since its start.
_kv_has_clients() {
  printf '%s\n' "$1" | tr -d '\r' | awk -F : '{ v[$1] = $2 }
    END { exit !(v["role"] == "master" && (v["connected_clients"] > 1 || v["keyspace_hits"] + v["keyspace_misses"] > 0)) }'
}

# _kv_is_open_to_clients ADDRESS: whether that server has such clients without a password, and admits other hosts so. A connection of
# another check ends within a moment.
_kv_is_open_to_clients() {
  _kv_has_clients "$(kv_limit=2 _kv_client "$1" INFO)" && sleep 0.5 && _kv_has_clients "$(kv_limit=2 _kv_client "$1" INFO)"
}

# _kv_locks_nobody_out: fails if the server needs a password for its standbys, and has clients that log in without one.
_kv_locks_nobody_out() {
  _kv_load || return
  if _kv_stays_open || ! _kv_is_open_to_clients "$kv_here"; then return 0; fi
  echo "clients use $node without a password, and its protected mode admits no standby without one." \
    "Give the clients a password, then: CONFIG SET requirepass PASSWORD" >&2
  return 1
}

# _kv_stays_open: whether this server has no password, and belongs to servers that replicate or serve clients without one.
_kv_stays_open() {
  kv_now=$(_kv_client "$kv_here" "INFO replication")
  case $kv_now in
    *role:master*connected_slaves:[1-9]*) return 0 ;;
    # masterauth may belong to another user than the default one, so then the primary decides.
    *master_link_status:up*) [ -n "$(kv_value masterauth "$(_kv_settings)")" ] || return 0 ;;
    *role:*) ;;
    *) return 1 ;;
  esac
  for kv_peer in $(printf '%s\n' "$all_address" | cut -d ' ' -f 2); do
    case $(kv_limit=2 _kv_client "$kv_peer" "INFO replication") in *role:master*connected_slaves:[1-9]*) return 0 ;; esac
    case $(kv_limit=2 _kv_client "$kv_peer" "CONFIG GET protected-mode") in *protected-mode?no*) ! _kv_is_open_to_clients "$kv_peer" || return 0 ;; esac
  done
  return 1
}

# _kv_needs_password: whether the server lets clients in without one.
_kv_needs_password() {
  case $(_kv_client "$kv_here" "INFO replication") in *role:*) ;; *) return 1 ;; esac
}

# _kv_can_set_password: whether the server has a password, or would keep a new one at its next start.
_kv_can_set_password() {
  if _kv_needs_password && ! _kv_stays_open && [ -n "$(kv_value aclfile "$(_kv_settings)")" ]; then
    echo "the users of $node are in an ACL file. Give the default user the password there" >&2
    return 1
  fi
}

# _kv_keeps_strangers_out: fails if any host could use the server at a new address. Before version 7, `bind` ends the protected mode.
_kv_keeps_strangers_out() {
  _kv_load || return
  _kv_needs_password || return 0
  kv_now=$(kv_info && _kv_settings) || return 126
  case $(kv_value protected-mode "$kv_now"),$(kv_value redis_version "$kv_now") in yes,[7-9].* | yes,[1-9][0-9].*) return 0 ;; esac
  echo "it has neither a password nor the protected mode. Set requirepass first" >&2
  return 1
}

# _kv_knows_password: whether the server and its files have one password, for clients and for the replication.
_kv_knows_password() {
  _kv_load && kv_state=$(_kv_settings 2>/dev/null) || return 1
  kv_plain=$(kv_value masterauth "$kv_state")
  for kv_word in "$kv_password" "$kv_repl_password"; do
    [ "$kv_word" = "$kv_plain" ] || [ "$kv_word" = "$(_kv_quoted "$kv_plain")" ] || return 1
  done
  [ -z "$(kv_value masteruser "$kv_state")" ] && ! _kv_needs_password
}

# _kv_set_password: sets what is missing of requirepass and masterauth. The file comes first, so that hawiz can always log in.
_kv_set_password() {
  if _kv_stays_open; then
    echo "warning: $node has no password, and \`setup\` sets none: it would lock out standbys and clients" >&2
    return 0
  fi
  kv_state=$(kv_info)$kv_nl$(_kv_settings) || return
  kv_user=$(kv_value masteruser "$kv_state") kv_word=$(kv_value masterauth "$kv_state")
  kv_user=${kv_user:+$(_kv_quoted "$kv_user")} kv_word=${kv_word:+$(_kv_quoted "$kv_word")}
  if [ -z "$kv_user" ] && [ "$(kv_value master_link_status "$kv_state")" != up ]; then kv_word=$kv_given; fi
  if [ -n "$kv_user" ] && [ "$(kv_value master_link_status "$kv_state")" = down ] && [ -n "$(_kv_refusal)" ]; then
    kv_why=$(_kv_can_replicate "$(kv_value master_host "$kv_state")" 2>&1) || printf '%s\n' "warning: $kv_why" >&2
  fi
  # CONFIG SET may have given it a login that the file lacks.
  if [ -n "$kv_user" ] && [ "$kv_user" != "$kv_repl_user" ] && [ "$kv_user" != "\"$kv_repl_user\"" ]; then _kv_append "masteruser $kv_user" || return; fi
  if [ -n "$kv_word" ]; then
    if [ "$kv_word" != "$kv_repl_password" ] && [ "$kv_word" != "\"$kv_repl_password\"" ]; then _kv_append "masterauth $kv_word" || return; fi
    kv_do "CONFIG SET masterauth $kv_word" || return
  fi
  if _kv_needs_password; then
    _kv_append "requirepass $kv_given" || return
    # CONFIG REWRITE leaves a line `user default on nopass`, which overrides requirepass.
    if [ -n "$kv_nopass_file" ]; then
      kv_x=$(_kv_hash "$kv_given")
      _kv_edit "$kv_nopass_file" -e "/^[[:space:]]*user[[:space:]]\{1,\}\"\{0,1\}default\"\{0,1\}[[:space:]]/I s/ nopass/ #$kv_x/" || return
    fi
    kv_do "CONFIG SET requirepass $kv_given"
  elif [ "$(_kv_client "$kv_here" "AUTH ${kv_password:-\"\"}")" != OK ]; then
    _kv_store_given
  fi
}

# _kv_is_unused INFO: whether this is a primary that has no data, has taken no write and has had no standby. A queue is often empty.
# Without a virtual IP, only its older replication id shows that `activate` has chosen an empty server.
_kv_is_unused() {
  printf '%s\n' "$1" | awk -F : -v "vip=$vip" '/^db[0-9]/ || vip == "" && /^master_replid2:.*[1-9a-f]/ { used = 1 } { v[$1] = $2 }
    END { exit v["role"] != "master" || used || v["loading"] + v["connected_slaves"] + v["master_repl_offset"] + v["rdb_changes_since_last_save"] + v["keyspace_hits"] + v["blocked_clients"] }'
}
