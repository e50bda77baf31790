"""The tests in Python. Run one from the root of the tree, as a module:

    python3 -m tests.system.lwp.fetch_test build/release
"""

import os
import pathlib

ROOT = pathlib.Path(__file__).resolve().parents[1]


def _prepend(variable: str, folder: pathlib.Path) -> None:
    others = [each for each in os.environ.get(variable, "").split(os.pathsep)
              if each not in ("", str(folder))]
    os.environ[variable] = os.pathsep.join([str(folder), *others])


# The programs that a test starts find this package, and the tools that ./dev has installed.
_prepend("PYTHONPATH", ROOT)
_prepend("PATH", ROOT / "build" / "tools")
