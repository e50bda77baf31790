// The functions find batches by the times of their records, with the segments' time summaries.
// storage::log describes their results and errors. They run on the log's thread.
#pragma once

#include <cstdint>
#include <utility>

#include "storage/segments/segment_list.hpp"

namespace lance::storage {

[[nodiscard]] result<located_batch> find_record_time(segment_list& segments, std::uint64_t time_ms,
                                                     batch_number from, const moment& now);

[[nodiscard]] result<std::pair<located_batch, located_batch>>
find_newest_records(segment_list& segments, batch_number from, batch_number end, const moment& now);

} // namespace lance::storage
