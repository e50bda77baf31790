"""`lance demo` and `lnc demo`: with a file as people have it, and with what is none."""

import os
import subprocess

from tests.system.lib import harness


class Demo(harness.Test):
    def run_program(self, name, *words, code=0, **variables):
        root = harness.temp_dir()
        told = subprocess.run([harness.program(name), "demo", *words], capture_output=True, timeout=120,
                              env=os.environ | {"TMPDIR": root} | variables, check=False)
        self.assertEqual(told.returncode, code, told)
        self.assertEqual(os.listdir(root), [])  # nothing stays
        return told.stdout.decode(), told.stderr.decode()

    def file(self, content):
        path = os.path.join(harness.temp_dir(), "a file")
        with open(path, "wb") as file:
            file.write(content)
        return path

    def test_a_file_comes_back(self):
        path = self.file(b"first\r\n\n\xff\x00\xfe not text\n" + b"x" * 300_000 + b"\nno newline")
        told, _ = self.run_program("lance", path, LANCE_NETWORK_BIND="nowhere:1", LANCE_SERVER="nowhere")
        self.assertIn("records acknowledged  5,", told)
        self.assertIn("recovered in", told)
        self.assertTrue(told.endswith("\nidentical: nothing was lost\n"), told)

    def test_without_a_file_there_is_one(self):
        self.assertIn("identical", self.run_program("lnc")[0])

    def test_no_file(self):
        for path in ("/nowhere", self.file(b""), harness.temp_dir()):
            self.assertIn(f"cannot read lines from {path}", self.run_program("lnc", path, code=1)[1])


if __name__ == "__main__":
    harness.main()
