// Some of the consumer groups that a node coordinates, on their way to the thread that measures
// their lag. A look at all groups is cut into slices, so that it never copies all of them at once.
//
// A value; any thread.
#pragma once

#include <cstddef>
#include <map>
#include <utility>
#include <vector>

#include "actors/groups/gap_reports.hpp"
#include "actors/messages/topic_directory.hpp"
#include "cluster/groups/gap_questions.hpp"
#include "wire/group_commands.hpp"

namespace lance::actors {

struct lag_slice {
  using gap_questions = std::vector<std::pair<log_id, cluster::gap_question>>;
  struct group {
    /// The description lists only partitions with an offset or a member.
    wire::group_description description;
    /// The other partitions of these topics count as unread.
    std::vector<topic_id> topics;
    gap_questions questions{};
    gap_summary gaps{};
    cluster::group_readers readers{};
  };

  /// A slice ends with the group that takes it beyond this size.
  static constexpr std::size_t bytes_max = 2 * MiB;

  void add(group one, const topic_directory& directory);
  [[nodiscard]] bool full() const noexcept { return bytes >= bytes_max; }

  std::vector<group> groups{};
  std::map<topic_id, known_topic> topics{}; ///< those that the groups name
  std::size_t bytes = 0;
  bool last = false;          ///< the look ends with it
  bool confirms_ends = false; ///< Leaders below format level 4 tell only confirmed ends.
};

/// These estimate memory.
[[nodiscard]] std::size_t memory_of(const wire::group_partition_info& partition) noexcept;
[[nodiscard]] std::size_t memory_of(const wire::group_description& group) noexcept;

} // namespace lance::actors
