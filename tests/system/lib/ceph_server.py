"""Debian's Ceph as an S3 server: one monitor, one OSD in memory, and the gateway, all on 127.0.0.1.

The packages are unpacked into build/tools on first use. An installation would add services, users
and sudo rules to the machine.
"""

import glob
import os
import re
import subprocess
import uuid

from tests.kafka import tools
from tests.system.lib import clusters, s3_server

PACKAGES = ("radosgw", "ceph-mon", "ceph-osd", "ceph-base", "ceph-common", "librados2")
CONFIG = """[global]
fsid = {fsid}
mon_host = v2:127.0.0.1:{monitor_port}
public_addr = 127.0.0.1
cluster_addr = 127.0.0.1
ms_bind_msgr1 = false
auth_cluster_required = none
auth_service_required = none
auth_client_required = none
ms_mon_client_mode = crc
keyring = {data}/keyring
run_dir = {data}
crash_dir = {data}
admin_socket = ""
log_file = ""
mon_cluster_log_file = /dev/null
plugin_dir = {libraries}/ceph
erasure_code_dir = {libraries}/ceph/erasure-code
osd_class_dir = {libraries}/rados-classes
mon_data = {data}/mon
mon_data_avail_crit = 0
paxos_propose_interval = 0.05
osd_data = {data}/osd
osd_objectstore = memstore
memstore_device_bytes = 4G
osd_crush_chooseleaf_type = 0
osd_pool_default_size = 1
osd_pool_default_pg_num = 1
rgw_data = {data}
rgw_frontends = beast endpoint=127.0.0.1:{port}
rgw_thread_pool_size = 16
rgw_crypt_require_ssl = false
rgw_crypt_s3_kms_backend = testing
rgw_crypt_s3_kms_encryption_keys = {kms_key}=bGFuY2UtdGVzdC1rZXktb2YtMzItYnl0ZXMtLS0tLS0=
"""
KMS_KEY = "test-key"


def unpack(place):
    """Unpacks Ceph, and those of its libraries and Python modules that the machine lacks."""
    plan = subprocess.run(["apt-get", "--simulate", "--no-install-recommends", "install", *PACKAGES],
                          capture_output=True, text=True, check=False)
    if plan.returncode != 0:
        raise tools.Failed(f"apt cannot provide Ceph; run apt-get update:\n{plan.stderr}")
    missing = re.findall(r"^Inst ((?:lib|python3-)\S+) \(", plan.stdout, re.MULTILINE)
    tools.run("apt-get", "-qq", "download", *{*PACKAGES, *missing}, cwd=place)
    for package in glob.glob(f"{place}/*.deb"):
        tools.run("dpkg-deb", "--extract", package, place)
        os.remove(package)


class Server(s3_server.Server):
    """The gateway is the server's process. Unlike with other servers, kill() discards the objects."""

    def __init__(self):
        self.place = tools.installed("ceph", " ".join(PACKAGES), unpack)
        self.daemons = []
        super().__init__("ceph")
        self.libraries = os.path.dirname(*glob.glob(f"{self.place}/usr/lib/*/rados-classes"))
        self.environment = {
            "CEPH_CONF": f"{self.root}/ceph.conf",
            "LD_LIBRARY_PATH": ":".join([self.libraries, f"{self.libraries}/ceph",
                                         *glob.glob(f"{self.place}/lib/*-linux-*")]),
            "PYTHONPATH": f"{self.place}/usr/lib/python3/dist-packages"}

    def _install(self):
        return self._program("radosgw")

    def _command(self):
        return ["-d"], self.environment

    def _program(self, name):
        return f"{self.place}/usr/bin/{name}"

    def _run(self, name, *words):
        variables = map("=".join, self.environment.items())
        tools.run("env", "-i", *variables, self._program(name), *words, cwd=self.root)

    def _start_daemon(self, name, *words):
        self.daemons.append(self._spawn([self._program(name), "-d", *words], self.environment))

    def start(self):
        fsid, osd, monitor_port = str(uuid.uuid4()), str(uuid.uuid4()), clusters.free_ports(1)[0]
        with open(self.environment["CEPH_CONF"], "w", encoding="utf-8") as file:
            file.write(CONFIG.format(fsid=fsid, monitor_port=monitor_port, port=self.port,
                                     data=self.data, libraries=self.libraries, kms_key=KMS_KEY))
        self._run("monmaptool", "--create", "--fsid", fsid, "--addv", "a",
                  f"[v2:127.0.0.1:{monitor_port}]", "--enable-all-features", "monmap")
        self._run("ceph-mon", "--id", "a", "--mkfs", "--monmap", "monmap")
        self._start_daemon("ceph-mon", "--id", "a")
        self._run("ceph", "osd", "new", osd)
        os.mkdir(f"{self.data}/osd")
        self._run("ceph-osd", "--id", "0", "--mkfs", "--osd-uuid", osd)
        self._start_daemon("ceph-osd", "--id", "0")
        self._run("radosgw-admin", "user", "create", "--uid=lance", "--display-name=lance",
                  f"--access-key={s3_server.KEY}", f"--secret={s3_server.SECRET}")
        return super().start()

    def kill(self):
        super().kill()
        while self.daemons:
            daemon = self.daemons.pop()
            daemon.kill()
            daemon.wait()
