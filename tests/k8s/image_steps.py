"""`./dev image`: does what `docker build -f k8s/Dockerfile .` would, without a container runtime. Each stage is a new
Debian made by debootstrap; RUN happens within it, in namespaces of its own. Then the program runs as the image would
run it: by its entry point, as its user.

    python3 -m tests.k8s.image_steps [directory to work in; 4 GiB]

Ends with 77 and a reason where that is not possible. The compiler cache of this machine is used, as a build with a
cache mount would."""

import json
import os
import re
import shlex
import shutil
import subprocess
import sys
import tempfile

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
DOCKERFILE = os.path.join(ROOT, "k8s", "Dockerfile")
MIRROR = "http://deb.debian.org/debian"
RELEASE = {"debian:12": "bookworm"}
SKIP = 77
NAMESPACES = ["unshare", "--mount", "--pid", "--fork", "--kill-child"]


def instructions(text):
    """[(word, rest)] of a Dockerfile, with continued lines joined."""
    lines = [line for line in text.splitlines() if line.strip() and not line.startswith("#")]
    joined = re.sub(r"\\\n\s*", "", "\n".join(lines))
    return [tuple(line.split(None, 1)) for line in joined.splitlines()]


def skip(reason):
    print("SKIPPED:", reason)
    sys.exit(SKIP)


def run(*words, **options):
    return subprocess.run(words, check=True, **options)


class Stage:
    """A root directory, and what the instructions so far have said about it."""

    def __init__(self, root, pristine, cache):
        if pristine:
            run("cp", "-a", pristine, root)
        else:  # FROM scratch has only the mount points that a container runtime adds.
            run("mkdir", "-p", *(os.path.join(root, each) for each in ("proc", "dev", "etc")))
            run("touch", os.path.join(root, "etc/resolv.conf"))
        self.root, self.cache = root, cache
        self.directory, self.user, self.entry = "/", None, None

    def path(self, inside):
        return os.path.join(self.root, os.path.join(self.directory, inside).lstrip("/"))

    def inside(self, script, user=None):
        """A shell's words in the root, with the kernel's file systems there."""
        mounts = ("mount -t proc proc proc && mount --rbind /dev dev && mount -t tmpfs tmpfs tmp && "
                  "mount --bind /etc/resolv.conf etc/resolv.conf && "
                  # Downloads trust what this machine trusts, which may include a proxy.
                  "cp /etc/ssl/certs/ca-certificates.crt tmp/trusted.crt")
        if self.cache:
            os.makedirs(os.path.join(self.root, "cache"), exist_ok=True)
            mounts += f" && mount --bind {shlex.quote(self.cache)} cache"
        who = ["--userspec", user] if user else []
        change = shlex.join(["chroot", *who, ".", "/bin/sh", "-c", f"cd {self.directory} && {script}"])
        # The compiler cache finds an object only under the locale that made it.
        locale = {name: value for name, value in os.environ.items() if name.startswith(("LANG", "LC_"))}
        run(*NAMESPACES, "sh", "-c", f"{mounts} && exec {change}", cwd=self.root,
            env={"PATH": "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "HOME": "/root",
                 "CCACHE_DIR": "/cache", "CURL_CA_BUNDLE": "/tmp/trusted.crt", "MAMBA_SSL_VERIFY": "/tmp/trusted.crt",
                 **locale})

    def copy(self, words, stages):
        source = ROOT
        if words[0].startswith("--from="):
            source = stages[words.pop(0).removeprefix("--from=")].root
        *wanted, target = words
        os.makedirs(self.path(target), exist_ok=True)
        for each in wanted:
            if source == ROOT and each == ".":  # without what Dockerfile.dockerignore names
                files = run("git", "ls-files", "-z", "--cached", "--others", "--exclude-standard", cwd=ROOT,
                            capture_output=True).stdout
                run("tar", "-C", ROOT, "--null", "--ignore-failed-read", "-T", "-", "-cf",
                    self.path("../source.tar"), input=files)
                run("tar", "-C", self.path(target), "-xf", self.path("../source.tar"))
                os.unlink(self.path("../source.tar"))
            elif each.endswith("/"):
                run("cp", "-a", os.path.join(source, each.lstrip("/"), "."), self.path(target))
            else:
                shutil.copy2(os.path.join(source, each.lstrip("/")), self.path(target))


def build(place, cache):
    with open(DOCKERFILE, encoding="ascii") as file:
        steps = instructions(file.read())
    pristine = os.path.join(place, "pristine")
    print("== debootstrap", flush=True)
    run("debootstrap", "--variant=minbase", "bookworm", pristine, MIRROR, stdout=subprocess.DEVNULL)
    stages, stage = {}, None
    for word, rest in steps:
        print("==", word, rest, flush=True)
        words = rest.split()
        if word == "FROM" and words[0].startswith("mambaorg/micromamba:"):
            # The Dockerfile takes one program from that image, and this machine's stands in.
            stage = stages[words[2]] = Stage(os.path.join(place, words[2]), None, cache)
            os.makedirs(stage.path("/bin"))
            shutil.copy2(shutil.which("micromamba"), stage.path("/bin"))
        elif word == "FROM":
            empty = words[0] == "scratch"
            if not empty and RELEASE[words[0]] != "bookworm":
                sys.exit(f"no Debian for {words[0]}")
            name = words[2] if len(words) > 2 else str(len(stages))
            stage = stages[name] = Stage(os.path.join(place, name), None if empty else pristine, cache)
        elif word == "WORKDIR":
            stage.directory = rest
            os.makedirs(stage.path("."), exist_ok=True)
        elif word == "COPY":
            stage.copy(words, stages)
        elif word == "RUN":
            stage.inside(rest)
        elif word in ("ARG", "ENV", "HEALTHCHECK", "VOLUME"):
            pass  # No argument is given, and `./dev containers` tests the others.
        elif word == "USER":
            stage.user = rest
        elif word == "ENTRYPOINT":
            stage.entry = json.loads(rest)
        else:
            sys.exit(f"{word} is not known here: teach it to {os.path.basename(__file__)}")
    return stage


def main():
    if os.geteuid() != 0 or subprocess.run([*NAMESPACES, "true"], check=False, capture_output=True).returncode:
        skip("root, and a right to make namespaces, are needed")
    for program in ("debootstrap", "micromamba"):
        if not shutil.which(program):
            skip(f"{program} is missing")
    if subprocess.run(["apt-get", "-qq", "update", "--print-uris"], check=False, capture_output=True).returncode:
        skip("apt does not work here")
    cache = subprocess.run(["ccache", "--get-config", "cache_dir"], check=False, capture_output=True,
                           text=True).stdout.strip() if shutil.which("ccache") else ""
    with tempfile.TemporaryDirectory(prefix="lance-image-", dir=sys.argv[1] if sys.argv[1:] else None) as place:
        image = build(place, cache if os.path.isdir(cache) else "")
        print("== the image runs", flush=True)
        lance = shlex.join(image.entry)
        image.inside(f"{lance} --version && lnc --version && {lance} dev > /tmp/here & until grep -q ^export "
                     "/tmp/here 2>/dev/null; do sleep 0.1; done; . /tmp/here && "
                     "lnc produce --topic t --create --data hello && test \"$(lnc consume --topic t)\" = hello",
                     image.user)
    print("the steps of the Dockerfile lead to an image that works")


if __name__ == "__main__":
    main()
