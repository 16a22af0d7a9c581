# Builds and uploads an image with Image Builder.

# own_key: your access key as the AWS command line finds it: its id, its secret and, where it is a temporary one, its token
# shellcheck disable=SC2015
own_key() {
  if [ -n "${AWS_ACCESS_KEY_ID:-}" ]; then
    echo "${AWS_ACCESS_KEY_ID:-}" "${AWS_SECRET_ACCESS_KEY:-}" "${AWS_SESSION_TOKEN:-}"
    return 0
  fi
  own_id=$(aws configure get aws_access_key_id) && own_secret=$(aws configure get aws_secret_access_key) || {
    echo "your access key is neither in the environment nor in the profile (a role?): use source=web-console" >&2
    return 1
  }
  own_token=$(aws configure get aws_session_token) || own_token=
  echo "$own_id" "$own_secret" "$own_token"
}

# upload_profile: how Image Builder uploads an image
# shellcheck disable=SC2086
upload_profile() {
  profile_key=$(own_key) || return
  set -- $profile_key
  printf 'provider = "aws"\n[settings]\naccessKeyID = "%s"\nsecretAccessKey = "%s"\n' "$1" "$2"
  if [ -n "${3:-}" ]; then printf 'sessionToken = "%s"\n' "$3"; fi
  printf 'bucket = "%s"\nregion = "%s"\nkey = "%s"\n' "$bucket" "$region" "$image_name"
}

# built: what Image Builder made: the AMI, else the build that is under way, else None
built() {
  built_ami=$(ec2 describe-images --owners self --filters "Name=name,Values=$image_name" --query 'Images[0].ImageId') || return 126
  case $built_ami in ami-*) echo "$built_ami"; return 0 ;; esac
  built_list=$(composer-cli compose list) || return 126
  printf '%s\n' "$built_list" | awk -v blueprint="$blueprint" '
    $3 == blueprint && $5 == "ami" && ($2 == "RUNNING" || $2 == "WAITING") { id = $1 }
    END { print id == "" ? "None" : id }'
}

# _aws_compose_start: runs composer-cli compose start, and prints the id of the build.
_aws_compose_start() {
  umask 077
  profile=$(mktemp)
  trap 'rm -f "$profile"' EXIT
  upload_profile >"$profile"
  said=$(composer-cli compose start "$blueprint" ami "$image_name" "$profile")
  printf '%s\n' "$said" >&2
  printf '%s\n' "$said" | awk '$1 == "Compose" { print $2 }'
}

# _aws_compose_undo: cancels or deletes the build, deregisters its AMI, and deletes its snapshot.
# shellcheck disable=SC2086
_aws_compose_undo() {
  composer-cli compose cancel "$compose" || composer-cli compose delete "$compose" || :    # it is under way, or ended, or was long gone
  found=$(ec2 describe-images --owners self --filters "Name=name,Values=$image_name" --query 'Images[0].[ImageId,BlockDeviceMappings[0].Ebs.SnapshotId]')
  set -- $found
  case $1 in
    ami-*)
      ec2 deregister-image --image-id "$1"
      ec2 delete-snapshot --snapshot-id "$2" ;;
  esac
}

# _aws_compose_has_ended: prints the state of the build. Fails while it waits or runs.
_aws_compose_has_ended() {
  case $compose in ami-*) echo FINISHED; exit 0 ;; esac
  all_composes=$(composer-cli compose list) || exit 126
  is=$(printf '%s\n' "$all_composes" | awk -v id="$compose" '$1 == id { print $2 }')
  echo "${is:-GONE}"
  case $is in WAITING | RUNNING) exit 1 ;; esac
}
