// The functions turn the records of the model into stored payloads, and back.
#pragma once

#include <vector>

#include "storage/format/index.hpp"
#include "tests/sim/compaction/ledger.hpp"
#include "wire/kafka/expander.hpp"

namespace lance::sim::compaction {

/// LWP has no tombstones, so each record has a value.
[[nodiscard]] std::vector<std::byte> lwp_payload(const keyed_batch& batch);
/// The batch has the codec even if that makes it longer.
[[nodiscard]] std::vector<std::byte> kafka_payload(const keyed_batch& batch,
                                                   wire::kafka::codec with);

/// Returns the records by their numbers. The error is bad_format.
[[nodiscard]] result<std::map<std::uint64_t, keyed_record>>
records_in(const storage::index_entry& entry, byte_view payload);

} // namespace lance::sim::compaction
