"""A link logs in at Apache Kafka over TLS with each mechanism. Its user has only the rights that
docs/mirror_reference.md names, and gets those of each step just before it."""

import contextlib
import json

from tests.kafka import mirror_kafka, tools
from tests.kafka.mirror_records import librdkafka
from tests.kafka.mirror_sites import HANG_SECONDS, Site, fence, full_rights, require_same
from tests.kafka.raw_line import CLUSTER, GROUP, TOPIC, TRANSACTIONAL_ID, acl
from tests.system.lib.waiting import wait_for

LINK, NAME, JOB = "old", "orders", "job"
USER, PASSWORD = mirror_kafka.USER, mirror_kafka.PASSWORD
TO_FOLLOW = [*(acl(USER, each, TOPIC, NAME) for each in ("Describe", "Read", "DescribeConfigs")),
             acl(USER, "Describe", GROUP, "*"), acl(USER, "Describe", CLUSTER, "kafka-cluster")]
TO_FORWARD = [acl(USER, "Write", TOPIC, NAME), acl(USER, "Read", GROUP, "*")]
TO_CUT_OVER = [acl(USER, "Alter", CLUSTER, "kafka-cluster"),
               acl(USER, "Describe", TRANSACTIONAL_ID, "*"),
               acl(USER, "Write", TRANSACTIONAL_ID, JOB)]


class Trial:
    def __init__(self, kafka: mirror_kafka.Kafka, site: Site, group_protocol: str) -> None:
        self.kafka, self.site, self.group_protocol = kafka, site, group_protocol
        self.flags = ("--from", kafka.secured, "--credentials", LINK, "--topics", NAME,
                      "--groups", "*", "--acls")

    def prepare_the_source(self) -> None:
        self.kafka.grant(*full_rights("ANONYMOUS"), *TO_FOLLOW)
        for each in full_rights("*"):
            self.kafka.revoke(each)
        librdkafka()
        from confluent_kafka import admin

        client = admin.AdminClient({"bootstrap.servers": self.kafka.servers, "log_level": 0})
        for each in (admin.ScramMechanism.SCRAM_SHA_256, admin.ScramMechanism.SCRAM_SHA_512):
            change = admin.UserScramCredentialUpsertion(
                USER, admin.ScramCredentialInfo(each, 4096), PASSWORD.encode())
            client.alter_user_scram_credentials([change])[USER].result(HANG_SECONDS)
        self.kafka.create(NAME, 1, {"retention.ms": "123456789"})
        self.kafka.write(NAME, [b"a", b"b", b"c"])
        self.kafka.commit("nightly", NAME, 2, "note")

    def use(self, mechanism: str, password: str = PASSWORD) -> None:
        made = self.kafka.certificates
        self.site.save_credentials(LINK, mechanism=mechanism, user=USER, password=password,
                                   ca=made.path("ca.crt"), cert=made.path("node.crt"),
                                   key=made.path("node.key"))

    def try_the_link(self) -> None:
        dry_run = ("--json", "mirror", "create", LINK, *self.flags, "--dry-run")
        for mechanism in mirror_kafka.MECHANISMS:
            self.use(mechanism, "wrong")
            told = self.site.refused(*dry_run)
            assert "the user or the password" in told, told
            self.use(mechanism)
            (survey,) = wait_for(lambda: self.site.lnc(*dry_run, code=None).json_lines(),
                                 what=f"{mechanism} is accepted", seconds=HANG_SECONDS, every=0.2,
                                 show=lambda: self.site.lnc(*dry_run, code=None))
            (topic,) = survey["topics"]
            assert (topic["name"], topic["bytes"] > 0, survey["groups"]) == (NAME, True, 1), survey
            for missing in ("need Write", "needs Alter", "lack Describe on all transactional"):
                assert missing in json.dumps(survey["notes"]), survey

    def follow(self) -> None:
        self.site.lnc("mirror", "create", LINK, *self.flags)
        self.site.wait_copied(LINK)
        require_same(self.kafka, self.site, NAME)
        wait_for(lambda: self.site.position("nightly", NAME), equals=(2, "note"),
                 what="the offset is copied", seconds=HANG_SECONDS)
        wait_for(lambda: TO_FOLLOW[0] in self.site.acls(), what="the ACLs are copied",
                 seconds=HANG_SECONDS)
        assert "123456789" in self.site.lnc("--json", "topic", "describe", NAME).text

    def move_a_group(self) -> None:
        """The group waits here while it has a member at the source."""
        member = librdkafka().Consumer({
            "bootstrap.servers": self.kafka.servers, "group.id": "readers", "log_level": 0,
            "group.protocol": self.group_protocol, "auto.offset.reset": "earliest",
            "enable.auto.commit": False})
        with contextlib.closing(member):
            member.subscribe([NAME])
            member.commit(member.poll(HANG_SECONDS), asynchronous=False)
            wait_for(lambda: self.site.position("readers", NAME)[0], equals=1,
                     what="the offset is copied", seconds=HANG_SECONDS)
            assert self.site.try_commit("readers", NAME, 3) != 0
            facts = self.site.wait_link(
                LINK, lambda link: "readers" in link["facts"]["groups_waiting"])["facts"]

            def waits(link: dict) -> bool:
                assert self.site.try_commit("readers", NAME, 3) != 0, "the group has moved early"
                return link["facts"]["groups_ms"] > facts["groups_ms"] + 5000

            self.site.wait_link(LINK, waits)
        self.site.commit("readers", NAME, 3)

    def cut_over(self) -> None:
        self.kafka.grant(*TO_FORWARD)
        self.site.operate("forward", LINK, NAME)
        assert self.site.write(NAME, [b"forwarded"]) == 3
        told = self.site.refused("mirror", "cutover", LINK, NAME, "--yes", "--timeout", "160s")
        assert "CLUSTER_AUTHORIZATION_FAILED" in told, told
        self.site.wait_state(LINK, NAME, "forwarding")
        job = self.kafka.producer(JOB)
        assert job.send(NAME, [b"open"]) == 0
        self.kafka.grant(*TO_CUT_OVER)
        self.site.operate("cutover", LINK, NAME, "--abort-transactions", JOB)
        assert job.commit() != 0 and fence(NAME) in self.kafka.acls()
        require_same(self.kafka, self.site, NAME)
        assert self.site.values(NAME) == [b"a", b"b", b"c", b"forwarded"]
        assert self.site.missing(LINK, NAME) == []

    def go_back(self) -> None:
        offset = self.site.write(NAME, [b"own"])
        self.site.commit("readers", NAME, offset + 1)
        self.site.operate("return", LINK, NAME)
        require_same(self.kafka, self.site, NAME)
        assert self.kafka.position("readers", NAME)[0] == offset + 1
        assert self.kafka.write(NAME, [b"back"]) == offset + 1


def run(kafka: mirror_kafka.Kafka, site: Site) -> str:
    protocol = "consumer" if kafka.version == tools.KAFKA else "classic"
    trial = Trial(kafka, site, protocol)
    trial.prepare_the_source()
    trial.try_the_link()
    trial.follow()
    trial.move_a_group()
    trial.cut_over()
    trial.go_back()
    return f"{', '.join(mirror_kafka.MECHANISMS)}; a group of the protocol {protocol}"
