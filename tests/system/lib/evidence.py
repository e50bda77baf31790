"""Keeps what a failed test leaves behind: the logs and configurations of its brokers, the logs of its
clients, its seed, and the command that repeats it. All lies in build/failures, or where
LANCE_FAILURES says."""

import contextlib
import os
import shlex
import shutil
import sys

from tests import ROOT

SETTINGS = ("LANCE_CYCLES", "LANCE_SECONDS", "LANCE_RELEASED", "LANCE_SOAK")  # They shape a test.
CLIENT_LOGS = []  # A test adds the paths of its clients' logs, which keep their file names.


def keep(name, words, brokers, seed):
    """Returns the folder. `words` are the arguments with which this program repeats the test."""
    program = os.path.abspath(sys.argv[0])
    folder = os.path.join(os.environ.get("LANCE_FAILURES", os.path.join(ROOT, "build", "failures")),
                          f"{os.path.basename(program).removesuffix('.py')}.{name}")
    shutil.rmtree(folder, ignore_errors=True)
    os.makedirs(folder)
    settings = [f"LANCE_SEED={seed}"] * (seed is not None) + [
        f"{each}={shlex.quote(os.environ[each])}" for each in SETTINGS if each in os.environ]
    with open(os.path.join(folder, "command.txt"), "w", encoding="utf-8") as file:
        print(*settings, f"PYTHONPATH={shlex.quote(str(ROOT))}",
              shlex.join(["python3", program, *words]), file=file)
    for number, broker in enumerate(brokers, start=1):
        for path, ending in ((broker.log_path, "log"), (broker.config_path, "toml")):
            with contextlib.suppress(FileNotFoundError):
                if path:
                    shutil.copyfile(path, os.path.join(folder, f"broker-{number}.{ending}"))
    for path in CLIENT_LOGS:
        with contextlib.suppress(FileNotFoundError):
            shutil.copy(path, folder)
    return folder
