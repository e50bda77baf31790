"""The counter of `./dev bench --counts --copies`, in a program whose copies are known."""

import os
import pathlib
import subprocess
import sys
import tempfile
import unittest

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "bench"))
from copy_counter import CopyCounter
from copy_sites import sites_of

ROOT = pathlib.Path(__file__).resolve().parents[2]
MIB = 1 << 20
# Line N handles N MiB. The calls hand the value 7 on, so the exit code shows that they still work.
PROGRAM = """#include <unistd.h>
#include "runtime/cold_copy.cpp"
std::byte a[8 << 20], b[8 << 20];
int main(int one, char**) {
  const std::size_t mib = one << 20;
#line 1
  memset(a, 7, mib);
  memcpy(b, a, 2 * mib);
  __builtin___memset_chk(a, 0, 3 * mib, sizeof a);
  memmove(b + 1, b, 4 * mib);
  __builtin___memcpy_chk(a, b, 5 * mib, sizeof a);
  __builtin___memmove_chk(a + 1, a, 6 * mib, sizeof a - 1);
  lance::runtime::copy_cold(b, {a, 7 * mib});
  return write(1, "\\n", 1) == 1 && read(0, a, 1) == 0 ? int(b[mib + 1]) : 0;
}
"""


class Counter(unittest.TestCase):
    def test_each_kind_of_call_is_counted_at_its_line(self) -> None:
        directory = self.enterContext(tempfile.TemporaryDirectory())
        program = os.path.join(directory, "known")
        pathlib.Path(program + ".cpp").write_text(PROGRAM)
        subprocess.run([*os.environ.get("CXX", "c++").split(), "-std=c++20", "-g1", f"-I{ROOT}",
                        program + ".cpp", "-o", program], check=True)
        counter = CopyCounter(program, directory, with_sites=True)
        with subprocess.Popen([*counter.under, program], stdin=subprocess.PIPE,
                              stdout=subprocess.PIPE) as process:
            process.stdout.readline()
            pids = (process.pid,)
            self.assertEqual(counter.totals(pids), (24 * MIB, 4 * MIB))
            sites = sites_of(program, counter.take_samples(pids))
            self.assertEqual(counter.take_samples(pids), [])
        self.assertEqual(process.returncode, 7)
        self.assertEqual(len(sites), 7)
        for site, size in sites.items():
            line = round(size / MIB)
            self.assertRegex(site, rf"^{'cleared' if line in (1, 3) else 'copied'} .*known.cpp:{line} ")


if __name__ == "__main__":
    unittest.main()
