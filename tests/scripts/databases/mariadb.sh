#!/bin/sh
# mariadb.sh HAWIZ PLAYBOOK DIR: three servers hand over, lose a primary and get it back.
#
# Only a real server tells what its log has, and whom it lets follow.
hawiz=$1 playbook=$2 dir=$3 shared_cases=${0%/*}/replicated.sh
. "${0%/*}/net.sh"
export HAWIZ_SECRET_REPL_PASSWORD='it"s: a \secret'"'"

sql() { mariadb "--defaults-file=$dir/$1/my.cnf" -NB -e "$2"; }
put() { timeout 2 mariadb "--defaults-file=$dir/client.cnf" -h "$vip" --connect-timeout=1 -e "insert into app.written values ($1)"; }
has() { [ "$(sql "$1" "select count(*) from app.written where n = $2")" = 1 ]; }
put_on() { sql "$1" "insert into app.written values ($2)"; }
diverge() { sql "$1" "stop slave"; put_on "$@"; }
make_foreign() {
  sql "$1" "stop slave; reset slave; drop database app; reset master; set global gtid_slave_pos = '';
    set server_id = 99; create database other; set global gtid_slave_pos = '0-99-1'"
}
lock_out() { printf '[client]\npassword = wrong\n' >"$dir/$1/conf.d/login.cnf"; }
let_in() { rm "$dir/$1/conf.d/login.cnf"; }
crash() { lose "$1"; }
reopen() { sql "$1" "set global read_only = 0; set global transaction read write"; }
renew() { typed clone/copy-the-primary-to-target "$1" run clone --on "$1" --yes; }

printf 'playbook = "mariadb"\n[inputs]\nvip = "%s"\n' "$vip" >"$dir/hawiz.toml"
mariadb_hosts
# c was configured by hand.
printf '%s\n' '[mysqld]' 'server_id = 3' log_bin 'log_basename = c' 'log_slave_updates = 1' 'gtid_strict_mode = 1' 'sync_binlog = 1' 'read_only = 1' \
  >"$dir/c/conf.d/hawiz.cnf"
start_mariadb

say "a server with databases becomes the primary, the others get a copy"
sql a "create user app@'%' identified by 'app'; grant all on app.* to app@'%'; create database app; create table app.written (n int primary key)"
# Its clients use the node's own address so far. b is a new installation.
refused 0 "a is skipped: it serves" setup all --yes --dryrun
if grep "b is skipped" "$dir/refused"; then exit 1; fi
for node in a b; do hz setup --on "$node" --yes; done
cp "$dir/a/login.cnf" "$dir/c/login.cnf"
hz activate --on a --yes
put 1000001
for node in b c; do renew "$node"; done

case_after_a_deactivation_an_administrator_cannot_write_until_a_rollback() {
  hz deactivate --on a --yes
  if sql a "insert into app.written values (1000009)"; then exit 1; fi
  refused 9 "rolled back" rollback "$(ls "$dir/state/runs" | grep deactivate)" --yes
}

case_the_primary_goes_on_if_the_next_one_stops_receiving() {
  late="mariadb --defaults-file=$dir/a/my.cnf -e 'insert into app.written values (999998)'"
  with_fault "sql 'stop slave io_thread'; $late; true" refused 6 "Clients can write on a again" failover --from a --to b --yes
  put 999999
  sql b "start slave io_thread"
}

case_a_transaction_of_a_standby_refuses_the_failover_before_the_stop() {
  sql c "set gtid_domain_id = 7; create database stray"
  with_fault false refused 4 "c has writes that b lacks" failover --from a --to b --yes
  put 999997
  sql c "stop slave"
  renew c
}

case_a_primary_under_the_global_read_lock_gives_no_service() {
  sql a "flush tables with read lock; do sleep(600)" 2>/dev/null &
  until blocker=$(sql a "select id from information_schema.processlist where state = 'User sleep'") && [ -n "$blocker" ]; do sleep 0.1; done
  put 999960 &
  until [ -n "$(sql a "select id from information_schema.processlist where user = 'app' and state like 'Waiting for%'")" ]; do sleep 0.1; done
  refused 4 "holds the global read lock. Wait for its end, or on a: KILL $blocker" status
  sql a "kill $blocker"
}

case_a_backup_on_the_target_is_ended_only_after_a_typed_answer() {
  row=999950
  for lock in "lock tables app.written read" "flush tables with read lock"; do
    begin_on a
    sql b "$lock; do sleep(600)" >/dev/null 2>&1 &
    until blocker=$(sql b "select id from information_schema.processlist where state = 'User sleep'") && [ -n "$blocker" ]; do sleep 0.1; done
    put $((row += 1))
    refused 4 "failover/readers" failover --to b --yes
    refused 0 "session $blocker of" failover --to b --dryrun
    typed failover/readers b failover --to b --yes
    has b "$row"
    primary=b
  done
}

case_a_failover_names_the_session_that_holds_a_lock_and_not_the_waiting_write() {
  begin_on a
  for lock in "backup stage start; backup stage block_commit" "lock tables app.written read" "begin; select * from app.written for update"; do
    sql a "$lock; do sleep(600)" >/dev/null 2>&1 &
    until blocker=$(sql a "select id from information_schema.processlist where state = 'User sleep'") && [ -n "$blocker" ]; do sleep 0.1; done
    put_on a 999961 &
    refused 4 "KILL $blocker " check failover --to b
    sql a "kill $blocker"
    wait $!
    sql a "delete from app.written where n = 999961"
  done
}

case_a_limit_that_is_higher_on_the_primary_is_named() {
  begin_on a
  sql c "set global slave_max_allowed_packet = 16384; stop slave; start slave"
  sql a "create table app.large (t longtext); insert into app.large values (repeat('x', 200000)); set binlog_format = row;
    update app.large set t = concat(t, 'y'); drop table app.large"
  await put 999962
  until [ "$(sql c "show status like 'slave_running'" | cut -f 2)" = OFF ]; do sleep 0.1; done
  refused 4 "on c: SET GLOBAL slave_max_allowed_packet = 1073741824; STOP SLAVE; START SLAVE" status
  sql c "SET GLOBAL slave_max_allowed_packet = 1073741824; STOP SLAVE; START SLAVE"
  await has c 999962
}

case_setup_gives_all_nodes_a_changed_password() {
  begin_on a
  first=$HAWIZ_SECRET_REPL_PASSWORD number=999963
  for word in rotated "$first"; do
    # b is refused at once, and c only at its next login.
    sql b "stop slave"
    sql a "set password for replicator@'$(address b)' = password('$(printf '%s\n' "$word" | sed "s/[\\\\']/&&/g")')"
    sql b "start slave"
    HAWIZ_SECRET_REPL_PASSWORD=$word
    hz setup all --yes
    sql c "stop slave; start slave"
    await put "$number"
    for node in b c; do await has "$node" "$number"; done
    number=$((number + 1))
  done
}

case_a_server_that_cannot_start_gets_a_copy_and_keeps_its_files() {
  begin_on a
  lose c
  await test ! -e "/proc/$(cat "$dir/c/pid")/cwd"
  echo damaged >"$dir/c/data/ibdata1"
  echo own >"$dir/c/data/server-key.pem"
  printf '[mysqld]\nno_such_option = 1\n' >"$dir/c/conf.d/typo.cnf"
  printf '[gates]\n"clone/copy-the-primary-to-target" = "c"\n' >"$dir/answers.toml"
  refused 4 "unknown variable 'no_such_option'" run clone --on c --yes --answers "$dir/answers.toml"
  # This one shows only at the start.
  printf '[mysqld]\ninit_file = /no/such/file\n' >"$dir/c/conf.d/typo.cnf"
  if renew c; then exit 1; fi
  grep -qx damaged "$dir/c/data/ibdata1"
  rm "$dir/c/conf.d/typo.cnf"
  hz resume --yes --answers "$dir/answers.toml"
  grep -qx damaged "$dir"/c/data.before-clone-*/ibdata1
  grep -qx own "$dir/c/data/server-key.pem"
  await put 999965
  await has c 999965

  say "its volume is replaced"
  lose c
  await test ! -e "/proc/$(cat "$dir/c/pid")/cwd"
  rm -r "$dir/c/data"
  renew c
  has c 999965
}

case_no_standby_is_activated_beside_a_crashed_primary_that_has_more() {
  begin_on a
  for node in b c; do sql "$node" "stop slave io_thread"; done
  put 999996
  lose a
  refused 4 "a has writes that b lacks" activate --on b --yes
  hz activate --on a --yes
  for node in b c; do sql "$node" "start slave io_thread"; await has "$node" 999996; done
}

case_one_override_accepts_the_loss_of_a_stopped_primary() {
  begin_on a
  for node in b c; do sql "$node" "stop slave io_thread"; done
  put 999940
  sql a shutdown
  await test ! -e "$dir/a/pid"
  refused 4 "a has writes that b lacks" failover --from a --to b --yes
  hz failover --from a --to b --yes --override data=test
  primary=b
  renew a
  for node in b c; do if has "$node" 999940; then fail "$node has the lost write"; fi; done
}

case_a_standby_whose_rows_differ_is_to_be_copied_at_once() {
  begin_on a
  sql c "set sql_log_bin = 0; insert into app.written values (999980)"
  await put 999980
  await has b 999980
  refused 4 "run clone --on c" status
  renew c
}

case_a_standby_that_has_skipped_the_numbers_of_a_reset_log_does_not_take_over() {
  begin_on a
  renew b
  await put 999971
  await has b 999971
  sql b "stop slave"
  last=$(sql a "select substring_index(@@gtid_binlog_pos, '-', -1)")
  sql a "do sleep(3); reset master; set global gtid_slave_pos = ''"
  seq -f "create or replace view app.v as select %g;" "$((last + 1))" | while read -r statement; do sql a "$statement"; done
  sql b "start slave"
  refused 4 "a has used its GTIDs a second time" failover --from a --to b --yes
  refused 4 "a has used its GTIDs a second time" status
  sql a "drop view app.v"
  for node in b c; do renew "$node"; done
  hz status
}

case_a_former_primary_with_skipped_transactions_does_not_rejoin() {
  begin_on a
  renew b
  await put 999851
  await has b 999851
  for node in b c; do sql "$node" "stop slave"; done
  last=$(sql a "select substring_index(@@gtid_binlog_pos, '-', -1)")
  sql a "do sleep(3); reset master; set global gtid_slave_pos = ''"
  put_on a 999852
  seq -f "create or replace view app.v as select %g;" "$last" | while read -r statement; do sql a "$statement"; done
  sql b "start slave"
  sql b "select master_gtid_wait('$(sql a "select @@gtid_binlog_pos")', 30)"
  lose a
  refused 4 "To keep them: hawiz activate --on a" failover --from a --to b --yes
  cut_off a
  hz failover --from a --to b --unplanned --attest a --yes || [ $? = 8 ]
  connect a
  if has b 999852; then fail "b has not skipped the transaction"; fi
  refused 4 "it may have transactions that b has skipped" run rejoin --on a --yes
  refused 4 "it may have transactions that b has skipped" status
  sql b "drop view app.v"
  for node in a c; do renew "$node"; done
  hz settle --yes
  hz status
  hz failover --from b --to a --yes
}

case_a_dead_primary_whose_log_was_reset_is_not_taken_for_the_older_node() {
  begin_on a
  await put 999981
  for node in b c; do await has "$node" 999981; sql "$node" "stop slave io_thread"; done
  sql a "do sleep(1); reset master; set global gtid_slave_pos = ''"
  put 999982
  lose a
  refused 4 "After RESET MASTER" failover --from a --to b --yes
  refused 4 "After RESET MASTER" activate --on b --yes
  hz activate --on a --yes
  for node in b c; do renew "$node"; has "$node" 999982; done
}

case_a_restored_primary_needs_a_copy_because_it_would_skip_its_own_writes() {
  begin_on a
  await put 999931
  sql a shutdown
  await test ! -e "$dir/a/pid"
  cp -a "$dir/a/data" "$dir/a/snapshot"
  hz activate --on a --yes
  await put 999932
  for node in b c; do await has "$node" 999932; done
  lose a
  rm -r "$dir/a/data"
  mv "$dir/a/snapshot" "$dir/a/data"
  hz activate --on b --yes || [ $? = 8 ]
  primary=b
  refused 4 "that it once wrote" run rejoin --on a --yes
  renew a
  has a 999932
  await put 999933
  # It would wait for the lost primary until its connection times out.
  sql c "stop slave; start slave"
  await has c 999933
  hz check failover --to a
}

case_the_relay_log_of_a_stopped_standby_counts_and_is_applied() {
  begin_on a
  await put 999983
  for node in b c; do await has "$node" 999983; done
  sql b "stop slave io_thread"
  sql c "stop slave sql_thread"
  put 999984
  sql a "flush logs; create table app.late (n int); drop table app.late"
  put 999985
  await has_received c "$(sql a "select @@gtid_binlog_pos")"
  lose c
  lose a
  cut_off a
  refused 4 "c has writes that" activate --on b --attest a --yes
  hz activate --on c --attest a --yes
  primary=c
  has c 999984
  has c 999985
  connect a
  for node in a b; do hz run rejoin --on "$node" --yes; done
}

has_received() { sql "$1" "show slave status" | grep -qF "$2"; }

case_a_copy_is_exact_while_clients_write_to_tables_without_transactions() {
  begin_on a
  sql a "create table app.plain (n int) engine = myisam; create table app.volatile (n int) engine = memory"
  while sql a "insert into app.plain values (1); insert into app.volatile values (1); do sleep(0.02)" && [ ! -e "$dir/copied" ]; do :; done &
  writer=$!
  renew c
  touch "$dir/copied"
  wait "$writer"
  all_have 999986
  for table in plain volatile; do [ "$(sql a "select count(*) from app.$table")" = "$(sql c "select count(*) from app.$table")" ]; done
  sql a "drop table app.plain, app.volatile"
}

case_a_long_write_refuses_the_failover_before_the_stop() {
  sql a "insert into app.written select 999990 + sleep(600)" 2>/dev/null &
  until writer=$(sql a "select id from information_schema.processlist where state = 'User sleep'") && [ -n "$writer" ]; do sleep 0.1; done
  refused 4 "KILL $writer" failover --from a --to b --yes
  sql a "kill $writer"
}

case_a_replica_without_read_only_takes_over_only_from_a_dead_primary() {
  all_have 999991
  sql b "set global read_only = 0"
  refused 4 "active" failover --from a --to b --yes
  crash a
  refused 4 "but lacks read_only" status
  refused 4 "b" failover --from a --to c --yes
  hz failover --yes
  primary=b
  [ -z "$(sql b "show slave status")" ]
  hz run rejoin --on a --yes
  begin_on a
  all_have 999992
}

case_a_planned_failover_loses_no_acknowledged_write() {
  while_writing hz failover --from a --to b --yes
  primary=b
  hz status
  sql b "select n from app.written" | nothing_is_lost
}

case_a_standby_that_lags_replaces_a_lost_primary() {
  begin_on b
  say "c loses its network, then b; what only b has is lost with its power"
  cut_off c
  # a receives the next row, but cannot apply it.
  sql a "lock table app.written read; do sleep(600)" 2>/dev/null &
  until blocker=$(sql a "select id from information_schema.processlist where state = 'User sleep'") && [ -n "$blocker" ]; do sleep 0.1; done
  put 1000002
  ip link set to-b down
  sql b "insert into app.written values (1000003)"
  lose b
  connect c
  cut_off b

  say "a lags: it does not get the address, and hawiz stops waiting when the replication stops"
  : >"$dir/refused"
  { until grep -q "change: Let a apply" "$dir/refused"; do [ -e "$dir/refused" ] || exit; sleep 0.1; done
    sql a "kill $(sql a "select id from information_schema.processlist where command = 'Slave_SQL'")"; } &
  refused 6 "it does not apply what it has received" failover --from b --to a --unplanned --attest b --yes
  [ -z "$(in_net a ip -o addr show to "$vip")" ]
  sql a "kill $blocker" || : hawiz has ended it
  sql a "start slave sql_thread"

  say "the promotion fails: a has the address, but takes no writes until the run is resumed"
  mkdir "$dir/a/conf.d/hawiz.cnf.hawiz-new"
  refused 6 "Promote a" resume --attest b --yes
  [ -n "$(in_net a ip -o addr show to "$vip")" ]
  if put 1000008; then exit 1; fi
  rmdir "$dir/a/conf.d/hawiz.cnf.hawiz-new"
  hz resume --attest b --yes
  put 1000004
  [ "$(sql a "select group_concat(n) from app.written where n > 1000000")" = "1000001,1000002,1000004" ]
}

play
