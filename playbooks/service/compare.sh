# Prints the facts by which a failover compares periodic jobs and text files. The playbook xcat has these functions too.

# _sv_fact CLASS NAME VALUE [REMEDY]
_sv_fact() { printf '%s\t%s\t%s\t%s\n' "$1" "$2" "$3" "${4-}"; }

# _sv_files_of_jobs JOB...: prints them, the site's own unit files of their timers, and the local scripts that they start.
_sv_files_of_jobs() {
  for sv_job; do
    echo "$sv_job"
    case $sv_job in
      /*) sed '/^[[:space:]]*#/d; s/>.*//' "$sv_job" 2>/dev/null || : ;;
      *.timer) systemctl show -p FragmentPath -p ExecStart -p EnvironmentFiles "$sv_job" "$(systemctl show --value -p Unit "$sv_job")" 2>/dev/null || : ;;
    esac | tr -c 'A-Za-z0-9_./@-' '\n' | while read -r sv_path; do
      [ -f "$sv_path" ] || continue
      case $sv_path in
        /etc/cron.*ly/.hawiz-*) echo "$sv_path" ;;
        /etc/*) [ "$sv_job" = "${sv_job%.timer}" ] || echo "$sv_path" ;;
        /usr/local/* | /opt/* | /root/* | /home/* | /srv/*) if head -c 2 "$sv_path" | grep -q '#!'; then _sv_script_and_its_parts "$sv_path"; fi ;;
      esac
    done
  done | sort -u
}

# _sv_script_and_its_parts FILE: prints it, and the files that it sources.
_sv_script_and_its_parts() {
  echo "$1"
  sed -nE '/^[[:space:]]*#/d; s,(^|.*[;&])[[:space:]]*([.]|source) +"?(/(etc|usr/local|opt|root|home|srv)/[-A-Za-z0-9_./@]+).*,\3,p' "$1"
}

# _sv_job_facts JOBS NAMES: prints a fact for each of these jobs, which have commas between them. NAMES: see _sv_text_sums.
_sv_job_facts() {
  for sv_job in $(printf '%s\n' "$1" "${active_jobs-}" | tr , '\n' | sort -u); do
    case $sv_job in
      /*) [ ! -f "$sv_job" ] || _sv_fact "warning secret" "file $sv_job" "$(echo "$sv_job" | _sv_text_sums "$2" | cut -f 2)" "to copy it: hawiz setup all" ;;
      *.timer) printf '%s\n' "$units" | grep -qxF -e "$sv_job" ||
        _sv_fact warning "timer $sv_job" "$(systemctl is-active "$sv_job" || :)" "install, enable and start it on both nodes" ;;
    esac
  done
}

# _sv_text_sums NAMES: reads the output of _sv_configuration_files, and prints `PATH<tab>CHECKSUM`. Comments, blanks, and these names and
# addresses of the nodes make no difference. A file with nothing else is left out.
_sv_text_sums() {
  sv_own=$1 awk -F '\t' '
    function add(text,  i) { for (i = 1; i <= length(text); i++) sum = (sum * 131 + code[substr(text, i, 1)]) % 4294967291 }
    BEGIN {
      for (i = 1; i < 256; i++) code[sprintf("%c", i)] = i
      for (i = split(ENVIRON["sv_own"], words, /[ \n]+/); i; i--) own[words[i]]
    }
    NF {
      sum = 0
      if (NF > 1) add($2)
      while (NF == 1 && (getline line <$1) > 0) {
        if (line ~ /^[ \t\r]*([#;]|$)/) continue
        gsub(/[ \t\r]+/, " ", line); gsub(/^ | $/, "", line)
        while (match(line, /[-.A-Za-z0-9]+/)) {
          word = host = substr(line, RSTART, RLENGTH); rest = substr(line, RSTART + RLENGTH)
          add(substr(line, 1, RSTART - 1))
          sub(/[.].*/, "", host)
          add(word in own || host in own ? "@" : word)
          line = rest
        }
        add(line "\n")
      }
      close($1)
      if (sum) printf "%s\t%.0f\n", $1, sum
    }'
}
