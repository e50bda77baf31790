// Pure functions decide what a coordinator asks about the partitions of a consumer group, and
// which answers are worth an entry (gap_book.hpp). Any thread may call them.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "cluster/groups/group_table.hpp"
#include "wire/sent_ranges.hpp"

namespace lance::cluster {

struct gap_question {
  gap_sample sample{};
  std::uint64_t known_end = 0; ///< A log that ends below this record was set back.
  std::uint64_t settled = 0;
  std::uint64_t listed_end = 0;  ///< The book knows of all deletions below this record.
  bool has_news = false;         ///< The group has changed since the last check.
  bool is_unwatched_new = false; ///< No check has seen the members begin the new partition at 0.
  bool is_new = false;
  bool has_moved = false;  ///< The group has commits that no check has seen.
  bool was_reset = false;  ///< A reset has followed some of these commits.
  bool is_watched = false; ///< The last check saw the same members inside the log.
};

struct group_readers {
  /// The tags name the readers that have committed lately, or are members.
  std::vector<wire::reader_tag> tags{};
  /// The flag is false if the commits may have gone to a former coordinator.
  bool is_complete = false;
};

/// Returns nothing for a partition in which the group has not begun. The topic has `partitions`.
[[nodiscard]] std::optional<gap_question> question_about(const group_table::group_state& group,
                                                         topic_partition at,
                                                         std::uint32_t partitions, bool assigned);
/// Returns whether the check can change the book. An idle group in an idle log causes no entry.
[[nodiscard]] bool is_worth_an_entry(const gap_question& asked, const gap_check& seen) noexcept;
/// Returns whether the leader has to complete the check (wire::lookup_kind::deletions).
[[nodiscard]] bool needs_deletions(const gap_question& asked, const gap_check& seen) noexcept;
/// Returns whether Kafka's consumers may have jumped, so that the leader has to tell what it has
/// sent (wire::lookup_kind::sent). The check has the leader's word on deletions already.
[[nodiscard]] bool needs_sent(const gap_question& asked, const gap_check& seen) noexcept;
/// Completes the check with the leader's list, whose last range is the empty one.
void trace(gap_check& seen, const gap_question& asked, const group_readers& readers,
           std::span<const wire::sent_range> sent);
/// Adds a range to `seen.read`. A full list makes the check unsure instead.
void add_read(gap_check& seen, gap_range range);

} // namespace lance::cluster
