# shellcheck disable=SC3043 # All shells of the nodes know `local`.
# Confines the rules that `setup` has added to pg_hba.conf to the present nodes.
#
# `setup` puts its rules before the first one for other hosts, and writes them in one form. So they are the first ones, as far as they
# have that form. It never adds one for `replication` without one for `postgres`. A rule for both may also stand at the end.

# _pg_own_rules FILE: prints them.
_pg_own_rules() {
  awk -v "user=$repl_user" '
    $0 == "host postgres,replication " user " samenet scram-sha-256" { print; next }
    !is_past && /^[ \t]*(host|include)/ {
      is_past = $0 !~ /^host[a-z]* (postgres|replication|postgres,replication) [^ ]+ (samenet|[0-9a-f.:]+\/(32|128)) [a-z]/ ||
        $3 != user && $3 != "\"" user "\""
      if (is_past) next
      rule[++n] = $0; place[n] = $4
      if ($2 ~ /^postgres/) is_own[$4]
    }
    END { for (i = 1; i <= n; i++) if (place[i] in is_own) print rule[i] }' "$1"
}

# _pg_repl_clients: prints the addresses from which repl_user is connected, with commas.
_pg_repl_clients() {
  _pg_up >/dev/null || { echo -; return; }
  sql "select coalesce(string_agg(distinct host(client_addr), ','), '-') from pg_stat_activity where usename = $(_pg_text "$repl_user")"
}

# _pg_wide_rules: prints the own rules for a whole network, and those for an address that neither belongs to a node nor is connected.
_pg_wide_rules() {
  [ -e "$hba" ] && _node_knows_all "$all_pg_sources" || return 0
  _pg_own_rules "$hba" | used=$(_node_site_addresses "$all_pg_sources
$all_pg_repl_clients") awk 'BEGIN { for (n = split(ENVIRON["used"], list, "\n"); n; n--) is_used[list[n]] }
    { address = $4; sub(/\/.*/, "", address) } !(address in is_used)'
}

# _pg_locked_out: prints the clients that only a rule for a whole network may admit, or `none`.
_pg_locked_out() {
  local strangers=
  case $(_pg_wide_rules) in *" samenet "*) strangers=$(_node_strangers "$all_pg_repl_clients" "$all_pg_sources") ;; esac
  echo "${strangers:-none}"
}

# _pg_narrow_rules: removes those rules. One for a network becomes one for each node, in the same write.
_pg_narrow_rules() {
  local text
  text=$(wide=$(_pg_wide_rules) nodes=$(_node_site_addresses "$all_pg_sources") awk '
    BEGIN { for (n = split(ENVIRON["wide"], list, "\n"); n; n--) is_wide[list[n]]; n = split(ENVIRON["nodes"], address, "\n") }
    !NF || !($0 in is_wide) { print; next }
    $4 == "samenet" { for (i = 1; i <= n; i++) { $4 = address[i] (address[i] ~ /:/ ? "/128" : "/32"); print } }' "$hba") || return
  _pg_replace "$hba" "$text"
}
