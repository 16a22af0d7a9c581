# Carries the TLS options of the replication from one role to the next.
#
# A promotion deletes the connection with its options, so the login file keeps them as options of the client. OPTIONS are such lines, with `|`
# between them.

# _my_kept_tls: prints the options in the login file.
_my_kept_tls() { sed -n '/^ssl/p' "$node_login" 2>/dev/null | paste -s -d '|' -; }

# _my_keep_tls OPTIONS: stores them, unless they are empty or `setup` has not made the file yet.
_my_keep_tls() {
  [ -n "$1" ] && [ -e "$node_login" ] && [ "$1" != "$(_my_kept_tls)" ] || return 0
  my_text=$(sed '/^ssl/d' "$node_login" && printf '%s\n' "$1" | tr '|' '\n') && _my_store_login "$my_text"
}

# _my_tls_options OPTIONS: prints them for CHANGE MASTER, each after a comma.
_my_tls_options() {
  printf '%s\n' "$1" | tr '|' '\n' | while IFS=' =' read -r my_key my_value; do
    case $my_key in
      ssl | ssl-verify-server-cert) my_value=${my_value:-1} ;;
      ssl-ca | ssl-capath | ssl-cert | ssl-key | ssl-cipher | ssl-crl | ssl-crlpath) my_value=$(_my_text "$my_value") ;;
      *) continue ;;
    esac
    printf ', master_%s = %s' "$(echo "$my_key" | tr - _)" "$my_value"
  done
}

# _my_missing_tls OPTIONS: prints the files that they name and this node lacks.
_my_missing_tls() {
  printf '%s\n' "$1" | tr '|' '\n' | while IFS=' =' read -r my_key my_value; do
    case $my_value in /*) [ -e "$my_value" ] || printf '%s ' "$my_value" ;; esac
  done
}

# _my_choose_tls LINES: prints the options for a new connection: those of this node, or else those of a line `NODE OPTIONS`. Fails if their
# files are not here.
_my_choose_tls() {
  printf '%s\n' "$node $(_my_kept_tls)" "$1" | {
    my_lack=
    while read -r my_name my_tls; do
      case $my_tls in ssl*) ;; *) continue ;; esac
      my_lack=$(_my_missing_tls "$my_tls")
      if [ -z "$my_lack" ]; then printf '%s\n' "$my_tls"; exit 0; fi
    done
    [ -n "$my_lack" ] || exit 0
    echo "the replication uses TLS, and $node lacks ${my_lack% }. Copy that, or put its own ssl lines into $node_login" >&2
    exit 1
  }
}

# _my_identity: prints server_id and the TLS options of this node. `-` stands for none.
_my_identity() {
  _my_link 2>/dev/null || { link_id=$(my_option server_id 2>/dev/null) || link_id=; link_id=${link_id:--} link_tls=; }
  my_tls=${link_tls:-$(_my_kept_tls)}
  printf '%s\n' "$link_id ${my_tls:--}"
}

# _my_all_have_tls: whether `setup` has found a certificate on each server that runs. One that is down had its login before.
_my_all_have_tls() { case ${all_my_has_tls-} in *" DISABLED"* | *" NO"* | '') return 1 ;; *" YES"*) ;; *) return 1 ;; esac; }

# _my_link_lacks_tls: whether this is a standby that replicates without TLS, although its source accepts that.
_my_link_lacks_tls() {
  _my_all_have_tls && my_is standby >/dev/null && _my_follows_a_node && [ -z "$link_tls" ] && [ "$link_io $link_sql" = "Yes Yes" ]
}

# _my_encrypt_link: CHANGE MASTER discards the relay log, so the source must be able to send it again.
_my_encrypt_link() {
  _my_link && there "$link_host" "do 0" || return
  my_lead=$link_host
  sql "$(_my_use_link) stop slave; change master to master_ssl = 1; start slave" && _my_flush_link && _my_await_link && return
  sql "$(_my_use_link) stop slave; change master to master_ssl = 0; start slave" && _my_flush_link
  return 1
}
