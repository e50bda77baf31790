"""The scrub and `lnc segment` find and repair corrupted or missing files of a compacted part.

    compaction_files_test.py <bindir> [TestClass[.test_name] ...]"""

import pathlib
import shutil

from tests.system.lib import harness
from tests.system.lib.keyed_topic import NO_GRACE, KeyedTopic
from tests.system.lib.waiting import wait_for


def segment(*words):
    return harness.lnc("--json", "segment", *map(str, words))


def flip(path, position):
    content = bytearray(path.read_bytes())
    content[position] ^= 1
    path.write_bytes(content)


class Files(harness.Test):
    def setUp(self):
        self.broker = harness.Broker(harness.SMALL_SEGMENTS + NO_GRACE).start()
        self.addCleanup(self.broker.kill)
        self.topic = KeyedTopic(self.broker, "users").create()
        self.topic.write([(b"a", b"1"), (b"b", b"1")])
        self.topic.write([(b"a", b"2")])
        self.topic.wait_clean()
        wait_for(lambda: len(self.broker.segments(".cmp")) == 1
                 and not any("/users/" in each for each in self.broker.segments()))
        self.file = pathlib.Path(self.broker.segments(".cmp")[0])
        self.folder, self.log = self.file.parent, self.file.parent.parent
        for path in self.file, self.folder:
            self.assertIn("a broker is running", segment("repair", path).errors)
        self.broker.stop()

    def assert_compacts_on(self, offset, records):
        self.assertEqual(segment("verify", self.log).code, 0)
        self.broker.start()
        self.topic.write([(b"a", b"3")])
        self.topic.wait_clean()
        self.assertEqual(self.topic.records(offset=offset), records)

    def test_the_scrub_finds_corrupted_data_and_repair_keeps_the_rest(self):
        self.assertEqual([each.get("sparse") for each in segment("dump", self.file).json_lines()], [True, None])
        flip(self.file.with_suffix(".idx"), 64 + 44)
        self.broker.start()
        self.assert_logged("index_rebuilt", self.broker)
        self.assertEqual(self.topic.table(), self.topic.expected())
        self.broker.stop()

        flip(self.file, 120)
        self.broker.start()
        self.assert_logged("batch_damaged", self.broker)
        self.broker.stop()
        self.assertEqual([each["state"] for each in segment("verify", self.log).json_lines()], ["damaged"])
        self.assertEqual(segment("repair", self.file).json_lines()[0]["kept_batches"], 1)
        self.assert_compacts_on(2, [(3, b"a", b"3")])

    def test_a_lost_list_is_rebuilt(self):
        copy = shutil.copytree(self.log, pathlib.Path(harness.temp_dir()) / "copy")
        self.assertEqual(segment("diff", self.log, copy).code, 0)
        (self.folder / "list").unlink()
        self.assertIn("the list is missing", segment("diff", self.log, copy).text)
        self.assertEqual(segment("repair", "--dry-run", self.folder).json_lines()[0]["kept_files"], 1)
        self.assertIn("the list is missing", segment("verify", self.log).text)
        self.assertEqual(segment("repair", self.folder).code, 0)
        self.assert_compacts_on(0, [(1, b"b", b"1"), (3, b"a", b"3")])

    def test_a_deleted_part_does_not_pass_for_retention(self):
        shutil.rmtree(self.folder)
        self.broker.start()
        self.assert_logged("compacted_part_damaged", self.broker)
        self.broker.stop()
        self.assertEqual(segment("repair", self.folder).code, 0)
        self.assert_compacts_on(3, [(3, b"a", b"3")])

    def test_a_corrupted_remote_list_is_repaired(self):
        remote = self.log / "remote"
        remote.mkdir()
        (remote / "list").write_bytes(b"x" * 300)
        self.broker.start()
        self.assert_logged("remote_part_damaged", self.broker)
        self.assertIn("a broker is running", segment("repair", remote).errors)
        self.broker.stop()
        self.assertIn("the list is corrupted", segment("verify", self.log).text)
        self.assertEqual(segment("repair", remote).json_lines()[0]["kept_segments"], 0)
        self.assert_compacts_on(0, [(1, b"b", b"1"), (3, b"a", b"3")])


if __name__ == "__main__":
    harness.main()
