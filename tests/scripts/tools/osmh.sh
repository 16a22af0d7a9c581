#!/bin/sh
# The playbook `osmh` with an HAProxy that its owner has configured. Each station has a network of its own, and answers with its name.
# lib.sh sets `dir`. It is an older file, which ShellCheck does not get.
# shellcheck disable=SC1091,SC2154
. "${0%/*}/lib.sh"
rm hawiz.toml
mkdir bin conf.d mirror keep
export PATH="$dir/bin:$PATH" NO_PROXY='*'
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=lb -keyout key.pem -out cert.pem 2>/dev/null
cat >station.py <<'END'
import http.server, ssl, sys, threading
class Name(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(200); self.end_headers(); self.wfile.write(sys.argv[1].encode() + b"\n")
http.server.HTTPServer.server_bind = http.server.socketserver.TCPServer.server_bind
for port in 16080, 17080, 17443:
    server = http.server.ThreadingHTTPServer(("", port), Name)
    if port == 17443:
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER); tls.load_cert_chain("cert.pem", "key.pem")
        server.socket = tls.wrap_socket(server.socket, server_side=True, do_handshake_on_connect=False)
    threading.Thread(target=server.serve_forever).start()
END
station() { # NAME NUMBER: it has the address 10.9.NUMBER.2
  unshare --net python3 station.py "$1" 2>/dev/null &
  printf '#!/bin/sh\nexec nsenter -t %s -n "$@"\n' $! >"bin/on-$1"
  chmod +x "bin/on-$1"
  await grep -q 4423 "/proc/$!/net/tcp"
  ip link add "$1" type veth peer name eth0 netns $!
  ip addr add "10.9.$2.1/24" dev "$1" && ip link set "$1" up
  "on-$1" sh -c "ip link set lo up; ip addr add 10.9.$2.2/24 dev eth0; ip link set eth0 up"
}
station sta 1
station stb 2
cat >bin/systemctl <<END
#!/bin/sh
case \$1 in
  show) printf '%s\n' LoadState=loaded ActiveState=active UnitFileState=enabled ;;
  is-enabled) echo enabled ;;
  reload | try-reload-or-restart) kill -USR2 "\$(cat '$dir/pid')" ;;
  *) exit 1 ;;
esac
END
chmod +x bin/systemctl
printf '[manual]\n"reconfigure/change-the-stations/edit" = "done"\n' >answers.toml

socket="stats socket $dir/admin mode 600 level admin"
start() { # LINE...: HAProxy runs with these lines and with `conf.d`, as on Oracle Linux
  printf '%s\n' global "$socket" 'maxconn 50' defaults 'timeout connect 2s' 'timeout client 1m' 'timeout server 1m' "$@" >haproxy.cfg
  haproxy -W -D -p "$dir/pid" -f "$dir/haproxy.cfg" -f "$dir/conf.d"
  cp haproxy.cfg original
}
servers() { printf 'server %s 10.9.1.2:%s check\nserver %s 10.9.2.2:%s check\n' "${2-station1}" "$1" "${3-station2}" "$1"; }
section() { printf 'listen osmh_%s\nbind *:%s\n' "$1" "$1"; servers "$@"; }
usual() { section 16080; section 17080; section 17443; }
init() {
  hz 0 init osmh --node 'sta=on-sta sh' --node 'stb=on-stb sh' --node 'lb:lb=env sh' --set lb_kind=haproxy --set lb_host=127.0.0.1 \
    --set shared_mirror=false --set "mirror_path=$dir/mirror" --set "lb_keep=$dir/keep" "$@"
}
forget_names() { sed -i '/^[a-z]*_backends\{0,1\} /d' hawiz.toml; }
reconfigure() { hz "$1" run reconfigure --yes --answers answers.toml; }
has_listeners() { [ "$(ss -Hltn 'sport = :17080' | grep -c .)" = "$1" ]; }
answering() { for _ in 1 2 3 4; do curl -sm 5 "http://127.0.0.1:$1/"; done | sort -u | paste -s -d ' ' -; }
# A server that has just returned may get several requests in a row.
both_answer() { [ "$(answering "$1")" = 'sta stb' ]; }
drains() { # PORT...: sta leaves them, and returns
  hz 0 deactivate --on sta --yes
  for port; do is "$(answering "$port")" stb; done
  cp said drained
  hz 0 activate --on sta --yes
  for port; do await both_answer "$port"; done
  cp drained said
}

case_listen_sections_are_adopted_and_stay_as_they_are() {
  start "$(usual)"
  init
  hz 0 status
  hz 0 status --set lb_config=/dev/null
  reconfigure 0
  cmp haproxy.cfg original
  drains 16080 17080
  says 'would put sta back into rotation'
}

case_names_may_differ_by_backend_and_several_files_may_have_them() {
  { section 16080 s1 s2; section 17443 tls1 tls2; } >conf.d/stations.cfg
  start 'frontend web' 'mode http' 'bind :17080' 'bind :8080' 'use_backend repo if { dst_port 8080 }' 'default_backend pages' \
    'backend pages' 'mode http' "$(servers 17080 s2 s1)" \
    'backend repo' 'mode http' 'server a 10.9.1.2:17080 track pages/s2' 'server b 10.9.2.2:17080 track pages/s1' \
    'backend unused' "$(servers 17080)" 'listen ssh' 'bind :2222' 'server sta 10.9.1.2:22' 'server stb 10.9.2.2:22'
  init
  hz 0 run preflight
  drains 16080 17080 8080
}

case_a_station_returns_if_earlier_backends_track_a_later_one() {
  start 'listen proxy' 'bind :16080' 'server sta 10.9.1.2:16080 track mirror/sta' 'server stb 10.9.2.2:16080 track mirror/stb' \
    'listen mirror' 'bind :17080' "$(servers 17080 sta stb)" \
    'listen tls' 'bind :17443' 'server sta 10.9.1.2:17443 track proxy/sta' 'server stb 10.9.2.2:17443 track proxy/stb'
  init
  hz 0 deactivate --on sta --dryrun
  says 'a reload or restart of HAProxy would put sta back'
  hz 0 deactivate --on sta --yes
  hz 4 status
  says 'out for maintenance'
  hz 0 activate --on sta --yes
  drains 16080 17080
}

case_one_section_may_have_all_ports_and_a_backup_server() {
  start 'listen osmh' 'bind 127.0.0.1:16080,127.0.0.1:17080' 'bind 127.0.0.1:17443' 'server a 10.9.1.2 check port 16080' \
    'server b 10.9.2.2 check port 16080 backup' 'listen other' 'bind :8081' 'server a 10.9.1.2' 'server b 10.9.2.2'
  init
  hz 0 deactivate --on sta --yes
  is "$(answering 17080)" stb
  hz 4 deactivate --on stb --yes
}

case_host_names_are_resolved_without_a_socket() {
  cat >bin/getent <<'END'
#!/bin/sh
case $2 in sta.example) echo 10.9.1.2 STREAM ;; stb.example) echo 10.9.2.2 STREAM ;; *) exit 2 ;; esac
END
  chmod +x bin/getent
  socket=''
  start 'defaults' 'default-server init-addr none' "$(usual | sed 's/10.9.1.2/sta.example/; s/10.9.2.2/stb.example/')"
  init --set "lb_socket=$dir/admin"
  says "stats socket $dir/admin mode 660 level admin"
  grep 'lb_server = "station2", ip = "10.9.2.2"' hawiz.toml
  grep '^https_backend *= "osmh_17443"' hawiz.toml
}

case_a_socket_without_the_admin_level_is_named_and_refused() {
  socket="stats socket $dir/stats"
  start "$(usual)"
  init
  says "stats socket $dir/stats mode 660 level admin"
  hz 4 deactivate --on sta --yes
  says 'level admin'
}

case_no_port_gets_a_second_listener() {
  usual >conf.d/stations.cfg
  start
  init
  forget_names
  reconfigure 4
  says 'the section osmh_16080 of HAProxy already listens on port 16080'
  cmp haproxy.cfg original
  hz 4 status
  says 'proxy_backend'
}

case_nor_does_the_port_of_another_program() {
  start 'listen stats' 'bind :8404'
  python3 -c 'import socket, time
held = socket.create_server(("127.0.0.1", 17080), reuse_port=True); time.sleep(3600)' &
  await listens :17080
  init
  reconfigure 4
  says "(PID $!) already listens on port 17080"
}

case_only_the_missing_backend_is_written() {
  section 17080 >conf.d/mirror.cfg
  start "$(section 17443)"
  init
  reconfigure 0
  is "$(ss -Hltn | awk '{ print $4 }' | sort | paste -s -d ' ' -)" '0.0.0.0:16080 0.0.0.0:17080 0.0.0.0:17443'
  drains 16080 17080
}

case_a_backend_that_the_site_file_lacks_refuses_the_drain() {
  start "$(usual)" 'listen plain' 'bind :8080' 'server b 10.9.2.2:17080' 'server a 10.9.1.2:17080 backup'
  init --set more_backends=
  hz 4 deactivate --on sta --yes
  says 'plain/a'
  await both_answer 17080
  hz 8 deactivate --on sta --yes --override 'deactivate/will-anybody-be-left-to-serve/no-other-route=known' \
    --override 'deactivate/take-target-out/no-route=known'
}

case_a_backend_with_another_address_of_the_station_refuses_the_drain() {
  on-sta ip addr add 10.9.1.3/24 dev eth0
  start "$(usual)" 'listen plain' 'bind :8080' 'server b 10.9.2.2:17080' 'server second 10.9.1.3:17080'
  init --set more_backends=
  hz 4 deactivate --on sta --yes
  says 'plain/second'
  on-sta ip addr del 10.9.1.3/24 dev eth0
}

case_the_second_listeners_of_an_earlier_release_are_removed() {
  start 'listen stats' 'bind :8404'
  init
  reconfigure 0
  usual >conf.d/stations.cfg
  systemctl reload haproxy
  await has_listeners 2
  hz 4 deactivate --on sta --yes
  says 'osmh_17080/station1'
  rm hawiz.toml
  init
  reconfigure 0
  await has_listeners 1
  drains 17080
}

case_a_station_without_its_mirror_is_to_be_drained() {
  start "$(usual)"
  init
  sed -i "s|\"on-stb\", \"sh\"|\"on-stb\", \"unshare\", \"-m\", \"sh\", \"-c\", \"mount -t tmpfs -o ro none $dir/mirror; exec sh\"|" hawiz.toml
  hz 4 status
  says 'hawiz deactivate --on stb'
  hz 0 deactivate --on stb --yes
  is "$(answering 17080)" sta
}

play
