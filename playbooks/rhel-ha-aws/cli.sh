# Calls the AWS command line, and reads the metadata of an instance.

# imds PATH: the instance's own metadata. The document asks without a token: instances that want one answer 401.
imds() {
  imds_token=$(curl -sSf -m 5 --noproxy '*' -X PUT -H 'X-aws-ec2-metadata-token-ttl-seconds: 60' http://169.254.169.254/latest/api/token) || return 126
  curl -sSf -m 5 --noproxy '*' -H "X-aws-ec2-metadata-token: $imds_token" "http://169.254.169.254/latest/meta-data/$1" || return 126
}

# ec2 …: the AWS CLI, in the cluster's region, as text for programs. EC2 may not know for some seconds what it has just created, so a
# call that builds on that is repeated.
ec2() {
  case $1 in create-* | attach-* | associate-* | authorize-* | modify-* | run-*) ;; *) aws ec2 "$@" --region "$region" --output text; return ;; esac
  for ec2_pause in 1 2 4 8 0; do
    ec2_code=0
    { ec2_said=$(aws ec2 "$@" --region "$region" --output text 2>&1 >&3) || ec2_code=$?; } 3>&1
    case $ec2_code:$ec2_said in [!0]*'.NotFound)'*) sleep "$ec2_pause" ;; *) break ;; esac
  done
  [ -z "$ec2_said" ] || printf '%s\n' "$ec2_said" >&2
  return "$ec2_code"
}

# no_if ERRORS COMMAND…: the AWS CLI ends with 253, 254 or 255 for every failure, so only its words tell a "no" from a failure to ask.
# ERRORS is an extended regular expression for those that mean "no".
no_if() {
  no_errors=$1
  shift
  { if no_said=$("$@" 2>&1 >&3); then return 0; fi; } 3>&1
  printf '%s\n' "$no_said" >&2
  if printf '%s\n' "$no_said" | grep -Eq "$no_errors"; then return 1; fi
  return 126
}

# need PROGRAM REMEDY: is it on this machine?
need() { command -v "$1" >/dev/null || { echo "there is no $1: $2" >&2; return 1; }; }

# caller FIELD: who you are for AWS. 1: there is no AWS CLI, it has no key, or AWS refuses the key.
# shellcheck disable=SC2016
caller() {
  need aws '`hawiz run account` installs it' || return
  no_if 'Unable to locate credentials|Partial credentials|config profile .* could not be found|InvalidClientTokenId|SignatureDoesNotMatch|IncompleteSignature|ExpiredToken' \
    aws sts get-caller-identity --region "$region" --query "$1" --output text
}

# permissions USER: what the fencing user and that of the nodes may do in EC2
permissions() {
  case $1 in
    fence) echo DescribeInstances StopInstances StartInstances ;;
    *) echo DescribeInstances DescribeNetworkInterfaces DescribeSubnets DescribeAddresses DescribeVolumes AssignPrivateIpAddresses \
      UnassignPrivateIpAddresses AssociateAddress DisassociateAddress AllocateAddress CreateTags ReleaseAddress ;;
  esac
}
