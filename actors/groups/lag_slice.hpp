// Some of the consumer groups that a node coordinates, on their way to the thread that measures
// their lag. A look at all groups is cut into slices, so that it never copies all of them at once.
//
// A value; any thread.
#pragma once

#include <cstddef>
#include <map>
#include <string>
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
    /// Members read these partitions, in which the group has neither a start nor an offset.
    std::vector<std::pair<log_id, cluster::gap_start>> unstarted{};
    /// The topics had so many partitions when the group began to read them.
    std::map<std::string, std::uint32_t> first_widths{};
    cluster::group_habits habits{};
    bool has_level_6 = false;
  };
  /// The event is still to be counted, or health names it. Its group may be gone.
  struct event {
    cluster::stored_event stored; ///< It has its offsets only if the look needs them.
    wire::group_event shown;
    /// The records after these offsets are to be counted.
    std::vector<wire::group_partition_info> partitions;
    bool is_open = false;
    /// The deleted topic exists again, with only so many partitions. Otherwise the value is 0.
    std::size_t successor_partitions = 0;
    /// A reset over these ranges may be the commit of a consumer that assigns itself. That consumer
    /// has the address of one of the `committers`, and is none of the group's recent `members`.
    std::vector<std::pair<log_id, cluster::gap_range>> skipped{};
    std::vector<wire::reader_tag> committers{};
    std::vector<wire::reader_tag> members{};
  };

  /// A slice ends with the group that takes it beyond this size.
  static constexpr std::size_t bytes_max = 2 * MiB;

  void add(group one, const topic_directory& directory);
  [[nodiscard]] bool full() const noexcept { return bytes >= bytes_max; }

  std::vector<group> groups{};
  std::vector<event> events{};
  std::map<topic_id, known_topic> topics{}; ///< those that the groups name
  std::size_t bytes = 0;
  bool last = false;          ///< the look ends with it
  bool confirms_ends = false; ///< Leaders below format level 4 tell only confirmed ends.
};

/// These estimate memory.
[[nodiscard]] std::size_t memory_of(const wire::group_partition_info& partition) noexcept;
[[nodiscard]] std::size_t memory_of(const wire::group_description& group) noexcept;

} // namespace lance::actors
