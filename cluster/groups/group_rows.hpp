// The rows of a consumer group, its members and its committed offsets, with their limits.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "cluster/groups/assignor.hpp"
#include "cluster/groups/gap_book.hpp"
#include "cluster/metadata/topology.hpp"
#include "cluster/mirror/group_origin.hpp"
#include "runtime/bytes.hpp"
#include "runtime/result.hpp"
#include "runtime/types.hpp"
#include "wire/group_commands.hpp"

namespace lance::cluster {

/// A name of a group or member; what lists and logs can show, and a length that fits one byte.
inline constexpr std::size_t group_name_bytes_max = 255;
/// Each member is heard every few seconds: more of them in one group are several groups.
inline constexpr std::size_t group_members_max = 1'000;
/// A pattern may match this many topics. LWP's members name up to 100.
inline constexpr std::size_t member_topics_max = 10'000;
/// Rows of the format levels before 4 count a member's topics in one byte.
inline constexpr std::size_t narrow_member_topics_max = 255;
/// The topics of all members of a group, added up, have to fit into its row.
inline constexpr std::size_t group_subscriptions_max = 400'000;
/// No cluster has more logs.
inline constexpr std::size_t group_places_max = placements_max;
/// One entry holds a second's work of a busy member; more is sent as several.
inline constexpr std::size_t commit_offsets_max = 1'000;
/// What a member notes beside an offset; Kafka's bound.
inline constexpr std::size_t offset_metadata_bytes_max = 4'096;
/// The longest row: 200,000 places of 32 bytes, 1,000 members of 281, 400,000 subscriptions of 4.
inline constexpr std::size_t group_entry_bytes_max = 8 * MiB;
/// Of what all members of a classic group say, and of what they are assigned: both are in its row.
inline constexpr std::size_t classic_bytes_max = group_entry_bytes_max / 4;
/// Clients know two or three ways to share partitions out.
inline constexpr std::size_t classic_protocols_max = 100;

/// The fencing number of a member, from 1; 0 is nobody. Never given twice.
using member_number = strong<struct member_number_tag, std::uint64_t>;
inline constexpr member_number nobody{0};

using reset_policy = wire::group_reset;

/// Why a group rebalanced. Stored in entries.
enum class rebalance_cause : std::uint8_t {
  none,
  member_joined,
  member_left,
  session_ended, ///< not heard for its session timeout
  member_removed,
  subscription_changed,
  partitions_changed,
};
/// As in cluster/entries.md, with underscores: for lists, logs and metrics.
[[nodiscard]] std::string_view name_of(rebalance_cause cause) noexcept;

/// A row is wide if a member has more than narrow_member_topics_max topics.
enum class row_form : std::uint8_t { narrow, wide };

struct group_member {
  member_number number;
  std::uint64_t process = 0; ///< a random number of its own, so that its namesakes are told apart
  bool is_static = false;
  std::uint32_t session_timeout_ms = 0;
  std::string name;
  std::vector<topic_id> topics; ///< ascending, at least one
  static void layout(auto& self, auto& io, row_form form = row_form::narrow) {
    io.all(self.number, self.process, self.is_static, self.session_timeout_ms, self.name);
    if (form == row_form::narrow)
      io(self.topics, {.count_min = 1, .count_max = narrow_member_topics_max, .width = 1});
    else
      io(self.topics, {.count_min = 1, .count_max = member_topics_max});
  }
  friend bool operator==(const group_member&, const group_member&) = default;
};

struct group_place {
  topic_partition at;
  member_number owner;     ///< may read and commit now
  member_number target;    ///< is to read it in this generation
  std::uint64_t since = 0; ///< the generation in which the owner got it; 0 without an owner
  static void layout(auto& self, auto& io) { io.all(self.at, self.owner, self.target, self.since); }
  friend bool operator==(const group_place&, const group_place&) = default;
};

struct group_row {
  std::string name;
  std::uint64_t revision = 0;   ///< counts the changes of this row
  std::uint64_t generation = 0; ///< counts the rebalances
  member_number next_member{1};
  assignment_strategy strategy = assignment_strategy::sticky;
  reset_policy reset = reset_policy::error;
  rebalance_cause cause = rebalance_cause::none; ///< of this generation
  std::string cause_member;                      ///< whose doing it was; empty for partitions
  std::vector<group_member> members;             ///< by number
  std::vector<group_place> places;               ///< by partition

  [[nodiscard]] const group_member* find(member_number number) const noexcept;
  [[nodiscard]] const group_member* find(std::string_view member) const noexcept;
  [[nodiscard]] const group_place* find(topic_partition at) const noexcept;
  [[nodiscard]] row_form form() const noexcept;
  static void layout(auto& self, auto& io, row_form form = row_form::narrow) {
    io.all(self.name, self.revision, self.generation, self.next_member, self.strategy, self.reset);
    io(self.cause, wire::up_to(rebalance_cause::partitions_changed));
    io(self.cause_member);
    io.count(self.members, {.count_max = group_members_max});
    io.count(self.places, {.count_max = group_places_max});
    io.elements(self.members, {}, form);
    io.elements(self.places);
  }
  friend bool operator==(const group_row&, const group_row&) = default;
};

/// One rebalance of a group, as its coordinator remembers it.
struct rebalance_event {
  std::uint64_t at_ns = 0;
  std::uint64_t generation = 0;
  rebalance_cause cause = rebalance_cause::none;
  std::string member;
};
/// How many of them: enough to see a loop.
inline constexpr std::size_t recent_rebalances_max = 32;

// --- groups of Kafka's classic protocol ----------------------------------------------------------

/// A way to share partitions out that a member knows, and what it says for it.
struct classic_protocol {
  std::string name{};
  std::string metadata{};
  static void layout(auto& self, auto& io) {
    io(self.name);
    io(self.metadata, {.bytes_max = classic_bytes_max});
  }
  friend bool operator==(const classic_protocol&, const classic_protocol&) = default;
};

struct classic_member {
  std::string id{};
  std::optional<std::string>
      instance{}; ///< a static member, which keeps its place while it restarts
  std::string client{};
  std::string host{};
  std::uint32_t session_timeout_ms = 0;
  std::uint32_t rebalance_timeout_ms = 0;
  std::vector<classic_protocol> protocols{}; ///< the preferred one first
  std::string assignment{};
  static void layout(auto& self, auto& io) {
    io(self.id);
    io.flags({}, self.instance);
    io.flagged(self.instance);
    io.all(self.client, self.host, self.session_timeout_ms, self.rebalance_timeout_ms);
    io(self.protocols, {.count_max = classic_protocols_max, .width = 1});
    io(self.assignment, {.bytes_max = classic_bytes_max});
  }
  friend bool operator==(const classic_member&, const classic_member&) = default;
};

/// What is replicated of a group whose members assign the partitions themselves.
struct classic_row {
  std::int32_t generation = 0;
  std::string protocol_type{}; ///< "consumer", "connect"
  std::string protocol{};      ///< the one that this generation uses
  std::string leader{};        ///< the member that assigns
  bool assigned = false;       ///< it has
  std::vector<classic_member> members{};
  [[nodiscard]] const classic_member* find(std::string_view id) const noexcept;
  static void layout(auto& self, auto& io) {
    io.all(self.generation, self.protocol_type, self.protocol, self.leader, self.assigned);
    io(self.members, {.count_max = group_members_max});
  }
  friend bool operator==(const classic_row&, const classic_row&) = default;
};

// --- committed offsets ---------------------------------------------------------------------------

using wire::offset_form;

/// How far a group is in a partition.
struct partition_offset {
  topic_partition at;
  byte_offset offset;                          ///< where reading goes on
  std::optional<record_number> record{};       ///< the next record; none: committed in bytes alone
  std::optional<std::uint32_t> leader_epoch{}; ///< of the record before it
  std::string metadata{};                      ///< the member's own text
  /// No member has committed it: the partition came after the group had subscribed to its topic,
  /// and is read from its start.
  bool noted = false;
  /// A Kafka client has committed the record, and no leader has told its place yet. `offset` is
  /// only a lower bound then, and `leader_epoch` may be that of another cluster.
  bool unplaced = false;
  /// A leader has told that a batch begins with the record at `offset`, or that the log ends there.
  /// Other offsets may be lower bounds: the record was not written yet, or an older version or a
  /// restore has stored the offset.
  bool verified = false;
  // The next three flags need format level 6.
  bool copied = false;     ///< A mirror has stored the offset, and no client of this cluster.
  bool lowered = false;    ///< The copy of the log had not reached the source's offset.
  bool has_source = false; ///< `source_record` is set. A commit keeps both.
  /// The table gives an offset a new mark when it is created or moves back. An offset with the same
  /// mark in two snapshots has only advanced between them. Commits do not carry the mark.
  std::uint32_t reset_mark = 0;
  std::int64_t source_record = 0; ///< The offset that the source of the mirror last had.

  /// A Kafka client has committed a negative number, which `record` holds in two's complement. It
  /// reads that number back; for all other readers the partition has no committed offset.
  [[nodiscard]] bool is_negative() const noexcept {
    return record && static_cast<std::int64_t>(record->value) < 0;
  }
  /// Offsets in bytes are all that format level 1 has.
  [[nodiscard]] bool in_bytes_alone() const noexcept {
    return !record && !leader_epoch && metadata.empty() && !noted && !unplaced;
  }
  static void layout(auto& self, auto& io, offset_form form = offset_form::bytes) {
    io.all(self.at, self.offset);
    if (form == offset_form::bytes)
      return;
    io.flags({}, self.record, self.leader_epoch, self.noted, self.unplaced, self.verified,
             self.copied, self.lowered, self.has_source);
    io.flagged(self.record);
    io.flagged(self.leader_epoch);
    io(self.metadata, {.bytes_max = offset_metadata_bytes_max});
    if (self.has_source)
      io(self.source_record);
  }
  friend bool operator==(const partition_offset&, const partition_offset&) = default;
};

/// The form that all of them fit into.
[[nodiscard]] offset_form form_of(const std::vector<partition_offset>& offsets) noexcept;

} // namespace lance::cluster
