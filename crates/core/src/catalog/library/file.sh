file_before() {
  # FILE EDITOR WORD...: prints what an undo needs: `present` or `absent`, how many
  # lines stand above and below the edit, whether the last one has an end, the file's
  # checksum, and the lines that go (-) and come (+). No other line leaves the file
  if [ -e "$1" ] && { [ ! -f "$1" ] || [ ! -r "$1" ]; }; then printf '%s is no readable file\n' "$1" >&2; exit 126; fi
  _file=$1 _edit=$2 _is=present _text=$1
  shift 2
  [ -e "$_file" ] || _is=absent _text=/dev/null
  echo "$_is"
  "$_edit" "$_text" "$@" 2>/dev/null | _o=$(tail -c 1 "$_text") _sum=$(cksum <"$_text") awk '
    _t == 1 { o[++no] = $0 "" } _t == 2 { n[++nn] = $0 "" }
    END {
      while (p < no && p < nn && o[p + 1] == n[p + 1]) p++
      while (s < no - p && s < nn - p && o[no - s] == n[nn - s]) s++
      print "at", p + 0, s + 0, ENVIRON["_o"] == "" ? "ended" : "open", ENVIRON["_sum"]
      for (i = p + 1; i <= no - s; i++) print "-" o[i]
      for (i = p + 1; i <= nn - s; i++) print "+" n[i]
    }' _t=1 "$_text" _t=2 - || exit 126
  if [ "$_is" = absent ]; then printf '%s does not exist\n' "$_file" >&2; exit 1; fi
}
file_open() {
  # FILE: $_f is its real name, $_d a folder beside it (so that room is tried)
  # with its text in `now`
  _links_are_safe "$1" >&2 || exit 125
  _f=$(readlink -f "$1")
  _d=$(mktemp -d "${_f%/*}/.hawiz.XXXXXX" 2>/dev/null || mktemp -d)
  trap 'rm -rf "$_d"' EXIT
  trap 'exit 130' HUP INT TERM
  if [ -e "$_f" ]; then cat "$_f" >"$_d/now"; else : >"$_d/now"; fi
}
file_write() {
  # writes $_d/new in place, so that owner, mode, links and context stay
  _disk_overwrite "$_f" "$_d/new" || { _disk_overwrite "$_f" "$_d/now"; exit 1; }
}
file_fits() {
  # FILE: may it be changed? 1: no, and why. 4: not before its folder is there
  _links_are_safe "$1" || return 1
  _f=$(readlink -f "$1") || { _no_folder_for "$1"; return 4; }
  if [ -e "$_f" ]; then
    if [ ! -f "$_f" ]; then printf '%s is no file\n' "$1"; return 1; fi
    may_change "$_f"
  elif [ -d "${_f%/*}/" ]; then may_change "${_f%/*}/"
  else _no_folder_for "$1"; return 4
  fi
}
_no_folder_for() {
  # FILE: prints why it cannot be created
  if [ -L "$1" ]; then printf '%s is a link to %s, whose folder does not exist\n' "$1" "$(readlink "$1")"
  else printf 'there is no folder for %s\n' "$1"
  fi
}
_links_are_safe() {
  # PATH [DEPTH]: may the links on the way be followed for writing? Prints why not. The link
  # of another user may lead only to what that user owns
  [ "${2-0}" -lt 40 ] || { printf '%s leads through too many links\n' "$1"; return 1; }
  _way=$1
  while [ -n "$_way" ]; do
    if [ -L "$_way" ]; then
      _by=$(stat -c %u "$_way") && _to=$(readlink "$_way") || { printf '%s cannot be read\n' "$_way"; return 1; }
      case $_to in /*) ;; *) _to=${_way%/*}/$_to ;; esac
      if [ "$_by" != 0 ] && [ "$_by" != "$(id -u)" ] && [ "$_by" != "$(stat -L -c %u "$_way" 2>/dev/null)" ]; then
        printf '%s is a link of user %s to %s, which is not theirs: remove it\n' "$_way" "$_by" "$_to"; return 1
      fi
      (_links_are_safe "$_to" $((${2-0} + 1))) || return 1
    fi
    case $_way in */*) _way=${_way%/*} ;; *) _way= ;; esac
  done
}
file_edit() {
  # FILE EDITOR WORD...: the file as the editor prints it. A last line without an
  # end stays so, unless another one comes behind it
  _why=$(file_fits "$1") || { printf '%s\n' "$_why" >&2; exit 125; }
  file_open "$1"
  _edit=$2
  shift 2
  "$_edit" "$_d/now" "$@" >"$_d/new"
  if [ -n "$(tail -c 1 "$_d/now")" ]; then
    _o=$(tail -n 1 "$_d/now") _n=$(awk 'END { print NR }' "$_d/now") awk '
      NR > 1 { print l } { l = $0 "" }
      END { printf "%s%s", l, l == ENVIRON["_o"] || NR == ENVIRON["_n"] + 0 ? "" : "\n" }' "$_d/new" >"$_d/cut"
    mv "$_d/cut" "$_d/new"
  fi
  file_write
}
file_restore() {
  # FILE BEFORE UNEDITOR WORD...: takes back the edit that file_before foresaw. Of
  # lines that somebody has changed since, UNEDITOR takes out what is left of it
  file_open "$1"
  _was=$2 _unedit=$3 _r=0
  shift 3
  case $_was in absent*) [ -e "$_f" ] || exit 0 ;; esac
  printf '%s\n' "$_was" | sed -n 's/^-//p' >"$_d/gone"
  printf '%s\n' "$_was" | sed -n 's/^+//p' >"$_d/come"
  [ -s "$_d/come" ] || exit 0
  _at=$(printf '%s\n' "$_was" | sed -n 2p)
  file_unmade "$_at" >"$_d/new" || _r=$?
  case $_r in 0) ;; 1) "$_unedit" "$_d/now" "$@" >"$_d/new" ;; *) exit "$_r" ;; esac
  case $_at in *" $(cksum <"$_d/new")") ;;
  *) echo 'note: changed by somebody since; only our own part is taken out' >&2 ;;
  esac
  case $_was in absent*) if [ ! -s "$_d/new" ]; then rm "$_f"; _disk_flush "$_f"; exit; fi ;; esac
  cmp -s "$_d/now" "$_d/new" || file_write
}
file_unmade() {
  # PLACE: prints $_d/now with the lines of $_d/come changed back to those of
  # $_d/gone; of several such places the one that is nearest to where they came. 1:
  # there is none
  _p=$1 _n=$(tail -c 1 "$_d/now") awk '
    _t == 1 { g[++ng] = $0 "" } _t == 2 { c[++nc] = $0 "" } _t == 3 { n[++nn] = $0 "" }
    END {
      split(ENVIRON["_p"], p, " "); best = -1
      for (i = 1; i <= nn - nc + 1; i++) {
        for (k = 0; k < nc && n[i + k] == c[k + 1]; k++);
        if (k < nc) continue
        x = i - 1 - p[2]; y = nn - nc - i + 1 - p[3]
        far = (x < 0 ? -x : x) < (y < 0 ? -y : y) ? (x < 0 ? -x : x) : (y < 0 ? -y : y)
        if (best < 0 || far < best) { best = far; at = i }
      }
      if (best < 0) exit 1
      for (i = 1; i < at; i++) r[++m] = n[i]
      for (i = 1; i <= ng; i++) r[++m] = g[i]
      for (i = at + nc; i <= nn; i++) r[++m] = n[i]
      open = at + nc > nn ? p[4] == "open" : ENVIRON["_n"] != ""
      for (i = 1; i <= m; i++) printf "%s%s", r[i], i == m && open ? "" : "\n"
    }' _t=1 "$_d/gone" _t=2 "$_d/come" _t=3 "$_d/now"
}
has_line() {
  # FILE LINE: has it the line, the whole of it? Line ends are as the file's
  if [ ! -e "$1" ]; then printf '%s does not exist\n' "$1" >&2; return 1; fi
  _r=0; grep -qxF -e "$2" -e "$2$(line_end "$1")" "$1" || _r=$?
  case $_r in
  0) printf '%s has the line\n' "$1" >&2 ;;
  1) printf '%s does not have the line\n' "$1" >&2; return 1 ;;
  *) return 126 ;;
  esac
}
line_end() {
  # FILE: prints a carriage return if its first line ends with one
  head -n 1 "$1" | awk '/\r$/ { printf "\r" }'
}
line_with() {
  # FILE LINE: the text and the line
  _l=$2$(line_end "$1") awk '{ print } END { print ENVIRON["_l"] }' "$1"
}
line_without() {
  # FILE LINE: the text as it is; our line is no longer in it
  cat "$1"
}
line_first_with() {
  # FILE LINE: the line and the text
  _l=$2$(line_end "$1") awk 'NR == 1 { print ENVIRON["_l"] } { print } END { if (!NR) print ENVIRON["_l"] }' "$1"
}
line_after_has() {
  # FILE LINE PATTERN: has it the line, behind the first one that matches?
  has_line "$1" "$2" || return
  _l=$2 _p=$3 awk '{ sub(/\r$/, "") } at && $0 "" == ENVIRON["_l"] { ok = 1 } !at && $0 ~ ENVIRON["_p"] { at = NR }
    END { if (!ok) print "not behind a line like " ENVIRON["_p"]; exit !ok }' "$1" >&2
}
line_after_fits() {
  # FILE PATTERN: is there a line that matches, so that one can stand behind it?
  file_fits "$1" || return
  [ -e "$1" ] || { printf '%s does not exist\n' "$1"; return 4; }
  _p=$2 awk '$0 ~ ENVIRON["_p"] { f = 1; exit } END { exit !f }' "$1" ||
    { printf 'no line of %s is like %s\n' "$1" "$2"; return 1; }
}
line_after_with() {
  # FILE LINE PATTERN: the text with the line behind the first one that matches
  _l=$2$(line_end "$1") _p=$3 awk '{ print } !at && $0 ~ ENVIRON["_p"] { print ENVIRON["_l"]; at = NR }
    END { if (!at) exit 1 }' "$1" || { printf 'no line is like %s\n' "$3" >&2; exit 125; }
}
line_before_has() {
  # FILE LINE WHICH...: has it the line, in front of the one that WHICH names?
  has_line "$1" "$2" || return
  _file=$1 _line=$2 _which=$3
  shift 3
  _at=$("$_which" "$_file" "$_line" "$@") || exit 126
  [ -n "$_at" ] || return 0
  _l=$_line _n=$_at awk '{ sub(/\r$/, "") } NR < ENVIRON["_n"] + 0 && $0 "" == ENVIRON["_l"] { ok = 1 }
    END { if (!ok) print "the line stands behind line " ENVIRON["_n"] ", which counts"; exit !ok }' "$_file" >&2
}
line_before_with() {
  # FILE LINE WHICH...: the text with the line in front of the one that WHICH
  # names, or at the end if there is none
  _file=$1 _line=$2 _which=$3
  shift 3
  _at=$("$_which" "$_file" "$_line" "$@") || exit 1
  _l=$_line$(line_end "$_file") _n=$_at awk 'NR == ENVIRON["_n"] + 0 { print ENVIRON["_l"] } { print }
    END { if (ENVIRON["_n"] == "") print ENVIRON["_l"] }' "$_file"
}
line_like() {
  # FILE LINE PATTERN: prints the number of the first other line that matches. If
  # LINE matches itself, it is enough that one such line follows it
  _l=$2 _p=$3 awk 'BEGIN { me = ENVIRON["_l"] ~ ENVIRON["_p"] } { sub(/\r$/, "") }
    $0 "" == ENVIRON["_l"] { at = NR; next } $0 ~ ENVIRON["_p"] { if (!first) first = NR; last = NR }
    END { if (first && !(me && at && last > at)) print first }' "$1"
}
sshd_overrules() {
  # FILE LINE: prints the number of the first line for which sshd would ignore
  # LINE: of a keyword the first value counts, also in an included file, and what
  # stands below `Match` is for some logins only. An indented LINE is meant so
  case $2 in ' '* | '	'*) return ;; esac
  _k=$(printf '%s\n' "$2" | sed 's/[ 	=].*//' | tr '[:upper:]' '[:lower:]')
  case $_k in
  match) return ;;
  port | listenaddress | hostkey | hostcertificate | acceptenv | setenv | subsystem | allow* | deny*) _one= ;;
  *) _one=$_k ;;
  esac
  _l=$2 _k=$_one awk '{ sub(/\r$/, ""); k = $0; sub(/^[ \t]+/, "", k); sub(/[ \t=].*/, "", k); k = tolower(k) }
    $0 "" == ENVIRON["_l"] { next } k == "match" || k != "" && k == ENVIRON["_k"] { print NR; exit }
    k == "include" && ENVIRON["_k"] != "" { $1 = NR; print }' "$1" |
    while read -r _n _inc; do
      if [ -n "$_inc" ]; then
        (cd /etc/ssh 2>/dev/null; cat $_inc 2>/dev/null) | grep -qi "^[[:blank:]]*$_k[[:blank:]=]" || continue
      fi
      echo "$_n"
      break
    done
}
hba_overrules() {
  # FILE LINE: prints the number of the first record that decides otherwise for
  # all the connections of LINE: PostgreSQL takes the first one that fits
  _l=$2 awk 'function number(a,   x) { split(a, x, /[.\/]/); return ((x[1] * 256 + x[2]) * 256 + x[3]) * 256 + x[4] }
    function within(a, b,   p, q, m) { if (a == b || b == "all") return 1
      if (b == "::/0") return a ~ /:/
      if (a !~ /^[0-9.]+\/[0-9]+$/ || b !~ /^[0-9.]+\/[0-9]+$/) return 0
      p = a; q = b; sub(/.*\//, "", p); sub(/.*\//, "", q); m = 1; for (i = q + 0; i < 32; i++) m *= 2
      return q + 0 <= p + 0 && int(number(a) / m) == int(number(b) / m) }
    BEGIN { n = split(ENVIRON["_l"], l); m = l[1] == "local" ? 4 : 5 }
    { sub(/\r$/, "") } $0 "" == ENVIRON["_l"] || NF < m { next }
    ($1 == l[1] || $1 == "host" && l[1] ~ /^host/) && ($2 == l[2] || $2 == "all" && l[2] != "replication") &&
      ($3 == l[3] || $3 == "all") && (m == 4 || within(l[4], $4)) && $m != l[m] { print NR; exit }' "$1"
}
address_awk() {
  # awk: one(A) = an address in one spelling, whatever it is written like. is(A):
  # does the resolver take it for one? It does not if there are zeros in front
  printf %s 'function one(a,   h, t, n, m, i, k, w, s) {
      a = tolower(a); k = index(a, "::")
      if (a !~ /:/ || a ~ /\./) return a
      n = split(k ? substr(a, 1, k - 1) : a, h, ":"); m = k ? split(substr(a, k + 2), t, ":") : 0
      for (i = 1; i <= 8; i++) { w = i <= n ? h[i] : i > 8 - m ? t[i - 8 + m] : ""; sub(/^0+/, "", w); s = s ":" w }
      return s }
    function is(a) { return a ~ /:/ || a ~ /^[0-9]+\.[0-9]+\.[0-9]+\.[0-9]+$/ && a !~ /(^|\.)0[0-9]/ }'
}
hosts_has() {
  # FILE ADDRESS NAME...: is each name first of all a name of the address? Of the
  # lines with a name the first counts
  _file=$1 _addr=$2
  shift 2
  _a=$_addr _n=$* awk "$(address_awk)"'
    { sub(/\r$/, ""); sub(/#.*/, "") }
    NF > 1 && is($1) && ($1 ~ /:/) == (ENVIRON["_a"] ~ /:/) {
      for (i = 2; i <= NF; i++) if (!(tolower($i) in of)) of[tolower($i)] = $1 }
    END { n = split(ENVIRON["_n"], w, " ")
      for (i = 1; i <= n; i++) { k = tolower(w[i])
        if (!(k in of)) { print w[i] " is not a name of " ENVIRON["_a"]; exit 1 }
        if (one(of[k]) != one(ENVIRON["_a"])) { print w[i] " is first a name of " of[k]; exit 1 } }
      print ENVIRON["_a"] " has its names" }' "$_file" >&2
}
hosts_fits() {
  # FILE ADDRESS NAME...: may the names be given to the address? 1: the file
  # gives one of them to another address
  file_fits "$1" || return
  [ -e "$1" ] || return 0
  _file=$1 _addr=$2
  shift 2
  _a=$_addr _n=$* awk "$(address_awk)"'
    { sub(/\r$/, ""); l = $0; sub(/#.*/, "") }
    NF > 1 && is($1) && ($1 ~ /:/) == (ENVIRON["_a"] ~ /:/) && one($1) != one(ENVIRON["_a"]) {
      n = split(tolower(ENVIRON["_n"]), w, " ")
      for (i = 2; i <= NF; i++) for (j = 1; j <= n; j++) if (tolower($i) == w[j]) {
        print "line " NR " gives this name to another address: " l; bad = 1; exit } }
    END { exit bad }' "$_file"
}
hosts_not_taken() {
  # FILE ADDRESS NAME...: ends the script if hosts_fits says no
  _why=$(hosts_fits "$@") || { printf '%s\n' "$_why" >&2; exit 125; }
}
hosts_with() {
  # FILE ADDRESS NAME...: the text in which the address has these names: the
  # missing ones go to its line that has one of them, else to its first line
  _file=$1 _addr=$2
  shift 2
  _a=$_addr _n=$* awk "$(address_awk)"'
    BEGIN { n = split(ENVIRON["_n"], w, " "); me = one(ENVIRON["_a"]) }
    { a[NR] = $0; cr = sub(/\r$/, "") ? "\r" : ""; sub(/#.*/, "") }
    NF > 1 && is($1) && one($1) == me { if (!at) at = NR
      for (i = 2; i <= NF; i++) for (j = 1; j <= n; j++) if (tolower($i) == tolower(w[j])) {
        had[j] = 1; if (!fit) { fit = 1; at = NR } } }
    END { for (j = 1; j <= n; j++) if (!had[j]) new = new " " w[j]
      for (i = 1; i <= NR; i++) { l = a[i]
        if (i == at && new != "") { match(l, /[ \t\r]*(#.*)?$/); l = substr(l, 1, RSTART - 1) new substr(l, RSTART) }
        print l }
      if (!at) print ENVIRON["_a"] new cr }' "$_file"
}
hosts_without() {
  # FILE ADDRESS NAME...: the text without those of the names that the address got
  # by file_edit. Somebody has changed our line since
  _file=$1 _addr=$2
  shift 2
  _a=$_addr _n=$* awk "$(address_awk)"'
    BEGIN { n = split(tolower(ENVIRON["_n"]), w, " "); for (j = 1; j <= n; j++) asked[w[j]] = 1
      me = one(ENVIRON["_a"]) }
    { l = $0; sub(/\r$/, ""); sub(/#.*/, ""); mine = NF > 1 && one($1) == me }
    _t == 1 { if (mine) for (i = 2; i <= NF; i++) if (tolower($i) in asked) ours[tolower($i)] = 1; next }
    _t == 2 { if (mine) for (i = 2; i <= NF; i++) delete ours[tolower($i)]; next }
    !mine { print l; next }
    { match(l, /^[ \t]*[^ \t]+/); s = substr(l, 1, RLENGTH); l = substr(l, RLENGTH + 1); left = 0
      while (match(l, /^[ \t]+[^ \t\r#]+/)) { k = t = substr(l, 1, RLENGTH); l = substr(l, RLENGTH + 1)
        gsub(/[ \t]/, "", k); if (!(tolower(k) in ours)) { s = s t; left++ } }
      if (left) print s l }' _t=1 "$_d/come" _t=2 "$_d/gone" _t=3 "$_file"
}
hosts_all_lacks() {
  # FILE ENTRIES: prints the entries that the file does not have so, one a line: of
  # several lines with a name the first counts, in both
  printf '%s\n' "$2" | tr ';,' '\n ' | awk "$(address_awk)"'
    { sub(/\r$/, ""); sub(/#.*/, ""); six = $1 ~ /:/ }
    NF < 2 { next }
    in_file { for (i = 2; i <= NF; i++) { k = tolower($i) six; if (!(k in of)) of[k] = one($1) }; next }
    { bad = 0
      for (i = 2; i <= NF; i++) { k = tolower($i) six
        if (!(k in had)) { had[k] = 1; if (!(k in of) || of[k] != one($1)) bad = 1 } }
      if (bad) { $1 = $1; print } }' in_file=1 "$1" in_file=0 -
}
hosts_all_has() {
  # FILE ENTRIES: has each address its names? Names the first that it has not
  _lack=$(hosts_all_lacks "$1" "$2") || exit 126
  if [ -z "$_lack" ]; then printf '%s has them all\n' "$1" >&2; return 0; fi
  printf '%s\n' "$_lack" | _f=$1 awk 'NR < 6 { s = s (NR > 1 ? ", " : "") $2 " (" $1 ")" }
    END { print ENVIRON["_f"] " lacks " NR (NR > 1 ? " hosts: " : " host: ") s (NR > 5 ? ", and more" : "") }' >&2
  return 1
}
hosts_all_with() {
  # FILE ENTRIES: the text with the entries that it lacks at its end, and their
  # names nowhere else
  _lack=$(hosts_all_lacks "$1" "$2") || exit 1
  printf '%s\n' "$_lack" | awk '
    new { if (NF > 1) { add[++n] = $0; six = $1 ~ /:/; for (i = 2; i <= NF; i++) ours[tolower($i) six] = 1 }; next }
    { l = $0; cr = sub(/\r$/, "") ? "\r" : ""; sub(/#.*/, ""); six = $1 ~ /:/; left = hit = 0; s = $1
      for (i = 2; i <= NF; i++) if ((tolower($i) six) in ours) hit = 1; else { s = s " " $i; left++ }
      if (!hit) print l; else if (left) print s cr }
    END { for (i = 1; i <= n; i++) print add[i] cr }' new=1 - new=0 "$1"
}
hosts_all_without() {
  # FILE ENTRIES: the text without the entries that file_edit has added, and the
  # names that it took from other lines back there. Somebody has changed lines since
  _lack=$(hosts_all_lacks "$_d/gone" "$2") || exit 1
  printf '%s\n' "$_lack" | awk "$(address_awk)"'
    { l = $0; cr = sub(/\r$/, "") ? "\r" : "" }
    new { if (NF > 1) { asked[$0 ""] = 1; for (i = 2; i <= NF; i++) taken[tolower($i) ($1 ~ /:/)] = 1 }; next }
    come { if (($0 "") in asked) ours[$0 ""] = 1; next }
    now { if (!(($0 "") in ours)) { text[++n] = l; sub(/#.*/, ""); at[n] = NF > 1 ? one($1) : "" }; next }
    { sub(/#.*/, ""); s = $1; names = ""; left = 0
      for (i = 2; i <= NF; i++) if ((tolower($i) ($1 ~ /:/)) in taken) names = names " " $i
      else { s = s " " $i; left++ }
      if (names != "") { was[++m] = l; short[m] = s cr; gave[m] = names; whole[m] = !left; of[m] = one($1) } }
    END { for (k = 1; k <= m; k++) {
        for (i = 1; i <= n && (whole[k] || text[i] != short[k]); i++);
        if (i <= n) { text[i] = was[k]; continue }
        if (whole[k]) { text[++n] = was[k]; continue }
        for (i = 1; i <= n && at[i] != of[k]; i++);
        if (i > n) continue
        match(text[i], /[ \t\r]*(#.*)?$/)
        text[i] = substr(text[i], 1, RSTART - 1) gave[k] substr(text[i], RSTART) }
      for (i = 1; i <= n; i++) print text[i] }' new=1 - new=0 "$_d/gone" come=1 "$_d/come" come=0 now=1 "$1"
}
nameserver_is() {
  # FILE ADDRESS: is it one of the first three name servers? The resolver wants the
  # word at the beginning of the line, and ignores a line with a Windows line end
  _a=$2 awk "$(address_awk)"'/^nameserver[ \t]+[^ \t]/ { if (one($2) == one(ENVIRON["_a"]) "\r") cr = NR
      if ($0 ~ /\r$/) next
      n++; if (one($2) == one(ENVIRON["_a"])) { f = n; exit } }
    END { if (!f && cr) { print "line " cr " has a Windows line end: the resolver ignores it"; exit 1 }
      if (!f) { print "not among the name servers"; exit 1 }
      if (f > 3) { print "only name server " f ", and three are used"; exit 1 }
      print "name server " f }' "$1" >&2
}
nameserver_with() {
  # FILE ADDRESS: the text in which it is the first name server
  _a=$2 awk '/^nameserver[ \t]/ && !done++ { print "nameserver " ENVIRON["_a"] } { print }
    END { if (!done) print "nameserver " ENVIRON["_a"] }' "$1"
}
nameserver_noted() {
  # FILE ADDRESS: a note where another program keeps the file
  _f=$(readlink -f "$1") || return 0
  if _w=$(file_writer "$1"); then
    printf 'note: %s is written by %s, which may take the name server out again\n' "$_f" "$_w" >&2
  fi
}
file_writer() {
  # TEXT: prints which other program keeps the file $_f, by its place or by what
  # its head says; false if none is known
  case $_f in
  /run/systemd/resolve/*) echo 'another program (systemd-resolved)'; return ;;
  /run/* | /var/run/*) echo 'another program'; return ;;
  esac
  _w=$(head -n 5 "$1" 2>/dev/null | grep -i -e 'generated by' -e 'managed by' -e 'do not edit' | head -n 1)
  [ -n "$_w" ] && printf 'another program (%s)\n' "$(printf '%s' "$_w" | sed 's/^[# ;]*//')"
}
nameserver_without() {
  # FILE ADDRESS: the text as it is; our line is no longer in it
  cat "$1"
}
