"""What `./dev release` does before and after the packages are built.

    release.py prepare VERSION [--sign]   the version everywhere it stands, a commit, a tag
    release.py finish VERSION [--sign]    notes, list of contents and checksums beside the packages

Nothing is pushed. A version that is tagged at this commit is prepared already.
"""

import argparse
import datetime
import hashlib
import json
import os
import re
import subprocess
import sys

HERE = os.path.dirname(os.path.abspath(__file__))
# The first has the version; the others name images and packages of it.
PLACES = ("CMakeLists.txt", "k8s/Dockerfile", "k8s/overlays/single/kustomization.yaml",
          "k8s/overlays/three/kustomization.yaml", "k8s/chart/Chart.yaml", "k8s/lance-cluster.yaml",
          "docs/kubernetes.md")
PROJECT = re.compile(r"(?m)^project\(lance VERSION (\d+\.\d+\.\d+) ")
NUMBERS = re.compile(r"(0|[1-9]\d*)\.(0|[1-9]\d*)\.(0|[1-9]\d*)")
UNRELEASED = "## [Unreleased]\n"
LICENSE = "Apache-2.0"
# Linked into the tarball's programs, or shipped beside them.
ONLY_IN_TARBALL = ("libssl-dev",)
OF_THE_COMPILER = ("libstdc++6", "libgcc-s1")
CROSS_COMPILER = os.path.join("build", "tools", "arm64-g++")
PACKAGES = os.path.join("build", "packages")


def fail(why: str) -> None:
    sys.exit(f"release: {why}")


def git(*words: str) -> str:
    told = subprocess.run(["git", *words], capture_output=True, text=True, check=False)
    if told.returncode != 0:
        fail(f"git {' '.join(words[:2])}: {told.stderr.strip()}")
    return told.stdout.strip()


def read(path: str) -> str:
    with open(path, encoding="utf-8", newline="") as file:
        return file.read()


def write(path: str, text: str) -> None:
    with open(path, "w", encoding="utf-8", newline="") as file:
        file.write(text)


def version_of_tree() -> str:
    found = PROJECT.search(read(PLACES[0]))
    if found is None:
        sys.exit(f"release: {PLACES[0]} has no version")
    return found[1]


def order(version: str) -> list[int]:
    return [int(number) for number in version.split(".")]


def tags_here() -> list[str]:
    return git("tag", "--points-at", "HEAD").split()


def section(changelog: str, title: str) -> str:
    """What changed in a version, without its heading; empty if it has none."""
    _, found, rest = changelog.partition(f"## [{title}]")
    return re.split(r"(?m)^## \[", rest.partition("\n")[2])[0].strip() if found else ""


# -- before --------------------------------------------------------------------------------------

def check_committed() -> None:
    """Packages of a version have nothing that its tag has not."""
    if git("status", "--porcelain"):
        fail("commit or remove your changes first: git status")


def prepare(version: str, sign: bool) -> None:
    if not NUMBERS.fullmatch(version):
        fail(f"'{version}' is not a version such as 0.6.0")
    check_committed()
    if f"v{version}" in tags_here():
        if sign and not git("tag", "--list", f"v{version}", "--format=%(contents:signature)"):
            fail(f"v{version} is tagged without a signature: git tag --delete v{version}, then again")
        print(f"v{version} is tagged already")
        return
    before = version_of_tree()
    if git("tag", "--list", f"v{version}"):
        fail(f"v{version} is the tag of another commit")
    subject = f"chore(release): version {version}"
    if git("log", "-1", "--format=%s") != subject:  # else only the tag is missing
        set_version(before, version, subject)
    notes = section(read("CHANGELOG.md"), version)
    git("tag", "--sign" if sign else "--annotate", "--cleanup=verbatim",
        "--message", f"LANCE {version}\n\n{notes}\n", f"v{version}")
    print(f"v{version} is committed and tagged")


def set_version(before: str, version: str, subject: str) -> None:
    changelog = read("CHANGELOG.md")
    # Between releases the tree has the next version already, which the changelog does not have yet.
    if order(version) < order(before) or f"## [{version}]" in changelog:
        fail(f"the last version is {before}: the next one is higher")
    if not section(changelog, "Unreleased"):
        fail("CHANGELOG.md has nothing under [Unreleased]")
    today = datetime.datetime.now(datetime.UTC).date().isoformat()
    write("CHANGELOG.md", changelog.replace(
        UNRELEASED, f"{UNRELEASED}\n## [{version}] - {today}\n", 1))
    for path in PLACES:
        write(path, re.sub(rf"(?<![\d.]){re.escape(before)}(?![\d.]*\d)", version, read(path)))
    git("commit", "--quiet", "--message", subject, "--", "CHANGELOG.md", *PLACES)


# -- after ---------------------------------------------------------------------------------------

def versions(packages: list[str]) -> dict[str, str]:
    told = subprocess.run(["dpkg-query", "--show", "--showformat",
                           "${Package} ${source:Upstream-Version}\\n", *packages],
                          check=True, capture_output=True, text=True).stdout
    return dict(line.split() for line in told.splitlines())


def compiler_libraries(compiler: str, suffix: str = "") -> dict[str, str]:
    gcc = subprocess.check_output([*compiler.split(), "-dumpfullversion"], text=True).strip()
    return {name + suffix: gcc for name in OF_THE_COMPILER}


def spdx_id(name: str) -> str:
    """Such names have letters, digits, dots and hyphens only."""
    return "SPDXRef-" + name.replace("+", "p")


def contents(version: str) -> dict[str, object]:
    """The libraries in the programs, in the form of SPDX 2.3."""
    libraries = versions([*read(os.path.join(HERE, "libraries")).split(), *ONLY_IN_TARBALL])
    libraries |= compiler_libraries(os.environ.get("CXX") or "c++")
    if os.path.isdir(os.path.join(PACKAGES, "arm64")):
        libraries |= compiler_libraries(CROSS_COMPILER, "-arm64-cross")
    commit = git("rev-parse", "HEAD")
    time = datetime.datetime.fromtimestamp(int(git("log", "-1", "--format=%ct")), datetime.UTC)

    def package(name: str, which: str, license_id: str) -> dict[str, object]:
        return {"SPDXID": spdx_id(name), "name": name, "versionInfo": which,
                "downloadLocation": "NOASSERTION", "filesAnalyzed": False,
                "licenseConcluded": license_id, "licenseDeclared": license_id,
                "copyrightText": "NOASSERTION"}

    return {"spdxVersion": "SPDX-2.3", "dataLicense": "CC0-1.0", "SPDXID": "SPDXRef-DOCUMENT",
            "name": f"lance-{version}", "documentNamespace": f"urn:lance:{version}:{commit}",
            "creationInfo": {"created": time.strftime("%Y-%m-%dT%H:%M:%SZ"),
                             "creators": ["Tool: lance-release"]},
            "packages": [package("lance", version, LICENSE),
                         *(package(name, which, "NOASSERTION")
                           for name, which in sorted(libraries.items()))],
            "relationships": [{"spdxElementId": "SPDXRef-DOCUMENT",
                               "relationshipType": "DESCRIBES",
                               "relatedSpdxElement": "SPDXRef-lance"},
                              *({"spdxElementId": "SPDXRef-lance",
                                 "relationshipType": "DEPENDS_ON",
                                 "relatedSpdxElement": spdx_id(name)}
                                for name in sorted(libraries))]}


def checksums(directory: str, version: str) -> str:
    """Of this version's files, as `sha256sum --check` reads them."""
    lines = []
    for folder, folders, names in os.walk(directory):
        folders[:] = sorted(each for each in folders if each != "work")
        for name in sorted(names):
            if version not in name:
                continue
            path = os.path.join(folder, name)
            with open(path, "rb") as file:
                lines.append(f"{hashlib.file_digest(file, 'sha256').hexdigest()}  "
                             f"{os.path.relpath(path, directory)}\n")
    return "".join(lines)


def sign_file(path: str) -> None:
    """Into PATH.asc, with the key that signed the tag."""
    key = git("config", "--default", "", "user.signingkey")
    if not key or git("config", "--default", "openpgp", "gpg.format") != "openpgp":
        key = re.sub(r" \d+ [-+]\d+$", "", git("var", "GIT_COMMITTER_IDENT"))
    program = git("config", "--default", "gpg", "gpg.program")
    if subprocess.run([program, "--yes", "--armor", "--local-user", key, "--detach-sign", path],
                      check=False).returncode != 0:
        fail(f"{program} cannot sign {path} with the key of {key}")


def finish(version: str, sign: bool) -> None:
    if f"v{version}" not in tags_here():
        fail(f"v{version} is not the tag of this commit")
    check_committed()
    write(os.path.join(PACKAGES, f"lance-{version}.md"),
          section(read("CHANGELOG.md"), version) + "\n")
    write(os.path.join(PACKAGES, f"lance-{version}.spdx.json"),
          json.dumps(contents(version), indent=2) + "\n")
    sums = os.path.join(PACKAGES, "SHA256SUMS")
    if os.path.exists(f"{sums}.asc"):
        os.remove(f"{sums}.asc")  # of other files
    write(sums, checksums(PACKAGES, version))
    if sign:
        sign_file(sums)
    print(f"{sums} covers the files of {version}. To publish it: git push --follow-tags")


def main() -> None:
    # Without --help, whose exit code 0 would let ./dev build.
    parser = argparse.ArgumentParser(usage="./dev release VERSION [--sign]", add_help=False,
                                     allow_abbrev=False)
    parser.add_argument("step", choices=("prepare", "finish"))
    parser.add_argument("version")
    parser.add_argument("--sign", action="store_true")
    chosen = parser.parse_args()
    (prepare if chosen.step == "prepare" else finish)(chosen.version, chosen.sign)


if __name__ == "__main__":
    main()
