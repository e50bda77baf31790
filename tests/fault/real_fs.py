"""A real ext4 or XFS that loses its power: the file system lies on a loop device, and that on
cached_disk, which forgets what was not flushed. The class has the calls of dropfs.DropFs."""

import glob
import os
import pathlib
import random
import subprocess
import unittest

from tests.system.lib import harness
from tests.system.lib.waiting import Timeout, wait_for

MEGABYTES = 4096
MKFS = {"ext4": ("-b", "4096", "-m", "0", "-E", "nodiscard,assume_storage_prezeroed=1"),
        "xfs": ("-K",)}
# XFS may refuse to mount if a power cut has torn one of its metadata blocks of 4 KiB.
ATOMIC_SECTORS = {"ext4": 1, "xfs": 8}


class CommandFailed(AssertionError):
    pass


def command(*words: str) -> str:
    path = os.environ.get("PATH", "") + ":/usr/sbin:/sbin"
    try:
        done = subprocess.run(words, capture_output=True, text=True, check=False,
                              env=os.environ | {"PATH": path})
    except FileNotFoundError:
        raise CommandFailed(f"{words[0]} is missing") from None
    if done.returncode != 0:
        raise CommandFailed(f"{' '.join(words)}: {done.stderr.strip()}")
    return done.stdout.strip()


class RealFs:
    """Raises SkipTest where this machine lacks a program, a kernel feature or the right to mount."""

    def __init__(self, kind: str) -> None:
        binary = harness.program("cached_disk")
        if not os.access(binary, os.X_OK):
            raise unittest.SkipTest("cached_disk was not built: libfuse3 is missing")
        self.kind = kind
        root = harness.temp_dir()
        self.fuse, self.path = os.path.join(root, "fuse"), os.path.join(root, "mounted")
        self.image = os.path.join(self.fuse, "disk")
        self.mounted = False
        self.survivors = "0 0"
        os.mkdir(self.fuse)
        os.mkdir(self.path)
        self.process = subprocess.Popen([binary, self.fuse, str(MEGABYTES)], stdin=subprocess.DEVNULL,
                                        stderr=subprocess.PIPE, text=True)
        try:
            wait_for(lambda: self.process.poll() is not None or os.path.exists(self.image),
                     what=f"{self.image} exists")
            if self.process.poll() is not None:
                raise CommandFailed(self.process.communicate()[1].strip())
            self.mount(fresh=True)
        except Timeout:
            self.close()
            raise
        except CommandFailed as reason:
            self.close()
            raise unittest.SkipTest(f"cannot mount {kind} on a loop device: {reason}") from None

    def mount(self, fresh: bool = False) -> None:
        device = command("losetup", "--find", "--show", self.image)
        try:
            cache = pathlib.Path("/sys/block", os.path.basename(device), "queue", "write_cache")
            if not cache.exists() or cache.read_text(encoding="ascii").strip() != "write back":
                raise CommandFailed(f"{device} does not pass flushes on")
            if fresh:
                command(f"mkfs.{self.kind}", "-q", *MKFS[self.kind], device)
            command("mount", "-t", self.kind, device, self.path)
            self.mounted = True
        finally:
            command("losetup", "--detach", device)  # A device in use is detached with its last user.

    def is_attached(self) -> bool:
        for path in glob.glob("/sys/block/loop*/loop/backing_file"):
            try:
                if pathlib.Path(path).read_text(encoding="utf-8").strip() == self.image:
                    return True
            except OSError:
                continue  # The device was detached meanwhile.
        return False

    def unmount(self) -> None:
        """Returns when the kernel has dropped the file system and its caches. The files of an
        io_uring stay open for a moment after their process has ended."""
        if self.mounted:
            command("umount", "--lazy", self.path)
            self.mounted = False
        wait_for(lambda: not self.is_attached(), what=f"the loop device of {self.image} is free")

    def control(self, text: str) -> None:
        descriptor = os.open(os.path.join(self.fuse, "control"), os.O_WRONLY)
        try:
            os.write(descriptor, text.encode())
        finally:
            os.close(descriptor)

    def cut(self, seed: int | None = None) -> None:
        """Turns the power off. With a seed, some sectors of the cache survive."""
        self.survivors = "0 0" if seed is None else f"{seed} {random.Random(seed).choice((50, 90))}"
        self.control("off")

    def revive(self) -> None:
        self.unmount()
        self.control(f"on {self.survivors} {ATOMIC_SECTORS[self.kind]}")
        self.mount()

    def close(self) -> None:
        """The brokers on the file system must have ended."""
        try:
            self.unmount()
        finally:
            self.process.terminate()
            self.process.wait()
