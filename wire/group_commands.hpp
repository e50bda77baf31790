// What members and operators ask of consumer groups: codes 40 to 4F. Layouts are in
// wire/protocol.md.
//
// Every request begins with the group's name, so that whoever takes it knows whose it is without
// reading on; ListGroups, which names none, says which of the groups' logs it asks. What members
// say is a fixed layout, what operators get is JSON. Pure functions, any thread. Decoders refuse
// what does not fit exactly with invalid_request, a name that is none with invalid_name; those of
// JSON replies ignore what newer servers say more.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "runtime/bytes.hpp"
#include "runtime/result.hpp"
#include "runtime/types.hpp"
#include "wire/group_events.hpp"
#include "wire/group_gaps.hpp"
#include "wire/layout.hpp"

namespace lance::wire {

/// Of a group or member; the length is one byte.
inline constexpr std::size_t group_name_bytes_max = 255;
inline constexpr std::size_t group_topics_max = 100;
inline constexpr std::size_t group_offsets_max = 1'000; ///< in one request
inline constexpr std::size_t group_metadata_bytes_max = 4'096;
/// Of ClassicGroup and CommitClassicGroup: what members are assigned, or 1,000 offsets with all
/// their metadata.
inline constexpr std::size_t classic_request_bytes_max = 4 * MiB;
/// Text in UTF-8 without control characters, 1 to 255 bytes: Kafka's clients choose any.
[[nodiscard]] bool valid_group_name(std::string_view name) noexcept;
/// Printable characters of ASCII without spaces: what servers know that read format level 2.
[[nodiscard]] bool plain_group_name(std::string_view name) noexcept;

/// Stored in entries, as group_reset: never renumbered.
enum class group_strategy : std::uint8_t {
  range,       ///< of each topic a contiguous piece, the longer ones to the first members
  round_robin, ///< all partitions in their order, to one member after the other
  sticky,      ///< as even as subscriptions allow, and with the fewest moves that takes
};
/// Where to start without a committed offset within the log.
enum class group_reset : std::uint8_t { error, earliest, latest };
[[nodiscard]] constexpr std::array<std::string_view, 3> words_of(group_strategy) noexcept {
  return {"range", "round-robin", "sticky"};
}
[[nodiscard]] constexpr std::array<std::string_view, 3> words_of(group_reset) noexcept {
  return {"error", "earliest", "latest"};
}

struct group_partition {
  topic_id topic{};
  std::uint32_t partition = 0;
  static void layout(auto& self, auto& io) { io.all(self.topic, self.partition); }
  friend auto operator<=>(const group_partition&, const group_partition&) noexcept = default;
};

/// An offset alone, as servers of 0.1 know it, or all that a group_offset has.
enum class offset_form : std::uint8_t { bytes, positions };
/// From format level 5 on, commits of Kafka's clients and the answer to GetGroupPositions may have
/// this offset beside a record number: the place of the record in bytes is not known yet.
inline constexpr byte_offset unplaced_offset{~std::uint64_t{0}};
/// How far a group is in a partition.
struct group_offset {
  group_partition at{};
  byte_offset offset{};                        ///< where reading goes on
  std::optional<record_number> record{};       ///< the next record; none: told in bytes alone
  std::optional<std::uint32_t> leader_epoch{}; ///< of the record before it
  std::string metadata{};                      ///< the member's own text
  static void layout(auto& self, auto& io, offset_form form = offset_form::bytes) {
    io.all(self.at, self.offset);
    if (form == offset_form::bytes)
      return;
    io.flags({}, self.record, self.leader_epoch);
    io.flagged(self.record);
    io.flagged(self.leader_epoch);
    io(self.metadata, {.bytes_max = group_metadata_bytes_max});
  }
  friend bool operator==(const group_offset&, const group_offset&) = default;
};

// --- what members ask --------------------------------------------------------------------------

/// JoinGroup (40).
struct join_group_request {
  std::string group{};
  std::string member{};      ///< its own choice; who joins under a known name takes its place
  std::uint64_t process = 0; ///< a random number, chosen when the process starts
  bool again = false;        ///< this process was a member before
  bool is_static = false;    ///< keeps its place when it leaves, until its session ends
  std::uint32_t session_timeout_ms = 0;     ///< 0: the server's default
  std::optional<group_strategy> strategy{}; ///< none: as the group has it
  std::optional<group_reset> reset{};       ///< none: as the group has it
  std::vector<std::string> topics{};        ///< 1 to group_topics_max names
  static void layout(auto& self, auto& io) {
    io.all(self.group, self.member, self.process);
    io.flags({}, self.again, self.is_static);
    io.all(self.strategy, self.reset);
    io.gap(1);
    io(self.session_timeout_ms);
    io(self.topics, {.count_min = 1, .count_max = group_topics_max});
  }
  friend bool operator==(const join_group_request&, const join_group_request&) = default;
};
/// HeartbeatGroup (41).
struct heartbeat_group_request {
  std::string group{};
  std::uint64_t member = 0;
  std::uint64_t generation = 0;         ///< of the newest status it has seen
  std::vector<group_partition> owned{}; ///< what it works on
  static void layout(auto& self, auto& io) {
    io.all(self.group, self.member, self.generation, self.owned);
  }
  friend bool operator==(const heartbeat_group_request&, const heartbeat_group_request&) = default;
};
/// GroupStatus (42) answers both.
struct group_assignment {
  group_partition at{};
  log_id log{};                           ///< where its records are
  std::optional<byte_offset> committed{}; ///< none: nobody has committed there
  bool record_known = false;              ///< the committed offset counts records, too
  static void layout(auto& self, auto& io) {
    io.all(self.at, self.log);
    io.flags({.width = 4, .open = true}, self.committed, self.record_known);
    io.flagged(self.committed);
  }
  friend bool operator==(const group_assignment&, const group_assignment&) = default;
};
struct group_status {
  std::uint64_t member = 0;
  std::uint64_t generation = 0;
  std::uint32_t session_timeout_ms = 0;
  std::uint32_t heartbeat_ms = 0; ///< how often it is to be heard
  group_reset reset = group_reset::error;
  std::vector<group_assignment> assigned{};
  std::vector<group_partition> revoked{}; ///< to stop, commit, and own no more
  static void layout(auto& self, auto& io) {
    io.all(self.member, self.generation, self.session_timeout_ms, self.heartbeat_ms);
    io(self.reset, {.width = 4});
    io.count(self.assigned);
    io.count(self.revoked);
    io.elements(self.assigned);
    io.elements(self.revoked);
  }
  friend bool operator==(const group_status&, const group_status&) = default;
};
/// CommitGroup (43), answered with `80`, `{}`.
struct commit_group_request {
  std::string group{};
  std::uint64_t member = 0;
  std::uint64_t generation = 0;
  std::vector<group_offset> offsets{}; ///< 1 to group_offsets_max
  static void layout(auto& self, auto& io, offset_form form = offset_form::bytes) {
    io.all(self.group, self.member, self.generation);
    io(self.offsets, {.count_min = 1, .count_max = group_offsets_max}, form);
  }
  friend bool operator==(const commit_group_request&, const commit_group_request&) = default;
};
/// CommitGroupPositions (4A) says the same with all that a group_offset has; servers of 0.1 refuse
/// it with invalid_request.
[[nodiscard]] std::vector<std::byte> encode_positions(const commit_group_request& request);
[[nodiscard]] result<commit_group_request> decode_commit_group_positions(byte_view payload);
/// LeaveGroup (44), answered with `80`, `{}`.
struct leave_group_request {
  std::string group{};
  std::uint64_t member = 0;
  static void layout(auto& self, auto& io) { io.all(self.group, self.member); }
  friend bool operator==(const leave_group_request&, const leave_group_request&) = default;
};

/// The name every request but ListGroups begins with.
[[nodiscard]] result<std::string_view> group_of(byte_view payload) noexcept;

/// Aborts beyond the bounds above.
[[nodiscard]] std::vector<std::byte> encode(const join_group_request& request);
[[nodiscard]] std::vector<std::byte> encode(const heartbeat_group_request& request);
[[nodiscard]] std::vector<std::byte> encode(const group_status& status);
[[nodiscard]] std::vector<std::byte> encode(const commit_group_request& request);
[[nodiscard]] std::vector<std::byte> encode(const leave_group_request& request);
[[nodiscard]] result<join_group_request> decode_join_group(byte_view payload);
[[nodiscard]] result<heartbeat_group_request> decode_heartbeat_group(byte_view payload);
[[nodiscard]] result<group_status> decode_group_status(byte_view payload);
[[nodiscard]] result<commit_group_request> decode_commit_group(byte_view payload);
[[nodiscard]] result<leave_group_request> decode_leave_group(byte_view payload);

// --- what Kafka's clients ask --------------------------------------------------------------------
// The node that has their connection says it to the coordinator. Refused with unsupported before
// format level 3 is in use.

/// GetGroupPositions (4C), answered by GroupReply (4F) with a group_positions.
struct get_group_positions_request {
  std::string group{};
  std::vector<group_partition> partitions{}; ///< none: all that have an offset
  /// The answer names the partitions with offsets of open transactions. The flag needs format level
  /// 4, and is a last byte 1 that encode() adds.
  bool require_stable = false;
  static void layout(auto& self, auto& io) { io.all(self.group, self.partitions); }
  friend bool operator==(const get_group_positions_request&,
                         const get_group_positions_request&) = default;
};
struct group_positions {
  std::vector<group_offset> offsets{}; ///< partitions without one are left out
  /// Open transactions have offsets of the partitions. They ascend, and are not in `offsets`.
  std::vector<group_partition> unstable{};
  static void layout(auto& self, auto& io) {
    io(self.offsets, {}, offset_form::positions);
    io.tail(self.unstable, {.count_min = 1});
  }
  friend bool operator==(const group_positions&, const group_positions&) = default;
};
/// ClassicGroup (4D): JoinGroup, SyncGroup, Heartbeat, LeaveGroup or DescribeGroups of one group.
/// GroupReply (4F) has the message of Kafka's response, in the same version.
struct classic_group_request {
  std::string group{};
  std::uint16_t key = 0; ///< Kafka's
  std::uint16_t version = 0;
  std::string client{}; ///< its client id, cut to 255 bytes
  std::string host{};   ///< its address
  std::string body{};   ///< the message, as the client sent it
  static void layout(auto& self, auto& io) {
    io.all(self.group, self.key, self.version, self.client, self.host);
    io.rest(self.body);
  }
  friend bool operator==(const classic_group_request&, const classic_group_request&) = default;
};
/// CommitClassicGroup (4E), answered by GroupReply (4F) with a Kafka error code, 2 bytes; from
/// format level 4 on with one code for each offset, if they differ.
struct commit_classic_group_request {
  std::string group{};
  std::string member{};   ///< empty, without a generation: a consumer that assigns itself
  std::string instance{}; ///< empty: none
  std::uint32_t generation = ~std::uint32_t{0};
  std::vector<group_offset> offsets{}; ///< 1 to group_offsets_max
  static void layout(auto& self, auto& io) {
    io.all(self.group, self.member, self.instance, self.generation);
    io(self.offsets, {.count_min = 1, .count_max = group_offsets_max}, offset_form::positions);
  }
  friend bool operator==(const commit_classic_group_request&,
                         const commit_classic_group_request&) = default;
};
/// CommitInTransaction (73) is Kafka's TxnOffsetCommit, and needs format level 4. GroupReply (4F)
/// answers it with one Kafka error code for all offsets.
struct commit_in_transaction_request {
  commit_classic_group_request commit{};
  std::string transactional_id{};
  std::int64_t producer = -1;
  std::int16_t epoch = -1;
  bool joins = false; ///< The request adds the group to the transaction, as version 5 does.
  static void layout(auto& self, auto& io) {
    io.all(self.commit, self.transactional_id, self.producer, self.epoch, self.joins);
  }
  friend bool operator==(const commit_in_transaction_request&,
                         const commit_in_transaction_request&) = default;
};
[[nodiscard]] std::vector<std::byte> encode(const commit_in_transaction_request& request);
[[nodiscard]] result<commit_in_transaction_request> decode_commit_in_transaction(byte_view payload);
/// Kafka's key in a ClassicGroup, which is not decoded for it. Nothing: it is too short.
[[nodiscard]] std::optional<std::uint16_t> classic_key_of(byte_view payload) noexcept;
[[nodiscard]] std::vector<std::byte> encode(const get_group_positions_request& request);
[[nodiscard]] std::vector<std::byte> encode(const group_positions& positions);
[[nodiscard]] std::vector<std::byte> encode(const classic_group_request& request);
[[nodiscard]] std::vector<std::byte> encode(const commit_classic_group_request& request);
[[nodiscard]] result<get_group_positions_request> decode_get_group_positions(byte_view payload);
[[nodiscard]] result<group_positions> decode_group_positions(byte_view payload);
[[nodiscard]] result<classic_group_request> decode_classic_group(byte_view payload);
[[nodiscard]] result<commit_classic_group_request> decode_commit_classic_group(byte_view payload);
/// The answer to CommitClassicGroup.
[[nodiscard]] std::vector<std::byte> encode_kafka_code(std::int16_t code);
[[nodiscard]] result<std::int16_t> decode_kafka_code(byte_view payload) noexcept;

// --- what operators ask ------------------------------------------------------------------------

/// ListGroups (45): those of one log. A client asks for 0 first, and is told how many there are.
[[nodiscard]] std::vector<std::byte> encode_list_groups(std::uint32_t log);
[[nodiscard]] result<std::uint32_t> decode_list_groups(byte_view payload) noexcept;

struct group_summary {
  std::string name{};
  std::uint32_t members = 0;
  std::uint32_t partitions = 0;
  std::uint64_t generation = 0;
  bool rebalancing = false; ///< some partition is on its way to another member
  // Of a group of Kafka's classic protocol, else empty:
  std::string protocol_type{}; ///< "consumer", "connect"
  std::string state{};         ///< in Kafka's words
  std::string protocol{};      ///< how its leader assigns
  static void layout(auto& self, auto& io) {
    io("name", self.name);
    io("members", self.members);
    io("partitions", self.partitions);
    io("generation", self.generation);
    io("rebalancing", self.rebalancing);
    io("protocol_type", self.protocol_type, {.sparse = true});
    io("state", self.state, {.sparse = true});
    io("protocol", self.protocol, {.sparse = true});
  }
  friend bool operator==(const group_summary&, const group_summary&) = default;
};
struct group_list {
  std::uint32_t logs = 0; ///< that groups are spread over; 0: there was never a group
  std::vector<group_summary> groups{};
  std::vector<std::string> configured{}; ///< names with settings, whether the group exists or not
  static void layout(auto& self, auto& io) {
    io("logs", self.logs);
    io("groups", self.groups);
    io("configured", self.configured, {.sparse = true});
  }
  friend bool operator==(const group_list&, const group_list&) = default;
};

/// DescribeGroup (46) and DeleteGroup (48) are the group's name alone.
[[nodiscard]] std::vector<std::byte> encode_group_name(std::string_view group);
/// With this byte after the name, DescribeGroup also answers for a group that has only events, and
/// adds `former`. Servers before 0.6.0 ignore the byte.
inline constexpr std::byte describe_former_offsets{1};

struct group_member_info {
  std::string name{};
  std::uint64_t number = 0;
  bool is_static = false;
  std::uint32_t session_timeout_ms = 0;
  std::vector<std::string> topics{};
  std::string client{}; ///< of Kafka's: the client id
  std::string host{};   ///< and where it connects from
  /// Only the coordinator knows the max.poll.interval.ms of a Kafka client: it is not sent.
  std::uint32_t poll_interval_ms = 0;
  static void layout(auto& self, auto& io) {
    io("name", self.name);
    io("number", self.number);
    io("static", self.is_static);
    io("session_timeout_ms", self.session_timeout_ms);
    io("topics", self.topics, {.bytes_max = group_name_bytes_max, .count_max = group_topics_max});
    io("client", self.client, {.sparse = true});
    io("host", self.host, {.sparse = true});
  }
  friend bool operator==(const group_member_info&, const group_member_info&) = default;
};
struct group_partition_info {
  std::string topic{};
  std::uint32_t partition = 0;
  log_id log{};
  std::string owner{};  ///< member that reads it; empty: nobody
  std::string target{}; ///< member that is to read it
  std::optional<byte_offset> committed{};
  std::optional<record_number> committed_record{}; ///< none: it was committed in bytes alone
  std::optional<std::uint32_t> leader_epoch{};
  std::string metadata{}; ///< what the member noted beside it
  /// The partition's leader has not told where `committed_record` lies, so `committed` is only a
  /// lower bound.
  bool unplaced = false;
  static void layout(auto& self, auto& io) {
    io("topic", self.topic);
    io("partition", self.partition);
    io("log", self.log);
    io("owner", self.owner);
    io("target", self.target);
    io("committed", self.committed);
    io("committed_record", self.committed_record);
    io("leader_epoch", self.leader_epoch, {.sparse = true});
    io("metadata", self.metadata, {.sparse = true});
    io("unplaced", self.unplaced, {.sparse = true});
  }
  friend bool operator==(const group_partition_info&, const group_partition_info&) = default;
};
struct group_rebalance {
  std::uint64_t age_ms = 0;
  std::uint64_t generation = 0;
  std::string cause{};  ///< as in cluster/entries.md, with underscores
  std::string member{}; ///< whose doing it was; may be empty
  static void layout(auto& self, auto& io) {
    io("age_ms", self.age_ms);
    io("generation", self.generation);
    io("cause", self.cause);
    io("member", self.member);
  }
  friend bool operator==(const group_rebalance&, const group_rebalance&) = default;
};
struct group_description {
  std::string name{};
  node_id coordinator{};
  std::uint64_t generation = 0;
  group_strategy strategy = group_strategy::sticky;
  group_reset reset = group_reset::error;
  std::vector<group_member_info> members{};
  std::vector<group_partition_info> partitions{}; ///< placed, or with a committed offset
  std::vector<group_rebalance> recent{};          ///< that this coordinator made, the newest last
  // As of group_summary:
  std::string protocol_type{};
  std::string state{};
  std::string protocol{};
  std::string committer{}; ///< protocol of the last commit: "kafka", "lwp"; empty: not known
  std::uint64_t missed_records = 0; ///< The count includes the gaps that the list leaves out.
  std::vector<group_gap> gaps{};    ///< The newest gap is first.
  // The group's own settings; 0: not set.
  std::uint32_t consumer_session_timeout_ms = 0;
  std::uint32_t consumer_heartbeat_interval_ms = 0;
  std::vector<group_event> events{}; ///< The newest event is first.
  /// The offsets that the event with an `undo` has replaced; see describe_former_offsets.
  std::vector<group_partition_info> former{};
  static void layout(auto& self, auto& io) {
    io("name", self.name);
    io("coordinator", self.coordinator);
    io("generation", self.generation);
    io("strategy", self.strategy);
    io("reset", self.reset);
    io("members", self.members);
    io("partitions", self.partitions);
    io("recent", self.recent);
    io("protocol_type", self.protocol_type, {.sparse = true});
    io("state", self.state, {.sparse = true});
    io("protocol", self.protocol, {.sparse = true});
    io("committer", self.committer, {.sparse = true});
    io("missed_records", self.missed_records, {.sparse = true});
    io("gaps", self.gaps, {.sparse = true});
    io("consumer_session_timeout_ms", self.consumer_session_timeout_ms, {.sparse = true});
    io("consumer_heartbeat_interval_ms", self.consumer_heartbeat_interval_ms, {.sparse = true});
    io("events", self.events, {.sparse = true});
    io("former", self.former, {.sparse = true});
  }
  friend bool operator==(const group_description&, const group_description&) = default;
};

/// SetGroupOffsets (47), answered with `80`, `{}`. Refused for partitions that a member reads.
struct set_group_offsets_request {
  std::string group{};
  std::vector<group_offset> offsets{}; ///< 1 to group_offsets_max
  static void layout(auto& self, auto& io, offset_form form = offset_form::bytes) {
    io(self.group);
    io(self.offsets, {.count_min = 1, .count_max = group_offsets_max}, form);
  }
  friend bool operator==(const set_group_offsets_request&,
                         const set_group_offsets_request&) = default;
};
/// SetGroupPositions (4B), as 4A is to 43. It makes a group that does not exist.
[[nodiscard]] std::vector<std::byte> encode_positions(const set_group_offsets_request& request);
[[nodiscard]] result<set_group_offsets_request> decode_set_group_positions(byte_view payload);
/// RemoveGroupMember (49), answered with `80`, `{}`.
struct remove_group_member_request {
  std::string group{};
  std::string member{};
  static void layout(auto& self, auto& io) { io.all(self.group, self.member); }
  friend bool operator==(const remove_group_member_request&,
                         const remove_group_member_request&) = default;
};

[[nodiscard]] std::vector<std::byte> encode(const set_group_offsets_request& request);
[[nodiscard]] std::vector<std::byte> encode(const remove_group_member_request& request);
[[nodiscard]] result<set_group_offsets_request> decode_set_group_offsets(byte_view payload);
[[nodiscard]] result<remove_group_member_request> decode_remove_group_member(byte_view payload);

[[nodiscard]] std::string encode(const group_list& list);
[[nodiscard]] std::string encode(const group_description& description);
[[nodiscard]] result<group_list> decode_group_list(byte_view payload);
[[nodiscard]] result<group_description> decode_group_description(byte_view payload);

} // namespace lance::wire
