"""`./dev package --arch arm64 --test`: all that was cross-compiled is for arm64, and runs under
qemu-user.

    arm64_test.py build/packages/arm64 [TestClass[.test_name] ...]
"""

import json
import re
import subprocess
import sys
import tempfile
import unittest
import zipfile
from pathlib import Path

SOURCE = Path(__file__).resolve().parents[2]
SYSROOT = (SOURCE / "build/tools/arm64").resolve()
AARCH64 = 183  # The number is e_machine in the header of an ELF file.


def output_of(*words):
    done = subprocess.run(words, capture_output=True, text=True, timeout=600, check=False)
    assert done.returncode == 0, done
    return done.stdout


class Packages(unittest.TestCase):
    packages = Path()

    def setUp(self):
        self.place = Path(self.enterContext(tempfile.TemporaryDirectory(prefix="lance-arm64-")))

    def one(self, pattern):
        (found,) = self.packages.glob(pattern)
        return found

    def check_machine_code(self, root, *among):
        machines = {}
        for path in root.rglob("*"):
            if path.is_file() and not path.is_symlink():
                with path.open("rb") as file:
                    header = file.read(20)
                if header.startswith(b"\x7fELF"):
                    machines[path.name] = int.from_bytes(header[18:], "little")
        self.assertLessEqual(set(among), set(machines))
        self.assertEqual(machines, dict.fromkeys(machines, AARCH64))

    def check_programs(self, root, folder, *options):
        for name in ("lance", "lnc"):
            self.assertRegex(output_of("qemu-aarch64", "-L", root, *options, folder / name,
                                       "--version"), rf"^{name} \d")

    def test_debian_packages_depend_on_the_libraries_of_arm64(self):
        for release in (12, 13):
            with self.subTest(release):
                root = self.place / str(release)
                server = self.one(f"debian-{release}/lance_*_arm64.deb")
                for package in (server, self.one(f"debian-{release}/liblance-*_arm64.deb")):
                    output_of("dpkg-deb", "--extract", package, root)
                self.check_machine_code(root, "lance", "lnc", "libstdc++.so.6")
                self.assertTrue((root / "usr/lib/aarch64-linux-gnu/liblance_client.a").is_file())
                depends = output_of("dpkg-deb", "--field", server, "Depends")
                self.assertLessEqual({"libc6", "libssl3"},
                                     set(re.findall(r"[\w.+:-]+", depends)))
                self.assertIn("libcaf-core", depends)
                self.assertNotIn("cross", depends)
                self.check_programs(SYSROOT, root / "usr/bin")

    def test_the_tarball_runs_the_demo(self):
        output_of("tar", "-C", self.place, "--strip-components=1", "-xf",
                  self.one("lance-*-linux-aarch64.tar.gz"))
        self.check_machine_code(self.place, "lance", "lnc", "libstdc++.so.6")
        # In this folder the programs find lib/lance as they do in bin.
        output_of(SOURCE / "config/packages/arm64/emulate.sh", self.place / "bin",
                  self.place / "emulated")
        output_of(self.place / "emulated/lance", "demo")

    def test_the_wheel_names_its_processor(self):
        with zipfile.ZipFile(self.one("lance_broker-*-manylinux_2_*_aarch64.whl")) as wheel:
            wheel.extractall(self.place)
        self.check_machine_code(self.place, "lance", "lnc")

    def test_the_image_has_all_libraries_of_its_programs(self):
        output_of("tar", "-C", self.place, "-xf", self.one("lance-*-aarch64.oci.tar"))
        (manifest,) = json.loads((self.place / "manifest.json").read_text())
        config = json.loads((self.place / manifest["Config"]).read_text())
        self.assertEqual(config["architecture"], "arm64")
        root = self.place / "root"
        root.mkdir()
        for layer in manifest["Layers"]:
            output_of("tar", "-C", root, "-xf", self.place / layer)
        self.check_machine_code(root, "lance", "lnc", "bash", "curl", "jq")
        self.check_programs(root, root / "usr/bin")
        for tool in ("bash", "curl", "jq"):
            output_of("qemu-aarch64", "-L", root, root / "usr/bin" / tool, "--version")
        self.assertIn("Package: libc6\n", (root / "var/lib/dpkg/status").read_text())


if __name__ == "__main__":
    if len(sys.argv) < 2:
        sys.exit("usage: arm64_test.py build/packages/arm64 [TestClass[.test_name] ...]")
    Packages.packages = Path(sys.argv.pop(1)).resolve()
    unittest.main(verbosity=2)
