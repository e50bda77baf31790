"""The one way in which a test waits."""

import time
from collections.abc import Callable
from typing import Any, TypeVar

T = TypeVar("T")
# Default timeout. It detects a hang, and does not judge speed: tests share a busy machine.
HANG_SECONDS = 150.0
_FIRST_PAUSE = 0.01
_LONGEST_PAUSE = 0.25
_SHOWN_CHARACTERS = 4000
_UNSET: Any = object()


class Timeout(AssertionError):
    """The awaited state was not reached. `last` is the last result or error of the probe."""

    def __init__(self, message: str, last: object) -> None:
        super().__init__(message)
        self.last = last


def wait_for(probe: Callable[[], T], until: Callable[[T], object] = bool, *,
             equals: object = _UNSET, what: str = "", seconds: float = HANG_SECONDS,
             every: float | None = None,
             retry_on: type[Exception] | tuple[type[Exception], ...] = (),
             show: Callable[[], object] | None = None) -> T:
    """Calls `probe` until its result is accepted, and returns that result. Raises Timeout.

    until, equals: what is accepted; without either, any true value.
    what: the awaited state, for the message, such as "node 2 leads the partition".
    seconds: the timeout. Give a shorter one only where the test asserts a bound of the product.
    every: a fixed pause between calls; by default it grows from 10 to 250 ms.
    retry_on: errors of the probe that mean "not yet". All others end the wait.
    show: returns more evidence for the message, such as a log.
    """
    deadline, pause = time.monotonic() + seconds, _FIRST_PAUSE
    while True:
        try:
            value = probe()
        except retry_on as error:
            last: object = error
        else:
            if until(value) if equals is _UNSET else value == equals:
                return value
            last = value
        if time.monotonic() >= deadline:
            break
        time.sleep(pause if every is None else every)
        pause = min(1.5 * pause, _LONGEST_PAUSE)
    lines = [f"timeout after {seconds:g} s" + (f", waiting until {what}" if what else "")]
    if equals is not _UNSET:
        lines.append(f"expected: {equals!r:.{_SHOWN_CHARACTERS}}")
    lines.append(f"last result: {last!r:.{_SHOWN_CHARACTERS}}")
    if show is not None:
        lines.append(str(show()))
    raise Timeout("\n".join(lines), last) from (last if isinstance(last, Exception) else None)
