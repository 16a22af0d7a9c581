# A standby that has had a replication filter may lack rows, and no position shows that. Its server forgets the filter at a restart,
# so the boot guard records it in a file, which only a new copy removes.

# _filter_record: prints the path of that file.
_filter_record() { echo "/etc/hawiz/filtered-$(_guard_name)"; }

# _filter_is_recorded: whether it exists.
_filter_is_recorded() { filter_file=$(_filter_record) && [ -e "$filter_file" ]; }

# _filter_recorded_in_sql: prints the same as an expression.
_filter_recorded_in_sql() { if _filter_is_recorded; then echo true; else echo false; fi; }

# _filter_note COMMAND...: writes the file if the command finds a filter.
_filter_note() {
  if _filter_is_recorded || ! "$@"; then return 0; fi
  date -u '+%F %T UTC' | _disk_write "$(_filter_record)"
}
