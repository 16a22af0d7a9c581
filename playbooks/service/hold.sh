# shellcheck disable=SC3043 # All shells of the nodes know `local`.
# Lets new connections wait during a planned failover. A client whose SYN is dropped sends it again; one that is refused fails.
#
# The rule is in a table of its own, before connection tracking and DNAT. Its port has a timeout, so the kernel ends the hold by itself.
# The file /run/hawiz-NAME.hold has the uptime at which that happens, so that the checks of a failover need no process.

# _sv_has_nft: whether nftables is installed.
_sv_has_nft() { PATH=$PATH:/usr/sbin:/sbin command -v nft >/dev/null || return 1; }

# _sv_note_missing_nft: for `setup`.
_sv_note_missing_nft() {
  _sv_has_nft || echo "note: $node lacks nft, so new connections fail during a planned failover instead of waiting. $(_node_how_to_install nft)" >&2
}

# _sv_hold_program: prints `nft` in a failover if this login can use it, and otherwise `none`. Some services move without root.
_sv_hold_program() { if [ -n "${from-}" ] && [ -w /run ] && _sv_has_nft; then echo nft; else echo none; fi; }

# _sv_nft TEXT: replaces the table of the hold by these definitions, in one transaction.
_sv_nft() { PATH=$PATH:/usr/sbin:/sbin nft "table inet hawiz-hold-$name; delete table inet hawiz-hold-$name; $1"; }

# _sv_hold_rule SECONDS: prints the table. The nodes themselves are exempt.
_sv_hold_rule() {
  local family=ip own='' _lines="${all_address-}" _line
  case $vip in *:*) family=ip6 ;; esac
  while _host_next_line; do
    case $family:${_line#* } in ip:*[!0-9.]* | ip: | ip6:*[!0-9A-Fa-f:]*) ;; ip:* | ip6:*:*) own="$own $family saddr != ${_line#* }" ;; esac
  done
  echo "table inet hawiz-hold-$name {
    set ports { type inet_service; flags timeout; elements = { $port timeout $1s }; }
    chain hold {
      type filter hook prerouting priority -350;
      iif != lo $family daddr $vip $own tcp dport @ports tcp flags & (syn | ack) == syn drop
    }
  }"
}

# _sv_hold SECONDS: begins the hold. If nftables refuses, the failover goes on without one.
_sv_hold() {
  local now said
  read -r now _ </proc/uptime
  echo $((${now%.*} + $1 + 1)) >"/run/hawiz-$name.hold"
  said=$(_sv_nft "$(_sv_hold_rule "$1")" 2>&1) && return 0
  echo 0 >"/run/hawiz-$name.hold"
  echo "warning: $node cannot hold new connections, so some may fail: $(printf '%s\n' "$said" | head -n 1)" >&2
}

# _sv_has_hold: whether a hold has begun and was not removed. It may have expired.
_sv_has_hold() { [ -e "/run/hawiz-$name.hold" ]; }

# _sv_is_holding: whether new connections wait now.
_sv_is_holding() {
  local now end
  _sv_has_hold && read -r end <"/run/hawiz-$name.hold" && read -r now _ </proc/uptime && [ "${now%.*}" -lt "$end" ]
}

# _sv_holds_nobody: a check of the service, so that the downtime includes the hold.
_sv_holds_nobody() { ! _sv_is_holding || { echo "a failover lets new connections wait"; return 1; }; }

# _sv_release: ends the hold.
_sv_release() {
  _sv_has_hold || return 0
  _sv_nft '' || ! _sv_is_holding || return
  rm "/run/hawiz-$name.hold"
}

# _sv_drain: gives the requests in progress up to a second. A request is open if its connection has sent nothing since it last received,
# or has unsent data. A connection that was idle for a second is not waited for.
_sv_drain() {
  local tries=0
  _sv_is_holding || return 0
  # The sockets of a container are not visible here.
  [ "$manager" = systemd ] || sleep 0.1
  while [ "$tries" -lt 20 ] && ss -Htni state established state syn-recv "sport = :$port" | awk '
    function ago(what) { return match($0, " " what ":[0-9]+") ? substr($0, RSTART + 9, RLENGTH - 9) + 0 : 0 }
    /^[^ \t]/ { if ($1 == "SYN-RECV" || $2 + $3 > 0) is_open = 1; next }
    ago("lastrcv") < 1000 && (ago("lastrcv") < ago("lastsnd") || !/ bytes_sent:/) { is_open = 1 }
    END { exit !is_open }'; do
    tries=$((tries + 1))
    sleep 0.05
  done
}

# _sv_answers_here TRIES: whether the port at the virtual IP takes a connection, within that many hundredths of a second, and the
# application gives no new HTTP error.
# shellcheck disable=SC2016
_sv_answers_here() {
  timeout 3 bash -c 'exec 9<> <(:); for ((n = $2; n; n--)); do : 3<>"/dev/tcp/$0/$1" && exit; read -rt 0.01 -u 9; done; exit 1' \
    "$vip" "$port" "$1" 2>/dev/null || [ $? = 127 ] || return 1
  (_sv_gives_no_new_error) 2>/dev/null
}

# _sv_release_when_served: ends the hold as soon as the service answers, or has stopped.
_sv_release_when_served() {
  while _sv_is_holding && ! _sv_answers_here 50 && _sv_is_here >/dev/null; do sleep 0.05; done
  _sv_release
}
