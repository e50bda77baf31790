"""The script writes the OCI image and the packed chart, without a container runtime and without Helm.

The image has the programs, the Jobs of the chart, and the tools and libraries that both need. Tools
and libraries are copied from this Debian, or from a sysroot for arm64. The same files give the same
bytes.
"""

import argparse
import gzip
import hashlib
import io
import json
import os
import re
import shutil
import subprocess
import sys
import tarfile
import time
from dataclasses import dataclass
from pathlib import Path

HERE = Path(__file__).resolve().parent
# The Jobs and the scripts in image/ need most of these tools. `kubectl cp` needs tar. The others are
# for operators, and for the health checks and commands of compose files.
TOOLS = """basename bash cat chmod chown cp curl cut date df dirname du echo env false grep head
hostname id jq ls mawk mkdir mktemp mv nc.openbsd od openssl readlink rm sed seq sh sleep sort tail
tar tee test timeout touch tr true wc xargs""".split()
SYSTEM_PATH = "/usr/bin:/bin"
MEDIA_TYPE = "application/vnd.oci.image."
USER = 1992
SCRIPTS = "/usr/share/lance/image"
CONFIG: dict[str, object] = {
    "Env": [f"PATH=/usr/local/bin:{SYSTEM_PATH}"], "User": f"{USER}:{USER}",
    "WorkingDir": "/var/lib/lance", "Entrypoint": [f"{SCRIPTS}/entrypoint"],
    "Volumes": {"/var/lib/lance-anonymous": {}},
    "Healthcheck": {"Test": ["CMD", f"{SCRIPTS}/health"], "Interval": 2 * 10**9,
                    "StartPeriod": 300 * 10**9, "Retries": 15}}
# Every user may write to these folders, and so to a new volume, which inherits the folder's mode.
DATA_FOLDERS = """var/lib/lance var/lib/lance/data var/lib/kafka var/lib/kafka/data bitnami
bitnami/kafka bitnami/kafka/data kafka kafka/kafka-logs tmp/kraft-combined-logs tmp/kafka-logs data
opt/kafka/data opt/kafka/logs opt/kafka/kafka-logs var/log/kafka var/kafka-logs
var/lib/kafka-logs var/lib/lance-anonymous""".split()
KAFKA_TOOLS = """acls broker-api-versions cluster configs console-consumer console-producer
consumer-groups get-offsets metadata-quorum storage topics""".split()

# An entry of an archive is a file to copy, the content of a file, the target of a symbolic link, or
# None for a folder.
Files = dict[str, Path | bytes | str | None]


def output_of(*words: str | Path) -> str:
    return subprocess.run(words, capture_output=True, text=True, check=False).stdout


@dataclass(frozen=True)
class Debian:
    """The system that gives the image its files: this machine, or a sysroot for arm64."""

    root: Path = Path("/")

    @property
    def emulator(self) -> list[str]:
        return [] if self.root == Path("/") else ["qemu-aarch64", "-L", str(self.root)]

    def architecture(self) -> str:
        return "arm64" if self.emulator else output_of("dpkg", "--print-architecture").strip()

    def ldd(self, programs: list[Path]) -> str:
        if not self.emulator:
            return output_of("ldd", *programs)
        return "".join(output_of(*self.emulator, "-E", "LD_TRACE_LOADED_OBJECTS=1", program)
                       for program in programs)

    def query(self, *words: str) -> str:
        return output_of("dpkg-query", f"--admindir={self.root / 'var/lib/dpkg'}", *words)


THIS_MACHINE = Debian()


def archive(files: Files, folders: bool = True) -> bytes:
    parents = {str(parent) for name in files for parent in Path(name).parents[:-1] if folders}
    packed = io.BytesIO()
    with tarfile.open(fileobj=packed, mode="w") as tar:
        for name in sorted(parents | set(files)):
            entry, source, content = tarfile.TarInfo(name), files.get(name), b""
            entry.mtime = int(os.environ.get("SOURCE_DATE_EPOCH", "0"))
            if source is None:
                entry.type, entry.mode = tarfile.DIRTYPE, 0o1777 if name == "tmp" else 0o755
                if name in DATA_FOLDERS:
                    entry.mode = 0o777
            elif isinstance(source, str):
                entry.type, entry.linkname = tarfile.SYMTYPE, source
            elif isinstance(source, Path):
                content = source.read_bytes()
                entry.mode = 0o755 if source.stat().st_mode & 0o100 else 0o644
            else:
                content = source
            if name in DATA_FOLDERS or name.startswith("etc/confluent/docker"):
                entry.uid = entry.gid = USER
            entry.size = len(content)
            tar.addfile(entry, io.BytesIO(content))
    return packed.getvalue()


def libraries_of(programs: list[Path], system: Debian = THIS_MACHINE) -> Files:
    linked = system.ldd(programs)
    if missing := re.findall(r"(\S+) => not found", linked):
        sys.exit(f"package: these libraries are missing: {' '.join(missing)}")
    files: Files = {"usr/" + path: system.root / "usr" / path
                    for path in re.findall(r"\s/(?:usr/)?(lib\S+) \(0x", linked)}
    # The compiler's own C++ library takes the place of Debian's older one.
    folder = next(path for path in files if path.endswith("/libc.so.6")).rpartition("/")[0]
    for name, path in re.findall(r"(\S+) => (/(?!(?:usr/)?lib).+) \(0x", linked):
        files[f"{folder}/{name}"] = Path(path)
    return files


def package_records(files: Files, system: Debian) -> Files:
    """The function returns the licences of the Debian packages, and their versions for scanners."""
    paths = [f"/{path.resolve().relative_to(system.root)}" for path in files.values()
             if isinstance(path, Path) and path.resolve().is_relative_to(system.root)]
    owners = system.query("--search", *paths, *(p.removeprefix("/usr") for p in paths))
    packages = set(re.findall(r"(?m)^([a-z0-9.+-]+)(?::\w+)?: /", owners)) | {"ca-certificates"}
    records: Files = {"var/lib/dpkg/status":
                      system.query("--status", *sorted(packages)).encode()}
    compiled_in = (HERE.parent / "config/packages/libraries").read_text().split()
    compiled_in.append("libstdc++6")  # All versions of GCC's libraries have this licence.
    for root, names in ((THIS_MACHINE.root, compiled_in), (system.root, sorted(packages))):
        for name in names:
            records[f"usr/share/doc/{name}/copyright"] = root / f"usr/share/doc/{name}/copyright"
    for path in (system.root / "usr/share/common-licenses").iterdir():
        records[str(path.relative_to(system.root))] = path
    return records


def system_files(programs: list[Path], system: Debian) -> Files:
    folders = ":".join(str(system.root / folder[1:]) for folder in SYSTEM_PATH.split(":"))
    tools = [Path(shutil.which(name, path=folders) or sys.exit(f"package: install {name} first"))
             for name in TOOLS]
    files: Files = {f"usr/bin/{tool.name}": tool for tool in tools}
    files |= libraries_of(tools + programs, system)
    # A node loads expat only for a bucket, so ldd does not list it. It needs only libc.
    curl = next(path for path in files if path.endswith("/libcurl.so.4"))
    expat = curl.replace("libcurl.so.4", "libexpat.so.1")
    files[expat] = system.root / expat
    # The machine's own bundle may trust private authorities, so the image gets only Debian's.
    authorities = sorted((system.root / "usr/share/ca-certificates/mozilla").iterdir())
    return files | package_records(files, system) | {
        "bin": "usr/bin", "lib": "usr/lib", "lib64": "usr/lib64", "tmp/.keep": b"",
        "usr/bin/awk": "mawk", "usr/bin/nc": "nc.openbsd", "usr/sbin": None,
        "etc/os-release": system.root / "etc/os-release",
        "etc/debian_version": system.root / "etc/debian_version",
        "etc/passwd": f"root:x:0:0::/:/bin/sh\nlance:x:{USER}:{USER}::/:/bin/sh\n".encode(),
        "etc/group": f"root:x:0:\nlance:x:{USER}:\n".encode(),
        "etc/nsswitch.conf": b"hosts: files dns\n",
        "etc/ssl/certs/ca-certificates.crt": b"\n".join(each.read_bytes() for each in authorities),
        "usr/lib/ssl/cert.pem": "/etc/ssl/certs/ca-certificates.crt",
        "usr/lib/ssl/openssl.cnf": system.root / "etc/ssl/openssl.cnf"}


def digest_of(content: bytes) -> str:
    return "sha256:" + hashlib.sha256(content).hexdigest()


def image(name: str, layers: list[Files], config: dict[str, object], level: int = 6,
          system: Debian = THIS_MACHINE) -> bytes:
    """The function returns an OCI archive, which also has the manifest that `docker load` reads."""
    files: Files = {}

    def blob(kind: str, content: bytes) -> dict[str, object]:
        files["blobs/" + digest_of(content).replace(":", "/")] = content
        return {"mediaType": MEDIA_TYPE + kind, "digest": digest_of(content), "size": len(content)}

    def encoded(value: object) -> bytes:
        return json.dumps(value).encode()

    platform = {"os": "linux", "architecture": system.architecture()}
    tars = [archive(layer) for layer in layers]
    rootfs = {"type": "layers", "diff_ids": [digest_of(tar) for tar in tars]}
    created = time.gmtime(int(os.environ.get("SOURCE_DATE_EPOCH", "0")))
    description = {**platform, "created": time.strftime("%Y-%m-%dT%H:%M:%SZ", created),
                   "config": config, "rootfs": rootfs}
    manifest = {
        "schemaVersion": 2, "mediaType": MEDIA_TYPE + "manifest.v1+json",
        "config": blob("config.v1+json", encoded(description)),
        "layers": [blob("layer.v1.tar+gzip", gzip.compress(tar, level, mtime=0)) for tar in tars]}
    config_path, *layer_paths = files
    files["manifest.json"] = encoded([{"Config": config_path, "RepoTags": [name],
                                       "Layers": layer_paths}])
    entry = {**blob("manifest.v1+json", encoded(manifest)), "platform": platform,
             "annotations": {"io.containerd.image.name": f"docker.io/library/{name}",
                             "org.opencontainers.image.ref.name": name.partition(":")[2]}}
    files["index.json"] = encoded({"schemaVersion": 2, "manifests": [entry]})
    files["oci-layout"] = encoded({"imageLayoutVersion": "1.0.0"})
    return archive(files)


def version_of(programs: Path, system: Debian = THIS_MACHINE) -> str:
    return output_of(*system.emulator, programs / "lance", "--version").split()[1]


def kafka_paths() -> Files:
    """The function returns what compose files and Testcontainers expect in Kafka's images."""
    files: Files = dict.fromkeys(DATA_FOLDERS)
    for tool in KAFKA_TOOLS:
        script = f"{SCRIPTS}/kafka-{tool if tool in ('configs', 'topics') else 'tool'}"
        for folder in ("usr/bin", "opt/kafka/bin", "opt/bitnami/kafka/bin"):
            files[f"{folder}/kafka-{tool}"] = files[f"{folder}/kafka-{tool}.sh"] = script
    for path in ("etc/kafka/docker/run", "etc/confluent/docker/launch", "usr/bin/start-kafka.sh",
                 "opt/bitnami/scripts/kafka/run.sh"):
        files[path] = f"{SCRIPTS}/start"
    for step in ("bash-config", "configure", "ensure"):
        files[f"etc/confluent/docker/{step}"] = HERE / "image/confluent-step"
    return files | {"etc/confluent/docker/run": f"{SCRIPTS}/confluent-run",
                    "opt/bitnami/scripts/kafka/entrypoint.sh": f"{SCRIPTS}/entrypoint",
                    "usr/bin/cub": f"{SCRIPTS}/kafka-tool"}


def lance_layers(programs: Path, system: Debian) -> list[Files]:
    binaries = [programs / "lance", programs / "lnc"]
    own: Files = {f"usr/bin/{path.name}": path for path in binaries}
    own |= {f"usr/share/lance/{folder}/{path.name}": path
            for folder in ("jobs", "image") for path in (HERE / folder).iterdir()}
    own |= {"usr/share/doc/lance/LICENSE": HERE.parent / "LICENSE",
            "usr/local/bin/lnc": f"{SCRIPTS}/lnc"}
    return [system_files(binaries, system), own | kafka_paths()]


def lance_image(programs: Path, level: int = 6, system: Debian = THIS_MACHINE) -> bytes:
    version = version_of(programs, system)
    return image(f"lance:{version}", lance_layers(programs, system), CONFIG | {
        "Labels": {"org.opencontainers.image.title": "LANCE",
                   "org.opencontainers.image.version": version}}, level, system)


def packed_chart() -> bytes:
    chart = HERE / "chart"
    files: Files = {f"lance/{path.relative_to(chart)}": path
                    for path in chart.rglob("*") if path.is_file()}
    return gzip.compress(archive(files, folders=False), mtime=0)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("programs", type=Path, help="directory with lance and lnc")
    parser.add_argument("output", type=Path, help="directory for both files")
    parser.add_argument("--version", help="version in the file names; default: that of lance")
    parser.add_argument("--arm64", type=Path, metavar="SYSROOT",
                        help="the programs are cross-compiled: write only the image, from SYSROOT")
    parser.add_argument("--unpacked", action="store_true",
                        help="write only the image's files into the directory, for the Dockerfile")
    chosen = parser.parse_args()
    system = Debian(chosen.arm64.resolve()) if chosen.arm64 else THIS_MACHINE
    programs = chosen.programs.resolve()
    if not all((programs / name).is_file() for name in ("lance", "lnc")):
        parser.error(f"{programs} does not have both lance and lnc")
    name = f"lance-{chosen.version or version_of(programs, system)}"
    chosen.output.mkdir(parents=True, exist_ok=True)
    if chosen.unpacked:
        for layer in lance_layers(programs, system):
            subprocess.run(["tar", "-xp", "-C", chosen.output], input=archive(layer), check=True)
        return
    machine = "aarch64" if chosen.arm64 else os.uname().machine
    (chosen.output / f"{name}-{machine}.oci.tar").write_bytes(lance_image(programs, system=system))
    if not chosen.arm64:
        (chosen.output / f"{name}.tgz").write_bytes(packed_chart())


if __name__ == "__main__":
    main()
