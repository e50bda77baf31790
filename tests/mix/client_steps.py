"""These steps write and read, with transactions and without, as Kafka's clients and as lnc."""

import time

from tests.kafka import raw_transactions as kafka
from tests.mix import model
from tests.mix.stage import HANG_SECONDS, INPUT, RETRYING, Stage, require, step, succeed
from tests.system.lib.waiting import wait_for

KEYS = 25  # Most records have one of so many keys, so that compaction has work.


def new_pairs(stage: Stage, tombstones: bool) -> list[model.Pair]:
    pairs = []
    for _ in range(stage.random.choice((1, 1, 2, 5, 12))):
        serial = stage.serial()
        unique = stage.random.random() < 0.1
        key = b"u%d" % serial if unique else b"k%d" % stage.random.randrange(KEYS)
        value = b"v%d" % serial + b"." * stage.random.choice((0, 0, 40, 300))
        pairs.append((key, None if tombstones and stage.random.random() < 0.25 else value))
    return pairs


def note_batch(stage: Stage, log: model.Log, first: int, pairs: list[model.Pair],
               transaction: model.Transaction, sent_at: float) -> None:
    stage.note(f"  {transaction.group or 'no transaction'}: {log} from {first}: " +
               " ".join(key.decode() + "!" * (value is None) for key, value in pairs))
    require(str(log), log.append(first, pairs, transaction, sent_at))


def write_plainly(stage: Stage, log: model.Log) -> None:
    pairs, sent_at = new_pairs(stage, log.compacted), time.time()
    succeed(f"Produce to {log}", stage.writer.produce(
        log.topic, [value for _, value in pairs], log.partition, keys=[key for key, _ in pairs],
        attributes=stage.random.choice((0, kafka.GZIP))))
    note_batch(stage, log, stage.writer.offset, pairs,
               stage.history.end(model.Transaction(), True), sent_at)


@step(30, light=True)
def produce(stage: Stage) -> None:
    write_plainly(stage, stage.any_log())


@step(60, light=True)
def produce_in_transaction(stage: Stage) -> None:
    job, log = stage.random.choice(stage.jobs), stage.any_log()
    if not job.transaction:
        write_plainly(stage, stage.input.logs[0])
        job.transaction = model.Transaction(job.name, stage.input.logs[0].end)
        succeed(f"TxnOffsetCommit of {job.name}",
                job.producer.send_offset(job.name, INPUT, job.transaction.position))
    pairs, sent_at = new_pairs(stage, log.compacted), time.time()
    succeed(f"Produce of {job.name} to {log}", job.producer.send(
        log.topic, [value for _, value in pairs], log.partition, [key for key, _ in pairs]))
    note_batch(stage, log, job.producer.offset, pairs, job.transaction, sent_at)


@step(30, light=True)
def end_transaction(stage: Stage) -> None:
    stage.end(stage.random.choice(stage.jobs), stage.random.random() < 0.65)


@step(2)
def end_all_transactions(stage: Stage) -> None:
    stage.end_all()
    stage.verify_positions()


@step(2, light=True)
def fence_job(stage: Stage) -> None:
    stage.replace(stage.random.choice(stage.jobs))


@step(3)
def produce_with_lnc(stage: Stage) -> None:
    """Writes one batch of LWP records. The step finds the batch by its last record, which neither
    compaction nor retention can have removed."""
    log = stage.any_log(lambda topic: not topic.expires)
    pairs, sent_at = new_pairs(stage, tombstones=False), time.time()
    stage.lnc("produce", "--topic", log.topic, "--partition", log.partition, "--no-create",
              "--idempotent", "--key-separator", ":", "--linger-ms", 60_000,
              stdin=b"".join(b"%s:%s\n" % pair for pair in pairs))
    reader = kafka.Reader(stage.servers, committed=False, seconds=HANG_SECONDS)
    first = max(log.end, stage.start_of(log.topic, log.partition))  # Markers may have been deleted.

    def find_ends() -> list[int]:
        records = reader.keyed_records(log.topic, log.partition, first, 4)
        return [offset + 1 for offset, *pair in records if tuple(pair) == pairs[-1]]

    ends = wait_for(find_ends, what=f"{log} has the records of lnc", **RETRYING)
    reader.close()
    note_batch(stage, log, ends[0] - len(pairs), pairs,
               stage.history.end(model.Transaction(), True), sent_at)


@step(10)
def fetch(stage: Stage) -> None:
    stage.verify(stage.any_log())


@step(3)
def consume_with_lnc(stage: Stage) -> None:
    log = stage.any_log()
    stage.wait_stable(log.topic, log.partition, log.stable_end())

    def judge_a_read() -> list[model.Finding]:
        end = stage.reader.end(log.topic, log.partition)
        records = stage.consumed(log)
        view = model.View(stage.start_of(log.topic, log.partition), end, records)
        return log.judge(view, time.time())

    require(f"lnc consume of {log}", model.confirmed(judge_a_read))
