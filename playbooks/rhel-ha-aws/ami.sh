# Imports a disk image as an AMI, and finds or launches the instances of the nodes.

# instance_at NODE ADDRESS FIELD: of the node's instance; nothing when there is none
instance_at() {
  ec2 describe-instances --filters "Name=subnet-id,Values=$node_subnet" "Name=tag:Name,Values=$1" "Name=private-ip-address,Values=$2" \
    "Name=instance-state-name,Values=pending,running" --query "Reservations[].Instances[].$3" || return 126
}

# imported: this very image in AWS: its AMI, else its import, else None. AWS keeps an import when its snapshot is deleted.
imported() {
  import_ami=$(ec2 describe-images --owners self --filters "Name=name,Values=$image_name" --query "Images[?Description=='hawiz-$image_sum']|[0].ImageId") || return 126
  case $import_ami in ami-*) echo "$import_ami"; return 0 ;; esac
  import_tasks=$(ec2 describe-import-snapshot-tasks --query "ImportSnapshotTasks[?Description=='hawiz-$image_sum'].[ImportTaskId,SnapshotTaskDetail.Status,SnapshotTaskDetail.SnapshotId,SnapshotTaskDetail.StatusMessage]") || return 126
  import_ids=$(printf '%s\n' "$import_tasks" | awk '$2 == "completed" { printf "%s%s", sep, $3; sep = "," }')
  import_left=
  if [ -n "$import_ids" ]; then
    import_left=$(ec2 describe-snapshots --filters "Name=snapshot-id,Values=$import_ids" --query 'Snapshots[].[SnapshotId]') || return 126
  fi
  printf '%s\n' "$import_tasks" | while read -r import_id import_is import_snap import_note; do
    case $import_is in
      '') ;;
      completed) if printf '%s\n' "$import_left" | grep -qxF "$import_snap"; then echo "$import_id"; fi ;;
      delet* | cancel*) echo "$import_id: $import_note" >&2 ;;
      *) echo "$import_id" ;;
    esac
  done | awk '{ last = $0 } END { print last == "" ? "None" : last }'
}

# import_state: "STATUS SNAPSHOT NOTE" of what `imported` found
import_state() {
  case $import_task in
    ami-*)
      state_snap=$(ec2 describe-images --image-ids "$import_task" --query 'Images[0].BlockDeviceMappings[0].Ebs.SnapshotId') || return 126
      echo "completed $state_snap registered" ;;
    *)
      ec2 describe-import-snapshot-tasks --import-task-ids "$import_task" \
        --query 'ImportSnapshotTasks[0].SnapshotTaskDetail.[Status,SnapshotId,StatusMessage]' || return 126 ;;
  esac
}

# _aws_zone_has_type: fails if a node is still to be launched, and the zone of the subnet lacks the instance type.
_aws_zone_has_type() {
  for member in $all; do
    at=$(printf '%s\n' "$all_address" | awk -v n="$member" '$1 == n { print $2 }')
    found=$(instance_at "$member" "$at" InstanceId)
    if [ -z "$found" ]; then break; fi
  done
  if [ -n "$found" ]; then echo "all nodes are launched"; exit 0; fi
  in_zone=$(ec2 describe-subnets --subnet-ids "$node_subnet" --query 'Subnets[0].AvailabilityZone')
  zone_for_type "$in_zone"
}

# _aws_allow_import: lets the role vmimport read the bucket and register images, with aws iam put-role-policy.
_aws_allow_import() {
  policy='{ "Version": "2012-10-17", "Statement": [
    { "Effect": "Allow", "Action": ["s3:GetBucketLocation", "s3:GetObject", "s3:ListBucket"],
      "Resource": ["arn:aws:s3:::BUCKET", "arn:aws:s3:::BUCKET/*"] },
    { "Effect": "Allow", "Action": ["ec2:ModifySnapshotAttribute", "ec2:CopySnapshot", "ec2:RegisterImage", "ec2:Describe*"],
      "Resource": "*" }] }'
  policy=$(printf '%s\n' "$policy" | sed "s/BUCKET/$bucket/g")
  aws iam put-role-policy --role-name vmimport --policy-name "vmimport-$bucket" --policy-document "$policy"
}

# _aws_boot_mode: prints the boot mode of the image. Fails if the AMI cannot get it.
_aws_boot_mode() {
  mode=$(boots_by)
  echo "$mode"
  [ "$mode" = uefi ] || exit 0
  if options=$(aws ec2 register-image --generate-cli-skeleton) && ! printf '%s\n' "$options" | grep -q BootMode; then
    echo "this AWS command line is too old for --boot-mode: install a newer one" >&2
    exit 1
  fi
  other=$(ec2 describe-images --owners self --filters "Name=name,Values=$image_name" --query "Images[?BootMode!='uefi' && BootMode!='uefi-preferred'].ImageId")
  [ -z "$other" ] || { echo "$other has this name and boots by BIOS: choose another image_name" >&2; exit 1; }
}

# _aws_is_uploaded: whether the bucket has the raw image in its full size.
_aws_is_uploaded() {
  from=$(raw)
  to=$(s3_key)
  size=$(wc -c <"$from")
  there=$(no_if NoSuchBucket aws s3api list-objects-v2 --bucket "$bucket" --region "$region" --prefix "$to" --query "Contents[?Key=='$to'].Size" --output text)
  echo "$there of $size bytes"
  [ "$there" -eq "$size" ] 2>/dev/null
}

# _aws_import_undo: cancels the import, or deletes its snapshot.
# shellcheck disable=SC2086
_aws_import_undo() {
  state=$(import_state)
  set -- $state
  case $1 in
    completed) ec2 delete-snapshot --snapshot-id "$2" ;;
    delet* | cancel*) ;;
    *) ec2 cancel-import-task --import-task-id "$import_task" ;;
  esac
}

# _aws_register_ami: runs aws ec2 register-image for the snapshot, and prints the id of the AMI.
_aws_register_ami() {
  processors=$architecture
  if [ "$processors" = aarch64 ]; then processors=arm64; fi
  if [ "$boot" = uefi ]; then set -- --boot-mode uefi; fi    # only then: RHEL 8's CLI lacks the option
  ec2 register-image --name "$image_name" --description "hawiz-$image_sum" --architecture "$processors" --virtualization-type hvm "$@" \
    --root-device-name /dev/sda1 --ena-support --query ImageId \
    --block-device-mappings "DeviceName=/dev/sda1,Ebs={SnapshotId=$snapshot}"
}

# _aws_ami_billing: prints who is paid for RHEL in the AMI, and warns of two bills.
_aws_ami_billing() {
  case $billed in
    *:0010* | *:1010*)
      echo "AWS, by the hour"
      if [ "$subscription" = rhsm ]; then double_bill "$launched_from" >&2; fi ;;
    *) echo "through your own Red Hat subscription, not through AWS" ;;
  esac
}

# _aws_launch_member: launches the instance of a node with `aws ec2 run-instances`, and prints its id.
_aws_launch_member() {
  pair=$(key_pair)
  if [ "$root_gib" != 0 ]; then set -- --block-device-mappings "DeviceName=$root_device,Ebs={VolumeSize=$root_gib}"; fi
  ec2 run-instances --image-id "$launched_from" --count 1 --instance-type "$instance_type" --key-name "$pair" "$@" \
    --subnet-id "$node_subnet" --security-group-ids "$node_group" --private-ip-address "$member_address" --associate-public-ip-address \
    --tag-specifications "ResourceType=instance,Tags=[{Key=Name,Value=$member},{Key=hawiz,Value=$cluster}]" \
    --query 'Instances[].InstanceId'
}
