"""Draws LANCE beside Apache Kafka, with 1 and with 1,000 partitions, from the rounds that
partitions.py has saved.

    python3 bench/partition_plot.py build/release/partitions.json plot.svg

`./dev bench --only partitions` installs matplotlib into build/tools/plot, and draws the plot."""

import argparse
import importlib
import json
import os
import sys
from collections.abc import Sequence
from typing import Any

from partition_conditions import KAFKA, LANCE, Round, median, number

LIBRARY = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "build", "tools", "plot")
PARTITIONS = (1, 1_000)
# A panel has a part, a figure and a title.
PANELS = (("full", "mb_s", "Throughput, MB/s\n(more is better)"),
          ("full", "cpu_s_per_gb", "Broker's CPU, s/GB\n(less is better)"),
          ("steady", "ack_p50_ms", "Acknowledgement p50 at {rate:.0f} MB/s, ms\n(less is better)"))
BARS = {LANCE: ("LANCE, acknowledged after a flush", "#0072b2"),
        KAFKA: ("Apache Kafka, without a flush", "#b0b0b0")}
BAR_WIDTH = 0.38
# Text stays text, and the same rounds give the same file.
STYLE = {"svg.fonttype": "none", "svg.hashsalt": "lance", "font.size": 10,
         "axes.spines.top": False, "axes.spines.right": False, "axes.spines.left": False}


def obstacle(rounds: Sequence[Round]) -> str | None:
    """The reason why no plot can be drawn, if there is one."""
    if any(median(rounds, part, partitions, subject, figure) is None
           for part, figure, _ in PANELS for partitions in PARTITIONS for subject in BARS):
        return "it needs Kafka, the parts full and steady, and 1 and 1,000 partitions"
    if not os.path.isdir(LIBRARY):
        return "matplotlib is not in build/tools/plot, where ./dev bench installs it"
    return None


def draw(results: dict[str, Any], path: str) -> None:
    """The caller has seen that obstacle() finds nothing."""
    sys.path.insert(0, LIBRARY)
    importlib.import_module("matplotlib").rcParams.update(STYLE)
    plot = importlib.import_module("matplotlib.figure").Figure((9, 3.4), layout="constrained")
    load, machine = results["load"], results["machine"]
    rate = results["steady_rate"] * load["record_bytes"] / 1e6
    for axes, (part, figure, title) in zip(plot.subplots(1, len(PANELS)), PANELS, strict=True):
        for side, (subject, (label, colour)) in zip((-1, 1), BARS.items(), strict=True):
            heights = [median(results["rounds"], part, each, subject, figure)
                       for each in PARTITIONS]
            bars = axes.bar([at + side * BAR_WIDTH / 2 for at in range(len(PARTITIONS))], heights,
                            BAR_WIDTH, label=label, color=colour)
            axes.bar_label(bars, [number(each) for each in heights], padding=2)
        axes.set_title(title.format(rate=rate), fontsize=10)
        axes.set_xticks(range(len(PARTITIONS)),
                        [f"{each:,} partition{'s' * (each > 1)}" for each in PARTITIONS])
        axes.set_yticks([])
        axes.margins(y=0.12)
    plot.legend(*plot.axes[0].get_legend_handles_labels(), loc="outside upper center", ncols=2,
                frameon=False)
    plot.supxlabel(f"One node, {load['producers']} producers (franz-go), records of "
                   f"{load['record_bytes']:,} bytes with keys. Brokers and clients share "
                   f"{machine['cpus']} CPUs.", fontsize=9)
    plot.savefig(path, format="svg", metadata={"Date": None})


def main() -> None:
    parser = argparse.ArgumentParser(prog="bench/partition_plot.py")
    parser.add_argument("results")
    parser.add_argument("svg")
    chosen = parser.parse_args()
    with open(chosen.results, encoding="utf-8") as file:
        results = json.load(file)
    if reason := obstacle(results["rounds"]):
        sys.exit(f"no plot: {reason}")
    draw(results, chosen.svg)


if __name__ == "__main__":
    main()
