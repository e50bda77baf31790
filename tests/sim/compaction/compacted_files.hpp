// Reads the compacted files of a replica from its simulated disk, without the product's readers.
#pragma once

#include <optional>
#include <vector>

#include "storage/log/log.hpp"
#include "tests/sim/compaction/ledger.hpp"
#include "tests/sim/sim_disk.hpp"

namespace lance::sim::compaction {

/// Returns a number that changes with the log's start, and with its list of compacted files.
[[nodiscard]] std::uint64_t digest_of(const storage::log& log);

/// Has the ledger check the whole compacted part, and returns the numbers of its records. Returns
/// nothing if a file is missing, as it is while a job replaces the list.
[[nodiscard]] std::optional<std::vector<std::uint64_t>>
check_compacted_files(environment& world, ledger& book, const storage::log& log, sim_disk& disk);

} // namespace lance::sim::compaction
