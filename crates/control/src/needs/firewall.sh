# shellcheck shell=sh
# Whom the rules of this node admit. A connection from another node cannot show that: the rules may admit only the nodes.

# admitted PORT ADDRESS: judges a new TCP connection to the service. It prints `only SOURCE...` for each input chain that stops all other
# clients, `unknown` for one that it does not understand, and at last `read`.
admitted() {
  PATH=$PATH:/usr/sbin:/sbin family=ip rules='' saved=''
  case $2 in *:*) family=ip6 ;; esac
  if command -v nft >/dev/null; then rules=$(nft -s -t list ruleset 2>/dev/null) || return 0; fi
  if command -v "${family}tables-save" >/dev/null; then saved=$("${family}tables-save" 2>/dev/null) || return 0; fi
  # The table of iptables replaces the view that nft may have of it.
  { printf '%s\n' "$rules"; printf '%s\n' "$saved" | as_nft "$family"; } | judge_rules "$1" "$2" "$family"
}

# as_nft FAMILY: translates the table `filter` of iptables-save. Options that it does not know stay as they are.
as_nft() {
  awk -v "family=$1" '
    BEGIN {
      name["-s"] = family " saddr"; name["-d"] = family " daddr"; name["-i"] = "iif"; name["-p"] = "l4proto"; name["-g"] = "goto"
      name["--dport"] = name["--dports"] = "th dport"; name["--state"] = name["--ctstate"] = "ct state"; name["--dst-type"] = "fib daddr type"
    }
    /^\*/ { table = $1 }
    table != "*filter" { next }
    /^:/ { chain = substr($1, 2); text[chain] = chain == "INPUT" ? "type filter hook input policy " tolower($2) ";" : "" }
    $1 == "-A" {
      gsub(/"[^"]*"/, "text"); rule = ""
      for (i = 3; i <= NF; i++) {
        negation = ""
        if ($i == "!") { negation = "!= "; i++ }
        option = $i; value = $(++i)
        if (option == "--comment" || option == "-m" && value ~ /^(tcp|multiport|state|conntrack|comment|addrtype)$/) continue
        if (option == "-j") { rule = rule " " (value in text ? "jump " value : tolower(value)); break }
        if (option ~ /^--dport/) gsub(/:/, "-", value)
        if (option in name) rule = rule " " name[option] " " negation (option ~ /^--/ ? tolower(value) : value)
        else { rule = rule " " option; i-- }
      }
      text[$2] = text[$2] "\n" rule
    }
    END { print "table " family " filter {"; for (chain in text) print "chain " chain " {\n" text[chain] "\n}" }'
}

# judge_rules PORT ADDRESS FAMILY: reads rules as nft lists them. Bans of single sources are left out, because they come and go.
judge_rules() {
  awk -v "port=$1" -v "address=$2" -v "family=$3" '
    function has(list, item) { return index("," list ",", "," item ",") > 0 }
    # 1, 0, or -1 if it is not known.
    function holds(key, value,   n, items, ends) {
      if (value ~ /^@/) return -1
      if (key ~ /^iif/) return value == "lo" ? 0 : -1
      if (key == "state") return value ~ /^[a-z,]+$/ && value != "vmap" ? has(value, "new") : -1
      if (key == "status") return value == "dnat" ? 0 : -1
      if (key == "fib-type") return has(value, "local")
      if (key == "nfproto") return has(value, family == "ip" ? "ipv4" : "ipv6")
      if (key == "daddr") { sub(/\/(32|128)$/, "", value); return address == "" || value ~ /[-\/]|^[.v]/ ? -1 : has(value, address) }
      if (key != "dport") return value ~ /^(vmap|[.])$/ ? -1 : has(value, "tcp") || has(value, 6)
      if (value !~ /^[-0-9,]+$/) return -1
      for (n = split(value, items, ","); n; n--) {
        if (split(items[n], ends, "-") == 1) ends[2] = ends[1]
        if (port >= ends[1] + 0 && port <= ends[2] + 0) return 1
      }
      return 0
    }
    # Whether the rule may apply. Sets verdict, next_chain, sources, spared and is_vague.
    function parse(rule,   n, w, i, key, is_negated, answer) {
      verdict = sources = spared = ""; is_vague = 0
      n = split(rule, w, " ")
      for (i = 1; i <= n; i++) {
        key = w[i]
        if (key ~ /^(accept|drop|reject|return|jump|goto)$/) { verdict = key; next_chain = w[i + 1]; return 1 }
        if (key ~ /^(udp|icmp|icmpv6|sctp|ip|ip6)$/ && key != family) return 0
        if (key ~ /^(ip|ip6|tcp|th|meta|ct|counter|log)$/) continue
        if (key !~ /^(iif|iifname|state|status|fib-type|nfproto|[sd]addr|dport|l4proto|protocol|nexthdr)$/) { is_vague = 1; continue }
        is_negated = w[i + 1] == "!="; i += 1 + is_negated
        if (key == "saddr" && w[i] ~ /^[0-9a-f:][0-9a-f.:\/,]+$/) { if (is_negated) spared = w[i]; else sources = w[i]; continue }
        answer = key == "saddr" ? -1 : holds(key, w[i])
        if (answer < 0) is_vague = 1; else if (answer == is_negated) return 0
      }
      verdict = "accept"; is_vague = 1
      return rule ~ /vmap|queue|xt target/
    }
    # The verdict for all clients that no rule names, or "". `scope` has the sources that get here, or `?`.
    function walk(table, chain, scope,   i, who, how, result) {
      for (i = 1; i <= count[table, chain]; i++) {
        if (!parse(rules[table, chain, i])) continue
        how = verdict
        who = is_vague || scope == "?" || spared != "" && how !~ /drop|reject/ ? "?" : sources != "" ? sources : scope
        if (how ~ /drop|reject/) {
          if (who == "") { allowed = allowed " " spared; return "drop" }
        } else if (how ~ /jump|goto/) {
          result = walk(table, next_chain, who)
          if (who == "" && (result != "" || how == "goto")) return result
        } else if (how == "return" && who == scope && !is_vague) return ""
        else if (who == "") return "accept"
        else allowed = allowed " " who
      }
      return ""
    }
    $1 == "table" { table = $2 == family || $2 == "inet" ? $2 " " $3 : ""; next }
    $1 == "flags" && /dormant/ { table = "" }
    $1 == "chain" { chain = $2; count[table, chain] = 0; next }
    $1 == "}" { chain = "" }
    table == "" || chain == "" { next }
    $1 == "type" { if (/filter hook input/) policy[table, chain] = /policy drop/ ? "drop" : "accept"; next }
    /^[ \t]*ct state vmap/ && !/new/ { next }
    { gsub(/(comment|prefix) "[^"]*"|packets [0-9]+ bytes [0-9]+|["{}]/, ""); gsub(/, /, ","); sub(/fib daddr type/, "fib-type")
      sub(/vmap .*/, "vmap"); rules[table, chain, ++count[table, chain]] = $0 }
    END {
      for (input in policy) {
        split(input, place, SUBSEP); allowed = ""
        outcome = walk(place[1], place[2], ""); gsub(/,/, " ", allowed); sub(/ +$/, "", allowed)
        if ((outcome == "" ? policy[input] : outcome) == "drop") print (allowed ~ /[?]/ ? "unknown" : "only" allowed)
      }
      print "read"
    }'
}

all_addresses() { ip -o addr show | awk '{ sub(/\/.*/, "", $4); print $4 }'; }
