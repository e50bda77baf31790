// What is replicated of a consumer group: its members, who may read which partition and who is to,
// and why that last changed; and the entries of the group log that say so. How members are told is
// in cluster/design.md ("Consumer groups"); who decides is group_coordinator.hpp.
//
// Plain values; any thread.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <variant>
#include <vector>

#include "cluster/groups/assignor.hpp"
#include "cluster/groups/gap_book.hpp"
#include "cluster/groups/group_configured.hpp"
#include "cluster/groups/group_entry_kind.hpp"
#include "cluster/groups/group_habits.hpp"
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

// --- entries -----------------------------------------------------------------------------------

struct group_changed {
  group_row row;
  static constexpr std::array kinds{group_entry_kind::changed, group_entry_kind::wide_changed};
  [[nodiscard]] row_form form() const noexcept { return row.form(); }
  static void layout(auto& self, auto& io, row_form form = row_form::narrow) {
    group_row::layout(self.row, io, form);
  }
  friend bool operator==(const group_changed&, const group_changed&) = default;
};
struct group_kept {
  group_row row;
  static constexpr std::array kinds{group_entry_kind::kept, group_entry_kind::wide_kept};
  [[nodiscard]] row_form form() const noexcept { return row.form(); }
  static void layout(auto& self, auto& io, row_form form = row_form::narrow) {
    group_row::layout(self.row, io, form);
  }
  friend bool operator==(const group_kept&, const group_kept&) = default;
};
struct group_removed {
  std::string group;
  static constexpr auto kind = group_entry_kind::removed;
  static void layout(auto& self, auto& io) { io(self.group); }
  friend bool operator==(const group_removed&, const group_removed&) = default;
};
struct group_offsets_committed {
  std::string group;
  member_number member;
  std::uint64_t generation = 0;
  std::vector<partition_offset> offsets; ///< 1 to commit_offsets_max
  static constexpr std::array kinds{group_entry_kind::offsets_committed,
                                    group_entry_kind::positions_committed};
  [[nodiscard]] offset_form form() const noexcept { return form_of(offsets); }
  static void layout(auto& self, auto& io, offset_form form = offset_form::bytes) {
    io.all(self.group, self.member, self.generation);
    io(self.offsets, {.count_min = 1, .count_max = commit_offsets_max}, form);
  }
  friend bool operator==(const group_offsets_committed&, const group_offsets_committed&) = default;
};
struct group_offsets_kept {
  std::string group;
  std::vector<partition_offset> offsets; ///< 1 to commit_offsets_max
  static constexpr std::array kinds{group_entry_kind::offsets_kept,
                                    group_entry_kind::positions_kept};
  [[nodiscard]] offset_form form() const noexcept { return form_of(offsets); }
  static void layout(auto& self, auto& io, offset_form form = offset_form::bytes) {
    io(self.group);
    io(self.offsets, {.count_min = 1, .count_max = commit_offsets_max}, form);
  }
  friend bool operator==(const group_offsets_kept&, const group_offsets_kept&) = default;
};
struct topic_forgotten {
  topic_id topic;
  static constexpr auto kind = group_entry_kind::topic_forgotten;
  static void layout(auto& self, auto& io) { io(self.topic); }
  friend bool operator==(const topic_forgotten&, const topic_forgotten&) = default;
};
struct next_group_member {
  member_number value{1};
  static constexpr auto kind = group_entry_kind::next_member;
  static void layout(auto& self, auto& io) { io(self.value, {.least = 1}); }
  friend bool operator==(const next_group_member&, const next_group_member&) = default;
};

/// The group has no offsets in these partitions any more.
struct positions_removed {
  std::string group;
  std::vector<topic_partition> partitions; ///< 1 to commit_offsets_max, ascending
  static constexpr auto kind = group_entry_kind::positions_removed;
  static void layout(auto& self, auto& io) {
    io(self.group);
    io(self.partitions, {.count_min = 1, .count_max = commit_offsets_max});
  }
  friend bool operator==(const positions_removed&, const positions_removed&) = default;
};

/// From now on the group is one of Kafka's classic protocol.
struct classic_changed {
  std::string group;
  std::uint64_t revision = 0; ///< as of group_row
  classic_row row;
  static constexpr auto kind = group_entry_kind::classic_changed;
  static void layout(auto& self, auto& io) { io.all(self.group, self.revision, self.row); }
  friend bool operator==(const classic_changed&, const classic_changed&) = default;
};
struct classic_kept {
  std::string group;
  std::uint64_t revision = 0;
  classic_row row;
  static constexpr auto kind = group_entry_kind::classic_kept;
  static void layout(auto& self, auto& io) { io.all(self.group, self.revision, self.row); }
  friend bool operator==(const classic_kept&, const classic_kept&) = default;
};

/// The protocol of the client that made a group's last commit. It tells what the group's operators
/// mean by "offset": a record number with Kafka's clients, else a number of bytes.
enum class committer_kind : std::uint8_t { unknown, lwp, kafka };

struct committer_changed {
  std::string group;
  committer_kind committer = committer_kind::unknown;
  static constexpr auto kind = group_entry_kind::committer_changed;
  static void layout(auto& self, auto& io) {
    io(self.group);
    io(self.committer, wire::up_to(committer_kind::kafka));
  }
  friend bool operator==(const committer_changed&, const committer_changed&) = default;
};

/// A producer's id and the number that its coordinator gave name one transaction.
struct producer_transaction {
  std::int64_t producer = -1;
  std::uint32_t number = 0;
  static void layout(auto& self, auto& io) { io.all(self.producer, self.number); }
  friend auto operator<=>(const producer_transaction&, const producer_transaction&) = default;
};

/// An open transaction has committed these offsets. The entry creates a group that is missing.
struct offsets_pending {
  std::string group;
  producer_transaction transaction;
  std::int16_t epoch = -1;
  std::vector<partition_offset> offsets;
  /// Ranks order the pending offsets of a partition. Only snapshots have them; 0 means the next.
  std::uint64_t rank = 0;
  static constexpr auto kind = group_entry_kind::offsets_pending;
  static void layout(auto& self, auto& io) {
    io.all(self.group, self.transaction, self.epoch, self.rank);
    io(self.offsets, {.count_min = 1, .count_max = commit_offsets_max}, offset_form::positions);
  }
  friend bool operator==(const offsets_pending&, const offsets_pending&) = default;
};

/// The transaction has ended. The entry is never rejected, and a repetition changes nothing.
struct offsets_settled {
  std::string group;
  producer_transaction transaction;
  bool commit = false;
  static constexpr auto kind = group_entry_kind::offsets_settled;
  static void layout(auto& self, auto& io) { io.all(self.group, self.transaction, self.commit); }
  friend bool operator==(const offsets_settled&, const offsets_settled&) = default;
};

/// A snapshot has the committed offsets of a group with pending offsets in this entry.
/// group_offsets_kept would drop the pending ones, and an interrupted snapshot would lose them.
struct positions_restored {
  std::string group;
  std::vector<partition_offset> offsets;
  static constexpr auto kind = group_entry_kind::positions_restored;
  static void layout(auto& self, auto& io) {
    io(self.group);
    io(self.offsets, {.count_min = 1, .count_max = commit_offsets_max}, offset_form::positions);
  }
  friend bool operator==(const positions_restored&, const positions_restored&) = default;
};

/// A partition's leader has told where the record of an unplaced offset lies.
struct offset_place {
  std::string group;
  topic_partition at;
  record_number record;
  byte_offset offset;
  std::optional<std::uint32_t> leader_epoch{}; ///< The client has committed this epoch.
  bool drops_epoch = false;                    ///< The epoch does not fit the log.
  bool verified = false;                       ///< See partition_offset::verified.
  static void layout(auto& self, auto& io) {
    io.all(self.group, self.at, self.record, self.offset);
    io.flags({}, self.leader_epoch, self.drops_epoch, self.verified);
    io.flagged(self.leader_epoch);
  }
  friend bool operator==(const offset_place&, const offset_place&) = default;
};

/// The entry is never rejected. It passes over the offsets that a later commit has replaced.
struct offsets_placed {
  std::vector<offset_place> places;
  static constexpr auto kind = group_entry_kind::offsets_placed;
  static void layout(auto& self, auto& io) {
    io(self.places, {.count_min = 1, .count_max = commit_offsets_max});
  }
  friend bool operator==(const offsets_placed&, const offsets_placed&) = default;
};

/// An entry names at most so many groups.
inline constexpr std::size_t entry_groups_max = 1'000;

/// group_expiry.hpp explains the two times.
struct idle_mark {
  std::uint64_t age_s = 0;
  std::uint64_t wall_s = 0;
  friend bool operator==(const idle_mark&, const idle_mark&) = default;
};

/// The log has reached the age of the mark, and those of the groups that are idle get the mark. The
/// entry is never rejected.
struct groups_idle {
  idle_mark since;
  bool new_cluster = false; ///< A version in which groups expire has founded the cluster.
  std::vector<std::string> groups;
  static constexpr auto kind = group_entry_kind::groups_idle;
  static void layout(auto& self, auto& io) {
    io.all(self.since.age_s, self.since.wall_s, self.new_cluster);
    io(self.groups, {.count_max = entry_groups_max});
  }
  friend bool operator==(const groups_idle&, const groups_idle&) = default;
};

/// The entry removes those of the groups that still have a mark. It is never rejected.
struct groups_expired {
  std::vector<std::string> groups;
  static constexpr auto kind = group_entry_kind::groups_expired;
  static void layout(auto& self, auto& io) {
    io(self.groups, {.count_min = 1, .count_max = entry_groups_max});
  }
  friend bool operator==(const groups_expired&, const groups_expired&) = default;
};

struct group_gap_check {
  std::string group;
  gap_check check;
  static void layout(auto& self, auto& io) { io.all(self.group, self.check); }
  friend bool operator==(const group_gap_check&, const group_gap_check&) = default;
};

/// The coordinator has compared positions with their logs. The table keeps books of gaps from the
/// first such entry on, which may have no checks. The entry is never rejected.
struct gaps_checked {
  std::uint64_t time_ms = 0;
  std::vector<group_gap_check> checks;
  static constexpr auto kind = group_entry_kind::gaps_checked;
  static void layout(auto& self, auto& io) {
    io(self.time_ms);
    io(self.checks, {.count_max = commit_offsets_max});
  }
  friend bool operator==(const gaps_checked&, const gaps_checked&) = default;
};

/// An operator has set these offsets. The records that the group passes over become gaps.
struct offsets_reset {
  std::string group;
  std::string by;
  std::uint64_t time_ms = 0;
  std::vector<partition_offset> offsets;
  static constexpr auto kind = group_entry_kind::offsets_reset;
  static void layout(auto& self, auto& io) {
    io.all(self.group, self.by, self.time_ms);
    io(self.offsets, {.count_min = 1, .count_max = commit_offsets_max}, offset_form::positions);
  }
  friend bool operator==(const offsets_reset&, const offsets_reset&) = default;
};

/// A snapshot has the book of a group's gaps in these entries.
struct gaps_kept {
  std::string group;
  gap_page page;
  static constexpr auto kind = group_entry_kind::gaps_kept;
  static void layout(auto& self, auto& io) { io.all(self.group, self.page); }
  friend bool operator==(const gaps_kept&, const gaps_kept&) = default;
};

/// One entry has all offsets of a mirror's request, so that a group never becomes own without them.
inline constexpr std::size_t copied_offsets_max = 65'535;

/// A mirror has copied these offsets. The entry creates a group that is missing, and passes over an
/// own group unless it `restores`. The entry is never rejected.
struct offsets_copied {
  std::string group;
  group_origin origin;
  bool restores = false;
  std::vector<partition_offset> offsets;
  static constexpr auto kind = group_entry_kind::offsets_copied;
  static void layout(auto& self, auto& io) {
    io.all(self.group, self.origin, self.restores);
    io(self.offsets, {.count_max = copied_offsets_max}, offset_form::positions);
  }
  friend bool operator==(const offsets_copied&, const offsets_copied&) = default;
};

/// The result of merge_offsets(). An offset that is not `copied` only updates `source_record`. The
/// entry is never rejected. It spares the commits of a group that stays own.
struct offsets_merged {
  std::string group;
  group_origin origin;
  bool takes_back = false; ///< The source's offsets replace the commits of an idle own group.
  std::vector<partition_offset> offsets;
  std::vector<topic_partition> removed;
  static constexpr auto kind = group_entry_kind::offsets_merged;
  static void layout(auto& self, auto& io) {
    io.all(self.group, self.origin, self.takes_back);
    io(self.offsets, {.count_max = copied_offsets_max}, offset_form::positions);
    io(self.removed, {.count_max = copied_offsets_max});
  }
  friend bool operator==(const offsets_merged&, const offsets_merged&) = default;
};

/// A snapshot has the origin of a mirrored group in this entry.
struct origin_kept {
  std::string group;
  group_origin origin;
  static constexpr auto kind = group_entry_kind::origin_kept;
  static void layout(auto& self, auto& io) { io.all(self.group, self.origin); }
  friend bool operator==(const origin_kept&, const origin_kept&) = default;
};

/// The table assigns reset marks from the first such entry on, so that all replicas assign the same
/// ones. The entry is never rejected.
struct resets_tracked {
  std::uint32_t last_mark = 0; ///< Only snapshots have one; 0 keeps that of the table.
  static constexpr auto kind = group_entry_kind::resets_tracked;
  static void layout(auto& self, auto& io) { io(self.last_mark); }
  friend bool operator==(const resets_tracked&, const resets_tracked&) = default;
};

struct partition_reset_mark {
  topic_partition at;
  std::uint32_t mark = 0;
  static void layout(auto& self, auto& io) { io.all(self.at, self.mark); }
  friend bool operator==(const partition_reset_mark&, const partition_reset_mark&) = default;
};

/// A snapshot has the reset marks of a group in these entries, which follow their offsets.
struct reset_marks_kept {
  std::string group;
  std::vector<partition_reset_mark> marks;
  static constexpr auto kind = group_entry_kind::reset_marks_kept;
  static void layout(auto& self, auto& io) {
    io(self.group);
    io(self.marks, {.count_min = 1, .count_max = commit_offsets_max});
  }
  friend bool operator==(const reset_marks_kept&, const reset_marks_kept&) = default;
};

// --- events --------------------------------------------------------------------------------------

struct event_offset {
  partition_offset former;
  std::uint64_t end = 0; ///< The record to which a reset has moved the group, or the log's end.
  bool existed = false;  ///< Without a commit, `former` has at most the group's start.
  static void layout(auto& self, auto& io) {
    io(self.former, {}, offset_form::positions);
    io.all(self.end, self.existed);
  }
  friend bool operator==(const event_offset&, const event_offset&) = default;
};

/// The table's form of a wire::group_event.
struct stored_event {
  std::string group{};
  std::uint64_t number = 0;
  wire::group_event_kind kind{};
  std::string topic{}; ///< The name of the topic that was deleted, or whose retention has changed.
  std::string by{};
  std::uint64_t time_ms = 0;
  std::uint64_t unread = 0;
  std::uint64_t repeated = 0;
  bool noted = false;        ///< The look at the lag has completed the event.
  bool partial = false;      ///< The counts lack some partitions.
  bool truncated = false;    ///< The offsets were too many to keep.
  bool undoes = false;       ///< See wire::group_event.
  bool may_continue = false; ///< The reset's last entry was full.
  bool resumed = false;      ///< Members have returned, and the offsets have become their starts.
  bool brief = false;        ///< The group had the pace `brief`.
  std::vector<event_offset> offsets{};
  static void layout(auto& self, auto& io) {
    io.all(self.group, self.number, self.kind, self.topic, self.by, self.time_ms, self.unread,
           self.repeated);
    io.flags({}, self.noted, self.partial, self.truncated, self.undoes, self.may_continue,
             self.resumed, self.brief);
    io(self.offsets);
  }
  friend bool operator==(const stored_event&, const stored_event&) = default;
};

/// The entry removes groups as groups_expired or group_removed does, and records an event for each.
struct groups_discarded {
  wire::group_event_kind cause{};
  std::string by;
  std::uint64_t time_ms = 0;
  std::vector<std::string> groups;
  static constexpr auto kind = group_entry_kind::groups_discarded;
  static void layout(auto& self, auto& io) {
    io.all(self.cause, self.by, self.time_ms);
    io(self.groups, {.count_min = 1, .count_max = entry_groups_max});
  }
  friend bool operator==(const groups_discarded&, const groups_discarded&) = default;
};

/// The entry acts as topic_forgotten, and records an event for each group with offsets there.
struct topic_discarded {
  topic_id topic;
  std::string name;
  std::uint64_t time_ms = 0;
  static constexpr auto kind = group_entry_kind::topic_discarded;
  static void layout(auto& self, auto& io) { io.all(self.topic, self.name, self.time_ms); }
  friend bool operator==(const topic_discarded&, const topic_discarded&) = default;
};

/// The entry gives the event with this number its author, counts and ends, or adds an event whose
/// number is 0. It is never rejected.
struct event_noted {
  stored_event event;
  static constexpr auto kind = group_entry_kind::event_noted;
  static void layout(auto& self, auto& io) { io(self.event); }
  friend bool operator==(const event_noted&, const event_noted&) = default;
};

/// A snapshot has all events in this entry, which replaces those of the table.
struct events_kept {
  std::uint64_t last_number = 0;
  std::vector<stored_event> events;
  static constexpr auto kind = group_entry_kind::events_kept;
  static void layout(auto& self, auto& io) { io.all(self.last_number, self.events); }
  friend bool operator==(const events_kept&, const events_kept&) = default;
};

/// The entry notes the starts of a group in partitions in which it has neither a start nor an
/// offset. It is never rejected.
struct starts_noted {
  std::string group;
  std::uint64_t event = 0; ///< The starts come from the event with this number, unless it is 0.
  std::vector<gap_start> starts;
  static constexpr auto kind = group_entry_kind::starts_noted;
  static void layout(auto& self, auto& io) {
    io.all(self.group, self.event);
    io(self.starts, {.count_max = group_places_max});
  }
  friend bool operator==(const starts_noted&, const starts_noted&) = default;
};

using group_entry = std::variant<
    group_changed, group_kept, group_removed, group_offsets_committed, group_offsets_kept,
    topic_forgotten, next_group_member, classic_changed, classic_kept, positions_removed,
    committer_changed, offsets_pending, offsets_settled, positions_restored, offsets_placed,
    groups_idle, groups_expired, gaps_checked, offsets_reset, gaps_kept, offsets_copied,
    origin_kept, resets_tracked, reset_marks_kept, offsets_merged, group_configured,
    groups_discarded, topic_discarded, event_noted, events_kept, starts_noted, habits_noted>;

/// The same as a build of format level 1 reads it: offsets in bytes alone.
[[nodiscard]] group_entry in_first_format(group_entry entry);

/// The entry has to be within its bounds: those of the planning functions are.
[[nodiscard]] std::vector<std::byte> encode(const group_entry& entry);
/// Everything in a returned entry is within its bounds and in its order, and encodes to the same
/// bytes again. No count is believed before the bytes are there. Errors: unsupported (format
/// version of a newer build), bad_format.
[[nodiscard]] result<group_entry> decode_group(byte_view bytes);

} // namespace lance::cluster
