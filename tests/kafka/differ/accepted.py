"""The differences from Apache Kafka that harm no client, each with its reason."""

# Differences that harm no client: (pattern of "Request scene: case", pattern of "field LANCE's-value | Kafka's-value", reason).
# fmt: off
ACCEPTED = [
    # what docs/kafka.md announces
    ("", r"error_code NONE \| UNKNOWN_LEADER_EPOCH", "documented: a client that names an unknown epoch is served"),
    ("OffsetForLeaderEpoch positions: a later epoch$", r"\| -1$", "documented: the client keeps its position"),
    ("OffsetFetch commits: after: with a later epoch", r"committed_leader_epoch -1 ", "documented: an epoch that does not fit the log is not committed"),
    ("settings: (validate: )?(broker|group|loggers)$", r"INVALID_REQUEST \| NONE", "nodes have their settings in their files, groups have none; the client is told"),
    ("access: no authorizer", r"NONE \| SECURITY_DISABLED", "there are no rules to show or delete"),
    ("ScramCredentials access", r"(SECURITY_DISABLED|RESOURCE_NOT_FOUND) \| ", "users need a node with authentication; the client is told"),
    ("EndTxn transaction_fencing: commit after the timeout", r"PRODUCER_FENCED \| INVALID_TXN_STATE", "both refuse, LANCE as Kafka before version 5; Streams recovers from this code"),
    ("ListTransactions transaction_tools: longer than a moment", r"/(done|idle) - \|", "the filter asks for running transactions; Kafka adds ids that have none"),
    ("tiering_offsets", r"/0/(timestamp T0\+2|offset 2|leader_epoch the leaders) \| -1$", "LANCE finds the newest time in the bucket too; Kafka looks only on its disk"),
    ("tiering_offsets", r"NONE \| REPLICA_NOT_AVAILABLE", "Kafka loads its list of remote segments first, and the client retries"),
    # the same to every client
    ("OffsetFetch transaction_offsets: the first one is pending, all stable", r"topics .* \| \[\]$", "the client retries until the group's first offset is stable, as for later ones"),
    ("least_replicas_in_sync", r"config_source 4 \| 3$", "both say that the topic inherits the value; Kafka makes it a default of the cluster"),
    ("^DescribeProducers", r"coordinator_epoch -1 ", "only shown; tools need it for WriteTxnMarkers, which is not offered"),
    ("^Fetch", r"aborted_transactions \[\] \| None", "null and empty both mean none"),
    ("^Produce", r"log_start_offset -1 \| \d", "clients read it only beside UNKNOWN_PRODUCER_ID, which LANCE does not send"),
    ("Produce (idempotence: .*again|transaction_clients: .*repeats|reused_sequences: .*again)", r"log_append_time_ms -1 \| \d", "Kafka repeats the batch's own time; -1 makes the client use the same"),
    ("InitProducerId idempotence: with its id", "producer_(id|epoch) ", "clients take id and epoch from the answer"),
    ("Fetch produce: newest time", "max_timestamp", "consumers read the records' own times; ListOffsets by time agrees"),
    ("Fetch fetch: two partitions", r"/records ", "LANCE rotates the partition that comes first; each gets its turn"),
    ("Fetch fetch: min_bytes above the partition's limit", "waited False", "the answer is full: waiting would add nothing"),
    ("Fetch fetch: unknown (topic|partition)", r"waited True|UNKNOWN_TOPIC_ID \| UNKNOWN_TOPIC_OR", "after max_wait the client asks for metadata, for either code"),
    ("Fetch sessions: in range again", r"responses \[\]", "nothing is new for the partition"),
    ("Fetch sessions: on another connection", "FETCH_SESSION_ID_NOT_FOUND", "a session ends with its connection; clients begin a new one"),
    ("Fetch sessions: all forgotten", "session_id some", "an empty session stays open; clients follow the id in the answer"),
    ("Metadata metadata: create: first answer", r"NONE \| UNKNOWN_TOPIC", "the topic is there one round trip sooner"),
    ("^JoinGroup", r"protocol_name '' \| None|member_id '' \| ", "not read beside an error"),
    ("JoinGroup static: restart", r"^(leader|members) ", "before version 9 the leader computes an assignment in vain, and gets its former one"),
    ("", r"client_host 127\S+ \| /127", "only shown; the slash is Java's way to print an address"),
    ("DescribeGroups classic: rebalance", "member_assignment", "only shown, and about to change"),
    ("DescribeGroups consumer: group of the consumer protocol", "", "older tools see the group, where Kafka calls it dead"),
    ("^ConsumerGroupDescribe", "rack_id|subscribed_topic_regex", "only shown"),
    ("(ListGroups|DescribeGroups) commits: only offsets", "protocol_(type|data)", "only shown: tools list both kinds as consumer groups"),
    ("ConsumerGroupHeartbeat consumer: (unknown group|former process|leave again)", "error_code", "the member joins again, is refused there, or has left"),
    ("ConsumerGroupDescribe commits: only offsets", "GROUP_ID_NOT_FOUND", "tools show the empty group as one of the consumer protocol"),
    ("OffsetCommit commits: unknown group with a generation", r"ILLEGAL_GENERATION \| GROUP_ID_NOT_FOUND", "both refuse, LANCE as Kafka before version 9"),
    ("ConsumerGroupHeartbeat consumer: a later epoch", "NOT_COORDINATOR", "only a member that has heard a newer coordinator has one"),
    ("OffsetFetch consumer: (a later epoch|unknown member)", "error_code", "no member has such an epoch; reading offsets changes nothing"),
    ("CreateTopics topics: validate", r"topic_id no id", "nothing was made"),
    ("DescribeConfigs settings: (synonyms|all names)", r"synonyms|there \| -|/value", "only shown"),
    ("DescribeQuorum connect: of another topic", "leader_id|nodes", "not read beside an error"),
    ("^Sasl(Handshake) connect", "ILLEGAL_SASL_STATE", "the login fails one step later, with a sentence"),
    # mistakes, refused by both with different codes
    ("bad name|empty records|neither name nor id|AlterReplicaLogDirs replicas: unknown topic", r"error_code (?!NONE)\w+ \| (?!NONE)", "both refuse"),
    ("AlterPartitionReassignments", r"UNSUPPORTED_VERSION \| INVALID_REPLICA", "both refuse; a single node moves nothing"),
    # mistakes that LANCE lets pass, with the result that was meant
    ("(Produce|ListOffsets|CreatePartitions|DeleteTopics|DeleteGroups) .*: one \\w+ twice", "",
     "each entry is served by itself"),
    ("no partitions$|OffsetFetch commits: no groups|OffsetDelete commits: unknown group, no topics", "", "nothing to do either way"),
    ("odd software name|base offset 7|id without epoch|protocol null|no rebalance timeout|no member id|null setting|null value|empty list of places"
     "|name and id|cursor in no such topic", "", "Kafka refuses it, LANCE does what it says; no client sends it"),
    ("name of 250|a_b beside a.b", r"NONE \| INVALID_TOPIC", "Kafka's limits come from its file and metric names"),
    ("group name: 300 bytes", r"INVALID_\w+ \| NONE",
     "rare spellings, refused with a sentence"),
]
# fmt: on
