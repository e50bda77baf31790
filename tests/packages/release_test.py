"""`./dev release` on a copy of what it changes: the version everywhere, a tag with notes, checksums."""

import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
import unittest

SOURCE = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
RELEASE = os.path.join("config", "packages", "release.py")
sys.path.insert(0, os.path.join(SOURCE, "config", "packages"))
import release  # noqa: E402

DPKG_QUERY = shutil.which("dpkg-query")


class Release(unittest.TestCase):
    def setUp(self):
        self.root = tempfile.mkdtemp(prefix="lance-release-")
        self.addCleanup(shutil.rmtree, self.root)
        for path in (*release.PLACES, "CHANGELOG.md", RELEASE, "config/packages/libraries", "dev"):
            os.makedirs(os.path.join(self.root, os.path.dirname(path)), exist_ok=True)
            shutil.copy(os.path.join(SOURCE, path), os.path.join(self.root, path))
        self.put("CHANGELOG.md", "# Changelog\n\n## [Unreleased]\n\n- One change.\n\n## [0.0.9]\n\n- Old.\n")
        self.put("CMakeLists.txt", re.sub(r"VERSION \d+\.\d+\.\d+ ", "VERSION 1.2.3 ",
                                          self.text("CMakeLists.txt"), count=1))
        self.put("k8s/Dockerfile", "# docker build -t lance:1.2.3 .\nFROM debian:12\n# 11.2.3 1.2.31\n")
        self.environment = os.environ | {"HOME": self.root, "GIT_CONFIG_NOSYSTEM": "1"}
        for key in ("AUTHOR", "COMMITTER"):
            self.environment |= {f"GIT_{key}_NAME": "t", f"GIT_{key}_EMAIL": "t@lance.example"}
        self.put(".gitignore", "/build/\n")
        self.put_script("config/packages/build.sh", "mkdir -p build/packages")
        self.put_script("config/packages/arm64/sysroot.sh", "")
        self.put_script("config/toolchain.sh", "")
        self.put_script("build/tools/dpkg-query",  # all packages are installed, for ./dev
                        f'[ "$1" = -W ] && echo installed || exec {DPKG_QUERY} "$@"')
        self.environment["PATH"] = os.path.join(self.root, "build", "tools") + ":" + os.environ["PATH"]
        self.run_here("git", "init", "-q")
        self.commit()

    def text(self, path):
        with open(os.path.join(self.root, path), encoding="utf-8") as file:
            return file.read()

    def put(self, path, text):
        with open(os.path.join(self.root, path), "w", encoding="utf-8") as file:
            file.write(text)

    def put_script(self, path, text):
        os.makedirs(os.path.dirname(os.path.join(self.root, path)), exist_ok=True)
        self.put(path, f"#!/bin/sh\n{text}\n")
        os.chmod(os.path.join(self.root, path), 0o755)

    def run_here(self, *words, code=0):
        told = subprocess.run(words, cwd=self.root, env=self.environment, capture_output=True, text=True)
        self.assertEqual(told.returncode, code, told)
        return told.stdout + told.stderr

    def commit(self):
        self.run_here("git", "add", "-A")
        self.run_here("git", "commit", "-qm", "a change")

    def release(self, *words, code=0):
        return self.run_here(sys.executable, "-B", RELEASE, *words, code=code)

    def test_a_version_stands_everywhere_and_is_tagged_with_its_notes(self):
        self.release("prepare", "1.10.0")
        self.assertIn("project(lance VERSION 1.10.0 ", self.text("CMakeLists.txt"))
        self.assertEqual(self.text("k8s/Dockerfile"),
                         "# docker build -t lance:1.10.0 .\nFROM debian:12\n# 11.2.3 1.2.31\n")
        self.assertRegex(self.text("CHANGELOG.md"),
                         r"## \[Unreleased\]\n\n## \[1\.10\.0\] - \d{4}-\d\d-\d\d\n\n- One change\.\n\n## \[0")
        self.assertEqual(self.run_here("git", "status", "--porcelain"), "")
        notes = self.run_here("git", "tag", "--list", "v1.10.0", "--format=%(contents)")
        self.assertEqual(notes.strip(), "LANCE 1.10.0\n\n- One change.")
        commit = self.run_here("git", "rev-parse", "HEAD")
        self.assertIn("already", self.release("prepare", "1.10.0"))  # after packages failed
        self.put("k8s/Dockerfile", "FROM debian:13\n")
        for words in (("prepare", "1.10.0"), ("finish", "1.10.0")):
            self.assertIn("commit or remove your changes", self.release(*words, code=1))
        self.run_here("git", "checkout", "-q", ".")
        self.run_here("git", "tag", "--delete", "v1.10.0")  # as after a key that was missing
        self.release("prepare", "1.10.0")
        self.assertEqual(self.run_here("git", "rev-parse", "v1.10.0^{commit}"), commit)

    def test_all_places_have_the_version_of_this_tree(self):
        texts = [release.read(os.path.join(SOURCE, path)) for path in release.PLACES]
        version = release.PROJECT.search(texts[0])[1]
        for path, text in zip(release.PLACES, texts, strict=True):
            self.assertIn(version, text, path)

    def test_the_version_that_the_tree_has_already_is_released_once(self):
        self.release("prepare", "1.2.3")
        self.assertIn("## [1.2.3] - ", self.text("CHANGELOG.md"))
        self.assertEqual(self.run_here("git", "tag"), "v1.2.3\n")

    def test_what_is_no_release_changes_nothing(self):
        self.put("CHANGELOG.md", "## [Unreleased]\n\n- One change.\n\n## [1.2.3]\n\n- Old.\n")
        self.commit()
        for version, why in (("1.2.3", "the last version is 1.2.3"), ("1.1.9", "is higher"),
                             ("v2", "not a version"), ("2.0", "not a version"), ("02.0.0", "not a version")):
            self.assertIn(why, self.release("prepare", version, code=1))
        self.put("new", "")
        self.assertIn("git status", self.release("prepare", "2.0.0", code=1))
        self.put("CHANGELOG.md", "## [Unreleased]\n\n## [1.2.3]\n\n- Old.\n")
        self.commit()
        self.assertIn("nothing under [Unreleased]", self.release("prepare", "2.0.0", code=1))
        self.assertIn("not the tag", self.release("finish", "2.0.0", code=1))
        self.assertEqual(self.run_here("git", "tag"), "")

    def test_where_no_packages_can_be_built_nothing_is_tagged(self):
        self.put_script("config/packages/build.sh", "echo needs Debian 12; exit 1")
        self.commit()
        self.assertIn("needs Debian 12", self.run_here("./dev", "release", "2.0.0", code=1))
        self.assertEqual(self.run_here("git", "tag"), "")
        self.assertEqual(self.run_here("git", "log", "-1", "--format=%s"), "a change\n")

    @unittest.skipUnless(DPKG_QUERY, "names the versions of Debian's libraries")
    def test_files_have_checksums_notes_and_a_list_of_contents(self):
        self.release("prepare", "2.0.0")
        place = os.path.join(self.root, release.PACKAGES)
        os.makedirs(os.path.join(place, "debian-12"))
        os.makedirs(os.path.join(place, "work"))
        for name in ("debian-12/lance_2.0.0~deb12_amd64.deb", "lance-2.0.0-linux-x86_64.tar.gz",
                     "lance-1.2.3-linux-x86_64.tar.gz", "work/lance-2.0.0"):
            self.put(os.path.join(release.PACKAGES, name), name)
        os.mkdir(os.path.join(place, "arm64"))
        self.put_script(release.CROSS_COMPILER, "echo 15.2.0")
        self.release("finish", "2.0.0")
        sums = self.text("build/packages/SHA256SUMS")
        self.assertEqual([line.split()[1] for line in sums.splitlines()],
                         ["lance-2.0.0-linux-x86_64.tar.gz", "lance-2.0.0.md", "lance-2.0.0.spdx.json",
                          "debian-12/lance_2.0.0~deb12_amd64.deb"])
        subprocess.run(["sha256sum", "--check", "--quiet", "SHA256SUMS"], cwd=place, check=True)
        self.assertEqual(self.text("build/packages/lance-2.0.0.md"), "- One change.\n")
        listed = json.loads(self.text("build/packages/lance-2.0.0.spdx.json"))
        named = {each["name"]: each["versionInfo"] for each in listed["packages"]}
        self.assertEqual(named["lance"], "2.0.0")
        self.assertRegex(named["libcaf-dev"], r"^0\.17\.")
        self.assertIn("libstdc++6", named)
        self.assertEqual(named["libstdc++6-arm64-cross"], "15.2.0")
        self.assertIn("libjs-dygraphs", named)
        for each in listed["packages"]:
            self.assertRegex(each["SPDXID"], r"^SPDXRef-[A-Za-z0-9.-]+$")

    def make_keys(self):
        """Signatures are the committer's, though gpg itself would take the first key."""
        for name in ("another <another@lance.example>", "t <t@lance.example>"):
            self.run_here("gpg", "--batch", "--passphrase", "", "--quick-gen-key", name, "ed25519", "sign", "never")

    @unittest.skipUnless(shutil.which("gpg") and DPKG_QUERY, "needs gpg and Debian's libraries")
    def test_tag_and_checksums_are_signed_with_one_key(self):
        place = os.path.join(self.root, release.PACKAGES)
        self.environment["GNUPGHOME"] = tempfile.mkdtemp(prefix="lance-gpg-")
        self.addCleanup(shutil.rmtree, self.environment["GNUPGHOME"], ignore_errors=True)
        self.addCleanup(self.run_here, "gpgconf", "--kill", "gpg-agent")
        self.assertIn("git tag", self.run_here("./dev", "release", "2.0.0", "--sign", code=1))  # there is no key yet
        self.make_keys()
        self.run_here("./dev", "release", "--sign", "2.0.0")
        self.assertIn("Good signature from \"t <", self.run_here("git", "verify-tag", "v2.0.0"))
        verify = ("gpg", "--verify", "build/packages/SHA256SUMS.asc", "build/packages/SHA256SUMS")
        self.assertIn("Good signature from \"t <", self.run_here(*verify))
        self.put("build/packages/SHA256SUMS", self.text("build/packages/SHA256SUMS") + "more\n")
        self.run_here(*verify, code=1)

        # What is not signed has no signature, and a tag without one is not taken for signed.
        self.release("finish", "2.0.0")
        self.assertFalse(os.path.exists(os.path.join(place, "SHA256SUMS.asc")))
        shutil.rmtree(place)
        self.run_here("git", "tag", "--delete", "v2.0.0")
        self.release("prepare", "2.0.0")
        self.assertIn("without a signature", self.release("prepare", "2.0.0", "--sign", code=1))


if __name__ == "__main__":
    unittest.main(verbosity=2)
