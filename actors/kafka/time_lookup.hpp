// Finds records by their timestamps, for ListOffsets. The leader's index knows whole seconds and
// says which batches are in question; these are read here, many with each request. As in Kafka, the
// search covers the log up to its committed end, with aborted records and markers. The caller
// compares the result with the stable end.
#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "actors/kafka/request_context.hpp"
#include "runtime/task.hpp"
#include "runtime/types.hpp"

namespace lance::actors::kafka {

/// Without such a record there is no error, and offset and time are -1.
struct timed_record {
  error_code error = error_code::none;
  std::int64_t offset = -1;
  std::int64_t time = -1;
};

// Each of these timestamps of ListOffsets asks for a certain record of a partition.
inline constexpr std::int64_t of_newest_record = -3; ///< The first with the greatest timestamp.
inline constexpr std::int64_t of_local_begin = -4;   ///< The first on the leader's disk.
inline constexpr std::int64_t of_last_uploaded = -5; ///< The last in the bucket.

struct time_question {
  log_id log{};
  /// The value is one of the above, or else asks for the first record that is not older.
  std::int64_t timestamp = 0;
};

/// Answers up to overlapping_commands_max questions. Their logs are asked together, because each
/// may have to load a piece from the bucket.
[[nodiscard]] task<std::vector<timed_record>>
find_records(request_context& host, std::span<const time_question> questions);

} // namespace lance::actors::kafka
