# shellcheck disable=SC3043 # All shells of the nodes know `local`.
# Moves the rules of pg_hba.conf, such as those for service nodes. Debian and Ubuntu keep that file off the shared storage.

# _xcat_local_hba: prints the file, unless it is on the shared storage.
_xcat_local_hba() {
  local folder
  [ "$db" = postgresql ] && folder=$(_xcat_pg_configuration 2>/dev/null) || return 1
  case ${db_conf:-$folder} in /etc/*) echo "${db_conf:-$folder}/pg_hba.conf" ;; *) return 1 ;; esac
}

# _xcat_db_rules_are_noted: whether the shared storage has the file of this node, or needs none.
_xcat_db_rules_are_noted() {
  [ "${db_rules-}" = sync ] && hba=$(_xcat_local_hba) || return 0
  cmp -s "$hba" /etc/xcat/hawiz-pg_hba.conf
}

# _xcat_note_db_rules: copies it there. A rule may have the password of an LDAP server.
_xcat_note_db_rules() { _xcat_db_rules_are_noted || (umask 077 && _disk_write /etc/xcat/hawiz-pg_hba.conf <"$hba"); }

# _xcat_merged_db_rules: prints the file with the noted rules that it lacks. The first rule that matches counts, so each stands before
# the one that it precedes in the note.
_xcat_merged_db_rules() {
  awk '{ key = $1 ~ /^host/ ? $1 " " $2 " " $3 " " $4 : "" }
    pass == 1 { has[key] }
    pass == 2 && key != "" { if (key in has) { before[key] = before[key] waiting; waiting = "" } else waiting = waiting $0 "\n" }
    pass == 3 { print before[key] $0; before[key] = "" }
    END { printf "%s", waiting }' pass=1 "$hba" pass=2 /etc/xcat/hawiz-pg_hba.conf pass=3 "$hba"
}

# _xcat_has_db_rules: whether this node lacks none. The file of a node that serves is newer than the note.
_xcat_has_db_rules() {
  [ -e /etc/xcat/hawiz-pg_hba.conf ] && hba=$(_xcat_local_hba) && ! runs xcatd || return 0
  merged=$(_xcat_merged_db_rules) || return 126
  [ "$merged" = "$(cat "$hba")" ]
}

# _xcat_take_db_rules: adds them, and keeps the former file.
_xcat_take_db_rules() {
  hba=$(_xcat_local_hba)
  cp -p "$hba" "$hba.hawiz-before"
  _disk_write_from "$hba" _xcat_merged_db_rules
  ! runs postgresql || systemctl reload postgresql
}
