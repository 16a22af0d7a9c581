# The configuration of the local units that a service needs, and that run on each node. munge is one: Slurm's clients need its key.

# _sv_needed_units: prints the running services after which the units start. Those of the system do not count: they start before the
# network or the clock is ready. Nor does one with a boot guard, which is a system of its own.
# shellcheck disable=SC2086 # Names of units.
_sv_needed_units() {
  [ -n "$units" ] || return 0
  sv_names=$(for sv_names in After Requires Wants; do _host_units "$sv_names" $units 2>/dev/null || :; done | tr ' ' '\n' | grep '[.]service$' |
    grep -vE '^(systemd-|dbus|ssh|hawiz-|docker|containerd|r?syslog)' | sort -u) || :
  [ -z "$sv_names" ] || systemctl show -p Id,SubState,Before,DropInPaths $sv_names 2>/dev/null | awk -v RS= '
    /SubState=running/ && !/hawiz-guard-/ && !/[ =](basic|sysinit|network[-a-z]*|time-sync|nss-[-a-z]*|remote-fs[-a-z]*)[.]target/ {
      sub(/.*Id=/, ""); sub(/[.]service.*/, ""); print }' | grep -vxF "$(printf '%s\n' "$units" | sed 's/[.]service$//')" || :
}

# _sv_needed_places: prints their places in /etc: those with the name of the unit, and those in its start command.
_sv_needed_places() {
  for sv_unit in $(_sv_needed_units); do
    printf '%s\n' "/etc/${sv_unit%@*}" "/etc/${sv_unit%@*}.conf"
    _host_units ExecStart "$sv_unit" | tr ' =' '\n' | grep '^/etc/[^/]' | grep -v ^/etc/init.d/ || :
  done | sort -u | while IFS= read -r sv_path; do [ ! -e "$sv_path" ] || printf '%s\n' "$sv_path"; done
}

# _sv_needed_facts PLACE...: prints a checksum for each file. A package makes another key on each node, and a key may be no text.
_sv_needed_facts() {
  [ $# != 0 ] || return 0
  sv_texts=$(_sv_enabled_files "$@")
  printf '%s\n' "$sv_texts" | _sv_text_sums "$all_address $(uname -n)" | while IFS='	' read -r sv_path sv_text; do
    _sv_fact "warning secret" "file $sv_path" "$sv_text" "a unit that $name needs reads it. To copy it: hawiz setup all"
  done
  find "$@" -name .hawiz-old -prune -o -type f -size -16k -size +0 ! -perm -o=r -print 2>/dev/null | grep -vxF "${sv_texts:--}" | while IFS= read -r sv_path; do
    grep -qI . "$sv_path" || _sv_file_fact warning "$sv_path" "a unit that $name needs reads it. To copy it: hawiz setup all"
  done
}
