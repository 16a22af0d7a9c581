# shellcheck shell=sh
# A network manager removes the addresses that it does not know.

# needs_kept_address ADDRESS: unless the boot guard brings it back.
needs_kept_address() {
  [ -d /run/systemd/system ] || return 0
  case $1 in *:*) family=-6 ;; *) family=-4 ;; esac
  link=$(ip -o "$family" route show match "$1" 2>/dev/null | awk '$2 == "dev" { print $3; exit }')
  [ -n "$link" ] || return 0
  if file=$(networkd_file "$link"); then
    settings=$(cat "$file" /etc/systemd/network/"${file##*/}".d/*.conf 2>/dev/null | tr -d ' ')
    if echo "$settings" | grep -qxE 'KeepConfiguration=(static|yes|true)' && echo "$settings" | grep -qxE 'IgnoreCarrierLoss=(yes|true)'; then
      return 0
    fi
    advice="!has systemd-networkd, which removes $1 at a reload or with the link. Set KeepConfiguration=static and"
    advice="$advice IgnoreCarrierLoss=yes in /etc/systemd/network/${file##*/}.d/hawiz.conf"
  elif [ "$(nmcli -g GENERAL.STATE device show "$link" 2>/dev/null)" = '100 (connected)' ]; then
    advice="!has NetworkManager, which removes $1 with the link, unless NetworkManager.conf has ignore-carrier=$link."
    advice="$advice After \`nmcli connection up\` or \`reapply\`, run: hawiz activate"
  elif systemctl is-active networking network wicked 2>/dev/null | grep -qx active; then
    advice="~would lose $1 with \`ifdown $link\` or a restart of its network. Afterwards run: hawiz activate"
  else
    return 0
  fi
  systemctl list-units --no-legend --state=active 'hawiz-address-*' | grep -qF " keeps $1 " || echo "$advice"
}

# networkd_file INTERFACE: prints the file by which systemd-networkd manages it.
networkd_file() {
  systemctl -q is-active systemd-networkd 2>/dev/null || return 1
  state=/run/systemd/netif/links/$(ip -o link show dev "$1" | cut -d : -f 1)
  ! grep -qsx ADMIN_STATE=unmanaged "$state" && sed -n 's/^NETWORK_FILE=//p' "$state" 2>/dev/null | grep .
}
