// The node report `symptoms` has what a node measures of its consumer groups, its acknowledgements,
// its disk, its memory and its certificate. client/health/diagnosis.hpp makes problems of it. Query
// and body are JSON, and readers ignore unknown members. The functions are pure, for any thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "runtime/bytes.hpp"
#include "runtime/result.hpp"
#include "runtime/types.hpp"
#include "wire/group_causes.hpp"
#include "wire/layout.hpp"
#include "wire/remote_report.hpp"

namespace lance::wire {

inline constexpr std::string_view symptoms_report = "symptoms";

struct symptoms_query {
  bool all_groups = false; ///< Without the flag, only groups with a problem are reported.
  std::string group{};     ///< A name selects one group, with all its stuck partitions.
  bool with_keys = false;  ///< A hot key is named, if the caller may read its topic.
  static void layout(auto& self, auto& io) {
    io("with_keys", self.with_keys, {.sparse = true});
    io("all_groups", self.all_groups, {.sparse = true});
    io("group", self.group, {.sparse = true});
  }
};

struct suggested_command {
  std::string label{};
  std::string command{}; ///< The line is quoted for the shell.
  static void layout(auto& self, auto& io) {
    io("label", self.label);
    io("command", self.command);
  }
};

/// A node has judged and worded this problem itself. The row of its kind (problem_kinds.hpp) adds
/// the title, the severity and a command.
struct warning {
  std::string kind{};
  std::string subject{}; ///< The subject is a name. With `nodes` and no subject, these are named.
  std::string cause{};
  std::string remedy{};
  std::vector<suggested_command> commands{};
  std::uint64_t age_ms = 0;
  std::vector<node_id> nodes{};
  // A caller gets the warning only if it may see all these topics and groups.
  std::vector<std::string> topics{};
  std::vector<std::string> groups{};
  bool advice = false; ///< The node has seen no harm, whatever the severity of the kind is.
  static void layout(auto& self, auto& io) {
    io("kind", self.kind);
    io("advice", self.advice, {.sparse = true});
    io("subject", self.subject, {.sparse = true});
    io("cause", self.cause);
    io("remedy", self.remedy);
    io("commands", self.commands, {.sparse = true});
    io("age_ms", self.age_ms);
    io("nodes", self.nodes, {.sparse = true});
    io("topics", self.topics, {.sparse = true});
    io("groups", self.groups, {.sparse = true});
  }
};

/// The worst state comes first. docs/monitoring.md has the rules.
enum class group_health : std::uint8_t {
  stuck,
  unstable,
  lagging,
  stopped,
  reading,
  idle,
  unknown
};
[[nodiscard]] constexpr std::array<std::string_view, 7> words_of(group_health) noexcept {
  return {"stuck", "unstable", "lagging", "stopped", "reading", "idle", "unknown"};
}
[[nodiscard]] constexpr bool is_problem(group_health status) noexcept {
  return status <= group_health::stopped;
}

/// Records wait in the partition, and the group's committed offset does not move.
struct stuck_partition {
  std::string topic{};
  std::uint32_t partition = 0;
  std::optional<std::uint64_t> record{}; ///< The group reads this record next.
  std::uint64_t age_ms = 0;
  std::string member{}; ///< The member owns the partition, or was the last to leave.
  std::string client_id{};
  std::string host{};
  std::uint32_t departures = 0; ///< A departure is a member that left or timed out.
  /// The member counts consumers that started on the record and ended without a commit.
  std::uint32_t failed_attempts = 0;
  /// Consumers keep failing only in this partition, while the group commits in others.
  bool suspect = false;
  bool unread = false; ///< The group reads the topic, but has never committed in the partition.
  static void layout(auto& self, auto& io) {
    io("topic", self.topic);
    io("partition", self.partition);
    io("record", self.record);
    io("age_ms", self.age_ms);
    io("member", self.member);
    io("client_id", self.client_id);
    io("host", self.host);
    io("departures", self.departures);
    io("failed_attempts", self.failed_attempts);
    io("suspect", self.suspect, {.sparse = true});
    io("unread", self.unread, {.sparse = true});
  }
};

struct group_symptoms {
  std::string name{};
  std::string protocol{};
  group_health status = group_health::unknown;
  std::uint64_t age_ms = 0; ///< The problem has lasted so long.
  std::uint32_t members = 0;
  std::uint32_t partitions = 0;
  std::vector<std::string> topics{};
  std::optional<std::uint64_t> lag_records{};
  std::uint64_t lag_ms = 0;
  std::uint64_t missed_records = 0;
  // Only a group with a problem has the remaining members.
  std::vector<std::string> clients{}; ///< The list has the client ids of the first members.
  std::vector<stuck_partition> stuck{};
  std::uint32_t stuck_count = 0;
  bool catching_up = false;
  std::uint32_t rebalances = 0; ///< The count covers the last minute.
  std::string last_departure{}; ///< The clause names the member that left last, and how.
  /// A group of any status may have warnings. They travel in node_symptoms::warnings.
  std::vector<warning> warnings{};
  std::optional<slowest_partition> slowest{}; ///< Only a group that lags has the value.
  std::optional<member_loop> loop{};
  bool advice = false;        ///< The status is unusual, but the coordinator has seen no harm.
  std::uint64_t usual_ms = 0; ///< Records usually wait so long, if that exceeds the default limit.
  bool subscriptions_differ = false;
  static void layout(auto& self, auto& io) {
    io("name", self.name);
    io("protocol", self.protocol);
    io("status", self.status);
    io("age_ms", self.age_ms, {.sparse = true});
    io("members", self.members);
    io("partitions", self.partitions);
    io("topics", self.topics);
    io("lag_records", self.lag_records);
    io("lag_ms", self.lag_ms, {.sparse = true});
    io("missed_records", self.missed_records, {.sparse = true});
    io("clients", self.clients, {.sparse = true});
    io("stuck", self.stuck, {.sparse = true});
    io("stuck_count", self.stuck_count, {.sparse = true});
    io("catching_up", self.catching_up, {.sparse = true});
    io("rebalances", self.rebalances, {.sparse = true});
    io("last_departure", self.last_departure, {.sparse = true});
    io("slowest", self.slowest, {.sparse = true});
    io("loop", self.loop, {.sparse = true});
    io("advice", self.advice, {.sparse = true});
    io("usual_ms", self.usual_ms, {.sparse = true});
    io("subscriptions_differ", self.subscriptions_differ, {.sparse = true});
  }
};

/// The durations are those of the last seconds, and medians unless their name says otherwise.
struct ack_symptoms {
  std::uint64_t slow_for_ms = 0; ///< The value is 0 unless acknowledgements stay slow.
  std::uint64_t ack_us = 0;
  std::uint64_t ack_p99_us = 0;
  std::uint64_t disk_us = 0; ///< A write and a flush take so long together.
  std::uint64_t disk_p99_us = 0;
  std::uint64_t replication_us = 0;
  static void layout(auto& self, auto& io) {
    io("slow_for_ms", self.slow_for_ms);
    io("ack_us", self.ack_us);
    io("ack_p99_us", self.ack_p99_us);
    io("disk_us", self.disk_us);
    io("disk_p99_us", self.disk_p99_us);
    io("replication_us", self.replication_us);
  }
};

/// A copied partition whose retention waits for groups, and which the node cannot offload. Only the
/// deletion of records from `local_start` on frees the node's disk.
struct resident_partition {
  topic_id topic{};
  std::uint32_t partition = 0;
  record_number local_start{};
  static void layout(auto& self, auto& io) {
    io("topic_id", self.topic);
    io("partition", self.partition);
    io("local_start", self.local_start);
  }
};

struct disk_symptoms {
  std::uint64_t total_bytes = 0;
  std::uint64_t free_bytes = 0;
  // Only a disk above disk.warn has the remaining members.
  std::optional<std::uint64_t> low_for_ms{};
  std::string data_dir{};
  std::uint64_t topics_bytes = 0;
  std::string largest_topic{}; ///< The topic is the largest that the caller may see.
  std::uint64_t largest_bytes = 0;
  std::uint32_t largest_partitions = 0; ///< The node has so many partitions of the topic.
  bool largest_is_tiered = false;
  std::vector<resident_partition> resident{}; ///< Only in the report on one group.
  static void layout(auto& self, auto& io) {
    io("total_bytes", self.total_bytes);
    io("free_bytes", self.free_bytes);
    io("low_for_ms", self.low_for_ms, {.sparse = true});
    io("data_dir", self.data_dir, {.sparse = true});
    io("topics_bytes", self.topics_bytes, {.sparse = true});
    io("largest_topic", self.largest_topic, {.sparse = true});
    io("largest_bytes", self.largest_bytes, {.sparse = true});
    io("largest_partitions", self.largest_partitions, {.sparse = true});
    io("largest_is_tiered", self.largest_is_tiered, {.sparse = true});
    io("resident", self.resident, {.sparse = true});
  }
};

struct certificate_symptoms {
  std::string file{};
  bool expired = false;
  std::uint64_t secs = 0; ///< The certificate expires in so many seconds, or did so long ago.
  static void layout(auto& self, auto& io) {
    io("file", self.file);
    io("expired", self.expired);
    io("secs", self.secs);
  }
};

// The shares have the names of their metrics.
inline constexpr std::string_view groups_share = "groups";
inline constexpr std::string_view transactional_ids_share = "transactional_ids";
inline constexpr std::string_view producers_share = "producers";
inline constexpr std::string_view partitions_share = "partitions";
inline constexpr std::string_view connections_share = "connections";

/// The user of a share is a topic, or the groups, ids or clients whose names begin alike.
struct share_user {
  std::string name{}; ///< The name is that of the largest of them.
  std::string prefix{};
  std::uint32_t count = 0;
  std::uint32_t percent = 0; ///< The user has so much of what is used.
  static void layout(auto& self, auto& io) {
    io("name", self.name);
    io("prefix", self.prefix);
    io("count", self.count);
    io("percent", self.percent);
  }
};

struct share_symptoms {
  std::string kind{};
  std::uint32_t percent = 0;
  std::optional<share_user> user{}; ///< The largest user is left out if the caller may not see it.
  std::optional<std::uint64_t> age_ms{}; ///< The share has been nearly full for so long.
  static void layout(auto& self, auto& io) {
    io("kind", self.kind);
    io("percent", self.percent);
    io("age_ms", self.age_ms, {.sparse = true});
    io("user", self.user, {.sparse = true});
  }
};

/// Producers with ids like that of this open transaction have needed up to `usual_ms` to commit.
struct transaction_habit {
  std::string id{};
  std::uint64_t usual_ms = 0;
  static void layout(auto& self, auto& io) {
    io("id", self.id);
    io("usual_ms", self.usual_ms);
  }
};

struct node_symptoms {
  std::string version{};
  std::vector<group_symptoms> groups{}; ///< The node coordinates the groups. The worst is first.
  std::uint32_t omitted_groups = 0;
  ack_symptoms acks{};
  disk_symptoms disk{};
  std::optional<certificate_symptoms> certificate{};
  std::vector<share_symptoms> shares{}; ///< The list has only shares that are nearly full.
  /// The node has groups, and they never expire because an older version has made the cluster.
  bool keeps_groups = false;
  std::vector<warning> warnings{};
  std::uint32_t omitted_warnings = 0;
  /// The report is absent if the node has no bucket and no topic is tiered.
  std::optional<remote_report> remote{};
  std::vector<transaction_habit> transactions{};
  std::optional<bool> auth_enabled{}; ///< Nodes before 0.6.0 do not report it.
  static void layout(auto& self, auto& io) {
    io("version", self.version);
    io("groups", self.groups);
    io("omitted_groups", self.omitted_groups, {.sparse = true});
    io("acks", self.acks);
    io("disk", self.disk);
    io("certificate", self.certificate, {.sparse = true});
    io("shares", self.shares, {.sparse = true});
    io("keeps_groups", self.keeps_groups, {.sparse = true});
    io("warnings", self.warnings, {.sparse = true});
    io("omitted_warnings", self.omitted_warnings, {.sparse = true});
    io("remote", self.remote, {.sparse = true});
    io("transactions", self.transactions, {.sparse = true});
    io("auth_enabled", self.auth_enabled, {.sparse = true});
  }
};

[[nodiscard]] std::string encode(const symptoms_query& query);
[[nodiscard]] std::string encode(const node_symptoms& symptoms);
/// The decoders fail with invalid_request.
[[nodiscard]] result<symptoms_query> decode_symptoms_query(byte_view query);
[[nodiscard]] result<node_symptoms> decode_node_symptoms(byte_view body);

} // namespace lance::wire
