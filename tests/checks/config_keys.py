#!/usr/bin/env python3
"""No key of the configuration is ignored: every key of config/keys.cpp is read by the server, as
`section.key`, somewhere in actors/. The store's classes keep their section, and read `remote_.key`.

    config_keys.py [root]
"""

import os
import re
import sys

ROW = re.compile(r'\{"(\w+)",\s*"(\w+)",\s*kind::')


def keys(root):
    """[(section, name)] in the order of the table."""
    with open(os.path.join(root, "config/keys.cpp"), encoding="utf-8") as file:
        return ROW.findall(file.read())


def server_text(root):
    text = ""
    for path, _, names in os.walk(os.path.join(root, "actors")):
        for name in sorted(names):
            if name.endswith((".cpp", ".hpp")):
                with open(os.path.join(path, name), encoding="utf-8") as file:
                    text += file.read()
    return text


def ignored(root):
    text = re.sub(r"\bremote_\.", "remote.", server_text(root))
    text = re.sub(r"\bsecrets\.", "tls.", text)  # The password files are in tls.secrets.
    read = set(re.findall(r"\b(\w+)\.(?=(\w+))", text))
    return [f"{section}.{name}" for section, name in keys(root) if (section, name) not in read]


def main():
    root = sys.argv[1] if len(sys.argv) > 1 else os.path.join(os.path.dirname(__file__), "../..")
    all_keys, unread = keys(root), ignored(root)
    for path in unread:
        print(f"config/keys.cpp: {path} is a key, but nothing in actors/ reads it")
    print(f"{len(all_keys)} keys, {len(unread)} of them ignored")
    return 1 if unread or not all_keys else 0


if __name__ == "__main__":
    sys.exit(main())
