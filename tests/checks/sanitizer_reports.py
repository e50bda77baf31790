"""Prints the reports that sanitized nodes have left, or shows that a planted bug leaves one.

    sanitizer_reports.py FOLDER                  exits with 1 if the folder has a report
    sanitizer_reports.py --plant BUILD_DIRECTORY exits with 1 unless the build's sanitizer finds its bug
    sanitizer_reports.py                         only checks that the patches apply

`./dev sanitize` gives the sanitizers a `log_path`. A test may kill a node, or survive its crash, so
the result of the test alone would not show a report.
"""

import os
import subprocess
import sys
import tempfile
from pathlib import Path

from patched_program import ROOT, Plant, build_program, patched_sources

TESTS = "tests.system.mirrors.mirror_test"
SHOWN_LINES = 120
# Only a node with a mirror link runs this code. The keys are the presets.
PLANTS = {
    "asan": Plant("progress_used_after_erase", "actors/messages/mirror_view.cpp",
                  "progress_[link].swap(logs);",
                  "{ auto& slot = progress_[link]; if (PLANTED) progress_.erase(link); "
                  "slot.swap(logs); }",
                  "Records.test_records_of_lnc_arrive", "AddressSanitizer: heap-use-after-free"),
    "tsan": Plant("polls_counted_without_lock", "actors/mirror/source_session.cpp",
                  "return asked->done; });", "static long polls; if (PLANTED) ++polls; OLD",
                  "Records.test_records_of_lnc_arrive", "ThreadSanitizer: data race"),
}


def reports(folder: Path) -> dict[Path, str]:
    return {path: path.read_text(encoding="utf-8", errors="replace")
            for path in sorted(folder.glob("report.*"))}


def print_reports(folder: Path) -> int:
    found = reports(folder)
    for path, text in found.items():
        print(f"--- {path}", *text.splitlines()[:SHOWN_LINES], sep="\n")
    print(f"{len(found)} processes have left a sanitizer's report")
    return 1 if found else 0


def find_plant(build: Path) -> int:
    plant, variable = PLANTS[build.name], f"{build.name.upper()}_OPTIONS"
    with tempfile.TemporaryDirectory(prefix="plant-", dir=build) as place:
        scratch = Path(place)
        build_program([plant], build, scratch)
        (scratch / plant.name).touch()
        logged = {name: f"{os.environ.get(name, '')}:log_path={scratch}/report"
                  for name in (variable, "UBSAN_OPTIONS")}
        subprocess.run([sys.executable, "-B", "-m", TESTS, scratch, plant.test], cwd=ROOT,
                       env=os.environ | logged | {"LANCE_FAILURES": str(scratch / "failures")},
                       capture_output=True, check=False)
        found = any(plant.symptom in text and Path(plant.source).name in text
                    for text in reports(scratch).values())
        if not found:
            print_reports(scratch)
    print(f"{plant.name}: {'found' if found else 'NOT FOUND'} by {plant.test}")
    return 0 if found else 1


def main(words: list[str]) -> int:
    if not words:
        patched_sources(list(PLANTS.values()), Path())
        return 0
    folder = Path(words[-1]).resolve(strict=True)
    return find_plant(folder) if words[0] == "--plant" else print_reports(folder)


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
