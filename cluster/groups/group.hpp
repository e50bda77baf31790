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
#include "cluster/groups/group_rows.hpp"
#include "cluster/metadata/topology.hpp"
#include "cluster/mirror/group_origin.hpp"
#include "runtime/bytes.hpp"
#include "runtime/result.hpp"
#include "runtime/types.hpp"
#include "wire/group_commands.hpp"

namespace lance::cluster {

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
