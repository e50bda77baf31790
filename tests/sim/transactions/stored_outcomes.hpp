// The check writes a partition's history into a real log with short segments, on a simulated disk.
// It deletes some `.abt` files, and opens the log again. The log must then report the outcomes that
// the partition's reader saw.
#pragma once

#include "tests/sim/transactions/partition_log.hpp"

namespace lance::sim::transactions {

/// The partition has no open transaction.
void verify_stored_outcomes(environment& world, const partition_log& partition);

} // namespace lance::sim::transactions
