// The consumer groups of one group log as a replicated state machine: entries go in, rows and
// committed offsets come out, the same on every node and after every restart. Which member may
// commit is judged here, when the entry is applied: so whoever lost its partition while the commit
// was on its way is refused by every replica alike.
//
// Bounds are judged when planning. What is planned already may pass them, and is applied.
//
// Pure: no clock, thread or file. Not thread-safe: it belongs to one owner.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/groups/event_table.hpp"
#include "cluster/groups/group.hpp"
#include "cluster/groups/pending_offsets.hpp"

namespace lance::cluster {

/// Each has a coordinator that looks at its sessions several times a second.
inline constexpr std::size_t groups_max = 10'000;
/// 130 bytes of memory each, so 130 MB at most.
inline constexpr std::size_t group_offsets_max = 1'000'000;
/// What members note beside all of them together.
inline constexpr std::size_t group_metadata_bytes_max = 64 * MiB;
/// The offsets of all open transactions may take this memory, which holds 150,000 of them.
inline constexpr std::size_t pending_offsets_bytes_max = 64 * MiB;

/// The settings of a group take at most this memory, with its name.
inline constexpr std::size_t config_memory_bytes = 352;

class group_table {
 public:
  struct group_state {
    group_row row; ///< of a classic group: only its name and revision
    std::map<topic_partition, partition_offset> offsets;
    std::optional<classic_row> classic{}; ///< it is a group of Kafka's classic protocol
    committer_kind committer = committer_kind::unknown;
    pending_offsets pending{};
    /// Only an idle group has a mark. Each commit and each change of the row removes it.
    std::optional<idle_mark> idle_since{};
    gap_book gaps{};
    group_origin origin{};
    group_habits habits{};
    /// A client that joins or commits makes a copy own, so that no later link overwrites its work.
    void note_use() noexcept { origin.own = origin.own || origin.copied; }
    /// Returns the committed record number, if the group has one in the partition.
    [[nodiscard]] std::optional<std::uint64_t> record_at(topic_partition at) const noexcept;
    /// Returns false for a group whose consumers assign the partitions to themselves.
    [[nodiscard]] bool has_had_members() const noexcept {
      return row.generation > 0 || (classic && classic->generation > 0);
    }
    [[nodiscard]] bool is_idle() const noexcept { return !has_members() && pending.empty(); }
    [[nodiscard]] bool has_members() const noexcept {
      return !row.members.empty() || (classic && !classic->members.empty());
    }
    /// Nobody reads for it, and nothing says how far it is.
    [[nodiscard]] bool unused() const noexcept;
    friend bool operator==(const group_state&, const group_state&) = default;
  };

  /// The bound is a parameter for tests only.
  explicit group_table(std::size_t offsets_max = group_offsets_max) noexcept
      : offsets_max_(offsets_max) {}

  /// `offsets` in any order. Errors: unknown_member, fenced (a partition that the member does not
  /// own, or did not yet in that generation), invalid_request (none, more than commit_offsets_max,
  /// one partition twice, metadata too long), throttled (no room for partitions that never had an
  /// offset, or for metadata).
  [[nodiscard]] result<group_entry> plan_commit(std::string_view group, member_number member,
                                                std::uint64_t generation,
                                                std::span<const partition_offset> offsets) const;
  /// What an operator sets, also to go back. Errors: invalid_request (as for a commit; no such
  /// group; a partition that a member owns, which would commit over it; a classic group with
  /// members, since only they know who reads what), throttled.
  [[nodiscard]] result<group_entry>
  plan_set_offsets(std::string_view group, std::span<const partition_offset> offsets) const;
  /// What a client of Kafka commits, as classic_group has judged. Errors: as of a commit, but for
  /// members.
  [[nodiscard]] result<group_entry>
  plan_judged_commit(std::string_view group, std::span<const partition_offset> offsets) const;
  /// Plans offsets of an open transaction, in any order, whose sender the caller has judged. The
  /// group need not exist. Errors: invalid_request (as for a commit), throttled.
  [[nodiscard]] result<group_entry> plan_pending(offsets_pending entry) const;
  /// The next revision of a group that is classic from then on; see classic_group::plan(). Errors:
  /// invalid_request (it has members of the other kind), throttled (groups_max).
  [[nodiscard]] result<group_entry> plan_classic(std::string_view group, classic_row row) const;
  /// Errors: invalid_request (no such group, or it has members).
  [[nodiscard]] result<group_entry> plan_remove(std::string_view group) const;
  /// Its offsets in these partitions go; whether a member reads them is the caller's to know.
  /// Errors: invalid_request (no such group, no partitions, or more than commit_offsets_max).
  [[nodiscard]] result<group_entry> plan_forget(std::string_view group,
                                                std::vector<topic_partition> partitions) const;
  /// Plans the offsets that differ from the stored ones, and nothing if the entry would change
  /// nothing. Errors: invalid_request (a partition twice), throttled.
  [[nodiscard]] result<std::optional<offsets_copied>> plan_copy(offsets_copied entry) const;
  /// Sorts the offsets, and checks the table's bounds. Errors: as of plan_copy().
  [[nodiscard]] result<std::vector<partition_offset>>
  checked_copies(std::string_view group, std::vector<partition_offset> offsets) const;
  /// A group that had members or offsets here before a link copied it counts as own.
  [[nodiscard]] group_origin origin_of(std::string_view group) const noexcept;

  /// Errors leave the table unchanged: fenced (a row that is not the next revision; a commit that
  /// no longer counts), unknown_member, invalid_request (no such group; removal of one with
  /// members).
  result<> apply(const group_entry& entry);

  /// Encoded entries that make an empty table equal to this one, and also a table that has applied
  /// any latter part of this one's entries. Take it when no entry is under way. `first_format`: as
  /// a build of format level 1 reads it.
  [[nodiscard]] std::vector<std::vector<std::byte>> snapshot(bool first_format = false) const;

  /// nullptr when there is none. Valid until the next apply().
  [[nodiscard]] const group_state* find(std::string_view group) const noexcept;
  [[nodiscard]] const std::map<std::string, group_state, std::less<>>& groups() const noexcept {
    return groups_;
  }
  [[nodiscard]] wire::group_config config_of(std::string_view group) const noexcept;
  [[nodiscard]] const std::map<std::string, wire::group_config, std::less<>>&
  configs() const noexcept {
    return configs_;
  }
  /// Estimates the memory of all groups, members and offsets (group_sizes.hpp).
  [[nodiscard]] std::size_t memory_bytes() const noexcept;
  /// Returns by how much memory_bytes() grows if the group commits this offset.
  [[nodiscard]] std::size_t growth_by(std::string_view group,
                                      const partition_offset& offset) const noexcept;
  /// Returns whether the offset for which this place was searched is still there, and unplaced.
  [[nodiscard]] bool awaits(const offset_place& place) const noexcept;
  /// Member numbers below were given to somebody, perhaps in a group that is no more.
  [[nodiscard]] member_number next_member() const noexcept { return next_member_; }
  /// Returns the used part of the bound on groups, offsets or metadata that is nearest, from 0
  /// to 1.
  [[nodiscard]] double fill() const noexcept;
  /// Returns the age of the log, as a coordinator has last written it (group_expiry.hpp).
  [[nodiscard]] std::uint64_t age_s() const noexcept { return age_s_; }
  [[nodiscard]] bool is_of_new_cluster() const noexcept { return new_cluster_; }
  [[nodiscard]] bool tracks_gaps() const noexcept { return tracks_gaps_; }
  /// Returns whether the table assigns partition_offset::reset_mark.
  [[nodiscard]] bool tracks_resets() const noexcept { return last_reset_mark_.has_value(); }
  /// Events, starts and habits need the same format level as reset marks.
  [[nodiscard]] bool tracks_events() const noexcept { return tracks_resets(); }
  [[nodiscard]] const event_table& events() const noexcept { return events_; }

  friend bool operator==(const group_table& a, const group_table& b) {
    return a.next_member_ == b.next_member_ && a.age_s_ == b.age_s_ &&
           a.new_cluster_ == b.new_cluster_ && a.tracks_gaps_ == b.tracks_gaps_ &&
           a.last_reset_mark_ == b.last_reset_mark_ && a.groups_ == b.groups_ &&
           a.configs_ == b.configs_ && a.events_ == b.events_;
  }

 private:
  [[nodiscard]] result<std::vector<partition_offset>>
  in_order(const group_state& of, std::span<const partition_offset> offsets) const;
  result<> change(const group_changed& entry);
  result<> change(const group_kept& entry);
  result<> change(const group_removed& entry);
  result<> change(const group_offsets_committed& entry);
  result<> change(const group_offsets_kept& entry);
  result<> change(const topic_forgotten& entry);
  result<> change(const positions_removed& entry);
  result<> change(const next_group_member& entry);
  result<> change(const classic_changed& entry);
  result<> change(const classic_kept& entry);
  result<> change(const committer_changed& entry);
  result<> change(const offsets_pending& entry);
  result<> change(const offsets_settled& entry);
  result<> change(const positions_restored& entry);
  result<> change(const offsets_placed& entry);
  result<> change(const groups_idle& entry);
  result<> change(const groups_expired& entry);
  result<> change(const gaps_checked& entry);
  result<> change(const offsets_reset& entry);
  result<> change(const gaps_kept& entry);
  result<> change(const offsets_copied& entry);
  result<> change(const offsets_merged& entry);
  result<> change(const origin_kept& entry);
  result<> change(const resets_tracked& entry);
  result<> change(const reset_marks_kept& entry);
  result<> change(const group_configured& entry);
  result<> change(const groups_discarded& entry);
  result<> change(const topic_discarded& entry);
  result<> change(const event_noted& entry);
  result<> change(const events_kept& entry);
  result<> change(const starts_noted& entry);
  result<> change(const habits_noted& entry);
  void add_event(stored_event event);
  void note_reset(const group_state& of, const offsets_reset& entry);
  static void add_starts_and_habits(std::vector<std::vector<std::byte>>& entries,
                                    const std::string& name, const group_state& of);
  group_state& put_copies(const std::string& group, const group_origin& origin,
                          std::span<const partition_offset> offsets);
  void change_gaps(group_state& of, const auto& edit);
  void change_pending(group_state& of, const auto& edit);
  void commit(group_state& of, std::span<const partition_offset> offsets);
  group_state& replace_row_of(const std::string& group);
  void put(const group_row& row);
  void put(const std::string& group, std::uint64_t revision, const classic_row& row);
  void put(group_state& of, std::span<const partition_offset> offsets);

  std::size_t offsets_max_;
  std::map<std::string, group_state, std::less<>> groups_;
  std::map<std::string, wire::group_config, std::less<>> configs_;
  event_table events_;
  std::size_t offset_count_ = 0;
  std::size_t metadata_bytes_ = 0;
  std::size_t row_bytes_ = 0;
  std::size_t pending_bytes_ = 0;
  std::size_t gap_bytes_ = 0;
  member_number next_member_{1};
  std::uint64_t age_s_ = 0;
  bool new_cluster_ = false;
  bool tracks_gaps_ = false;
  /// One counter for all groups, so that a recreated group gets other marks. It may wrap around.
  std::optional<std::uint32_t> last_reset_mark_;
};

} // namespace lance::cluster
