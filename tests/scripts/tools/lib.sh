# What the scripts of this folder share. `tests/system/test_real_tools.py` runs each as `NAME.sh HAWIZ DIR`, in namespaces of its own.
# These servers start at once, so each case gets new ones and may leave anything behind.
# shellcheck shell=sh
# shellcheck source=tests/support/story.sh
. "${0%/*}/../../support/story.sh"
hawiz=$1 dir=$2
export HAWIZ_STATE_DIR="$dir/runs" HOME="$dir"
cd "$dir"
ip link set lo up
printf 'playbook = "p.toml"\npeers = "none"\n[nodes.a]\nlocal = true\nstate = "state"\n' >hawiz.toml

is() { [ "$1" = "$2" ] || fail "$1, not $2"; }
listens() { ss -Hltn "src $1" | grep -q .; }

hz() { # EXIT-CODE ARGUMENT...: the output is in the file `said`
  wanted=$1 code=0
  shift
  "$hawiz" "$@" >said 2>&1 || code=$?
  cat said
  is "$code" "$wanted"
}
steps() { # EXIT-CODE STEP...: runs a playbook with these steps, each one a line
  wanted=$1
  shift
  printf 'format = 1\ntitle = "Test"\n[[setup]]\nstage = "Test"\n' >p.toml
  for step; do printf '[[setup.step]]\nname = "Step %s"\n%s\n' "$(grep -c . p.toml)" "$step" >>p.toml; done
  hz "$wanted" setup --yes
  run=$(sed -n "s/.* - run \([^ ]*\) started: .*/\1/p" said)
}
undo() { hz 9 rollback "$run" --yes; }
says() { grep -qF -e "$1" said || fail "hawiz does not say: $1"; }
never_says() { ! grep -qF -e "$1" said || fail "hawiz says: $1"; }
