# Checks and undoes the work of Brest's wizard, brestcloud-raft-configure.

# wizard_works: does Brest's wizard still run on this server? Only 1 is pgrep's word for "no".
wizard_works() {
  pgrep_code=0
  pgrep -f '[b]restcloud-raft-configure' >/dev/null || pgrep_code=$?
  [ "$pgrep_code" -le 1 ] || exit 126
  return "$pgrep_code"
}

# _brest_zone_is_created: whether the wizard has ended, and the zone has one leader.
_brest_zone_is_created() {
  if wizard_works; then echo "Brest's wizard is still running" >&2; exit 126; fi
  if stopped; then echo "opennebula is stopped"; exit 1; fi
  rows=$(servers)
  printf '%s\n' "${rows:-$node is alone}"
  printf '%s\n' "$rows" | awk '$2 == "leader" { n++ } END { exit n != 1 }'
}

# _brest_no_zone_works: fails while the wizard runs or the zone has a leader. A rollback would lose its databases.
_brest_no_zone_works() {
  if wizard_works; then echo "Brest's wizard is still running" >&2; exit 1; fi
  if ! _host_unit_is opennebula ActiveState active; then echo "opennebula does not run: no zone"; exit 0; fi
  rows=$(servers)
  case $rows in
    *" leader "*) echo "the zone works: its databases would be lost; use remove-server" >&2; exit 1 ;;
  esac
  echo "there is no working zone"
}

# _brest_restore_server: stops opennebula, restores the saved identity and database, disables the floating web site, and starts opennebula.
_brest_restore_server() {
  # Where the wizard did not come there is nothing to put back.
  if _host_unit_is opennebula ActiveState active && cmp -s "$node_was/raft.conf" "$node_one_etc/one.d/raft.conf"; then
    rows=$(servers)
    if [ -z "$rows" ]; then echo "$node is unchanged"; exit 0; fi
  fi
  systemctl stop opennebula
  itself_again "$node_was"
  onedb_with restore -f "$node_was/database.db"
  if site_enabled ipa-one-apache2-float; then
    a2dissite -q ipa-one-apache2-float.conf
    systemctl restart apache2
  fi
  systemctl start opennebula
}
