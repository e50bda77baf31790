"""Plays the steps of all features in a random order on real nodes, and lets a model judge them.

    mix_test.py <bindir> [OneNode | FourNodes]

Each class plays for LANCE_SECONDS, by default 30, and at least one whole round. LANCE_SEED repeats
the steps. README.md has the rest."""

import importlib
import os
import pathlib
import time

from tests.mix.stage import FINALS, Stage
from tests.system.lib import harness

for module in sorted(pathlib.Path(__file__).parent.glob("*_steps.py")):
    importlib.import_module(f"tests.mix.{module.stem}")


class Mix(harness.Test):
    def play(self, nodes):
        stage = Stage(nodes, harness.seed())
        self.addCleanup(stage.close)
        stage.start()
        deadline = time.monotonic() + float(os.environ.get("LANCE_SECONDS", "30"))
        for step in stage.round():
            stage.play(step)
        while time.monotonic() < deadline:
            for step in stage.round():
                if time.monotonic() < deadline:
                    stage.play(step)
        stage.end_all()
        stage.verify_all()
        for check in FINALS:
            stage.note(check.__name__)
            check(stage)
        stage.verify_all()
        print("steps:", dict(stage.played.most_common()))


class OneNode(Mix):
    def test_features_meet(self):
        self.play(1)


class FourNodes(Mix):
    def test_features_meet(self):
        self.play(4)


if __name__ == "__main__":
    harness.main()
