"""Writes the wheel lance-broker: the programs of the tarball, and the Python code that starts them
in test suites. The same input gives the same bytes.

    wheel.py VERSION TREE DIRECTORY

TREE is what the tarball contains, SOURCE_DATE_EPOCH the time of all files.
"""

import base64
import glob
import hashlib
import os
import re
import subprocess
import sys
import time
import zipfile

CODE = os.path.join(os.path.dirname(os.path.abspath(__file__)), "python")
NAME = "lance_broker"
PROGRAMS = ("bin/lance", "bin/lnc")
LICENSES = ("LICENSE", "COPYRIGHT")
GLIBC = re.compile(r"(libc|libm|libdl|librt|libpthread|ld-linux[\w-]*)\.so\.\d+")
MACHINES = {"Advanced Micro Devices X86-64": "x86_64", "AArch64": "aarch64"}
METADATA = """Metadata-Version: 2.4
Name: lance-broker
Version: {version}
Summary: A log broker for test suites, for Kafka's clients and LANCE's own
License-Expression: Apache-2.0
License-File: LICENSE
License-File: COPYRIGHT
Classifier: Framework :: Pytest
Classifier: Operating System :: POSIX :: Linux
Classifier: Typing :: Typed
Requires-Python: >=3.9
Description-Content-Type: text/markdown

{description}"""
WHEEL = """Wheel-Version: 1.0
Generator: lance
Root-Is-Purelib: false
Tag: {tag}
"""
ENTRY_POINTS = """[console_scripts]
lance = lance_broker._commands:lance
lnc = lance_broker._commands:lnc

[pytest11]
lance = lance_broker.pytest_plugin
"""


def read(*path: str) -> bytes:
    with open(os.path.join(*path), "rb") as file:
        return file.read()


def normalized(version: str) -> str:
    """As installers compare it: 0.2.0+20261222.090000 is written with .90000."""
    return re.sub(r"(?<=[+.])0+(?=\d)", "", version)


def platform_tag(tree: str, files: list[str]) -> str:
    """Names the oldest glibc that these files run with. Other libraries must be among them."""
    told = subprocess.run(["readelf", "--wide", "--file-header", "--dynamic", "--version-info",
                           *(os.path.join(tree, each) for each in files)], check=True,
                          capture_output=True, text=True, env=os.environ | {"LC_ALL": "C"}).stdout
    brought = {os.path.basename(each) for each in files}
    missing = {each for each in re.findall(r"\(NEEDED\).*\[(.*)\]", told)
               if each not in brought and not GLIBC.fullmatch(each)}
    if missing:
        sys.exit(f"wheel: the programs need {' '.join(sorted(missing))}: not in {tree}/lib/lance")
    major, minor = max((int(a), int(b)) for a, b in re.findall(r"Name: GLIBC_(\d+)\.(\d+)", told))
    machines = sorted(set(re.findall(r"(?m)^ +Machine: +(.*)$", told)))
    if len(machines) != 1 or machines[0] not in MACHINES:
        sys.exit(f"wheel: the files must be for one of x86-64 and arm64: {', '.join(machines)}")
    return f"manylinux_{major}_{minor}_{MACHINES[machines[0]]}"


def write(version: str, tree: str, directory: str) -> str:
    """The path of the wheel."""
    version = normalized(version)
    binaries = [*PROGRAMS, *sorted(glob.glob("lib/lance/*", root_dir=tree))]
    tag = f"py3-none-{platform_tag(tree, binaries)}"
    info = f"{NAME}-{version}.dist-info"
    files = {f"{NAME}/{name}": read(CODE, NAME, name)
             for name in sorted(os.listdir(os.path.join(CODE, NAME)))
             if name.endswith((".py", ".typed"))}
    files |= {f"{NAME}/programs/{each}": read(tree, each) for each in binaries}
    files |= {f"{info}/licenses/{each}": read(tree, each) for each in LICENSES}
    description = read(CODE, "README.md").decode()
    files |= {f"{info}/METADATA": METADATA.format(version=version, description=description).encode(),
              f"{info}/WHEEL": WHEEL.format(tag=tag).encode(),
              f"{info}/entry_points.txt": ENTRY_POINTS.encode()}
    files[f"{info}/RECORD"] = record(files, f"{info}/RECORD")

    path = os.path.join(directory, f"{NAME}-{version}-{tag}.whl")
    when = time.gmtime(int(os.environ["SOURCE_DATE_EPOCH"]))[:6]
    with zipfile.ZipFile(path, "w", zipfile.ZIP_DEFLATED) as wheel:
        for name, content in files.items():
            entry = zipfile.ZipInfo(name, when)
            entry.compress_type = zipfile.ZIP_DEFLATED
            entry.external_attr = (0o100755 if "/programs/bin/" in name else 0o100644) << 16
            wheel.writestr(entry, content)
    return path


def record(files: dict[str, bytes], own_name: str) -> bytes:
    """The list of all files by which installers check and remove them."""
    lines = []
    for name, content in files.items():
        digest = base64.urlsafe_b64encode(hashlib.sha256(content).digest()).rstrip(b"=").decode()
        lines.append(f"{name},sha256={digest},{len(content)}\n")
    return "".join([*lines, f"{own_name},,\n"]).encode()


if __name__ == "__main__":
    if len(sys.argv) != 4:
        sys.exit("usage: wheel.py VERSION TREE DIRECTORY")
    write(*sys.argv[1:])
