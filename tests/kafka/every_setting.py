"""Each topic setting of Kafka 4.4 with a value that Kafka takes, and shows in the same spelling.

The topic is not tiered, so Kafka does not compare the settings of tiered storage with the others.
"""

THROTTLED = ",".join(f"{partition}:{node}" for partition in range(100) for node in (1, 2, 3))

EVERY_SETTING = {
    "cleanup.policy": "compact,delete",
    "compression.gzip.level": "5",
    "compression.lz4.level": "12",
    "compression.type": "lz4",
    "compression.zstd.level": "-3",
    "delete.retention.ms": "1000",
    "errors.deadletterqueue.group.enable": "true",
    "file.delete.delay.ms": "0",
    "flush.messages": "9223372036854775807",
    "flush.ms": "500",
    "follower.replication.throttled.replicas": "*",
    "index.interval.bytes": "0",
    "leader.replication.throttled.replicas": THROTTLED,
    "local.retention.bytes": "1000000",
    "local.retention.ms": "60000",
    "max.compaction.lag.ms": "86400000",
    "max.decompressed.message.bytes": "2147483639",
    "max.message.bytes": "2147483647",
    "message.timestamp.after.max.ms": "9223372036854775807",
    "message.timestamp.before.max.ms": "86400000",
    "message.timestamp.type": "LogAppendTime",
    "min.cleanable.dirty.ratio": "0.01",
    "min.compaction.lag.ms": "5000",
    "min.insync.replicas": "2",
    "preallocate": "false",
    "remote.copy.lag.bytes": "0",
    "remote.copy.lag.ms": "-1",
    "remote.log.copy.disable": "true",
    "remote.log.delete.on.disable": "true",
    "remote.storage.enable": "false",
    "retention.bytes": "-1",
    "retention.ms": "31536000500",
    "segment.bytes": "1073741824",
    "segment.index.bytes": "1048576",
    "segment.jitter.ms": "100",
    "segment.ms": "3600000",
    "unclean.leader.election.enable": "true",
}
