"""A disk whose logical blocks are larger than 4 KiB, which O_DIRECT has to be aligned to: XFS on a
loop device with sectors of 8 KiB. Needs Linux 6.15, mkfs.xfs and the right to mount."""

import os
import shutil
import subprocess
import unittest

from tests.system.lib import harness, selftelling

SECTOR = 8192
PATH = "/usr/sbin:/sbin:" + os.environ.get("PATH", "")


def mount_large_blocks(directory, undo_later):
    """Where it is mounted; raises SkipTest where that cannot be had."""
    if shutil.which("mkfs.xfs", path=PATH) is None:
        raise unittest.SkipTest("mkfs.xfs is missing")
    image, mounted = os.path.join(directory, "image"), os.path.join(directory, "disk")
    os.mkdir(mounted)
    with open(image, "wb") as file:
        file.truncate(700 * harness.MIB)

    def run(*words):
        done = subprocess.run(words, capture_output=True, text=True, check=False,
                              env={**os.environ, "PATH": PATH})
        if done.returncode != 0:
            raise unittest.SkipTest(f"{words[0]}: {done.stderr.strip()}")
        return done.stdout.strip()

    device = run("losetup", "-f", "--show", "--sector-size", str(SECTOR), image)
    undo_later(subprocess.run, ["losetup", "-d", device], check=False)
    if int(run("blockdev", "--getss", device)) != SECTOR:
        raise unittest.SkipTest("this kernel has no blocks larger than a page")
    run("mkfs.xfs", "-q", "-s", f"size={SECTOR}", "-b", f"size={SECTOR}", device)
    run("mount", device, mounted)
    undo_later(subprocess.run, ["umount", "-l", mounted], check=False)
    return mounted


class LargeBlocks(harness.Test):
    def setUp(self):
        self.root = harness.temp_dir()
        self.data_dir = os.path.join(mount_large_blocks(self.root, self.addCleanup), "data")

    def test_a_node_stores_records_there_and_says_how(self):
        broker = harness.Broker(config=harness.SMALL_SEGMENTS, root=self.root,
                                data_dir=self.data_dir).start()
        self.addCleanup(broker.kill)
        self.assert_logged("direct_io_not_used.*8192", broker)
        stored = b""
        with broker.client() as client:
            topic = client.create("t")["id"]
            for sequence in range(90):  # more than a segment, and ends within a block
                payload = selftelling.batch(topic, 1, sequence, 500_000)
                client.ingest(payload, topic)
                stored += payload
        for again in broker.crash, broker.restart:
            again()
            with broker.client() as client:
                self.assert_stream(client, topic, stored)
                stored += b"more"
                client.ingest(b"more", topic)

    def test_doctor_knows(self):
        os.mkdir(self.data_dir)
        done = harness.run(harness.program("lance"), "doctor", "--json", "--data-dir",
                           self.data_dir, "--listen", "127.0.0.1:0", "--http", "127.0.0.1:0",
                           "--metrics", "127.0.0.1:0", cwd=self.root)
        found = {each["name"]: each for each in done.json_lines()[0]["checks"]}["direct_io"]
        self.assertEqual(found["status"], "warn", found)
        self.assertIn("8192", str(found))


if __name__ == "__main__":
    harness.main()
