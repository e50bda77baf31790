"""The stage has the two clusters, the clients and the model of one run, and plays its steps."""

import collections
import itertools
import os
import random
import re
import shlex
import time
import typing
from collections.abc import Callable

from tests.kafka.mirror_sites import PATIENCE, Endpoint
from tests.procedures import checks, clients, sites
from tests.procedures.model import (COPIED, FORWARDING, OWN, SOURCE, TARGET, Application, Model,
                                    Partition, Topic)
from tests.system.lib import evidence, harness
from tests.system.lib.waiting import Timeout, wait_for

LINK = "main"
SOURCES = ("lance", "kafka")
MOST_UNREAD = 3  # An application stops at most so many records before the end.


class Step(typing.NamedTuple):
    play: Callable[..., None]
    times: int
    sources: tuple[str, ...]
    needs_source: bool


STEPS: dict[str, Step] = {}


def step(times: int = 1, sources: tuple[str, ...] = SOURCES, needs_source: bool = True) -> Callable:
    """Registers a step that each round plays so many `times` with these kinds of `sources`.
    A lost source returns before a step that needs it."""
    def register(play: Callable[..., None]) -> Callable[..., None]:
        STEPS[play.__name__] = Step(play, times, sources, needs_source)
        return play

    return register


class Stage:
    def __init__(self, source_kind: str, seed: int, timeout: float) -> None:
        self.from_lance, self.timeout = source_kind == "lance", timeout
        self.random = random.Random(seed)
        self.source, self.target = sites.new_site(source_kind), sites.new_site("lance")
        self.source_runs = True
        self.model = Model()
        self.consumers: dict[Application, clients.Consumer] = {}
        self.played: collections.Counter[str] = collections.Counter()
        self._numbers = itertools.count()
        self._log = os.path.join(harness.temp_dir(), "steps.log")
        self._depth = 0
        evidence.CLIENT_LOGS.append(self._log)

    def close(self) -> None:
        self.source.kill()
        self.target.kill()

    def site(self, side: str) -> Endpoint:
        return self.source if side == SOURCE else self.target

    def unique(self, prefix: str) -> str:
        return f"{prefix}-{next(self._numbers)}"

    def note(self, text: str, shown: bool = False) -> None:
        line = f"{time.strftime('%H:%M:%S', time.gmtime())} {'  ' * self._depth}{text}"
        with open(self._log, "a", encoding="utf-8") as file:
            print(line, file=file)
        if shown:
            print(line, flush=True)

    def play(self, name: str, *subjects: object) -> None:
        """Plays a step, and checks the promises. Steps play others to meet their preconditions."""
        if STEPS[name].needs_source and not self.source_runs:
            self.play("restart_source")
        self.note(name, shown=True)
        self._depth += 1
        STEPS[name].play(self, *subjects)
        self.verify()
        self._depth -= 1
        self.played[name] += 1

    def eventually(self, check: Callable[..., None], *arguments: object) -> None:
        try:
            wait_for(lambda: check(*arguments), equals=None, retry_on=AssertionError,
                     seconds=self.timeout, every=0.3)
        except Timeout as timeout:
            raise timeout.last from None

    def wait_copied(self) -> None:
        """The link also copies ACLs and users now, so a wrong change shows in the same step."""
        if self.model.link and self.source_runs:
            self.eventually(self.target.wait_copied, LINK)

    def verify(self) -> None:
        """Records must be complete when `status --wait` exits. The rest may arrive later."""
        self.wait_copied()
        copied = self.model.topics_in(*COPIED)
        held = {SOURCE: self.model.topics.values()} if self.source_runs else {}
        for side, topics in (held | {TARGET: copied}).items():
            for topic in topics:
                checks.records(self.site(side), side, topic)
                self.eventually(checks.settings, self.site(side), side, topic)
            for each in self.model.applications:
                for partition in each.offsets[side]:
                    self.eventually(checks.offset, self.site(side), side, each, partition)
        if copied:
            self.eventually(checks.rights, self.target, self.model, copied)
        self.eventually(checks.users, self.target, self.model.users[TARGET])

    def lnc(self, *words: str, side: str = TARGET, **options: object) -> harness.Outcome:
        self.note(f"{side}: lnc {shlex.join(words)}")
        return self.site(side).lnc(*words, **options)

    def operate(self, verb: str, topics: list[Topic], *flags: str, code: int | None = 0) -> str:
        """Runs an operation on topics of the link, and returns all that it has printed."""
        outcome = self.lnc("mirror", verb, LINK, *(each.name for each in topics), *flags, "--yes",
                           *(() if verb == "forward" else PATIENCE), code=code)
        return outcome.text + outcome.errors

    def notes(self) -> list[str]:
        return [f"{note['subject']}: {note['trouble']['detail']}"
                for link in self.target.status(LINK)["links"] for note in link["facts"]["notes"]]

    def paste(self, notes: list[str]) -> bool:
        """Runs the command at the end of each note in a shell. Returns whether there was one."""
        commands = {found[1] for each in notes if (found := re.search(r": (lnc .+)$", each))}
        environment = self.target.environment | {
            "LANCE_SERVER": self.target.servers,
            "PATH": harness.bindir() + os.pathsep + os.environ["PATH"]}
        for command in sorted(commands):
            self.note(f"pasted: {command}", shown=True)
            # The directory has files, so the shell expands a star that lacks its quotes.
            outcome = harness.run("sh", "-c", command, env=environment, cwd=self.target.directory,
                                  timeout=self.timeout)
            assert outcome.code == 0, f"the printed command `{command}` fails: {outcome}"
            self.played["paste"] += 1
        return bool(commands)

    def align_rights(self) -> None:
        """Pastes the commands that status prints about ACLs, until the rights are the model's."""
        def attempt() -> None:
            self.wait_copied()
            notes = [each for each in self.notes() if each.startswith("acls: ")]
            assert not self.paste(notes), f"notes remain after their commands: {notes}"
            checks.rights(self.target, self.model, self.model.topics_in(*COPIED))

        self.eventually(attempt)

    def new_values(self) -> list[bytes]:
        return [self.unique("record").encode()
                for _ in range(MOST_UNREAD + self.random.randint(1, 6))]

    def write(self, topic: Topic) -> None:
        """Writes a batch to each partition, through the target if that accepts producers."""
        side = TARGET if topic.state in (FORWARDING, OWN) else SOURCE
        for each in topic.partitions:
            values = self.new_values()
            offset = self.site(side).write(topic.name, values, each.number, keys=values)
            self.note(f"{side}: {len(values)} records at {each}/{offset}")
            assert offset == len(each.values), f"{each} appends at {offset}, not {len(each.values)}"
            each.values += values

    def new_consumer(self, application: Application, side: str) -> clients.Consumer:
        return clients.Consumer(self.site(side), application.group,
                                [each.name for each in application.topics])

    def start(self, application: Application) -> None:
        """Starts the application unless it runs. The first offsets that it gets must be right."""
        if application not in self.consumers:
            side = application.side
            self.note(f"{side}: {application.group} joins")
            self.consumers[application] = self.new_consumer(application, side).join()
            for partition in application.assignment():
                checks.offset(self.site(side), side, application, partition)

    def stop(self, *applications: Application) -> None:
        for each in applications:
            if each in self.consumers:
                self.note(f"{each.side}: {each.group} leaves")
                self.consumers.pop(each).leave()

    def commit(self, application: Application, partition: Partition, offset: int) -> None:
        self.note(f"{application.side}: {application.group} commits {partition}/{offset}")
        self.consumers[application].commit(partition.topic.name, partition.number, offset)
        application.commit(partition, offset)

    def consume(self, application: Application) -> None:
        """Writes new records, and lets the application commit all but the last few."""
        self.start(application)
        side = application.side
        for topic in dict.fromkeys(each.topic for each in application.assignment()):
            self.write(topic)
            self.eventually(checks.records, self.site(side), side, topic)
            for each in topic.partitions:
                offset = len(each.log(side)) - self.random.randint(1, MOST_UNREAD)
                self.commit(application, each, max(offset, application.offsets[side].get(each, 0)))
