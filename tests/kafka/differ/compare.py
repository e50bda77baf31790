"""Plays all scenes against both brokers, and prints what differs."""

import collections
import concurrent.futures
import os
import re

from . import (  # noqa: F401  (They fill the tables of scenes.)
    admin_scenes,
    client_scenes,
    group_scenes,
    login_scenes,
    record_scenes,
    transaction_scenes,
)
from .accepted import ACCEPTED
from .codec import Connection, definition, within
from .side import APIS, CLUSTER_SCENES, SCENES, TIERING_SCENES, Side


def chosen(table, scenes):
    """Returns the names in the table that match the pattern `scenes`."""
    return [name for name in table if re.search(scenes, name)]


def play(scene, address, versions, prefix, password):
    s = Side(address, versions, prefix, password)
    try:
        scene(s)
    except Exception as e:  # the rest of the scene is missing, which shows as differences
        s.answers["Scene", f"ends early at {address}"] = {
            "failure": repr(e),
            "after": str(list(s.answers)[-1:]),
        }
    found = {k: s.comparable(v) for k, v in s.answers.items()}
    s.lines.pop("setup").sock.close()
    s.tidy()
    return found, s.v


def differences(a, b, path=""):
    if isinstance(a, dict) and isinstance(b, dict):
        codes = a.get("error_code"), b.get("error_code")
        keys = (
            ["error_code"]
            if codes[0] != codes[1] and None not in codes
            else dict.fromkeys([*a, *b])
        )  # the rest follows from the code
        return [d for k in keys for d in differences(a.get(k, "-"), b.get(k, "-"), f"{path}/{k}")]

    def empty(x):
        return [] if x == {} else x

    return [] if empty(a) == empty(b) else [f"{path[1:]} {brief(empty(a))} | {brief(empty(b))}"]


def brief(x):
    text = re.sub(r"['\"]", "", repr(x)) or "''"
    return text if len(text) < 130 else text[:127] + "..."


def common_versions(addresses):
    """Returns the versions of each request that both brokers serve, and the keys of no scene."""
    served = [
        {
            each["api_key"]: range(each["min_version"], each["max_version"] + 1)
            for each in Connection(address).ask("ApiVersions", 0)["api_keys"]
        }
        for address in addresses
    ]
    keys = {api: definition(api + "Request")["apiKey"] for api in APIS}
    versions = {
        api: [
            v
            for v in served[0][key]
            if v in served[1][key]
            and within(definition(api + "Request")["validVersions"], v)
            and (api != "Produce" or v >= 3)
        ]
        for api, key in keys.items()
    }
    return versions, sorted(set(served[0]) - set(keys.values()))


def reason_for(label, difference):
    return next(
        (why for of, what, why in ACCEPTED if re.search(of, label) and re.search(what, difference)),
        None,
    )


def compare(lance, kafka, scenes="", table=SCENES, passwords=None):
    """Returns whether all answers agree. Each address is that of one broker; `scenes` is a pattern
    of names in `table`. Brokers with authentication have a password under their address."""
    spans, unsent = common_versions((lance, kafka))
    for key in unsent:
        print(f"LANCE serves the request {key}, which no scene sends")
    run, total, differing = os.urandom(3).hex(), 0, 0
    found, used = collections.defaultdict(list), set()
    with concurrent.futures.ThreadPoolExecutor(6) as pool:
        plays = [
            (
                name,
                [
                    pool.submit(
                        play,
                        table[name],
                        address,
                        {api: span[-end] for api, span in spans.items()},
                        f"differ-{run}-{name}{end}-",
                        passwords and passwords[address],
                    )
                    for address in (lance, kafka)
                ],
            )
            for name in chosen(table, scenes)
            for end in (0, 1)
        ]
        for name, both in plays:
            (ours, versions), (theirs, _) = (each.result() for each in both)
            for api, case in dict.fromkeys([*ours, *theirs]):
                label = f"{api} {name}: {case}"
                reasons = {
                    each: reason_for(label, each)
                    for each in differences(
                        ours.get((api, case), "no answer"), theirs.get((api, case), "no answer")
                    )
                }
                used.update(reasons.values())
                total += 1
                if unexplained := tuple(each for each, why in reasons.items() if not why):
                    differing += 1
                    found[label, unexplained].append(f"v{versions.get(api, '-')}")
    for (label, shown), versions in found.items():
        print(
            f"{label} ({', '.join(dict.fromkeys(versions))}): field LANCE | Kafka",
            *shown[:8],
            sep="\n    ",
        )
    if table is SCENES and not scenes:
        expected = (why for of, _, why in ACCEPTED if of not in CLUSTER_SCENES | TIERING_SCENES)
        for why in dict.fromkeys(why for why in expected if why not in used):
            print(f"no answer has needed this reason: {why}")
    print(f"{total - differing} of {total} answers agree")
    return total > 0 and not differing and not unsent
