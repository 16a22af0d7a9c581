# Passes on root's SSH key, which compute nodes accept, through the share.

# xcat_key_fits PUBLIC-KEY [ROOT]: do compute nodes accept this key? They get the file below /install when they are installed.
xcat_key_fits() {
  key_text=$(awk '{ print $2; exit }' "$1" 2>/dev/null) && [ -n "$key_text" ] && [ -s "${1%.pub}" ] &&
    grep -qF -e "$key_text" "${2-}/install/postscripts/_ssh/authorized_keys"
}

# xcat_key_needs [ROOT]: `nothing`, `give` (the share lacks this node's key pair) or `take` (this node needs that of the share)
# shellcheck disable=SC2120
xcat_key_needs() {
  kept=${1-}/etc/xcat/hawiz-ssh/id_rsa.pub
  if [ ! -s "${1-}/install/postscripts/_ssh/authorized_keys" ]; then echo nothing
  elif xcat_key_fits /root/.ssh/id_rsa.pub "${1-}"; then if xcat_key_fits "$kept" "${1-}"; then echo nothing; else echo give; fi
  elif xcat_key_fits "$kept" "${1-}"; then echo take
  else
    echo "compute nodes do not accept /root/.ssh/id_rsa of $node: it is not in /install/postscripts/_ssh/authorized_keys. Copy" \
      "id_rsa and id_rsa.pub from the management node that has them, or distribute this key: xdsh NODES -K" >&2
    return 1
  fi
}

# xcat_share_key: does what xcat_key_needs says. xCAT hands out id_rsa.pub itself, so the pair must have that name.
# shellcheck disable=SC2119
xcat_share_key() {
  need=$(xcat_key_needs)
  umask 077
  case $need in
    give) mkdir -p /etc/xcat/hawiz-ssh; cp /root/.ssh/id_rsa /root/.ssh/id_rsa.pub /etc/xcat/hawiz-ssh/ ;;
    take)
      mkdir -p /root/.ssh
      if [ -e /root/.ssh/id_rsa ]; then
        cp -p --backup=numbered /root/.ssh/id_rsa /root/.ssh/id_rsa.hawiz-bak
        if [ -e /root/.ssh/id_rsa.pub ]; then cp -p --backup=numbered /root/.ssh/id_rsa.pub /root/.ssh/id_rsa.hawiz-bak.pub; fi
        # Logins that used the earlier key go on working. One IdentityFile turns the default ones off, so they are named too.
        if ! grep -qs id_rsa.hawiz-bak /root/.ssh/config; then
          printf '\nHost *\n' >>/root/.ssh/config
          printf '  IdentityFile ~/.ssh/%s\n' id_rsa id_rsa.hawiz-bak id_ecdsa id_ed25519 >>/root/.ssh/config
        fi
        echo "root's earlier key on $node is now /root/.ssh/id_rsa.hawiz-bak; ssh still offers it" >&2
      fi
      _disk_flush /root/.ssh/*
      cp /etc/xcat/hawiz-ssh/id_rsa /etc/xcat/hawiz-ssh/id_rsa.pub /root/.ssh/ ;;
  esac
  _disk_flush /root/.ssh/id_rsa /root/.ssh/id_rsa.pub /etc/xcat/hawiz-ssh/* /etc/xcat/hawiz-ssh
}

# _xcat_unshare_key: removes the key pair that this node has given to the share, or restores its own one.
_xcat_unshare_key() {
  if [ "$xcat_key_need" = give ]; then rm -r /etc/xcat/hawiz-ssh; exit 0; fi
  rm /root/.ssh/id_rsa /root/.ssh/id_rsa.pub
  for end in '' .pub; do
    if [ -e "/root/.ssh/id_rsa.hawiz-bak$end" ]; then mv "/root/.ssh/id_rsa.hawiz-bak$end" "/root/.ssh/id_rsa$end"; fi
  done
  _disk_flush /root/.ssh/id_rsa
}
