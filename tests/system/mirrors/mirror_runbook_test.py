"""Runs the commands of docs/mirrors.md twice in a row on the same two clusters. The page's comments
are the operator's other steps. After each step the applications write and read under their own
logins, and their ledgers show that no group skips or repeats a record.

    mirror_runbook_test.py <bindir>"""

import os
import pathlib
import re

from tests.kafka.mirror_sites import HANG_SECONDS, ROOT, Endpoint, Site, fence
from tests.kafka.raw_line import GROUP, PREFIXED, TOPIC, Line, acl
from tests.procedures.clients import Consumer, is_authorized
from tests.system.lib import harness
from tests.system.lib.waiting import wait_for
from tests.system.manual import manual_test

PAGE = "docs/mirrors.md"
TOPICS = {"billing": "orders", "shipping": "parcels"}
PASSWORD = "password-of-the-applications"
UNREAD = 2  # Each group leaves records unread, so that a jump to the end shows.


class Login(Endpoint):
    def __init__(self, site, user):
        self.user = user
        super().__init__(site.servers, site.cluster[1].client_address)

    def connect(self, address):
        line = Line(address)
        assert line.log_in(self.user, PASSWORD), f"{self.user} cannot log in at {address}"
        return line


class Application:
    """Its name is also its user and its group. Only the cluster remembers its position."""

    def __init__(self, name):
        self.name, self.topic = name, TOPICS[name]
        self.written, self.processed = [], []
        self.login = self.consumer = self.producer = None

    def start(self, site):
        self.login = Login(site, self.name)
        self.consumer = Consumer(self.login, self.name, [self.topic]).join()
        self.producer = self.login.producer()

    def stop(self):
        self.consumer.leave()
        self.login.disconnect()
        self.login = None

    def work(self):
        values = [b"%d" % (len(self.written) + each) for each in range(UNREAD + 1)]
        self.login.write(self.topic, values, producer=self.producer)
        self.written += values
        wait_for(lambda: self.login.values(self.topic), equals=self.written,
                 what=f"{self.topic} has each record once", seconds=HANG_SECONDS)
        position = max(self.login.position(self.name, self.topic)[0], 0)
        records = self.login.committed.keyed_records(self.topic, 0, position, 4)[:-UNREAD]
        self.processed += [value for _, _, value in records]
        assert self.processed == self.written[:-UNREAD], (
            f"{self.name} has resumed at {position}, and has now processed {self.processed}")
        self.consumer.commit(self.topic, 0, records[-1][0] + 1)

    def require_no_other_rights(self):
        with self.login.line() as line:
            for topic in set(TOPICS.values()) - {self.topic}:
                for operation in ("Read", "Write"):
                    assert not is_authorized(line, operation, topic), (self.name, operation, topic)


class Runbook(harness.Test):
    """The first site also stands for Kafka."""

    def setUp(self):
        self.first, self.second = Site(secure=True), Site(secure=True)
        for site in (self.first, self.second):
            self.addCleanup(site.kill)
            site.start()
            with site.line() as line:
                line.create_users(TOPICS, PASSWORD)
        self.second.save("old.properties", (
            "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=SCRAM-SHA-256\n"
            "sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required "
            f'username="{ROOT}" password="{self.first.token}";\n'))
        for site, name, other in ((self.first, "site-b", self.second),
                                  (self.second, "site-a", self.first)):
            site.save_credentials(name, mechanism="SCRAM-SHA-256", user=ROOT, password=other.token)
        self.sites = {"Kafka": self.first, "kafka-1": self.first, "site-a": self.first,
                      "LANCE": self.second, "site-b": self.second}
        self.applications = {name: Application(name) for name in TOPICS}
        for name, topic in TOPICS.items():
            self.first.create(topic)
            self.first.grant(acl(name, "Read", TOPIC, topic[:3], PREFIXED),
                             acl(name, "Write", TOPIC, topic), acl(name, "Read", GROUP, name))
            self.applications[name].start(self.first)

    def run_command(self, command):
        site = self.first if "--server site-a" in command else self.second
        environment = site.environment | {
            "LANCE_SERVER": self.second.servers,
            "PATH": harness.bindir() + os.pathsep + os.environ["PATH"]}
        command = re.sub(r"([\w-]+):\d+", lambda host: self.sites[host[1]].servers, command)
        outcome = harness.run("sh", "-ec", command, env=environment, timeout=HANG_SECONDS,
                              cwd=self.second.directory)
        self.assertEqual(outcome.code, 0, outcome)

    def follow_comment(self, comment):
        if comment == "# Shut site-a down.":
            self.first.kill()
        elif comment.startswith("# Bring site-a up"):
            self.first.start()
            wait_for(self.first.acls, set(map(fence, TOPICS.values())).issubset,
                     what="the first site is fenced", seconds=HANG_SECONDS, retry_on=AssertionError)
        else:
            step = re.fullmatch(r"# (Stop|Start|Restart) (.+?)(?: on (\S+))?\.", comment)
            self.assertTrue(step, "the test does not know this step")
            for name in step[2].split(" and "):
                if step[1] != "Start":
                    self.applications[name].stop()
                if step[1] != "Stop":
                    self.applications[name].start(self.sites[step[3]])

    def take_step(self, step):
        if step.startswith("#"):
            self.follow_comment(step)
        else:
            self.run_command(step)
        for each in self.applications.values():
            if each.login:
                each.work()
                each.require_no_other_rights()

    def test_all_procedures_twice(self):
        steps = [(line + within, command.strip()) for line, kind, block in manual_test.page(PAGE)
                 if kind == "sh" for within, command in manual_test.commands(block)]
        rights = set(self.first.acls())
        for run in (1, 2):
            for line, step in steps:
                print(f"run {run}, {PAGE}:{line}: {step}", flush=True)
                self.take_step(step)
            for topic in TOPICS.values():
                missing = pathlib.Path(self.second.directory, f"{topic}.missing.json")
                self.assertEqual(missing.read_bytes(), b"", "the drill has lost records")
            self.assertEqual(set(self.first.acls()), rights)
        for each in self.applications.values():
            each.stop()


if __name__ == "__main__":
    harness.main()
