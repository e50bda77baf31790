"""The console's modules pass tsc and ESLint, and stay small.

    sources_test.py <bindir>
"""

import pathlib
import shutil

from tests.console import browser
from tests.system.lib import harness

WEB = browser.HERE.parents[1] / "actors" / "console" / "web"
PLOT_LIBRARY = pathlib.Path("/usr/share/javascript/dygraphs/dygraph.min.js")


class Sources(harness.Test):
    def passes(self, tool, *words):
        """The tools run on a copy, because they look for their packages above the sources."""
        place = pathlib.Path(harness.temp_dir())
        shutil.copytree(WEB, place / "web")
        for name in ("package.json", "tsconfig.json", "eslint.config.js", "browser.js"):
            shutil.copy(browser.HERE / name, place)
        (place / "node_modules").symlink_to(browser.npm_packages() / "node_modules")
        outcome = harness.run(place / "node_modules" / ".bin" / tool, *words, cwd=place, timeout=300)
        self.assertEqual(outcome.code, 0, "\n" + outcome.text + outcome.errors)

    def test_types(self):
        self.passes("tsc")

    def test_eslint(self):
        self.passes("eslint", "--max-warnings", "0")

    def test_all_files_are_below_400_kib(self):
        self.assertLess(sum(file.stat().st_size for file in (PLOT_LIBRARY, *WEB.rglob("*.*"))), 400 * 1024)


if __name__ == "__main__":
    harness.main()
