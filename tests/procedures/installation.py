"""The topics, applications, users and ACLs that the source has before the first step."""

from tests.kafka.raw_line import PREFIXED, TOPIC, acl
from tests.procedures import clients
from tests.procedures.checks import GUEST, PASSWORD, TEAM
from tests.procedures.model import SOURCE, TARGET, Application, Topic
from tests.procedures.stage import Stage

# Each link has ORDERS, and each application reads it.
ORDERS, PAYMENTS, CUSTOMERS, AUDIT = "shop-orders", "shop-payments", "customers", "audit"
TOPICS = (ORDERS, PAYMENTS, CUSTOMERS, AUDIT)
APPLICATIONS = {"app-billing": (ORDERS, PAYMENTS), "app-shipping": (ORDERS, CUSTOMERS)}
ARCHIVE = "app-archive"  # This group stays at offset 0 of AUDIT.
DAY_SECONDS = 86_400


def create_topic(stage: Stage, name: str, partitions: int = 1, policy: str = "delete") -> Topic:
    stage.source.create(name, partitions, {"cleanup.policy": policy})
    topic = stage.model.topics[name] = Topic(name, partitions)
    topic.settings[SOURCE]["cleanup.policy"] = policy
    return topic


def install(stage: Stage) -> None:
    stage.source.start()
    stage.target.start()
    model = stage.model
    create_topic(stage, ORDERS, partitions=2)
    create_topic(stage, PAYMENTS)
    stage.write(create_topic(stage, AUDIT))
    stage.source.commit(ARCHIVE, AUDIT, 0)

    (old_keys,) = create_topic(stage, CUSTOMERS, policy="compact").partitions
    old_keys.values = stage.new_values()
    request = clients.produce_request(CUSTOMERS, 0, old_keys.values, age_seconds=30 * DAY_SECONDS)
    assert stage.source.committed.ask_leader(CUSTOMERS, 0, request, "isii")[0] == 0

    for group, names in APPLICATIONS.items():
        model.applications.append(Application(group, [model.topics[each] for each in names]))
        stage.consume(model.applications[-1])

    with stage.site(SOURCE if stage.from_lance else TARGET).line() as line:
        line.create_users((*TEAM, GUEST), PASSWORD)
    ann, bob = TEAM
    model.acls = {acl(ann, "Read", TOPIC, "*"), acl(ann, "Write", TOPIC, ORDERS),
                  acl(bob, "Read", TOPIC, CUSTOMERS), acl(bob, "Write", TOPIC, "shop-", PREFIXED)}
    stage.source.grant(*model.acls)
