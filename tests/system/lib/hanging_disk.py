"""An ext4 whose device can stop, like a cloud volume in an outage.

Its image lies in a second file system. While that one is frozen, the loop device waits in its first
write, and all later reads and writes queue after it. Freezing the upper file system would stop no
read, no close and no page fault."""

import contextlib
import os
import pathlib
import subprocess
from collections.abc import Iterator

from tests.fault import loop_disk
from tests.fault.real_fs import command
from tests.system.lib.waiting import wait_for

DISK_BYTES = 8 << 30  # The image is sparse.
# The shell thaws when its input ends, so also after a kill -9 of the test.
_FREEZE = 'PATH=$PATH:/usr/sbin:/sbin; fsfreeze -f "$0" && echo frozen && cat; fsfreeze -u "$0"'


class HangingDisk:
    """`stack` unmounts it. Raises SkipTest where it cannot be mounted."""

    def __init__(self, stack: contextlib.ExitStack) -> None:
        loop_disk.keep_mounts_private()
        self._lower = stack.enter_context(loop_disk.loop_disk(in_memory=True))
        image, self.root = (os.path.join(self._lower, name) for name in ("image", "mounted"))
        with open(image, "wb") as file:
            file.truncate(DISK_BYTES)
        os.mkdir(self.root)
        command("mkfs.ext4", "-q", "-E", "nodiscard,lazy_journal_init,lazy_itable_init", image)
        stack.enter_context(loop_disk.mounted(self.root, "-o", "loop,noinit_itable", image))
        device = os.stat(self.root).st_dev
        self._device = pathlib.Path(f"/sys/dev/block/{os.major(device)}:{os.minor(device)}")

    def drop_caches(self) -> None:
        """Evicts the pages, names and inodes of this file system that are not in use."""
        command("sync", "--file-system", self.root)
        for path in pathlib.Path(self.root).rglob("*"):
            with contextlib.suppress(FileNotFoundError, IsADirectoryError), path.open() as file:
                os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
        command("mount", "-o", "remount", self.root)
        command("blockdev", "--flushbufs", f"/dev/{self._device.resolve().name}")

    @contextlib.contextmanager
    def hang(self) -> Iterator[None]:
        """The calling thread must not touch the disk meanwhile."""
        with subprocess.Popen(["sh", "-c", _FREEZE, self._lower], stdin=subprocess.PIPE,
                              stdout=subprocess.PIPE, start_new_session=True) as freezer:
            assert freezer.stdout.readline(), "fsfreeze has failed"
            # A blocked thread would keep a killed test, and so the freezer's input, open for ever.
            writer = subprocess.Popen(["dd", "if=/dev/zero", f"of={self.root}/probe", "count=1",
                                       "oflag=append", "conv=notrunc,fsync", "status=none"])
            wait_for(lambda: int((self._device / "inflight").read_text().split()[1]),
                     what="a write waits in the device")
            yield
            assert writer.poll() is None, "the disk has completed a flush"
        writer.wait()
