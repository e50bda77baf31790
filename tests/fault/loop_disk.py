"""An ext4 on a loop device of its own. throttle.py can make it slow for one node: on a shared file
system, the journal would let all nodes wait for that one."""

import contextlib
import ctypes
import os
import unittest
from collections.abc import Iterator

from tests.fault.real_fs import CommandFailed, command
from tests.system.lib import harness

DISK_BYTES = 30 << 30  # The image is sparse.
INODES = 120_000
_CLONE_NEWNS = 0x20000


def keep_mounts_private() -> None:
    """Gives this thread, and all that it starts, a mount namespace. The kernel then removes their
    mounts and loop devices even after a kill -9. Raises SkipTest without the right to do so."""
    if ctypes.CDLL(None, use_errno=True).unshare(_CLONE_NEWNS) != 0:
        raise unittest.SkipTest(f"no mount namespace: {os.strerror(ctypes.get_errno())}")
    command("mount", "--make-rprivate", "/")


@contextlib.contextmanager
def mounted(path: str, *words: str) -> Iterator[None]:
    """The unmount is lazy, because the files of an io_uring outlive their process for a moment."""
    command("mount", *words, path)
    try:
        yield
    finally:
        command("umount", "--lazy", path)


@contextlib.contextmanager
def loop_disk(in_memory: bool) -> Iterator[str]:
    """Yields the root of an empty file system. Raises SkipTest where it cannot be mounted."""
    place = harness.temp_dir()
    image, root = os.path.join(place, "image"), os.path.join(place, "mounted")
    with contextlib.ExitStack() as stack:
        try:
            if in_memory:
                stack.enter_context(mounted(place, "-t", "tmpfs", "none"))
            with open(image, "wb") as file:
                file.truncate(DISK_BYTES)
            os.mkdir(root)
            command("mkfs.ext4", "-q", "-N", str(INODES), "-E",
                    "nodiscard,lazy_journal_init,lazy_itable_init", image)
            stack.enter_context(mounted(root, "-o", "loop,noinit_itable", image))
        except CommandFailed as reason:
            raise unittest.SkipTest(f"cannot mount ext4 on a loop device: {reason}") from None
        yield root
