#!/bin/sh
# mariadb-adopted.sh HAWIZ PLAYBOOK DIR: hawiz takes over a pair that was built by MariaDB's manual.
#
# The standby has no log, no read_only and no GTID, and its connection has a name. The server calls itself mysqld, and its client warns. The
# application is an administrator, and root has events.
hawiz=$1 playbook=$2 dir=$3
. "${0%/*}/net.sh"
export HAWIZ_SECRET_REPL_PASSWORD=repl

sql() { mariadb "--defaults-file=$dir/$1/my.cnf" -NB -e "$2" 2>>"$dir/log"; }
is() { [ "$(sql "$1" "$2")" = "$3" ] || { echo "on $1, \`$2\` is not $3: $(sql "$1" "$2")"; return 1; }; }
link() { mariadb "--defaults-file=$dir/$1/my.cnf" -E -e "show all slaves status" 2>/dev/null | sed -n "s/^ *$2: //p"; }
app() { timeout 2 mariadb --no-defaults -uapp -papp -h "$vip" --connect-timeout=1 -e "$1"; }
put() { app "start transaction read write; insert into app.written values ($1); commit"; }
has_all() { is "$1" "select master_gtid_wait('$(sql "$2" "select @@gtid_binlog_pos")', 30)" 0; }

printf 'playbook = "mariadb"\n[inputs]\nvip = "%s"\nrepl_user = "repl"\n' "$vip" >"$dir/hawiz.toml"
networks 'defaults = "DIR/my.cnf", settings = "DIR/conf.d/hawiz.cnf", login = "DIR/login.cnf"'
sed -i '/^\[nodes.c\]/,$d' "$dir/hawiz.toml"
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -subj /CN=db -keyout "$dir/key" -out "$dir/crt" 2>/dev/null
ln -s "$(command -v mariadbd)" "$dir/mysqld"
for node in a b; do
  mkdir "$dir/$node/conf.d"
  printf '%s\n' '[client]' 'user = root' "socket = $dir/$node/s" '[mysql]' 'default-char = utf8mb4' '[mysqld]' "datadir = $dir/$node/data" "tmpdir = $dir/$node" \
    "socket = $dir/$node/s" "pid_file = $dir/$node/pid" "log_error = $dir/$node/log" 'innodb_log_file_size = 8M' 'innodb_buffer_pool_size = 16M' \
    skip_name_resolve "ssl_cert = $dir/crt" "ssl_key = $dir/key" 'rpl_semi_sync_slave_enabled = 1' "!includedir $dir/$node/conf.d" >"$dir/$node/my.cnf"
done
mariadb-install-db "--defaults-file=$dir/a/my.cnf" --skip-test-db --auth-root-authentication-method=normal >/dev/null 2>&1
cp -a "$dir/a/data" "$dir/b/data"
printf '%s\n' '[mysqld]' 'server_id = 1' 'log_bin = bin' log_slave_updates 'event_scheduler = ON' >"$dir/a/conf.d/60-site.cnf"
printf '%s\n' '[mysqld]' 'server_id = 2' >"$dir/b/conf.d/60-site.cnf"
for node in a b; do in_net "$node" setsid "$dir/mysqld" "--defaults-file=$dir/$node/my.cnf" </dev/null >/dev/null 2>&1 & done
for node in a b; do until sql "$node" "select 1" >/dev/null; do sleep 0.1; done; done
sql a "create user repl@'10.99.%' identified by 'repl' require ssl; grant replication slave on *.* to repl@'10.99.%';
  create user app identified by 'app'; grant all on *.* to app; create database app; create table app.written (n int primary key);
  create table app.account (cents int); insert into app.account values (0); create table app.tick (id int);
  create event app.\`tick's\` on schedule every 1 second do insert into app.tick values (@@server_id);
  create definer = app event app.never on schedule every 1 second disable do delete from app.written;
  set gtid_domain_id = 1; update app.account set cents = cents + 100"
sql b "change master 'main' to master_host = '$(address a)', master_user = 'repl', master_password = 'repl', master_ssl = 1,
  master_log_file = 'bin.000001', master_log_pos = 4; start all slaves; set global max_connections = 77"
has_all b a

case_a_standby_that_waits_to_connect_again_is_a_standby() {
  sql a shutdown
  until [ "$(link b Slave_IO_Running)" = Connecting ] && [ ! -e "$dir/a/pid" ]; do sleep 0.1; done
  in_net a setsid "$dir/mysqld" "--defaults-file=$dir/a/my.cnf" </dev/null >/dev/null 2>&1 &
  until sql a "select 1" >/dev/null; do sleep 0.1; done
  hz check setup --on b
  sql b "stop all slaves; start all slaves"
  has_all b a
}

adopt() {
  sql a "set global rpl_semi_sync_master_timeout = 86400000, global rpl_semi_sync_master_enabled = 1"
  first=$(cat "$dir/a/pid")
  (HAWIZ_SECRET_REPL_PASSWORD=typo && refused 4 "with another password" setup --on a --yes)
  sql a "create table app.session engine = memory select 1 n"
  has_all b a
  refused 4 "would empty these MEMORY tables" setup --on b --yes
  sql a "drop table app.session"
  has_all b a
  refused 0 "lacks privileges for a copy" setup --on a --yes --set grant_rights=false
  hz setup --on b --yes
  hz activate --on a --yes
  while_writing hz run rejoin --on b --yes
  has_all b a
  [ "$(cat "$dir/a/pid") $(link b Connection_name) $(link b Master_Host) $(link b Using_Gtid)" = "$first main $vip Slave_Pos" ]
  is b "select concat_ws(' ', cents, @@max_connections) from app.account" "100 77"
}

case_the_take_over_restarts_only_the_node_that_needs_it_and_applies_nothing_twice() {
  once adopt
}

case_a_user_who_cannot_read_the_data_gets_a_copy_only_after_setup() {
  once adopt
  printf '[gates]\n"clone/copy-the-primary-to-target" = "b"\n' >"$dir/answers.toml"
  refused 4 "lacks privileges for a copy" run clone --on b --yes --answers "$dir/answers.toml"
  hz setup --on a --yes
  hz run clone --on b --dryrun
}

case_a_client_that_is_not_connected_now_counts_by_its_account() {
  once adopt
  sql a "set sql_log_bin = 0; create user former; grant replication slave on *.* to former; create user cron@localhost"
  hz status
  sql a "set sql_log_bin = 0; create user kiosk; grant select, insert on app.* to kiosk"
  refused 4 "login of kiosk" status
  sql b "set sql_log_bin = 0; create user kiosk; grant select on app.* to kiosk"
  refused 4 "privileges of kiosk" status
  refused 4 "privileges of kiosk" failover --to b --yes
  sql b "set sql_log_bin = 0; grant insert on app.* to kiosk; set global sql_mode = 'ANSI'"
  refused 4 "setting sql_mode" status
  sql b "set global sql_mode = default"
  hz status
  sql a "drop user kiosk; set sql_log_bin = 0; drop user former, cron@localhost"
}

case_what_positions_do_not_show_refuses_the_failover() {
  once adopt
  sql b "set sql_log_bin = 0; rename table app.account to app.hidden"
  refused 4 "table app.account" failover --to b --yes
  sql b "set sql_log_bin = 0; rename table app.hidden to app.account; alter table app.account add note text; alter user app account lock"
  printf '%s\n' '[mysqld]' 'max_conections = 9' >"$dir/b/conf.d/70-typo.cnf"
  refused 4 "\`login of app\` differs" check failover --to b --strict
  rm "$dir/b/conf.d/70-typo.cnf"
  [ "$(grep -o 'next start of .' "$dir/refused" | sort -u)" = "next start of b" ]
  grep "not ready: .columns of app.account" "$dir/refused"
  sql b "set sql_log_bin = 0; alter table app.account drop note; alter user app account unlock; stop all slaves; set global replicate_ignore_db = 'x'"
  refused 4 "replication filter" failover --to b --yes
  sql b "set global replicate_ignore_db = ''; change master 'main' to master_delay = 1; start all slaves"
}

case_a_standby_that_had_a_filter_is_not_ready_until_it_is_cloned() {
  once adopt
  filter() { sql b "stop all slaves; set global replicate_ignore_db = '$1'; start all slaves"; }
  filter x
  refused 4 "filter, so a standby lacks data" status
  filter ''
  refused 4 "run clone --on b" status
  refused 4 "former filter of b" check failover --to b
  refused 4 "former filter of b" failover --to b --yes
  hz setup --on a --yes
  printf '[gates]\n"clone/copy-the-primary-to-target" = "b"\n' >"$dir/answers.toml"
  hz run clone --on b --yes --answers "$dir/answers.toml"
  hz status
}

case_a_filter_that_came_and_went_between_two_checks_is_found() {
  once adopt
  sql b "stop all slaves; set global replicate_ignore_db = 'x'; set global replicate_ignore_db = ''; start all slaves"
  sql b "set global long_query_time = 7"
  refused 4 "former filter of b" status
  refused 4 "former filter of b" failover --to b --yes
  hz setup --on a --yes
  printf '[gates]\n"clone/copy-the-primary-to-target" = "b"\n' >"$dir/answers.toml"
  hz run clone --on b --yes --answers "$dir/answers.toml"
  hz status
  [ "$(sql b "select @@global.long_query_time = 7")" = 1 ]
}

case_tables_that_are_on_their_way_hide_no_missing_one() {
  once adopt
  sql b "stop all slaves; change master 'main' to master_delay = 1; start all slaves"
  (n=0
    while [ ! -e "$dir/enough" ]; do
      n=$((n + 1))
      sql a "create table app.job$n (n int); drop table if exists app.job$((n - 3)); do sleep(0.3)"
    done) &
  churn=$!
  for _ in 1 2 3; do hz check failover --to b; done
  sql b "set sql_log_bin = 0; rename table app.account to app.hidden"
  # A change in its part hides it from one check in about twenty.
  is_found() { hz check failover --to b 2>&1 | grep -q "table app.account"; }
  await is_found
  sql b "set sql_log_bin = 0; rename table app.hidden to app.account"
  : >"$dir/enough"
  wait "$churn"
}

case_less_durability_is_a_warning() {
  once adopt
  sql b "set global innodb_flush_log_at_trx_commit = 2"
  refused 0 "warning: \`setting innodb_flush_log_at_trx_commit\` differs" check failover --to b
  sql b "set global innodb_flush_log_at_trx_commit = 1"
}

case_an_administrator_loses_no_write_and_events_tls_and_semi_synchronous_commits_move() {
  once adopt
  sql a "delete from app.written"
  : >"$dir/acknowledged"
  while_writing hz failover --to b --yes
  primary=b
  sql b "select n from app.written" | nothing_is_lost
  is b "select group_concat(name, ' ', definer, ' ', status = 'ENABLED' order by name) from mysql.event" "never app@% 0,tick's root@localhost 1"
  is b "select concat_ws(' ', @@rpl_semi_sync_master_enabled, @@rpl_semi_sync_master_timeout, @@event_scheduler)" "ON 86400000 ON"
  until is b "select count(*) > 0 from app.tick where id = 2" 1; do sleep 0.2; done
  has_all a b
  [ "$(link a Master_SSL_Allowed)" = Yes ]
}

begin_on_b() {
  once adopt
  begin_on b
  sql b "grant select, show view, trigger, event, reload, binlog monitor on *.* to repl@'10.99.%'"
}

case_semi_synchronous_commits_that_are_configured_and_off_are_restored() {
  once begin_on_b
  sql b "set global rpl_semi_sync_master_enabled = 0"
  refused 4 "is configured, but suspended on b" status
  hz run restore-sync --on b --yes
  is b "select @@rpl_semi_sync_master_enabled + 0" 1
  hz status
}

case_a_standby_that_has_stopped_is_no_standby() {
  once begin_on_b
  sql a "stop all slaves"
  refused 4 "not a standby replication stopped" status
  sql a "start all slaves"
}

case_a_copy_that_would_round_a_value_is_refused() {
  once begin_on_b
  sql b "create table app.\`me\\ter\` (\`va'l\` float); insert into app.\`me\\ter\` values (0.1), (1234567);
  create view app.v as select * from app.\`me\\ter\`"
  printf '[gates]\n"clone/copy-the-primary-to-target" = "a"\n' >"$dir/answers.toml"
  refused 4 "round FLOAT values" run clone --on a --yes --answers "$dir/answers.toml"
  sql b "create table app.gone (n int); create view app.broken as select * from app.gone; drop table app.gone"
  refused 4 "the primary cannot be copied" run clone --on a --yes --answers "$dir/answers.toml"
  sql b "drop view app.broken"
  sql b "delete from app.\`me\\ter\` where \`va'l\` > 1"
}

case_a_copy_keeps_the_former_data_aside() {
  once begin_on_b
  mkdir "$dir/b/data/lost+found"
  sql a "set sql_log_bin = 0; create database \`on\`\`ly\`; create table \`on\`\`ly\`.t select 'only here' x"
  typed clone/copy-the-primary-to-target a run clone --on a --yes
  gzip -dc "$dir"/a/data.before-clone-*.sql.gz | grep -q 'only here'
  has_all a b
  is a "select sum(n) from app.written" "$(sql b "select sum(n) from app.written")"
}

case_a_dead_server_on_a_host_that_is_up_is_replaced() {
  once begin_on_b
  sql a "lock tables app.account read; do sleep(600)" &
  sql a "begin; select count(*) from app.written lock in share mode; do sleep(600)" &
  await is a "select count(*) from information_schema.processlist where state = 'User sleep'" 2
  sql b "update app.account set cents = 7; insert into app.written values (1000000)"
  await is a "select count(*) from information_schema.processlist where state = 'Waiting for table metadata lock'" 1
  kill -9 "$(cat "$dir/b/pid")"
  while sql b "do 0"; do sleep 0.1; done
  refused 0 "a has not received is lost. The data on a is at most" failover --to a --yes
  grep "ended session" "$dir/refused"
  is a "select cents from app.account" 7
  grep -qF "do not run on a" "$dir/refused"
  ip neigh flush dev br0
  put 1000001
}

play
