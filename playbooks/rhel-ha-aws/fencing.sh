# The options of the fence device.

# instance_of NODE: which instance the fence device takes it for
instance_of() {
  of_map=$(parameter "$fence_name" pcmk_host_map) || return
  of_id=$(printf '%s\n' "$of_map" | tr ';' '\n' | awk -F: -v n="$1" '$1 == n { print $2 }')
  if [ -z "$of_id" ]; then echo "$fence_name does not know which instance $1 is" >&2; return 126; fi
  echo "$of_id"
}

# device_option NAME VALUE: an option of the fence device, as XML. Keys are never among a program's arguments.
device_option() {
  printf '<nvpair id="%s-instance_attributes-%s" name="%s" value="' "$fence_name" "$1" "$1"
  printf '%s' "$2" | sed 's/&/\&amp;/g; s/</\&lt;/g; s/"/\&quot;/g'
  printf '"/>'
}
