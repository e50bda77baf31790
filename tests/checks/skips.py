"""Says whether skips.toml allows a skip."""

import pathlib
import re
import tomllib

FILE = pathlib.Path(__file__).with_suffix(".toml")


def allowed_by(reason: str) -> str | None:
    """Returns the heading under which the file lists this reason."""
    listed: dict[str, list[str]] = tomllib.loads(FILE.read_text(encoding="utf-8"))
    line = " ".join(reason.split())
    return next((heading for heading, patterns in listed.items()
                 if any(re.fullmatch(pattern, line) for pattern in patterns)), None)
