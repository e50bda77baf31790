// The JSON payloads of control frames: topics, cluster status, hello, and our topic commands.
// Members are in wire/protocol.md. Pure functions, any thread; they allocate, as rare commands may.
//
// Decoders of requests check every bound named here, and refuse wrong types and, in our own topic
// commands, members they do not know: a policy that is silently ignored would be a lie. Decoders of
// replies ignore unknown members, so that newer servers may say more, and replace missing ones by
// 0, "" or epoch 1 as the published client does. Whatever is wrong is errc::invalid_request; a bad
// topic name is errc::invalid_name, a request above json_request_bytes_max errc::too_large.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "runtime/bytes.hpp"
#include "runtime/format_range.hpp"
#include "runtime/result.hpp"
#include "runtime/types.hpp"
#include "wire/compaction_status.hpp"
#include "wire/control.hpp"
#include "wire/finding.hpp"
#include "wire/policy.hpp"
#include "wire/remote_status.hpp"
#include "wire/topic_settings.hpp"

namespace lance::wire {

/// Every request of ours fits into a few KiB; a parser fed 16 MiB by a stranger would not be cheap.
inline constexpr std::size_t json_request_bytes_max = 64 * KiB;
/// Each partition is a log with buffers and open files: more of them belong into more topics.
inline constexpr std::uint32_t topic_partitions_max = 1024;
/// Nine voters tolerate four losses; beyond that a quorum only becomes slower.
inline constexpr std::uint32_t topic_replicas_max = 9;

// --- topics ------------------------------------------------------------------------------------

/// Every member is absent, and its key omitted, when it was not set.
struct topic_policy {
  std::optional<std::uint32_t> partitions{}; ///< 1 to topic_partitions_max
  std::optional<std::uint32_t> replicas{};   ///< 1 to topic_replicas_max
  std::optional<ack_mode> mode{};
  std::optional<wire::durability> durability{};
  std::optional<std::uint64_t> max_age_secs{}; ///< 0: no limit
  std::optional<std::uint64_t> max_bytes{};    ///< 0: no limit
  topic_settings settings{};                   ///< in a change: those that change
  /// The member switches compaction on or off, and needs format level 4. A topic that is described
  /// with cleanup.policy=compact and without this member keeps all its records.
  std::optional<bool> compact{};
  static void layout(auto& self, auto& io) {
    io("partitions", self.partitions, {.sparse = true, .least = 1, .most = topic_partitions_max});
    io("replicas", self.replicas, {.sparse = true, .least = 1, .most = topic_replicas_max});
    io("mode", self.mode, {.sparse = true});
    io("durability", self.durability, {.sparse = true});
    io("max_age_secs", self.max_age_secs, {.sparse = true});
    io("max_bytes", self.max_bytes, {.sparse = true});
    io.dictionary("settings", self.settings, {.count_max = topic_settings_max});
    io("compact", self.compact, {.sparse = true});
  }
  friend bool operator==(const topic_policy&, const topic_policy&) = default;
};

/// What a retention that was shortened deletes, unless it is changed again before.
struct pending_deletion {
  std::uint64_t records = 0;
  std::uint64_t bytes = 0;
  std::uint64_t in_secs = 0;   ///< 0: at once
  std::uint32_t elsewhere = 0; ///< partitions that are not counted: the node has no replica of them
  static void layout(auto& self, auto& io) {
    io("records", self.records);
    io("bytes", self.bytes);
    io("in_secs", self.in_secs);
    io("elsewhere", self.elsewhere, {.sparse = true});
  }
  friend bool operator==(const pending_deletion&, const pending_deletion&) = default;
};

struct topic_info {
  topic_id id{};
  std::string name{};
  std::uint64_t created_at = 0; ///< seconds since the Unix epoch
  std::uint64_t topic_epoch = 1;
  topic_policy policy{};
  std::optional<pending_deletion> deletes{}; ///< in the reply to SetTopic
  /// An ACL denies the caller DescribeConfigs, so the policy lacks retention, compaction and
  /// settings. A command that copies or compares the policy must not take them for unset.
  bool settings_hidden = false;
  /// These settings follow the brokers' defaults. The policy has their present values.
  std::vector<std::string> inherited{};
  /// Keeps only the part of the policy that producers need.
  void hide_settings() {
    policy = {policy.partitions, policy.replicas, policy.mode, policy.durability};
    inherited.clear();
    settings_hidden = true;
  }
  static void layout(auto& self, auto& io) {
    // The policy follows in forms of its own (topic_form).
    io("id", self.id);
    io("name", self.name);
    io("created_at", self.created_at);
    io("topic_epoch", self.topic_epoch);
  }
  friend bool operator==(const topic_info&, const topic_info&) = default;
};

/// Which members a topic reply has.
enum class topic_form : std::uint8_t {
  published, ///< id, name, created_at, topic_epoch and, when set, the object "retention"
  flat,      ///< and max_age_secs, max_bytes: the reply to CreateTopicWithRetention
  extended,  ///< and the whole policy: replies to our commands
};

[[nodiscard]] std::string encode_topic(const topic_info& topic, topic_form form);
[[nodiscard]] std::string encode_topic_list(const std::vector<topic_info>& topics,
                                            topic_form form = topic_form::published);
[[nodiscard]] std::string encode_deleted(topic_id topic);
[[nodiscard]] std::string encode_retention_set(const set_retention_request& set);

[[nodiscard]] result<topic_info> decode_topic(byte_view payload);
[[nodiscard]] result<std::vector<topic_info>> decode_topic_list(byte_view payload);
[[nodiscard]] result<topic_id> decode_deleted(byte_view payload);
[[nodiscard]] result<set_retention_request> decode_retention_set(byte_view payload);

// --- our topic commands ------------------------------------------------------------------------

/// For both numbers: what follows cannot reach their end.
inline constexpr std::uint64_t log_begin_max = std::uint64_t{1} << 62;
/// Where a new log begins that continues another one, such as that of a backup.
struct log_begin {
  byte_offset offset{};
  record_number record{};
  static void layout(auto& self, auto& io) {
    io(self.offset, {.most = log_begin_max});
    io(self.record, {.most = log_begin_max});
  }
  friend bool operator==(const log_begin&, const log_begin&) = default;
};

/// CreateTopicX (31) and SetTopic (33). SetTopic changes the members that are there.
struct topic_change_request {
  std::string name{};
  topic_policy policy{};
  /// CreateTopicX only: of each partition, in their order. Those left out begin at 0.
  std::vector<log_begin> begins{};
  // Nodes before format level 4 refuse the following members.
  /// These nodes get the replicas of each new partition, the preferred leader first.
  std::vector<std::vector<node_id>> assignments{};
  bool validate_only = false; ///< The request is checked and answered, but changes nothing.
  bool kafka_errors = false;  ///< A request that cannot be granted gets a kafka_topic_error.
  friend bool operator==(const topic_change_request&, const topic_change_request&) = default;
};

/// This reply names the cause of a refusal by Kafka's code, where several causes share LWP's.
struct kafka_topic_error {
  std::uint16_t error_code = 0; ///< A reply that is a topic decodes with the code 0.
  std::string error_message{};
  static void layout(auto& self, auto& io) {
    io("error_code", self.error_code);
    io("error_message", self.error_message);
  }
  friend bool operator==(const kafka_topic_error&, const kafka_topic_error&) = default;
};
[[nodiscard]] std::string encode(const kafka_topic_error& refusal);
[[nodiscard]] result<kafka_topic_error> decode_kafka_topic_error(byte_view payload);

/// DescribeTopic (32): by name when there is one, else by id.
struct describe_topic_request {
  std::string name{};
  topic_id id{};
  bool extents = true; ///< false: which logs there are, and nothing that has to be asked for
  static void layout(auto& self, auto& io) {
    io("name", self.name, {.sparse = true});
    io("id", self.id, {.sparse = true});
    io("extents", self.extents, {.sparse = true});
  }
  friend bool operator==(const describe_topic_request&, const describe_topic_request&) = default;
};

/// The state of a partition that the answering node has no replica of: it knows where it is, and
/// perhaps its end.
inline constexpr const char* partition_elsewhere = "elsewhere";
/// Said by clients, never by nodes: its leader did not answer them, so that only `end` is known,
/// and that roughly.
inline constexpr const char* partition_unreachable = "unreachable";

struct partition_info {
  std::uint32_t partition = 0;
  log_id log{};
  byte_offset start{};
  byte_offset end{};
  byte_offset durable_end{};
  std::uint64_t records = 0;         ///< from first_record on
  std::uint64_t missing_records = 0; ///< another program has deleted their files; left out if 0
  record_number first_record{};
  std::uint64_t segments = 0;
  std::uint64_t bytes = 0; ///< of disk
  std::string state{};     ///< e.g. "open", "read_only", "quarantined"
  // Of a cluster; left out where they are not known.
  std::optional<node_id> leader{};
  std::string leader_address{};    ///< for clients
  std::vector<node_id> replicas{}; ///< as placed, at most topic_replicas_max
  std::optional<ack_mode> mode{};
  std::optional<pending_deletion> deletes{};
  /// The status is absent if compaction is off and the partition has no compacted part.
  std::optional<compaction_status> compaction{};
  /// The ends are those of a replica that does not lead, or does not know yet what is committed.
  bool unconfirmed = false;
  /// The replica knows so many idempotent producers. The count stays on its node.
  std::uint64_t producers = 0;
  /// The status is absent if the partition is not copied to a bucket and has no remote part.
  std::optional<remote_status> remote{};
  static void layout(auto& self, auto& io) {
    io("partition", self.partition);
    io("log_id", self.log);
    io("start", self.start);
    io("end", self.end);
    io("durable_end", self.durable_end);
    io("records", self.records);
    io("missing_records", self.missing_records, {.sparse = true});
    io("first_record", self.first_record);
    io("segments", self.segments);
    io("bytes", self.bytes);
    io("state", self.state);
    io("leader", self.leader, {.sparse = true});
    io("leader_address", self.leader_address, {.sparse = true});
    io("replicas", self.replicas, {.sparse = true, .count_max = topic_replicas_max});
    io("mode", self.mode, {.sparse = true});
    io("deletes", self.deletes, {.sparse = true});
    io("compaction", self.compaction, {.sparse = true});
    io("unconfirmed", self.unconfirmed, {.sparse = true});
    io("remote", self.remote, {.sparse = true});
  }
  friend bool operator==(const partition_info&, const partition_info&) = default;
};

/// Returns false if the offsets and record numbers of the partition may be far from the truth.
[[nodiscard]] inline bool has_known_ends(const partition_info& partition) noexcept {
  return !partition.unconfirmed && partition.state != partition_unreachable &&
         partition.state != "opening" && partition.state != "not_open";
}

/// In its JSON "partitions" is the array; the policy's number is its length.
struct topic_description {
  topic_info topic{};
  std::vector<partition_info> partitions{};
  friend bool operator==(const topic_description&, const topic_description&) = default;
};

[[nodiscard]] std::string encode(const topic_change_request& request);
[[nodiscard]] std::string encode(const describe_topic_request& request);
[[nodiscard]] std::string encode(const topic_description& description);
[[nodiscard]] result<topic_change_request> decode_create_topic_x(byte_view payload);
/// Refuses a request that changes nothing.
[[nodiscard]] result<topic_change_request> decode_set_topic(byte_view payload);
[[nodiscard]] result<describe_topic_request> decode_describe_topic(byte_view payload);
[[nodiscard]] result<topic_description> decode_topic_description(byte_view payload);

// --- cluster status ----------------------------------------------------------------------------

enum class peer_state : std::uint8_t { disconnected, connecting, connected, failed };
[[nodiscard]] constexpr std::array<std::string_view, 4> words_of(peer_state) noexcept {
  return {"Disconnected", "Connecting", "Connected", "Failed"};
}

/// A failover takes seconds, and a reboot minutes: only after so long is a command named that may
/// lose data.
inline constexpr std::uint64_t majority_patience_secs = 600;

struct cluster_status {
  node_id node{};
  bool is_leader = false;
  std::optional<node_id> leader{};
  term current_term{};
  std::uint32_t node_count = 1;
  std::uint32_t healthy_nodes = 1;
  bool quorum_available = false;
  std::uint64_t no_majority_secs = 0; ///< the answering node has seen none for so long
  std::map<std::uint16_t, peer_state> peer_states{};
  bool standalone = false; ///< "mode":"standalone"; the key is absent in a cluster
  bool disk_full = false;  ///< of the node that answers: "disk":"full"; else the key is absent
  /// Which formats are written, and the newest that this node could write: an upgrade is finished
  /// when they are the same (runtime/formats.hpp).
  std::uint32_t formats = runtime::oldest_formats;
  std::uint32_t newest_formats = runtime::oldest_formats;
  /// As far as the node that answers knows. None: an older server does not judge.
  std::optional<std::vector<finding>> findings{};
  std::optional<stop_answer> stop{}; ///< of a node that runs alone
  static void layout(auto& self, auto& io) {
    // Peers and formats follow in the encoder.
    io("node_id", self.node);
    io("is_leader", self.is_leader);
    io("leader_id", self.leader);
    io("current_term", self.current_term);
    io("node_count", self.node_count);
    io("healthy_nodes", self.healthy_nodes);
    io("quorum_available", self.quorum_available);
    io("no_majority_secs", self.no_majority_secs, {.sparse = true});
    io.marked("mode", "standalone", self.standalone);
    io.marked("disk", "full", self.disk_full);
    io("findings", self.findings, {.sparse = true});
    io("stop", self.stop, {.sparse = true});
  }
  friend bool operator==(const cluster_status&, const cluster_status&) = default;
};

[[nodiscard]] std::string encode(const cluster_status& status);
[[nodiscard]] result<cluster_status> decode_cluster_status(byte_view payload);

// --- hello -------------------------------------------------------------------------------------

/// Names in a hello: a word, not a text.
inline constexpr std::size_t hello_name_bytes_max = 255;
inline constexpr std::size_t hello_features_max = 64;
/// A connection is for one log, or a few: who asks for more asks again.
inline constexpr std::size_t hello_logs_max = 64;

struct hello_request {
  std::string client{}; ///< name and version, for logs
  std::vector<std::string> features{};
  std::vector<log_id> logs{}; ///< whose leaders it wants to know; at most hello_logs_max
  std::string client_id{};    ///< The application names itself for the list of clients.
  static void layout(auto& self, auto& io) {
    io("client", self.client, {.bytes_max = hello_name_bytes_max});
    io("client_id", self.client_id, {.sparse = true, .bytes_max = hello_name_bytes_max});
    io("features", self.features,
       {.bytes_max = hello_name_bytes_max, .count_max = hello_features_max});
    io("logs", self.logs, {.sparse = true, .count_max = hello_logs_max});
  }
  friend bool operator==(const hello_request&, const hello_request&) = default;
};

struct log_leader {
  log_id log{};
  node_id node{};
  std::string address{}; ///< "host:port" for clients
  static void layout(auto& self, auto& io) {
    io("log", self.log);
    io("node", self.node);
    io("address", self.address, {.bytes_max = hello_name_bytes_max});
  }
  friend bool operator==(const log_leader&, const log_leader&) = default;
};

/// A log's topic, to be told from one that was made later and has its number.
struct log_origin {
  log_id log{};
  std::uint64_t created_at = 0; ///< of its topic, seconds since the Unix epoch
  static void layout(auto& self, auto& io) {
    io("log", self.log);
    io("created_at", self.created_at);
  }
  friend bool operator==(const log_origin&, const log_origin&) = default;
};

struct hello_reply {
  std::string server{};
  node_id node{};
  std::string version{};
  std::vector<std::string> features{};
  std::string backend{};             ///< what carries the server's files, e.g. "io_uring"
  std::uint64_t max_frame_bytes = 0; ///< payload of an ingest frame
  std::vector<log_leader> leaders{}; ///< of the logs asked for, those that are known
  std::uint32_t flush_us = 0;        ///< median of the disk's flushes; 0: there was none yet
  std::string cluster{};             ///< the same from all its nodes; empty: there is none yet
  std::vector<log_origin> logs{};    ///< of the logs asked for, those that are known
  std::string http{};                ///< where the node has its HTTP port, as it is bound
  static void layout(auto& self, auto& io) {
    io("server", self.server);
    io("node", self.node);
    io("version", self.version);
    io("features", self.features,
       {.bytes_max = hello_name_bytes_max, .count_max = hello_features_max});
    io("backend", self.backend);
    io("flush_us", self.flush_us, {.sparse = true});
    io("leaders", self.leaders, {.sparse = true, .count_max = hello_logs_max});
    io("cluster", self.cluster, {.sparse = true, .bytes_max = hello_name_bytes_max});
    io("logs", self.logs, {.sparse = true, .count_max = hello_logs_max});
    io("http", self.http, {.sparse = true, .bytes_max = hello_name_bytes_max});
    io.object("limits", [&](auto& limits) { limits("max_frame_bytes", self.max_frame_bytes); });
  }
  friend bool operator==(const hello_reply&, const hello_reply&) = default;
};

[[nodiscard]] std::string encode(const hello_request& request);
[[nodiscard]] std::string encode(const hello_reply& reply);
[[nodiscard]] result<hello_request> decode_hello(byte_view payload);
[[nodiscard]] result<hello_reply> decode_hello_reply(byte_view payload);

} // namespace lance::wire
