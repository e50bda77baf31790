"""Plays what operators do with mirrors in a random order on real clusters, and checks the manual's
promises after each step. README.md has the rest."""

import argparse
import importlib
import os
import pathlib
import random
import sys
import time
from collections.abc import Iterator

from tests.kafka import tools
from tests.kafka.mirror_sites import HANG_SECONDS
from tests.procedures.installation import install
from tests.procedures.stage import LINK, SOURCES, STEPS, Stage
from tests.system.lib import harness

for module in sorted(pathlib.Path(__file__).parent.glob("*_steps.py")):
    importlib.import_module(f"tests.procedures.{module.stem}")

FEWEST_STEPS = 5  # A slow machine takes longer, and still plays so many.


def kinds_for(source: str) -> list[str]:
    return [name for name, each in STEPS.items() if source in each.sources]


def random_steps(options: argparse.Namespace, seed: int) -> Iterator[str]:
    """Yields shuffled rounds of all steps until the time is over. The order has a generator of
    its own, so that --steps with the same seed repeats the choices within the steps."""
    order, count = random.Random(f"order {seed}"), 0
    names = [name for name in kinds_for(options.source) for _ in range(STEPS[name].times)]
    fewest = len(names) if options.every_step else FEWEST_STEPS
    deadline = time.monotonic() + 60 * options.minutes
    while count < fewest or time.monotonic() < deadline:
        if count % len(names) == 0:
            order.shuffle(names)
        yield names[count % len(names)]
        count += 1
    yield "check_status"


class Procedures(harness.Test):
    options: argparse.Namespace

    def test_the_promises_hold_after_each_step(self):
        options, seed, begun = self.options, harness.seed(), []
        stage = Stage(options.source, seed, options.timeout)
        self.addCleanup(stage.close)
        install(stage)
        try:
            for name in options.steps or random_steps(options, seed):
                begun.append(name)
                stage.play(name)
        except Exception:
            stage.note(f"replay: ./dev procedures --source {options.source} --seed {seed} "
                       f"--steps {','.join(begun)}", shown=True)
            print(stage.lnc("mirror", "status", LINK, code=None).text)
            raise
        print("steps:", dict(stage.played.most_common()))
        if options.every_step:
            absent = {*kinds_for(options.source), "paste"} - set(stage.played)
            self.assertFalse(absent, "these kinds of steps have not occurred")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, epilog=f"steps: {', '.join(STEPS)}")
    parser.add_argument("bindir")
    parser.add_argument("tests", nargs="*", help=argparse.SUPPRESS)
    parser.add_argument("--minutes", type=float, default=1, help="length of the run (default: 1)")
    parser.add_argument("--seed", type=int, help="default: LANCE_SEED, or a random one")
    parser.add_argument("--source", choices=SOURCES, default="lance")
    parser.add_argument("--steps", type=lambda text: text.split(","), default=[], metavar="A,B",
                        help="play these steps instead of random ones")
    parser.add_argument("--every-step", action="store_true",
                        help="finish the first round; fail unless each kind of step has occurred")
    parser.add_argument("--timeout", type=float, default=HANG_SECONDS, metavar="SECONDS",
                        help="how long the clusters may differ from the model")
    options = Procedures.options = parser.parse_args()
    if unknown := [each for each in options.steps if each not in kinds_for(options.source)]:
        parser.error(f"there is no step '{unknown[0]}' for the source {options.source}: see --help")
    if options.seed is not None:
        os.environ["LANCE_SEED"] = str(options.seed)
    if options.source == "kafka":
        try:
            tools.kafka_jars()
        except tools.Missing as missing:
            print(f"skipped: {missing}")
            sys.exit(harness.SKIP)
    harness.main([options.bindir, *options.tests])


if __name__ == "__main__":
    main()
