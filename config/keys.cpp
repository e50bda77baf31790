#include "config/keys.hpp"

#include <algorithm>
#include <array>
#include <cctype>

#include "runtime/placement.hpp"
#include "storage/disk/options.hpp"

namespace lance::config {

namespace {

constexpr key with_flag(key k, std::string_view flag) {
  k.flag = flag;
  return k;
}
constexpr key depending(key k, std::string_view why) {
  k.depends = why;
  return k;
}
constexpr key with_quotes(key k) {
  k.keeps_quotes = true;
  return k;
}
constexpr key or_empty(key k) {
  k.may_be_empty = true;
  return k;
}

constexpr std::int64_t unbounded = std::numeric_limits<std::int64_t>::max();
constexpr std::int64_t lanes_max = runtime::shards_max; // of each stage
constexpr std::int64_t topic_partitions_max = 1024;     // wire::topic_partitions_max
constexpr std::int64_t day_ms = 24 * 3600 * 1000;
constexpr std::int64_t mib = static_cast<std::int64_t>(MiB);
constexpr std::int64_t kib = static_cast<std::int64_t>(KiB);

constexpr std::array section_table{
    section{"node", "Identity and data directory of this node."},
    section{"network", "Connections of clients and other nodes."},
    section{"kafka", "Clients that speak Kafka's protocol. They can use network.bind, too."},
    section{"http", "HTTP server for health, readiness and administration."},
    section{"console", "The web console, on the port of http.bind."},
    section{"registry", "The schema registry with which the console decodes records."},
    section{"metrics", "Metrics for Prometheus."},
    section{"io", "Disk access."},
    section{"numa", "Placement on the machine's NUMA nodes."},
    section{"lanes", "Lanes: the threads that process records, each pinned to a CPU."},
    section{"replication", "Replication and acknowledgement."},
    section{"durability", "Durability of acknowledged records."},
    section{"retention", "Retention: when old segments are deleted."},
    section{"compaction",
            "Compaction: how topics with cleanup.policy=compact lose their old values."},
    section{"disk", "Behaviour when the disk fills up."},
    section{"tls", "TLS for client connections."},
    section{"auth", "Authentication and permissions."},
    section{"cluster", "Connections and leader elections between the nodes of a cluster."},
    section{"groups", "Consumer groups."},
    section{"quota", "Quotas for clients and topics."},
    section{"log", "Log of this process, on standard error."},
    section{"tee", "Tees: continuous copies of topics to other topics, clusters and services."},
    section{"mirror",
            "Mirrors: copies of the topics of Kafka or another LANCE, with their offsets."},
    section{"remote", "Tiered storage: old segments and the state of the cluster in an S3 bucket."},
};

// One key is one paragraph.
constexpr key key_table[] = {
    with_flag({"node", "id", kind::integer, [](config& c) -> field { return &c.node.id; },
               "Id of this node, unique in its cluster; part of every sort key.", 0, 65535},
              "-n,--node-id"),
    with_flag({"node", "data_dir", kind::path, [](config& c) -> field { return &c.node.data_dir; },
               "Directory for all data of this node; only one process can use it at a time.", 1},
              "-d,--data-dir"),
    with_flag(
        {"node", "ready_file", kind::path, [](config& c) -> field { return &c.node.ready_file; },
         "File that the node creates when it is ready, with its addresses as JSON; empty: none."},
        "--ready-file"),
    {"node", "drain_timeout_ms", kind::duration,
     [](config& c) -> field { return &c.node.drain_timeout_ms; },
     "Maximum time for a shutdown to finish and acknowledge received requests.", 100, day_ms},
    {"node", "memory_bytes", kind::size, [](config& c) -> field { return &c.node.memory_bytes; },
     "Memory that the node divides among buffers, connections and the state of clients; 0: the "
     "limit of its control group, or the memory of the machine.",
     0, 64 * 1024 * 1024 * mib},
    {"node", "max_partitions", kind::integer,
     [](config& c) -> field { return &c.node.max_partitions; },
     "Replicas on this node beyond which new partitions are rejected; 0: one for each 64KiB of its "
     "memory."},

    with_flag(or_empty({"network", "bind", kind::address,
                        [](config& c) -> field { return &c.network.bind; },
                        "Address for clients; port 0: a free port. With [listener.NAME], the "
                        "default is none."}),
              "-l,--listen"),
    with_flag({"network", "peer_bind", kind::address,
               [](config& c) -> field { return &c.network.peer_bind; },
               "Address for the other nodes of a cluster; opened only in a cluster."},
              "--peer-listen"),
    or_empty({"network", "advertised", kind::address,
              [](config& c) -> field { return &c.network.advertised; },
              "Address of this node that clients get from other nodes; empty: bind, or for 0.0.0.0 "
              "this node's host."}),
    {"network", "nic_pci_addr", kind::text,
     [](config& c) -> field { return &c.network.nic_pci_addr; },
     "PCI address of the network card, to place network lanes near it; empty: ignored."},
    {"network", "max_connections", kind::integer,
     [](config& c) -> field { return &c.network.max_connections; },
     "Maximum number of client connections; beyond it only lnc can connect. 0: as many as "
     "memory and file descriptors allow.",
     0, 1'000'000},
    {"network", "max_frame_bytes", kind::size,
     [](config& c) -> field { return &c.network.max_frame_bytes; },
     "Maximum size of a batch or frame; a larger one is rejected with TOO_LARGE, or with "
     "MESSAGE_TOO_LARGE for Kafka's clients.",
     4 * kib, static_cast<std::int64_t>(storage::max_payload_bytes)},
    {"network", "idle_timeout_ms", kind::duration,
     [](config& c) -> field { return &c.network.idle_timeout_ms; },
     "Idle connections are closed after this time, at least five minutes; 0: never.", 0,
     30 * day_ms},
    {"network", "tcp_nodelay", kind::boolean,
     [](config& c) -> field { return &c.network.tcp_nodelay; },
     "Send responses immediately instead of collecting small packets (TCP_NODELAY)."},
    {"network", "zero_copy_send", kind::boolean,
     [](config& c) -> field { return &c.network.zero_copy_send; },
     "Send large fetch responses to Kafka's clients without a copy in the kernel; needs io_uring "
     "and Linux 6.1, and has no effect with TLS."},

    with_flag(
        or_empty({"kafka", "bind", kind::address, [](config& c) -> field { return &c.kafka.bind; },
                  "Second address for clients, such as 127.0.0.1:9092; empty: none."}),
        "--kafka-listen"),
    or_empty({"kafka", "alone", kind::address, [](config& c) -> field { return &c.kafka.alone; },
              "For clients behind a port forward or load balancer to kafka.bind: its address, the "
              "only one that they get; empty: they get the addresses of all nodes."}),
    {"kafka", "auto_create", kind::boolean, [](config& c) -> field { return &c.kafka.auto_create; },
     "Create missing topics when Kafka's clients ask for them."},
    {"kafka", "num_partitions", kind::integer,
     [](config& c) -> field { return &c.kafka.num_partitions; },
     "Number of partitions of topics that Kafka's clients create without a number.", 1,
     topic_partitions_max},
    {"kafka", "retention_s", kind::duration,
     [](config& c) -> field { return &c.kafka.retention_s; },
     "Age at which segments are deleted, for topics that Kafka's clients create without "
     "retention.ms; 0: never."},
    {"kafka", "topic_settings", kind::text,
     [](config& c) -> field { return &c.kafka.topic_settings; },
     "Further defaults of topics, such as cleanup.policy=compact; segment.ms=60000. They need "
     "kafka.inherit_defaults."},
    {"kafka", "inherit_defaults", kind::boolean,
     [](config& c) -> field { return &c.kafka.inherit_defaults; },
     "New topics, also those of lnc topic create, follow later changes of kafka.retention_s and "
     "kafka.topic_settings, as in Kafka; false: Kafka's clients copy retention_s into a new "
     "topic."},
    {"kafka", "delete_topics", kind::boolean,
     [](config& c) -> field { return &c.kafka.delete_topics; },
     "Let Kafka's clients delete topics; this key does not limit lnc and the console."},
    {"kafka", "replicas", kind::integer, [](config& c) -> field { return &c.kafka.replicas; },
     "Replication factor of topics that Kafka's clients create without one; 0: three, or all nodes "
     "of a smaller cluster.",
     0, 9},
    {"kafka", "raise_replicas", kind::boolean,
     [](config& c) -> field { return &c.kafka.raise_replicas; },
     "Give three replicas to a topic that Kafka's clients create with two, where there are three "
     "nodes. With two replicas, a partition stops when either node does."},
    {"kafka", "idle_timeout_ms", kind::duration,
     [](config& c) -> field { return &c.kafka.idle_timeout_ms; },
     "Idle connections of Kafka's clients are closed after this time; 0: never; -1: 10 minutes, "
     "unless network.idle_timeout_ms is set or a version before 0.6.0 has made the cluster.",
     -1, 30 * day_ms},
    {"kafka", "transaction_timeout_max_s", kind::duration,
     [](config& c) -> field { return &c.kafka.transaction_timeout_max_s; },
     "Longest transaction.timeout.ms that a producer may ask for. A producer that dies holds up "
     "readers for its timeout.",
     1, 2'147'483},
    {"kafka", "count_records", kind::boolean,
     [](config& c) -> field { return &c.kafka.count_records; },
     "Decompress the batches of Kafka's producers to verify their number of records; false trusts "
     "compressed batches."},

    with_flag(
        or_empty({"http", "bind", kind::address, [](config& c) -> field { return &c.http.bind; },
                  "Address for health, readiness and administration; empty: none."}),
        "--http"),
    {"http", "names_need_token", kind::boolean,
     [](config& c) -> field { return &c.http.names_need_token; },
     "With auth.enabled: pages that name topics and consumer groups need a token."},

    {"console", "enabled", kind::boolean, [](config& c) -> field { return &c.console.enabled; },
     "Serve the web console and its JSON under /api/."},
    {"console", "read_only", kind::boolean, [](config& c) -> field { return &c.console.read_only; },
     "Refuse all changes through the console."},
    {"console", "hide_payloads", kind::boolean,
     [](config& c) -> field { return &c.console.hide_payloads; },
     "Show records without their keys, values and header values."},
    {"console", "allow_remote", kind::boolean,
     [](config& c) -> field { return &c.console.allow_remote; },
     "Without auth.enabled: serve records and changes to other machines, too."},
    {"console", "hosts", kind::text, [](config& c) -> field { return &c.console.hosts; },
     "Without auth.enabled: further DNS names by which browsers reach the console, separated by "
     "commas; *.example.com matches subdomains."},
    {"console", "trusted_proxies", kind::text,
     [](config& c) -> field { return &c.console.trusted_proxies; },
     "Addresses and networks (10.0.0.0/8) of proxies whose X-Forwarded-For, -Host and -Proto are "
     "believed, separated by commas."},
    {"console", "path_prefix", kind::text,
     [](config& c) -> field { return &c.console.path_prefix; },
     "Path under which a proxy serves the console, such as /lance; empty: none."},
    {"console", "session_s", kind::duration,
     [](config& c) -> field { return &c.console.session_s; },
     "Time after which a login to the console ends.", 1, 24 * 3600},

    {"registry", "url", kind::text, [](config& c) -> field { return &c.registry.url; },
     "Address of a schema registry with Confluent's REST API; empty: records are not decoded."},
    {"registry", "user", kind::text, [](config& c) -> field { return &c.registry.user; },
     "User for the registry's Basic authentication; empty: none."},
    {"registry", "password_file", kind::path,
     [](config& c) -> field { return &c.registry.password_file; },
     "File whose first line is the password of registry.user."},
    {"registry", "ca", kind::path, [](config& c) -> field { return &c.registry.ca; },
     "CA certificates of the registry (PEM); empty: those of the system."},

    with_flag(or_empty({"metrics", "bind", kind::address,
                        [](config& c) -> field { return &c.metrics.bind; },
                        "Address for Prometheus; empty: none."}),
              "--metrics"),
    {"metrics", "stages", kind::boolean, [](config& c) -> field { return &c.metrics.stages; },
     "Measure the time of each processing stage of a batch, for lance_stage_seconds."},

    {"io", "backend", kind::choice, [](config& c) -> field { return choice(c.io.backend); },
     "Interface to the kernel: auto uses io_uring if it works, else plain system calls.", 0,
     unbounded, "auto|uring|pwritev"},
    {"io", "uring_sq_depth", kind::integer, [](config& c) -> field { return &c.io.uring_sq_depth; },
     "Entries in the submission queue of each lane.", 64, 32768},
    {"io", "batch_size", kind::size, [](config& c) -> field { return &c.io.batch_size; },
     "Size of an append buffer, which is one write to the device; a multiple of 4KiB.", 64 * kib,
     4 * mib},
    {"io", "o_direct", kind::boolean, [](config& c) -> field { return &c.io.o_direct; },
     "Bypass the page cache for writes if the file system allows it (O_DIRECT)."},
    {"io", "segment_bytes", kind::size, [](config& c) -> field { return &c.io.segment_bytes; },
     "Size at which a log starts a new segment file; a multiple of 4KiB.",
     static_cast<std::int64_t>(storage::min_segment_bytes),
     static_cast<std::int64_t>(storage::max_segment_bytes)},
    {"io", "preallocate", kind::size, [](config& c) -> field { return &c.io.preallocate; },
     "Bytes filled with zeros after the end of a segment while the disk is idle, for faster "
     "flushes; 0: none; -1: 4MiB, but only while the partition's writes are shorter than 32KiB.",
     -1, static_cast<std::int64_t>(storage::max_segment_bytes)},
    {"io", "recycle_bytes", kind::size, [](config& c) -> field { return &c.io.recycle_bytes; },
     "Disk space of deleted segments that is kept for new ones, for faster flushes; 0: none.", 0,
     1024 * 1024 * mib},
    {"io", "wal_bytes", kind::size, [](config& c) -> field { return &c.io.wal_bytes; },
     "Size of each shard's write-ahead log, in which small batches of all partitions share one "
     "flush; it takes as much disk and, under load, memory. 0: none; -1: 256MiB, but for all "
     "shards at most a sixteenth of the memory and a hundredth of the disk.",
     -1, 4096 * mib},
    {"io", "read_cache", kind::ratio, [](config& c) -> field { return &c.io.read_cache; },
     "Fraction of the free memory that may keep records for consumers with lag; 0: none; -1: a "
     "half, but not for records that were read from disk.",
     -1},
    {"io", "reread_bytes", kind::size, [](config& c) -> field { return &c.io.reread_bytes; },
     "Replaced by read_cache; 0 still turns it off.", 0, 1024 * 1024 * mib},
    {"io", "linger_us", kind::duration, [](config& c) -> field { return &c.io.linger_us; },
     "Maximum time that a batch waits for others to share one flush; 0: only while the disk is "
     "busy.",
     0, 1'000'000},
    {"io", "tail_cache_bytes", kind::size,
     [](config& c) -> field { return &c.io.tail_cache_bytes; },
     "Memory of each shard for the newest records, read by consumers without lag; 0: half of its "
     "append buffers.",
     0, 64 * 1024 * mib},
    {"io", "read_depth", kind::integer, [](config& c) -> field { return &c.io.read_depth; },
     "Maximum concurrent disk reads in each shard; fewer while they delay producers.", 1, 128},
    {"io", "buffer_bytes", kind::size, [](config& c) -> field { return &c.io.buffer_bytes; },
     "Memory for all buffers; 0: up to 192MiB per shard, at most a quarter of the memory that the "
     "process may use.",
     0, 1024 * 1024 * mib},
    {"io", "scrub_bytes_per_s", kind::size,
     [](config& c) -> field { return &c.io.scrub_bytes_per_s; },
     "Bytes per second that each shard reads from closed segments to detect corrupted data "
     "(scrub); 0: none.",
     0, 1024 * 1024 * mib},
    {"io", "scrub_interval_s", kind::duration,
     [](config& c) -> field { return &c.io.scrub_interval_s; },
     "Maximum time between two scrubs of a closed segment, which may raise the rate above; 0: no "
     "limit.",
     0, 10 * 365 * 24 * 3600},

    {"numa", "enabled", kind::boolean, [](config& c) -> field { return &c.numa.enabled; },
     "Keep lanes and their memory on one NUMA node, near the network card and the disk."},
    {"numa", "nic_node", kind::integer, [](config& c) -> field { return &c.numa.nic_node; },
     "NUMA node of the network card; -1: detected.", -1, 1023},
    {"numa", "nvme_node", kind::integer, [](config& c) -> field { return &c.numa.nvme_node; },
     "NUMA node of the disk; -1: detected.", -1, 1023},

    {"lanes", "network", kind::integer, [](config& c) -> field { return &c.lanes.network; },
     "Number of lanes for client connections; 0: derived from the CPUs.", 0, 32},
    {"lanes", "ingest", kind::integer, [](config& c) -> field { return &c.lanes.ingest; },
     "Number of lanes that order and batch records, which is the number of shards; 0: derived from "
     "the CPUs.",
     0, 32},
    {"lanes", "io", kind::integer, [](config& c) -> field { return &c.lanes.io; },
     "Number of lanes that write and read segments; 0: derived from the CPUs.", 0, 32},
    {"lanes", "cpus", kind::integer_list, [](config& c) -> field { return &c.lanes.cpus; },
     "CPUs for the lanes; empty: chosen from those that this process may use.", 0, 4095},
    {"lanes", "idle", kind::choice, [](config& c) -> field { return choice(c.lanes.idle); },
     "What an idle lane does: park (sleep), or spin, which keeps a core busy; auto is park.", 0,
     unbounded, "auto|spin|park"},

    depending(with_flag({"replication", "mode", kind::choice,
                         [](config& c) -> field { return choice(c.replication.mode); },
                         "Acknowledge when the leader (L1) or a majority of the replicas (L2) has "
                         "stored a batch.",
                         0, unbounded, "L1|L2"},
                        "--mode"),
              "Default: L2 in a cluster, L1 on a single node."),
    with_flag({"replication", "peers", kind::address_list,
               [](config& c) -> field { return &c.replication.peers; },
               "Nodes of the cluster, as host:port or <id>@host:port; this node may be included."},
              "--peers"),

    {"durability", "level", kind::choice,
     [](config& c) -> field { return choice(c.durability.level); },
     "An acknowledged batch is flushed to disk (fsync), handed to the disk (written) or in memory "
     "(memory).",
     0, unbounded, "fsync|written|memory"},

    {"retention", "interval_s", kind::duration,
     [](config& c) -> field { return &c.retention.interval_s; },
     "How often retention looks for old segments; it also does so when a segment or the disk is "
     "full.",
     1, 24 * 3600},
    {"retention", "grace_s", kind::duration,
     [](config& c) -> field { return &c.retention.grace_s; },
     "How long a shortened retention waits before it deletes, also after a restart: until then you "
     "can undo it. Above disk.stop_writes it does not wait.",
     0, 24 * 3600},
    {"retention", "max_age_s", kind::duration,
     [](config& c) -> field { return &c.retention.max_age_s; },
     "Age at which segments are deleted, for topics without a policy of their own; 0: never."},
    {"retention", "max_bytes", kind::size,
     [](config& c) -> field { return &c.retention.max_bytes; },
     "Size above which the oldest segments are deleted, for topics without a policy of their own; "
     "0: unlimited."},
    {"retention", "rule", kind::choice, [](config& c) -> field { return choice(c.retention.rule); },
     "What a retention.bytes that is set from now on means: at-least keeps this size, as Kafka "
     "does; auto: at-least in a new cluster, else an upper limit with a warning.",
     0, unbounded, "auto|at-least|at-most"},

    {"compaction", "key_map_bytes", kind::size,
     [](config& c) -> field { return &c.compaction.key_map_bytes; },
     "Memory for the keys of one pass, at most a sixteenth of the memory limit; more keys take "
     "several passes.",
     4 * KiB, 16 * GiB},
    {"compaction", "max_bytes_per_s", kind::size,
     [](config& c) -> field { return &c.compaction.max_bytes_per_s; },
     "Most bytes that compaction reads and writes in a second; 0: only the latency of producers "
     "limits it."},

    {"disk", "warn", kind::ratio, [](config& c) -> field { return &c.disk.warn; },
     "Used fraction of the disk above which the node logs a warning and runs retention more "
     "often."},
    {"disk", "stop_writes", kind::ratio, [](config& c) -> field { return &c.disk.stop_writes; },
     "Used fraction of the disk above which the node is read-only; reading and deleting still "
     "work."},
    {"disk", "ballast_bytes", kind::size, [](config& c) -> field { return &c.disk.ballast_bytes; },
     "Size of a reserve file that the node releases if the disk is full nevertheless; 0: none.", 0,
     64 * 1024 * mib},

    {"tls", "cert", kind::path, [](config& c) -> field { return &c.tls.cert; },
     "Certificate chain of this node: PEM with its own certificate first, or PKCS#12; empty: no "
     "TLS."},
    {"tls", "key", kind::path, [](config& c) -> field { return &c.tls.key; },
     "Private key of the certificate, PEM or PKCS#12. Changed files are reloaded without a "
     "restart."},
    {"tls", "ca", kind::path, [](config& c) -> field { return &c.tls.ca; },
     "CA certificates that verify client certificates, PEM or PKCS#12; empty: clients need no "
     "certificate."},
    {"tls", "key_password_file", kind::path,
     [](config& c) -> field { return &c.tls.secrets.key_password_file; },
     "File with the password of a PKCS#12 key store or an encrypted key; empty: none."},
    {"tls", "ca_password_file", kind::path,
     [](config& c) -> field { return &c.tls.secrets.ca_password_file; },
     "File with the password of a PKCS#12 trust store; empty: none."},
    {"tls", "require_client_cert", kind::boolean,
     [](config& c) -> field { return &c.tls.require_client_cert; },
     "Reject clients without a certificate (mutual TLS)."},
    {"tls", "principal_rules", kind::text,
     [](config& c) -> field { return &c.tls.principal_rules; },
     "Rules that map the subject of a client's certificate to a user, as Kafka's "
     "ssl.principal.mapping.rules; empty: the subject is the user."},
    {"tls", "min_version", kind::choice,
     [](config& c) -> field { return choice(c.tls.min_version); }, "Minimum TLS version.", 0,
     unbounded, "1.2|1.3"},
    {"tls", "ciphers", kind::text, [](config& c) -> field { return &c.tls.ciphers; },
     "Cipher suites of TLS 1.2, as an OpenSSL list; empty: forward secrecy and AEAD only."},
    {"tls", "ciphersuites", kind::text, [](config& c) -> field { return &c.tls.ciphersuites; },
     "Cipher suites of TLS 1.3, as an OpenSSL list; empty: the default of OpenSSL; none: TLS 1.3 "
     "is off."},
    {"tls", "allow_plaintext", kind::boolean,
     [](config& c) -> field { return &c.tls.allow_plaintext; },
     "Serve clients without TLS too, on the same ports, while they move to TLS."},

    {"auth", "enabled", kind::boolean, [](config& c) -> field { return &c.auth.enabled; },
     "Require authentication by token or client certificate."},
    {"auth", "token_file", kind::path, [](config& c) -> field { return &c.auth.token_file; },
     "File of token hashes, see lnc token; empty: tokens in the data directory. Changes are "
     "reloaded without a restart."},
    {"auth", "acl", kind::path, [](config& c) -> field { return &c.auth.acl; },
     "File of access rules, see lnc acl; empty: authenticated clients may do everything."},
    {"auth", "write_only", kind::boolean, [](config& c) -> field { return &c.auth.write_only; },
     "Require authentication only for requests that write or change something."},
    {"auth", "principals", kind::choice,
     [](config& c) -> field { return choice(c.auth.principals); },
     "Whether subjects of certificates are users, and groups count in ACLs; auto: in a new "
     "cluster, or with tls.principal_rules.",
     0, unbounded, "auto|kafka|legacy"},
    {"auth", "authorizer", kind::choice,
     [](config& c) -> field { return choice(c.auth.authorizer); },
     "How permissions are decided; kafka: as by Kafka's StandardAuthorizer; none: each client that "
     "its listener admits may do everything.",
     0, unbounded, "lance|kafka|none"},
    {"auth", "super_users", kind::text, [](config& c) -> field { return &c.auth.super_users; },
     "With the authorizer kafka: users whom no ACL limits, such as User:admin;User:ops."},
    {"auth", "allow_if_no_acl", kind::boolean,
     [](config& c) -> field { return &c.auth.allow_if_no_acl; },
     "With the authorizer kafka: every client may use a resource that has no ACL."},

    with_quotes({"cluster", "id", kind::text, [](config& c) -> field { return &c.cluster.id; },
                 "Name of the cluster; nodes with another name are rejected. Empty: lance."}),
    {"cluster", "rack", kind::text, [](config& c) -> field { return &c.cluster.rack; },
     "Rack or zone of this node; replicas are spread over racks. Empty: a rack of its own."},
    {"cluster", "tls", kind::boolean, [](config& c) -> field { return &c.cluster.tls; },
     "Use mutual TLS between nodes."},
    {"cluster", "insecure", kind::boolean, [](config& c) -> field { return &c.cluster.insecure; },
     "Allow nodes to connect without TLS: only for networks that no other machine can reach."},
    {"cluster", "election_ms", kind::duration,
     [](config& c) -> field { return &c.cluster.election_ms; },
     "Election timeout: a node that is silent for three times as long loses its leaderships.", 50,
     60'000},
    {"cluster", "heartbeat_ms", kind::duration,
     [](config& c) -> field { return &c.cluster.heartbeat_ms; },
     "Interval of the leader's heartbeats.", 5, 10'000},
    {"cluster", "evict_ms", kind::duration, [](config& c) -> field { return &c.cluster.evict_ms; },
     "A follower that needs longer than this to store a batch of a busy partition is late.", 1,
     60'000},
    {"cluster", "evict_after", kind::integer,
     [](config& c) -> field { return &c.cluster.evict_after; },
     "Consecutive late batches after which a follower leaves the fast path.", 1, 1000},
    {"cluster", "rejoin_after", kind::integer,
     [](config& c) -> field { return &c.cluster.rejoin_after; },
     "Consecutive batches in time after which it returns to the fast path.", 1, 1000},
    {"cluster", "quorum_timeout_ms", kind::duration,
     [](config& c) -> field { return &c.cluster.quorum_timeout_ms; },
     "Timeout for replication to a majority; then the producer gets OUTCOME_UNKNOWN.", 100, 60'000},
    {"cluster", "allow_plaintext", kind::boolean,
     [](config& c) -> field { return &c.cluster.allow_plaintext; },
     "Connect to nodes without TLS too, while TLS is switched on in a running cluster."},
    {"cluster", "move_min_bytes_per_s", kind::size,
     [](config& c) -> field { return &c.cluster.move_min_bytes_per_s; },
     "Least rate at which each shard copies replicas that move; it copies faster while producers "
     "are not delayed.",
     mib},

    {"groups", "session_timeout_ms", kind::duration,
     [](config& c) -> field { return &c.groups.session_timeout_ms; },
     "Session timeout of consumer-group members that do not set their own; then they lose their "
     "partitions.",
     1000, 30 * 60 * 1000},
    {"groups", "heartbeat_ms", kind::duration,
     [](config& c) -> field { return &c.groups.heartbeat_ms; },
     "Interval of heartbeats that consumer-group members are asked for; 0: 5 s with Kafka's "
     "consumer protocol, 3 s with LWP.",
     0, day_ms},
    {"groups", "initial_rebalance_delay_ms", kind::duration,
     [](config& c) -> field { return &c.groups.initial_rebalance_delay_ms; },
     "Time for which an empty group of Kafka's classic protocol waits for further members before "
     "its first assignment.",
     0, day_ms},
    {"groups", "partitions", kind::integer, [](config& c) -> field { return &c.groups.partitions; },
     "Number of logs for the state of consumer groups; fixed when the first group is created.", 1,
     256},
    {"groups", "retention_s", kind::duration,
     [](config& c) -> field { return &c.groups.retention_s; },
     "Time after its last member and its last commit at which a consumer group is deleted with its "
     "offsets; 0: never; -1: 7 days, but never in a cluster that a version before 0.5.0 has made.",
     -1},

    {"quota", "ingest_bytes_per_s", kind::size,
     [](config& c) -> field { return &c.quota.ingest_bytes_per_s; },
     "Bytes per second that one identity (without authentication: one connection) may send, unless "
     "lnc quota sets another rate; 0: unlimited."},
    {"quota", "fetch_bytes_per_s", kind::size,
     [](config& c) -> field { return &c.quota.fetch_bytes_per_s; },
     "Bytes per second that one identity (without authentication: one connection) may fetch, "
     "unless "
     "lnc quota sets another rate; 0: unlimited."},
    {"quota", "topic_ingest_bytes_per_s", kind::size,
     [](config& c) -> field { return &c.quota.topic_ingest_bytes_per_s; },
     "Bytes per second that all producers together may send to a topic; 0: unlimited."},
    {"quota", "topic_fetch_bytes_per_s", kind::size,
     [](config& c) -> field { return &c.quota.topic_fetch_bytes_per_s; },
     "Bytes per second that all consumers together may fetch from a topic; 0: unlimited."},
    {"quota", "connections", kind::integer, [](config& c) -> field { return &c.quota.connections; },
     "Maximum number of connections of one identity; 0: unlimited.", 0, 1'000'000},

    {"log", "level", kind::choice, [](config& c) -> field { return choice(c.log.level); },
     "Minimum level of logged events.", 0, unbounded, "debug|info|warning|error|off"},
    {"log", "format", kind::choice, [](config& c) -> field { return choice(c.log.format); },
     "Format of log lines: key=value or JSON.", 0, unbounded, "text|json"},

    {"tee", "enabled", kind::boolean, [](config& c) -> field { return &c.tee.enabled; },
     "Run the tees created with lnc tee; in a cluster, those of partitions led by this node."},
    {"tee", "batch_bytes", kind::size, [](config& c) -> field { return &c.tee.batch_bytes; },
     "Bytes that a tee reads and delivers at a time; a larger batch is delivered as a whole.",
     4 * kib, 16 * mib},
    {"tee", "cursor_ms", kind::duration, [](config& c) -> field { return &c.tee.cursor_ms; },
     "How often a tee saves its position; later records may be sent again after a crash.", 10,
     60'000},
    {"tee", "timeout_ms", kind::duration, [](config& c) -> field { return &c.tee.timeout_ms; },
     "Timeout for one delivery to a target; then the tee retries it.", 100, 600'000},
    {"tee", "ca", kind::path, [](config& c) -> field { return &c.tee.ca; },
     "CA certificates that verify TLS targets, PEM; empty: the system's CA certificates."},
    {"tee", "token_file", kind::path, [](config& c) -> field { return &c.tee.token_file; },
     "File of tokens for targets, one \"host:port token\" per line; empty: none."},
    {"tee", "targets", kind::text, [](config& c) -> field { return &c.tee.targets; },
     "Hosts, addresses and networks (10.0.0.0/8) that tees may send to; empty: public addresses "
     "only."},

    {"mirror", "credentials_dir", kind::path,
     [](config& c) -> field { return &c.mirror.credentials_dir; },
     "Directory of the files NAME.toml or NAME.properties that lnc mirror create --credentials "
     "names; empty: none."},
    {"mirror", "targets", kind::text, [](config& c) -> field { return &c.mirror.targets; },
     "Hosts, addresses and networks (10.0.0.0/8) that mirrors may connect to; empty: public "
     "addresses only."},
    {"mirror", "fetch_bytes", kind::size, [](config& c) -> field { return &c.mirror.fetch_bytes; },
     "Bytes that a link fetches from one broker of its source at a time; a larger batch is fetched "
     "as a whole.",
     64 * kib, 64 * mib},
    {"mirror", "timeout_ms", kind::duration,
     [](config& c) -> field { return &c.mirror.timeout_ms; },
     "Timeout for one request to a source; then the link retries it.", 1000, 600'000},

    with_flag({"remote", "url", kind::text, [](config& c) -> field { return &c.remote.url; },
               "Bucket and prefix of this cluster, as s3://BUCKET/PREFIX, or a folder for trials, "
               "as file:///PATH; empty: no tiered storage."},
              "--remote-url"),
    {"remote", "endpoint", kind::text, [](config& c) -> field { return &c.remote.endpoint; },
     "Address of the S3 server without the bucket, such as https://s3.example.com:9000."},
    {"remote", "region", kind::text, [](config& c) -> field { return &c.remote.region; },
     "Region of the bucket, for which requests are signed."},
    {"remote", "path_style", kind::boolean, [](config& c) -> field { return &c.remote.path_style; },
     "Name the bucket in the path of a request; false: in front of the host of remote.endpoint."},
    {"remote", "ca", kind::path, [](config& c) -> field { return &c.remote.ca; },
     "CA certificates of the S3 server and of the services for credentials (PEM); empty: those of "
     "the system."},
    {"remote", "allow_plaintext", kind::boolean,
     [](config& c) -> field { return &c.remote.allow_plaintext; },
     "Allow http:// in remote.endpoint and remote.sts_endpoint: records and credentials then "
     "travel without encryption."},
    {"remote", "credentials", kind::choice,
     [](config& c) -> field { return choice(c.remote.credentials); },
     "The one source of the credentials for the bucket; environment reads AWS_ACCESS_KEY_ID, "
     "AWS_SECRET_ACCESS_KEY and AWS_SESSION_TOKEN.",
     0, unbounded, "file|environment|web_identity|container|instance"},
    {"remote", "credentials_file", kind::path,
     [](config& c) -> field { return &c.remote.credentials_file; },
     "For file: a file with aws_access_key_id, aws_secret_access_key and perhaps "
     "aws_session_token. Changes are reloaded without a restart."},
    {"remote", "profile", kind::text, [](config& c) -> field { return &c.remote.profile; },
     "For file: the section of remote.credentials_file that counts."},
    {"remote", "credentials_url", kind::text,
     [](config& c) -> field { return &c.remote.credentials_url; },
     "For container and instance: address of the metadata service; it has no default."},
    {"remote", "sts_endpoint", kind::text,
     [](config& c) -> field { return &c.remote.sts_endpoint; },
     "For web_identity: address of the service that exchanges the token for credentials; it has no "
     "default."},
    {"remote", "token_file", kind::path, [](config& c) -> field { return &c.remote.token_file; },
     "For web_identity: the file with the token. For container: the file with the authorization "
     "token, if the service asks for one."},
    {"remote", "role_arn", kind::text, [](config& c) -> field { return &c.remote.role_arn; },
     "For web_identity: the role to assume; empty: the service chooses it by the token."},
    {"remote", "server_side_encryption", kind::text,
     [](config& c) -> field { return &c.remote.server_side_encryption; },
     "Encryption that each upload asks the store for: AES256 or aws:kms; empty: the default of the "
     "bucket."},
    {"remote", "kms_key_id", kind::text, [](config& c) -> field { return &c.remote.kms_key_id; },
     "For aws:kms: the id, alias or ARN of the key; empty: the default key of the store."},
    {"remote", "cache_bytes", kind::size, [](config& c) -> field { return &c.remote.cache_bytes; },
     "Disk space in the data directory for records that consumers read from the bucket.", mib,
     64 * 1024 * 1024 * mib},
    {"remote", "segment_s", kind::duration, [](config& c) -> field { return &c.remote.segment_s; },
     "Longest time that a record stays in an open segment of a topic that goes to the bucket; a "
     "restore from the bucket may lack the records of this time.",
     1, 30 * 24 * 3600},
    {"remote", "state_s", kind::duration, [](config& c) -> field { return &c.remote.state_s; },
     "How often changed topics, users and offsets are stored in the bucket, and its owner is "
     "checked.",
     1, 3600},
    {"remote", "copy_all", kind::boolean, [](config& c) -> field { return &c.remote.copy_all; },
     "Upload all topics, also compacted ones and those without remote.storage.enable, so that the "
     "bucket can restore them; this frees no disk space."},
};

} // namespace

std::span<const key> keys() noexcept {
  return key_table;
}
std::span<const section> sections() noexcept {
  return section_table;
}

std::optional<std::size_t> find_key(std::string_view path) noexcept {
  const auto dot = path.find('.');
  if (dot == std::string_view::npos)
    return std::nullopt;
  for (std::size_t i = 0; i < std::size(key_table); ++i)
    if (key_table[i].section == path.substr(0, dot) && key_table[i].name == path.substr(dot + 1))
      return i;
  return std::nullopt;
}

std::string key::path() const {
  return std::string{section} + '.' + std::string{name};
}

std::string key::environment() const {
  auto text = "LANCE_" + std::string{section} + '_' + std::string{name};
  std::transform(text.begin(), text.end(), text.begin(),
                 [](unsigned char c) { return static_cast<char>(std::toupper(c)); });
  return text;
}

std::string key::flag_name() const {
  const auto dashes = flag.find("--");
  return dashes == std::string_view::npos ? std::string{} : std::string{flag.substr(dashes)};
}

} // namespace lance::config
