"""cloud.py RUN FENCE_LAB ADDRESS NODE=ADDRESS/PREFIX,…: a small AWS for the lab: moto behind TLS, with power switches.

fence_aws, awsvip, awseip and the AWS CLI call AWS, and their calls must take effect in the lab. Stopping an instance cuts its host's
power by the host's management controller; launching one at a host's address boots that host, and its key pair may log in. A public
address leads to the host that has it. This file corrects the differences between moto 5.2 and AWS: a private address that is assigned anew leaves the interface that had it, that of an instance that is terminated is free,
and interfaces are found by any of their addresses; a public one moves without being asked to; a volume may be attached several times,
and takes a while to let go; an image can be imported, or refused, and knows its processors. Beside the cluster's network there is another one with the same
addresses, all in use: what looks for them must say where.

It also refuses what the EC2 user guide of June 2023 excludes and moto 5.2.7 accepts: see "limits" below. It was not compared with AWS itself.

Files in RUN/cloud: `instances` (NODE INSTANCE INTERFACE ADDRESS VPC a line, the newest last), there when AWS is up; `changes`, a line for every call that changes
something; `asked`, what each access key asked for, once. Made by a test: `denied`, access keys that may neither see nor switch instances; `unreadable`, why an import comes to nothing."""
import base64
import itertools
import os
import re
import subprocess
import sys
import threading
import time
from pathlib import Path

import boto3
import moto.server
from botocore.config import Config
from cryptography.hazmat.primitives.serialization import load_ssh_public_key
from moto.core.responses import ActionResult, BaseResponse
from moto.ec2.exceptions import EC2ClientError
from moto.ec2.models import ec2_backends, elastic_block_store, elastic_ip_addresses, elastic_network_interfaces, instances
from moto.ec2.responses import EC2Response
from moto.ec2.responses.instances import InstanceResponse
from moto.s3.models import s3_backends
from werkzeug.serving import BaseWSGIServer

run, fence_lab, address = Path(sys.argv[1]), sys.argv[2], sys.argv[3]
hosts = dict(pair.split("=") for pair in sys.argv[4].split(",") if pair)
cloud = run / "cloud"
REGION, ZONE, ACCOUNT = "us-east-1", "us-east-1a", "123456789012"


# --- what was changed, and by whom

call = BaseResponse.call_action
asked = set()


def key_of(request):
    found = re.search(r"Credential=(\w+)/", request.headers.get("Authorization", ""))
    return found[1] if found else "nobody"


def noted_call(self):
    action = self._get_action()
    if (key_of(self), action) not in asked:
        asked.add((key_of(self), action))
        with open(cloud / "asked", "a") as file:
            print(key_of(self), action, file=file, flush=True)
    if action and not action.startswith(("Describe", "Get", "List")):
        with open(cloud / "changes", "a") as changes:
            print(key_of(self), action, file=changes, flush=True)
    return call(self)


BaseResponse.call_action = noted_call


# --- power

# Subnets of another network: who has a host's address there is not that host.
elsewhere = set()


def host_of(instance):
    if instance.subnet_id in elsewhere:
        return None
    return next((name for name, at in hosts.items() if at.split("/")[0] == instance.private_ip), None)


def switch(instance, how):
    host = host_of(instance)
    if not host:
        return
    options = f"action={how}\nip={run}\nplug={host}\nusername=admin\npassword=sesame\n"
    done = subprocess.run([fence_lab], input=options, capture_output=True, text=True)
    print("power", host, how, done.returncode, done.stdout, done.stderr, flush=True)
    if done.returncode != 0:
        raise EC2ClientError("InternalError", f"{host} cannot be switched {how}")


stop, start, terminate = instances.Instance.stop, instances.Instance.start, instances.Instance.terminate


def stop_with_power(self, *args, **kwargs):
    switch(self, "off")
    return stop(self, *args, **kwargs)


def boot(instance):
    # An instance takes its time to boot; a host of the lab, in a second, would be back before its fencing is noted.
    time.sleep(5)
    switch(instance, "on")


def start_with_power(self, *args, **kwargs):
    before = start(self, *args, **kwargs)
    # AWS says that it starts, and goes on by itself.
    threading.Thread(target=boot, args=(self,), daemon=True).start()
    return before


run_instances = instances.InstanceBackend.run_instances


def run_and_boot(self, *args, **kwargs):
    reservation = run_instances(self, *args, **kwargs)
    for instance in reservation.instances:
        host = host_of(instance)
        if not host:
            continue
        nic = instance.nics[0]
        with open(cloud / "instances", "a") as file:
            print(host, instance.id, nic.id, instance.private_ip, nic.subnet.vpc_id, file=file, flush=True)
        # As cloud-init does it.
        keys = run / host / "root/root/.ssh/authorized_keys"
        keys.parent.mkdir(mode=0o700, exist_ok=True)
        with open(keys, "a") as file:
            print(self.key_pairs[kwargs["key_name"]].public_key.strip(), file=file, flush=True)
            keys.chmod(0o600)
            # The disk of a host may lose unflushed data with the power.
            os.fsync(file.fileno())
        threading.Thread(target=boot, args=(instance,), daemon=True).start()
    return reservation


def terminate_and_free(self, *args, **kwargs):
    switch(self, "off")
    subnet, private_ip = self.ec2_backend.get_subnet(self.subnet_id), self.private_ip
    before = terminate(self, *args, **kwargs)
    subnet.del_subnet_ip(private_ip)
    return before


instances.Instance.stop, instances.Instance.start = stop_with_power, start_with_power
instances.Instance.terminate = terminate_and_free
instances.InstanceBackend.run_instances = run_and_boot


def allowed(method):
    def asked(self):
        denied = cloud / "denied"
        if denied.exists() and key_of(self) in denied.read_text().split():
            raise EC2ClientError("UnauthorizedOperation", "You are not authorized to perform this operation.")
        return method(self)

    return asked


InstanceResponse.describe_instances = allowed(InstanceResponse.describe_instances)
InstanceResponse.stop_instances = allowed(InstanceResponse.stop_instances)
InstanceResponse.start_instances = allowed(InstanceResponse.start_instances)


# --- addresses

assign = elastic_network_interfaces.NetworkInterfaceBackend.assign_private_ip_addresses
associate = elastic_ip_addresses.ElasticAddressBackend.associate_address


def assign_and_take_away(self, eni_id, private_ip_addresses=None, secondary_ips_count=None):
    subnet = self.get_network_interface(eni_id).subnet
    for eni in self.enis.values():
        if eni.id != eni_id and eni.subnet is subnet and private_ip_addresses:
            eni.private_ip_addresses[:] = [
                a for a in eni.private_ip_addresses if a["PrivateIpAddress"] not in private_ip_addresses
            ]
    return assign(self, eni_id, private_ip_addresses, secondary_ips_count)


def associate_and_take_away(self, instance=None, eni=None, address=None, allocation_id=None, reassociate=False):
    for one in self.address_by_allocation([allocation_id]) if allocation_id else []:
        if one.eni and one.eni.public_ip == one.public_ip:
            one.eni.public_ip = None
    return published(associate(self, instance, eni, address, allocation_id, bool(allocation_id) or reassociate))


# A host has the public address on its loopback interface, and the stations find their way there.
def published(eip):
    def net(place, *command):
        return subprocess.run(["ip", "-n", f"hzlab-{run.name}-{place}", *command], capture_output=True).returncode

    at = f"{eip.public_ip}/32"
    now = host_of(eip.eni.instance) if eip.eni and eip.eni.instance else None
    for host in hosts:
        net(host, "addr", "replace" if host == now else "del", at, "dev", "lo")
    for station in ("station1", "station2"):
        if now:
            net(station, "route", "replace", at, "via", hosts[now].split("/")[0])
        else:
            net(station, "route", "del", at)
    return eip


disassociate = elastic_ip_addresses.ElasticAddressBackend.disassociate_address


def disassociate_and_withdraw(self, address=None, association_id=None):
    eips = self.address_by_ip([address]) if address else self.address_by_association([association_id])
    disassociate(self, address, association_id)
    published(eips[0])


numbers = itertools.count(1)
elastic_ip_addresses.random_ip = lambda: f"203.0.113.{next(numbers)}"
elastic_ip_addresses.ElasticAddressBackend.disassociate_address = disassociate_and_withdraw


filter_value = elastic_network_interfaces.NetworkInterface.get_filter_value


def filter_value_of_every_address(self, filter_name, method_name=None):
    if filter_name == "addresses.private-ip-address":
        return [a["PrivateIpAddress"] for a in self.private_ip_addresses]
    return filter_value(self, filter_name, method_name)


elastic_network_interfaces.NetworkInterface.get_filter_value = filter_value_of_every_address
elastic_network_interfaces.NetworkInterfaceBackend.assign_private_ip_addresses = assign_and_take_away
elastic_ip_addresses.ElasticAddressBackend.associate_address = associate_and_take_away


# --- volumes of several instances; what is attached, its host sees

attach = elastic_block_store.EBSBackend.attach_volume
detach = elastic_block_store.EBSBackend.detach_volume


def disk(instance, volume_id):
    # What was launched here is nobody's host.
    folder = cloud / "disks" / (host_of(instance) or "nobody")
    folder.mkdir(exist_ok=True)
    return folder / volume_id.replace("-", "")


def attach_one_more(self, volume_id, instance_id, device_path, *args, **kwargs):
    attachment = attach(self, volume_id, instance_id, device_path, *args, **kwargs)
    volume = self.get_volume(volume_id)
    volume.several = [a for a in getattr(volume, "several", []) if a.instance.id != instance_id] + [attachment]
    disk(attachment.instance, volume_id).touch()
    return attachment


def detach_one(self, volume_id, instance_id, device_path):
    volume = self.get_volume(volume_id)
    rest = [a for a in getattr(volume, "several", []) if a.instance.id != instance_id]
    volume.attachment = next((a for a in getattr(volume, "several", []) if a.instance.id == instance_id), None)
    attachment = detach(self, volume_id, instance_id, device_path)
    volume.several, volume.attachment = rest, (rest[-1] if rest else None)
    disk(attachment.instance, volume_id).unlink(missing_ok=True)
    return attachment


def detach_later(self):
    # AWS says yes, and goes on by itself: until then the volume cannot be deleted.
    volume_id, instance_id = self._get_param("VolumeId"), self._get_param("InstanceId")
    several = getattr(self.ec2_backend.get_volume(volume_id), "several", [])
    attachment = next((a for a in several if a.instance.id == instance_id), None)
    if not attachment:
        raise EC2ClientError("IncorrectState", f"Volume '{volume_id}' is not attached to {instance_id}.")
    attachment.status = "detaching"
    threading.Timer(3, self.ec2_backend.detach_volume, (volume_id, instance_id, attachment.device)).start()
    return ActionResult({"VolumeId": volume_id, "InstanceId": instance_id, "State": "detaching"})


elastic_block_store.EBSBackend.attach_volume = attach_one_more
elastic_block_store.EBSBackend.detach_volume = detach_one
EC2Response.detach_volume = detach_later
elastic_block_store.Volume.attachments = property(lambda self: getattr(self, "several", []))


# --- limits

def limited(name, objection):
    method = getattr(EC2Response, name)

    def checked(self):
        if why := objection(self):
            raise EC2ClientError("InvalidParameterValue", why)
        return method(self)

    setattr(EC2Response, name, checked)


def volume_objection(call):
    kind = call._get_param("VolumeType")
    if kind not in ("io1", "io2"):
        return None
    size, iops = int(call._get_param("Size")), int(call._get_param("Iops"))
    if kind == "io1" and call._get_param("MultiAttachEnabled") and call.region not in ("us-east-1", "us-west-1", "us-west-2", "ap-northeast-2"):
        return f"io1 has no Multi-Attach in {call.region}"
    if not (4 <= size <= 16384 and 100 <= iops <= min(64000, size * (50 if kind == "io1" else 500))):
        return f"{kind} cannot have {iops} IOPS with {size} GiB"
    return None


def key_objection(call):
    material = call._get_param("PublicKeyMaterial")
    material = material if isinstance(material, bytes) else base64.b64decode(material)
    bits = getattr(load_ssh_public_key(material.strip()), "key_size", None)
    return None if bits in (None, 1024, 2048, 4096) else f"RSA keys of {bits} bits are not supported"


def launch_objection(call):
    nic = (call._get_param("NetworkInterfaces") or [{}])[0]
    subnet = call.ec2_backend.get_subnet(nic.get("SubnetId") or call._get_param("SubnetId"))
    kind = call._get_param("InstanceType")
    if kind.startswith("t3.") and subnet.availability_zone == "us-east-1e":
        return f"{kind} is not supported in us-east-1e"
    return None


limited("create_volume", volume_objection)
limited("import_key_pair", key_objection)
limited("run_instances", launch_objection)


# --- the import of an image; it takes two seconds, and longer to be refused

tasks = {}


def import_snapshot(self):
    container = self._get_param("DiskContainer", {})
    where = container["UserBucket"]
    if not s3_backends[ACCOUNT]["aws"].get_object(where["S3Bucket"], where["S3Key"]):
        raise EC2ClientError("InvalidParameter", f"there is no {where['S3Key']} in {where['S3Bucket']}")
    backend = ec2_backends[ACCOUNT][REGION]
    volume = backend.create_volume(size=1, zone_name=ZONE)
    snapshot = backend.create_snapshot(volume.id, container.get("Description", ""))
    task = f"import-snap-{len(tasks):017x}"
    unreadable = cloud / "unreadable"
    refused = unreadable.read_text() if unreadable.exists() else None
    tasks[task] = (time.monotonic() + (20 if refused else 2), self._get_param("Description", ""), snapshot.id, refused)
    return ActionResult({"ImportTaskId": task, "Description": tasks[task][1], "SnapshotTaskDetail": {"Status": "active"}})


def describe_import_snapshot_tasks(self):
    def shown(task):
        ready, description, snapshot, refused = tasks[task]
        done = {"Status": "completed", "SnapshotId": snapshot}
        if refused:
            done = {"Status": "deleted", "StatusMessage": refused}
        if time.monotonic() < ready:
            done = {"Status": "active", "StatusMessage": "pending"}
        return {"ImportTaskId": task, "Description": description, "SnapshotTaskDetail": done}

    wanted = self._get_param("ImportTaskIds", []) or tasks
    return ActionResult({"ImportSnapshotTasks": [shown(task) for task in wanted]})


register_image = EC2Response.register_image


def register_for_processors(self):
    answer = register_image(self)
    for image in self.ec2_backend.amis.values():
        if image.name == self._get_param("Name"):
            image.architecture = self._get_param("Architecture")
    return answer


EC2Response.register_image = register_for_processors
EC2Response.import_snapshot = import_snapshot
EC2Response.describe_import_snapshot_tasks = describe_import_snapshot_tasks


# --- what there is: nothing but another network with the same addresses, all in use

def furnish():
    def client(service):
        key = {"aws_access_key_id": "AKIAOTHERS", "aws_secret_access_key": "others", "region_name": REGION}
        config = Config(retries={"max_attempts": 0})
        return boto3.client(service, endpoint_url=f"https://{address}", verify=str(cloud / "ca.pem"), config=config, **key)

    ec2 = client("ec2")
    while True:
        try:
            twin = ec2.create_vpc(CidrBlock="10.77.0.0/16")["Vpc"]["VpcId"]
            break
        except Exception as error:
            print("not yet:", error, flush=True)
            time.sleep(0.2)
    there = ec2.create_subnet(VpcId=twin, CidrBlock="10.77.0.0/24", AvailabilityZone=ZONE)["Subnet"]["SubnetId"]
    elsewhere.add(there)
    ec2.create_network_interface(SubnetId=there, PrivateIpAddress="10.77.0.68")
    node, at = next(iter(hosts.items()))
    ec2.run_instances(
        ImageId="ami-12c6146b", MinCount=1, MaxCount=1, InstanceType="t3.medium", SubnetId=there, PrivateIpAddress=at.split("/")[0],
        TagSpecifications=[{"ResourceType": "instance", "Tags": [{"Key": "Name", "Value": node}]}],
    )
    (cloud / "changes").write_text("")
    (cloud / "instances").write_text("")


serve = BaseWSGIServer.serve_forever


def serve_with_handshakes_in_threads(self: BaseWSGIServer) -> None:
    # Otherwise a host that loses its power during a TLS handshake keeps the server from accepting any further connection.
    self.socket.do_handshake_on_connect = False
    serve(self)


BaseWSGIServer.serve_forever = serve_with_handshakes_in_threads
threading.Thread(target=furnish, daemon=True).start()
moto.server.main(["-H", address, "-p", "443", "-c", str(cloud / "aws.pem"), "-k", str(cloud / "aws.key")])
