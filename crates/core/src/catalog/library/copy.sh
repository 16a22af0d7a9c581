copy_state() {
  # FILE: prints digest, mode and owner. An ACL adds its checksum to the digest
  [ -f "$1" ] && [ -r "$1" ] || { printf '%s is no readable file\n' "$1" >&2; return 126; }
  _sum=$(sha256sum <"$1") && _own=$(stat -L -c '%a %U:%G' "$1") || return 126
  # shellcheck disable=SC2010 # Only `ls` tells of an ACL without the tools for them.
  _acl=$(! ls -ldL "$1" | grep -q '^..........+' ||
    _copy_archive "$1" | grep -aoE '(user|group|mask|other):[^:]*:[-rwx]{3}' | cksum | sed 's/^/+/; s/ .*//')
  printf '%s %s\n' "${_sum%% *}$_acl" "$_own"
}
_copy_archive() {
  # FILE: prints it as an archive with its ACL and its extended attributes, except the SELinux label of this node
  tar --acls --xattrs --xattrs-exclude=security.selinux '--xattrs-exclude=system.*' \
    '--transform=s/.*/model/' -chPf - -- "$1" 2>/dev/null
}
_copy_extras() {
  # FILE: if it has an ACL or extended attributes, prints its archive in base64, and a line `-`
  if _copy_archive "$1" | head -c 4096 | grep -aq ' SCHILY[.]'; then _copy_archive "$1" | base64; echo -; fi
}
copy_source() {
  # FILE: the same for a file that is to be copied. 1: there is none; 5: it is too large
  [ -e "$1" ] || { printf '%s does not exist\n' "$1" >&2; return 1; }
  _size=$(wc -c <"$1") || return 126
  if [ "$_size" -gt 262144 ]; then
    printf '%s has %s bytes; hawiz copies at most 262144\n' "$1" "$_size" >&2
    return 5
  fi
  copy_state "$1"
}
copy_is() {
  # FILE STATE: has it this content, mode and owner? Prints what it has, or `absent`
  if [ ! -e "$1" ]; then echo absent; printf '%s does not exist\n' "$1" >&2; return 1; fi
  _is=$(copy_state "$1") || return 126
  echo "$_is"
  [ "$_is" = "$2" ] || { printf '%s is another one\n' "$1" >&2; return 1; }
}
copy_write() {
  # FILE STATE: writes standard input (base64) into the file. The old one is kept in the
  # folder .hawiz-old beside it. Many programs read every file of a folder, but not such a folder
  file_open "$1"
  _mode=${2#* } _owner=${2##* }
  cat >"$_d/sent"
  if grep -qx -e - "$_d/sent"; then sed '1,/^-$/d' "$_d/sent"; else cat "$_d/sent"; fi | base64 -d >"$_d/new"
  _sum=$(sha256sum <"$_d/new")
  if [ "${_sum%% *}" != "${2%%[ +]*}" ]; then echo 'the file has changed on its node meanwhile' >&2; exit 1; fi
  if [ -e "$_f" ]; then
    (umask 077 && mkdir -p "${_f%/*}/.hawiz-old" && _copy_enter_old "$_f" && rm -f "./${_f##*/}" && cp -a "$_f" .)
    _disk_flush "${_f%/*}/.hawiz-old/${_f##*/}" "${_f%/*}/.hawiz-old"
  else (umask 077 && set -C && : >"$_f"); fi
  chown "$_owner" "$_f"
  chmod "${_mode%% *}" "$_f"
  file_write
  if grep -qx -e - "$_d/sent"; then
    sed '/^-$/,$d' "$_d/sent" | base64 -d | tar --acls --xattrs '--xattrs-include=*' -xpf - -C "$_d"
    _copy_attributes "$_d/model" "$_f"
  elif [ "$(copy_state "$_f")" != "$2" ]; then
    chmod "${_mode%% *}" "$_d/new"
    _copy_attributes "$_d/new" "$_f"
  fi
}
_copy_attributes() {
  # MODEL FILE: gives the file the mode, the ACL and the extended attributes of the model
  cp --attributes-only --preserve=mode,xattr -- "$1" "$2" && _disk_flush "$2"
}
_copy_enter_old() {
  # FILE, by its real name: enters the folder of its old version. Ends the script if that
  # is a link, or has another owner than the new folder $_d. Once entered, it cannot be exchanged
  cd -P "${1%/*}/.hawiz-old" || exit 125
  if [ "$(pwd -P)" != "${1%/*}/.hawiz-old" ] || [ "$(stat -c %u .)" != "$(stat -c %u "$_d")" ]; then
    printf '%s/.hawiz-old is a link, or belongs to another user: remove it\n' "${1%/*}" >&2; exit 125
  fi
}
copy_undo() {
  # FILE BEFORE: brings the old file back, or removes the copy if there was none
  _links_are_safe "$1" >&2 || exit 125
  _f=$(readlink -f "$1")
  _was=$(printf '%s\n' "$2")
  if [ "$_was" = absent ]; then rm -f "$_f"; _disk_flush "$_f"; return; fi
  _kept=${_f%/*}/.hawiz-old/${_f##*/}
  if [ -L "${_kept%/*}" ]; then printf '%s is a link: remove it\n' "${_kept%/*}" >&2; return 125; fi
  if [ "$(copy_state "$_kept")" != "$_was" ]; then
    printf '%s is not the old file\n' "$_kept" >&2
    return 1
  fi
  _mode=${_was#* }
  _disk_overwrite "$_f" "$_kept"
  chown "${_was##* }" "$_f"
  chmod "${_mode%% *}" "$_f"
  [ "$(copy_state "$_f")" = "$_was" ] || _copy_attributes "$_kept" "$_f"
  _disk_flush "$_f"
  rm "$_kept"
  rmdir "${_kept%/*}" 2>/dev/null || :
}
