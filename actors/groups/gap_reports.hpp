// Pure functions turn a group's book of gaps into the reports that operators see.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "actors/messages/topic_directory.hpp"
#include "cluster/groups/gap_book.hpp"
#include "cluster/groups/group.hpp"
#include "wire/group_commands.hpp"

namespace lance::actors {

/// The summary covers the gaps that no operator has asked for, in topics that the group reads.
struct gap_summary {
  std::uint64_t missed_records = 0; ///< Only this count covers all gaps.
  std::uint64_t newest_ms = 0;      ///< The value is a wall time, or 0 without such a gap.
  // The remaining members cover the gaps that have grown within gap_warning_ms.
  std::uint64_t records = 0;
  std::uint64_t unread_records = 0; ///< So many of the records were certainly not read.
  std::uint64_t since_ms = 0;
  std::uint32_t ranges = 0;
  wire::group_gap newest{};
  std::vector<std::string> topics{};
};

inline constexpr std::uint64_t gap_warning_ms = 86'400'000;

[[nodiscard]] wire::group_gap shown_gap(const cluster::gap& one, const topic_directory& topics);
/// `group` describes the owner of the book and of the events.
[[nodiscard]] gap_summary summary_of(const cluster::gap_book& book,
                                     std::span<const cluster::stored_event> events,
                                     const wire::group_description& group,
                                     const topic_directory& topics, std::uint64_t now_ms);

} // namespace lance::actors
