"""The system tests of mirrors have two single nodes: a source, and a site that follows it."""

import itertools

from tests.kafka import mirror_sites
from tests.system.lib import harness, keyed_topic

_numbers = itertools.count(1)


def numbered(first: int, count: int) -> list[bytes]:
    return [b"record-%d" % number for number in range(first, first + count)]


class Pair(harness.Test):
    """The tests of a class share both nodes. Each test has a `name` of its own, which names its
    link and its first topic, and is the prefix of its other topics and its groups."""

    SECURE_SOURCE = False
    SECURE_SITE = False

    @classmethod
    def setUpClass(cls) -> None:
        cls.source = mirror_sites.Site(secure=cls.SECURE_SOURCE, more=keyed_topic.NO_GRACE)
        cls.site = mirror_sites.Site(secure=cls.SECURE_SITE, more=keyed_topic.NO_GRACE)
        for each in (cls.source, cls.site):
            cls.addClassCleanup(each.kill)
            each.start()

    def setUp(self) -> None:
        self.name = f"t{next(_numbers):02}"

    def tearDown(self) -> None:
        for each in (self.source, self.site):
            each.disconnect()
            self.assertTrue(each.cluster[1].running(), "a node has ended in this test")

    def fill(self, count: int = 10) -> None:
        self.source.create(self.name)
        self.source.write(self.name, numbered(0, count))

    def follow(self, *flags: object) -> None:
        self.site.follow(self.name, self.source, self.name + "*", "--groups", self.name + "*",
                         *flags)
        self.site.wait_copied(self.name)

    def operate(self, verb: str, *flags: object) -> mirror_sites.Json:
        return self.site.operate(verb, self.name, self.name, *flags)

    def assert_same(self, topic: str | None = None, partition: int = 0) -> None:
        topic = topic or self.name
        self.assertGreater(mirror_sites.require_same(self.source, self.site, topic, partition), 0)
        self.assertEqual(self.site.records(topic, partition), self.source.records(topic, partition))
