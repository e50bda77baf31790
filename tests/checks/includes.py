#!/usr/bin/env python3
"""Who may include whom: reads our files and prints file:line of every include that points the wrong
way, of foreign headers outside the files that may see them, and of headers out of shape.

    includes.py [root]
"""

import fnmatch
import os
import re
import sys

# folder -> what of ours it may include: whole folders, or single headers.
VOCABULARY = ["runtime/result.hpp", "runtime/check.hpp", "runtime/types.hpp", "runtime/bytes.hpp",
              "runtime/format_range.hpp", "runtime/formats.hpp", "runtime/released_formats.hpp",
              "runtime/fnv.hpp"]
OURS = {
    "runtime": ["runtime/"],
    "wire": ["wire/", *VOCABULARY],
    "storage": ["storage/", "runtime/", "wire/"],
    "cluster": ["cluster/", "runtime/", "wire/", "storage/"],
    "config": ["config/", "runtime/", "storage/disk/options.hpp", "cluster/raft/options.hpp"],
    "actors": ["actors/", "runtime/", "wire/", "storage/", "cluster/", "config/"],
    "client": ["client/", "runtime/", "wire/"],
    "client/cli": ["client/", "runtime/", "wire/"],
    "tests": [""],
    "bench": [""],
}
# Single files that may see more than their folder.
MORE = {"actors/tees/*": ["client/"],  # a tee is a client of other clusters, and of its own node
        "actors/mirror/*": ["client/"],
        "actors/net/own_node.*": ["client/"],
        "actors/history/*": ["client/"],
        "actors/health/*": ["client/net/", "client/records/"],
        "actors/console/*": ["client/net/", "client/admin/", "client/consumer/",
                             "client/producer/", "client/records/", "client/health/",
                             "client/schemas/"],
        "actors/health/hold_*": ["client/"],
        "actors/health/key_sampler.*": ["client/"],
        "actors/groups/lag_*": ["client/"],  # asks its own node as a client, too
        "client/cli/apply/*": ["cluster/security/"],
        "client/cli/backup/restore.cpp": ["cluster/security/"],
        "client/cli/commands/acls.cpp": ["cluster/security/"],
        "client/cli/*inspect*": ["storage/"],
        "client/cli/commands/access_files.*": ["cluster/", "storage/"],
        "client/cli/*/cluster_*": ["cluster/health/"],  # judges for servers that do not
        "client/cli/input/identity_word.cpp": ["cluster/security/"],
        "client/cli/output/acl_warning.cpp": ["cluster/security/"],
        "client/cli/output/topic_text.*": ["cluster/health/"]}

# The rooms of a folder, from the bottom up: each may include itself and those before it. Files that
# stand in no room are above all of them.
ROOMS = {
    "storage": ["disk", "format", "segments", "compaction", "remote", "wal", "node", "integrity",
                "recovery", "log", "runs"],
    "cluster": ["raft", "entries", "replica", "metadata", "security", "mirror", "groups",
                "transactions", "remote", "health"],
    "client": ["records", "net", "kafka", "admin", "producer", "consumer", "health", "schemas"],
    "client/cli": ["input", "output", "servers", "balance", "commands", "backup", "apply"],
    "actors": ["messages", "auth", "clients", "net", "kafka", "ops", "peers", "compaction", "remote",
               "shard", "tees", "mirror", "journal", "metadata", "transactions", "groups", "history",
               "health", "console", "node", "doctor"],
}

# The files that talk to the kernel; what stands beside them decides and can be tested without it.
SHELLS = ["runtime/*",
          "storage/disk/posix_*", "storage/disk/uring_file.*", "storage/segments/segment.*",
          "actors/net/network_actor.cpp", "actors/net/listener.cpp", "actors/net/inner_line.cpp",
          "actors/net/socket_ends.cpp", "actors/net/vanished.cpp", "actors/ops/http_loop.cpp",
          "actors/ops/http_socket.cpp", "actors/peers/peer_socket.cpp",
          "actors/tees/tee_reach.cpp", "actors/node/system.cpp", "actors/node/dev_cluster.cpp",
          "actors/node/ready_file.cpp", "actors/main.cpp", "actors/doctor/probes.cpp",
          "actors/doctor/interrupts.cpp", "actors/compaction/replaced_files.cpp",
          "actors/remote/folder_store.cpp",
          "client/net/connection.cpp", "client/net/address_race.*", "client/net/wakeup.cpp",
          "client/consumer/offset_store.cpp", "client/cli/*.cpp"]

# foreign header -> the files that may see it.
FOREIGN = {
    "caf/*": ["runtime/lane.*", "runtime/lane_scheduler.*", "runtime/owned_message.*",
              "actors/*_actor.*", "actors/*_broker.*", "actors/node/system*", "actors/*messages.*",
              "actors/messages/control_request.hpp",
              "actors/main.cpp", "actors/net/own_node.*", "actors/net/inner_line.hpp",
              "actors/clients/report_routes.hpp", "actors/history/recorder.*",
              "actors/peers/forward_reports.cpp", "actors/shard/log_sizes.hpp",
              "actors/shard/shard_host.hpp"],
    "lance/*": ["client/examples/*"], # installed: who uses the library
    "curl/*": ["runtime/curl_library.hpp"],
    "dlfcn.h": ["runtime/shared_library.hpp"],
    "expat.h": ["actors/remote/s3_responses.cpp"],
    "liburing.h": ["runtime/uring.cpp"],
    "numa*.h": ["runtime/numa.cpp"],
    "openssl/*": ["runtime/tls.cpp", "runtime/secret.cpp", "runtime/scram.cpp", "runtime/md5.cpp",
                  "runtime/key_store.cpp", "actors/auth/signing_keys.cpp"],
    "prometheus/*": ["runtime/metrics.cpp", "actors/kafka/request_metrics.cpp"],
    "lz4*.h": ["wire/compress.cpp", "wire/kafka/expander.cpp"],
    "snappy-c.h": ["wire/kafka/expander.cpp"],
    "zstd*.h": ["wire/compress.cpp", "wire/kafka/expander.cpp"],
    "isa-l*": ["wire/checksum.cpp", "wire/kafka/expander.cpp"],
    "nlohmann/*": ["wire/json_layout.hpp", "client/cli/*.cpp", "actors/ops/http*.cpp",
                   "actors/console/*", "actors/history/reports.cpp",
                   "actors/auth/jwt.hpp", "actors/auth/token_claims.hpp",
                   "actors/remote/s3_credentials.cpp",
                   "actors/node/ready_file.cpp", "actors/node/new_cluster_report.cpp",
                   "actors/doctor/report.cpp", "client/consumer/group_view.cpp",
                   "client/net/token_source.cpp", "client/schemas/*"],
    "re2/*": ["actors/auth/principal_rules.cpp",
              "actors/groups/topic_pattern.cpp", "actors/kafka/transaction_reports.cpp"],
    "toml++/*": ["config/load.cpp", "config/issuer_tables.hpp",
                 "client/cli/apply/manifest_reader.cpp", "client/kafka/credentials.cpp"],
    "CLI/*": ["client/cli/*", "actors/main.cpp"],
    "tl/expected.hpp": ["runtime/result.hpp", "runtime/saved_text.hpp"],
    "catch2/*": [],
    "benchmark/*": [],
    "seccomp.h": [],
    # The kernel's own: folders that decide do not ask it.
    "sys/auxv.h": ["wire/checksum.cpp"],
    "sys/*": SHELLS,
    "netinet/*": SHELLS,
    "arpa/*": SHELLS,
    "netdb.h": SHELLS,
    "poll.h": SHELLS,
    "fcntl.h": SHELLS,
    "dirent.h": SHELLS,
    "unistd.h": [*SHELLS, "config/load.cpp"],
    "signal.h": SHELLS,
    "spawn.h": ["client/cli/commands/child_process.cpp"],
    "strings.h": SHELLS,
    "pthread.h": ["runtime/*"],
    "sched.h": ["runtime/*"],
    "*intrin.h": ["wire/checksum.cpp", "runtime/*"],
    "arm_*.h": ["wire/checksum.cpp"],
    "ifaddrs.h": SHELLS,
    "linux/*": ["runtime/*", "storage/disk/posix_durable.cpp"],
    "malloc.h": ["runtime/free_memory.cpp"],
}
FREE_OF_LIMITS = ("tests/", "bench/")
INCLUDE = re.compile(r'^\s*#\s*include\s+(?:"([^"]+)"|<([^>]+)>)')
STANDARD = re.compile(r"^[a-z_0-9]+$")  # <vector>, <cstdint>: the language's own


def our_files(root):
    for folder in sorted({name.split("/")[0] for name in OURS}):
        for path, directories, names in os.walk(os.path.join(root, folder)):
            directories.sort()
            for name in sorted(names):
                if name.endswith((".hpp", ".cpp")):
                    yield os.path.relpath(os.path.join(path, name), root)


def matches(path, patterns):
    return any(fnmatch.fnmatchcase(path, pattern) for pattern in patterns)


def allowed_here(path):
    folder = max((f for f in OURS if path.startswith(f + "/")), key=len)
    allowed = list(OURS[folder])
    for pattern, more in MORE.items():
        if fnmatch.fnmatchcase(path, pattern):
            allowed += more
    return folder, allowed


def height_in(folder, path):
    """Height of the room of `folder` that has the file; None where it stands in no room."""
    room = path[len(folder) + 1:].partition("/")[0]
    return ROOMS[folder].index(room) if room in ROOMS[folder] else None


def judge_room(path, header):
    for folder in ROOMS:
        if not (path.startswith(folder + "/") and header.startswith(folder + "/")):
            continue
        ours, theirs = height_in(folder, path), height_in(folder, header)
        if ours is not None and (theirs is None or theirs > ours):
            return f'"{header}": {folder}/{ROOMS[folder][ours]}/ is below it'
    return None


def judge_own(path, header, root):
    if header.startswith(".") or "/../" in header:
        return f'"{header}": paths begin at the root of the repository'
    folder, allowed = allowed_here(path)
    if path.startswith(FREE_OF_LIMITS) and "/" not in header and os.path.isfile(
            os.path.join(root, os.path.dirname(path), header)):
        return None  # what the tests of one folder share lies beside them
    if not os.path.isfile(os.path.join(root, header)):
        return f'"{header}" is no file of ours: foreign headers stand in <>'
    if not any(header.startswith(prefix) for prefix in allowed):
        return f'"{header}": {folder}/ must not know it'
    return judge_room(path, header)


def judge_foreign(path, header):
    if path.startswith(FREE_OF_LIMITS) or STANDARD.match(header):
        return None
    known = [pattern for pattern in FOREIGN if fnmatch.fnmatchcase(header, pattern)]
    if not known:
        return f"<{header}> is in no line of the table: add the one file that may see it"
    if not any(matches(path, FOREIGN[pattern]) for pattern in known):
        return f"<{header}> must not be seen here"
    return None


def judge_file(root, path):
    """Yields (line, sentence)."""
    with open(os.path.join(root, path), encoding="utf-8") as file:
        lines = file.read().splitlines()
    includes = []
    for number, line in enumerate(lines, 1):
        found = INCLUDE.match(line)
        if not found:
            continue
        own, foreign = found.groups()
        includes.append((number, own))
        sentence = judge_own(path, own, root) if own else judge_foreign(path, foreign)
        if sentence:
            yield number, sentence
    if path.endswith(".hpp"):
        if not any(line.strip() == "#pragma once" for line in lines):
            yield 1, "a header begins with #pragma once"
        for number, line in enumerate(lines, 1):
            if re.match(r"\s*using\s+namespace\b", line):
                yield number, "no `using namespace` in a header"
    else:
        header = path[:-4] + ".hpp"
        if os.path.isfile(os.path.join(root, header)) and includes[:1] and includes[0][1] != header:
            yield includes[0][0], f'own header first: "{header}"'


def main():
    root = sys.argv[1] if len(sys.argv) > 1 else os.path.join(os.path.dirname(__file__), "../..")
    wrong = files = 0
    for path in our_files(root):
        files += 1
        for line, sentence in judge_file(root, path):
            print(f"{path}:{line}: {sentence}")
            wrong += 1
    print(f"{files} files, {wrong} includes out of order")
    return 1 if wrong or not files else 0


if __name__ == "__main__":
    sys.exit(main())
