"""Stand-ins for ssh, scp, apt and systemctl, with which a test has the machines of the manual.

    machines.py ssh|scp|apt|systemctl WORD...

A machine is the directory of its address below $MACHINES. A command on it runs in a mount namespace
in which `etc` of that directory covers /etc, so the manual's paths need no change. The service runs
the real program as the user `lance`, with the variables of config/lance.service. The stand-ins know
only the forms that the manual uses, and refuse all others.
"""

import os
import pathlib
import pwd
import shutil
import signal
import subprocess
import sys
import time

SOURCE = pathlib.Path(__file__).resolve().parents[3]
ACCOUNT = 1992


def prepare(root, hosts, programs):
    """Creates the machines below `root`, and returns the variables that lead a shell to them."""
    root = pathlib.Path(root)
    (root / "bin").mkdir()
    for name in COMMANDS:
        path = root / "bin" / name
        path.write_text(f'#!/bin/sh\nexec "{sys.executable}" -B "{__file__}" {name} "$@"\n')
        path.chmod(0o755)
    # The user `lance` may be unable to enter the directory of the build.
    (root / "package").mkdir()
    for program in programs:
        os.chmod(shutil.copy(program, root / "package"), 0o755)
    for host in hosts:
        for place in ("etc", "root", "usr/bin"):
            (root / host / place).mkdir(parents=True)
        (root / host / "etc/passwd").write_text("root:x:0:0::/root:/bin/sh\n")
        (root / host / "etc/group").write_text("root:x:0:\n")
    for place in (root, *root.rglob("*")):
        if place.is_dir():
            place.chmod(0o755)
    return {"MACHINES": str(root), "PATH": f"{root / 'bin'}:{os.environ['PATH']}"}


def machine_of(login):
    user, _, host = login.partition("@")
    machine = pathlib.Path(os.environ["MACHINES"], host)
    if user != "root" or not (machine / "etc").is_dir():
        sys.exit(f"{login}: no such user or machine")
    return machine


def ssh(login, *words):
    machine = machine_of(login)
    os.chdir(machine / "root")
    os.umask(0o022)
    variables = {"MACHINE": str(machine), "HOME": str(machine / "root"),
                 "PATH": f"{machine.parent}/bin:{machine}/usr/bin:/usr/sbin:/usr/bin"}
    os.execvpe("unshare", ["unshare", "--mount", "sh", "-c",
                           'mount --bind "$MACHINE/etc" /etc && exec sh -c "$0"', " ".join(words)],
               variables)


def scp(*words):
    def local(word):
        login, remote, path = word.partition(":")
        if not remote:
            return word
        return f"{machine_of(login)}/{path if path.startswith('/') else 'root/' + path}"

    # Like scp, cp gives a new file the mode of its source, and keeps that of an existing one.
    os.umask(0o022)
    os.execvp("cp", ["cp", *map(local, words)])


def apt(*words):
    if words == ("update",):
        return
    if words[:2] != ("install", "-y") or len(words) != 3 or not words[2].startswith("./"):
        sys.exit(f"apt: not known: {words}")
    if not os.path.isfile(words[2]):
        sys.exit(f"apt: {words[2]} is missing")
    machine = pathlib.Path(os.environ["MACHINE"])
    # A user namespace has only one user, which then serves as `lance` too.
    has_users = pathlib.Path("/proc/self/uid_map").read_text().split()[2] != "1"
    account = ACCOUNT if has_users else 0
    for name, line in (("passwd", f"lance:x:{account}:{account}::/var/lib/lance:/bin/false"),
                       ("group", f"lance:x:{account}:")):
        with open(machine / "etc" / name, "a", encoding="ascii") as file:
            print(line, file=file)
    for program in (machine.parent / "package").iterdir():
        os.symlink(program, machine / "usr/bin" / program.name)
    for source, place in (("config/packages/lance.toml", "etc/lance"),
                          ("config/alerts.yml", "usr/share/lance")):
        (machine / place).mkdir(parents=True)
        shutil.copy(SOURCE / source, machine / place)
    for place in ("var/lib/lance", "run/lance"):
        (machine / place).mkdir(parents=True)
        os.chown(machine / place, account, account)
    if not (machine / "masked").exists():
        start(machine)


def is_running(machine):
    """A process that has ended stays a zombie where no init process collects it."""
    try:
        stat = pathlib.Path("/proc", (machine / "pid").read_text(), "stat").read_text()
    except (FileNotFoundError, ProcessLookupError):
        return False
    return stat.rpartition(")")[2].split()[0] != "Z"


def start(machine):
    if (machine / "masked").exists():
        sys.exit("systemctl: the unit is masked")
    if is_running(machine):
        return
    user = pwd.getpwnam("lance")
    account = {"user": user.pw_uid, "group": user.pw_gid, "extra_groups": []} if user.pw_uid else {}
    with open(machine / "journal", "wb") as journal:
        # The node stays in the session of the test's shell, which ends it at last.
        node = subprocess.Popen(
            [machine / "usr/bin/lance", "--config", "/etc/lance/lance.toml"], cwd="/",
            env={"LANCE_NODE_DATA_DIR": str(machine / "var/lib/lance"),
                 "LANCE_NODE_READY_FILE": str(machine / "run/lance/ready.json")},
            stdin=subprocess.DEVNULL, stdout=journal, stderr=journal, process_group=0, **account)
    (machine / "pid").write_text(str(node.pid))
    # The unit waits for the ready file for only 5 s, so the manual must not rely on that file.
    while b"event=listening" not in (machine / "journal").read_bytes():
        if node.poll() is not None:
            sys.exit(f"systemctl: the node has ended:\n{(machine / 'journal').read_text()}")
        time.sleep(0.02)


def systemctl(*words):
    machine = pathlib.Path(os.environ["MACHINE"])
    match words:
        case ("mask", "lance"):
            (machine / "masked").touch()
        case ("unmask", "lance"):
            (machine / "masked").unlink(missing_ok=True)
        case ("start", "lance") | ("enable", "--now", "lance"):
            start(machine)
        case ("stop", "lance"):
            if is_running(machine):
                os.kill(int((machine / "pid").read_text()), signal.SIGTERM)
            while is_running(machine):
                time.sleep(0.02)
        case _:
            sys.exit(f"systemctl: not known: {words}")


COMMANDS = {"ssh": ssh, "scp": scp, "apt": apt, "systemctl": systemctl}

if __name__ == "__main__":
    COMMANDS[sys.argv[1]](*sys.argv[2:])
