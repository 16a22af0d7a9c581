# Makes xCAT's tables and the boot files send compute nodes to the virtual IP.

# xcat_misdirected: the settings that make xCAT name a management node's own address, as lines `TYPE OBJECTS ATTRIBUTE=VALUE` with the
# right value. For `<xcatmaster>` and for an empty value xCAT takes the host's first address, and that is never the virtual IP.
xcat_misdirected() {
  attributes=$(xcat_attributes) || return 126
  forwards=$(cat /proc/sys/net/ipv4/ip_forward 2>/dev/null) || forwards=0
  xcat_awk "$attributes" '
    function address_of(name) { name = tolower(name); if (!is_ip(name)) sub(/\..*/, "", name); return name in at ? at[name] : name }
    # The value with the virtual IP in place of each own address; `keyword`: and in place of <xcatmaster>.
    function mended(value, keyword,  n, i, word, text) {
      n = split(value, word, ","); text = ""
      for (i = 1; i <= n; i++) {
        if (index("," own ",", "," address_of(word[i]) ",") || (keyword && word[i] == "<xcatmaster>")) word[i] = moving
        if (word[i] != moving || !index("," text ",", "," moving ",")) text = text (text == "" ? "" : ",") word[i]
      }
      return text
    }
    function served(a,  k) { for (k = 1; k <= n_nets; k++) if (inside(moving, nets[k]) && inside(a, nets[k])) return 1; return 0 }
    function for_node(name, setting) {
      batch[setting] = batch[setting] (batch[setting] == "" ? "" : ",") name
      if (length(batch[setting]) > 8000) { print "node", batch[setting], setting; batch[setting] = "" }
    }
    END {
      if (!is_ip(moving)) exit
      for (k = 1; k <= n_nodes; k++) if (of["node", nodes[k], "servicenode"] != "") levels = 1
      n = split("xcatmaster tftpserver nfsserver conserver", keys, " ")
      flat = !levels
      for (k = 1; k <= n_nodes; k++) {
        name = nodes[k]; a = is_ip(of["node", name, "ip"]) ? of["node", name, "ip"] : address_of(name)
        direct = served(a) && of["node", name, "servicenode"] == ""
        master = mended(of["node", name, "xcatmaster"], 1)
        if ((is_ip(a) && !direct) || (master != "" && address_of(master) != moving)) flat = 0
        if (direct && master == "") bare[name] = index("," of["node", name, "groups"] ",", ",all,")
        for (i = 1; i <= n; i++) { was = of["node", name, keys[i]]; if (mended(was, direct) != was) for_node(name, keys[i] "=" mended(was, direct)) }
      }
      n = split("master nameservers ntpservers logservers", keys, " ")
      for (i = 1; i <= n; i++) site[keys[i]] = mended(of_site[keys[i]] = of["site", "clustersite", keys[i]], 0)
      n = split("tftpserver nameservers ntpservers logservers gateway", keys, " ")
      for (k = 1; k <= n_nets; k++) if (inside(moving, nets[k])) for (i = 1; i <= n; i++) {
        was = of["network", nets[k], keys[i]]
        is_inherited = was == "" && keys[i] in of_site
        if (was == "") was = site[keys[i]]
        if (was == "" && keys[i] !~ /^(nameservers|gateway)$/) was = "<xcatmaster>"
        # A host that does not forward offers no gateway. A service node must go on naming itself.
        keyword = keys[i] != "gateway" || forwards == 1
        if (keyword && levels && was ~ /<xcatmaster>/) left = left " " keys[i]
        value = mended(was, keyword && !levels)
        # A value of the network would hide later ones of the site, but only that is right if there are nodes in other networks.
        if (value != was && is_inherited && flat) site[keys[i]] = value
        else if (value != was) print "network " nets[k] " " keys[i] "=" value
      }
      for (key in of_site) if (site[key] != of_site[key]) print "site clustersite " key "=" site[key]
      if (left != "") print "note: there are service nodes, so hawiz does not set" left " of the network. Where the management node" \
        " answers, it names its own address instead of " moving | "cat 1>&2"
      # The group also gives the value to nodes that are defined later. It is right only if this network has all nodes.
      for (k = 1; k <= n_nodes; k++) if (nodes[k] in bare) { if (flat && bare[nodes[k]]) group = 1; else { for_node(nodes[k], "xcatmaster=" moving); single = 1 } }
      if (single) print "note: define new nodes of this network with xcatmaster=" moving ". Otherwise they get the own address of the" \
        " active node until the next activation" | "cat 1>&2"
      if (group) print "group all xcatmaster=" moving
      for (setting in batch) if (batch[setting] != "") print "node", batch[setting], setting
    }' "moving=$vip" "own=$(xcat_own_addresses | paste -s -d , -)" "forwards=$forwards"
}

# xcat_misdirected_files: boot files that name a management node's own address, as lines `ADDRESS FILE`. The files of a management node
# that is also one of xCAT's nodes are left out: there the address is its own.
xcat_misdirected_files() {
  case $vip in *:*) return 0 ;; esac
  for a in $(xcat_own_addresses); do
    its_names=$(names_of "$a" | cut -d . -f 1 | paste -s -d ' ' -) || its_names=
    for p in /tftpboot/pxelinux.cfg /tftpboot/xcat/xnba /tftpboot/boot/grub2 /tftpboot/petitboot /tftpboot/etc /tftpboot/mypostscripts /install/autoinst; do
      if [ -d "$p" ]; then grep -rlIwF -e "$a" "$p/" || [ $? = 1 ] || echo "warning: not all of $p can be read" >&2; fi
    done | awk -v a="$a" -v names=" $its_names " '
      { name = $0; sub(/.*\//, "", name); sub(/^mypostscript\./, "", name); sub(/\..*/, "", name) } !index(names, " " name " ") { print a, $0 }'
  done
}

# _xcat_redirect_boot_files: replaces a management node's own address by the virtual IP in the boot files.
_xcat_redirect_boot_files() {
  scratch=$(mktemp)
  xcat_misdirected_files | while read -r a file; do
    # In place, because of hard links. Twice, because two matches may share the character between them.
    swap="s/(^|[^0-9A-Za-z_])$(echo "$a" | sed 's/\./\\./g')([^0-9A-Za-z_]|\$)/\\1$vip\\2/g"
    sed -E -e "$swap" -e "$swap" "$file" >"$scratch"
    _disk_overwrite "$file" "$scratch"
  done
  rm "$scratch"
}

# _xcat_redirect_nodes: sets what xcat_misdirected prints.
_xcat_redirect_nodes() {
  wrong=$(xcat_misdirected)
  printf '%s\n' "$wrong" | while read -r type objects setting; do
    echo "chdef -t $type -o $objects $setting"
    chdef -t "$type" -o "$objects" "$setting" </dev/null
  done
}
