"""The profile of components/io-uring is the default one of container runtimes, as it is for a process without
capabilities, and the calls of io_uring. Written anew from a newer default:

    python3 -m tests.k8s.seccomp_profile build/tools/kubernetes/default.json
"""

import json
import os
import sys
import textwrap

PROFILE = os.path.join(os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__)))),
                       "k8s", "components", "io-uring", "seccomp.json")
IO_URING = ["io_uring_enter", "io_uring_register", "io_uring_setup"]
ARCHITECTURES = {"amd64": "SCMP_ARCH_X86_64", "arm64": "SCMP_ARCH_AARCH64"}


def _applies(rule):
    """Not all runtimes know conditions in a file, so that none may be left. Every kernel that Kubernetes
    runs on is new enough for those that ask for one."""
    wanted = rule.get("includes", {})
    return not wanted.get("caps") and (
        not wanted.get("arches") or any(each in ARCHITECTURES for each in wanted["arches"]))


def with_io_uring(default):
    everywhere, rules = set(IO_URING), []
    for rule in default["syscalls"]:
        if not _applies(rule):
            continue
        kept = {key: rule[key] for key in ("names", "action", "errnoRet", "args") if rule.get(key)}
        if kept.keys() == {"names", "action"} and kept["action"] == "SCMP_ACT_ALLOW":
            everywhere |= set(kept["names"])
        else:
            rules.append(kept)
    return {"defaultAction": default["defaultAction"], "defaultErrnoRet": default["defaultErrnoRet"],
            "architectures": list(ARCHITECTURES.values()),
            "syscalls": [{"action": "SCMP_ACT_ALLOW", "names": sorted(everywhere)}, *rules]}


def text_of(profile):
    """JSON with a rule per line, for people who compare."""
    first, *rules = profile["syscalls"]
    names = textwrap.fill(json.dumps(first["names"])[1:-1], 110, initial_indent=" " * 6,
                          subsequent_indent=" " * 6, break_on_hyphens=False)
    lines = [f'    {{"action": {json.dumps(first["action"])}, "names": [\n{names}\n    ]}}']
    lines += ["    " + json.dumps(rule) for rule in rules]
    head = "".join(f"  {json.dumps(key)}: {json.dumps(value)},\n"
                   for key, value in profile.items() if key != "syscalls")
    return "{\n" + head + '  "syscalls": [\n' + ",\n".join(lines) + "\n  ]\n}\n"


if __name__ == "__main__":
    with open(sys.argv[1], encoding="ascii") as source:
        made = text_of(with_io_uring(json.load(source)))
    with open(PROFILE, "w", encoding="ascii") as target:
        target.write(made)
