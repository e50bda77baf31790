// Asks the leaders of partitions where records lie, and where the partitions begin and end.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "actors/kafka/epochs.hpp"
#include "actors/kafka/request_context.hpp"
#include "runtime/task.hpp"
#include "wire/fetch_partitions.hpp"

namespace lance::actors::kafka {

/// The batch with a record begins here, or the partition ends here.
struct located_record {
  error_code error = error_code::none;
  byte_offset offset{};
  record_number record{};
  std::int32_t epoch = no_epoch; ///< The batch has this epoch; at the end, the leader has it.
  /// Committed readers stop at this record. It is not known below format level 4.
  std::optional<record_number> stable_end{};
};

/// Finds each of these records, also in open transactions. partition_begin stands for the first
/// record, and partition_end for the committed end. Unless `confirmed`, a leader asks its followers
/// only about a record behind its end.
[[nodiscard]] task<std::vector<located_record>>
locate(request_context& host, std::vector<wire::wanted_partition> partitions,
       bool confirmed = true);

} // namespace lance::actors::kafka
