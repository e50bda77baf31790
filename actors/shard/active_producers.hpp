// Makes the answer to DescribeProducers from a partition's producer table. The function is pure.
#pragma once

#include "storage/format/producer_table.hpp"
#include "wire/transaction_commands.hpp"

namespace lance::actors {

/// A longer list would hold up the batches of the shard for more than a few milliseconds.
inline constexpr std::size_t active_producers_max = 2 * storage::producer_table::rows_kept;

/// Lists all producers of a table that has at most `most`. Of a larger table it lists the producers
/// of the oldest open transactions. A producer's time is that of its last append, estimated by this
/// node's clocks.
[[nodiscard]] wire::producer_list active_producers(const storage::producer_table& table,
                                                   const storage::moment& now,
                                                   std::size_t most = active_producers_max);

} // namespace lance::actors
