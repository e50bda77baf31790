// Finds records by their timestamps, for ListOffsets. The leader's index knows whole seconds and
// says which batches are in question; these are read here, many with each request. As in Kafka, the
// search covers the log up to its committed end, with aborted records and markers. The caller
// compares the result with the stable end.
#pragma once

#include <cstdint>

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

/// The first record whose timestamp is this one or a later one.
[[nodiscard]] task<timed_record> find_record_since(request_context& host, log_id log,
                                                   std::int64_t time);
/// The first of the records with the greatest timestamp.
[[nodiscard]] task<timed_record> find_newest_record(request_context& host, log_id log);

} // namespace lance::actors::kafka
