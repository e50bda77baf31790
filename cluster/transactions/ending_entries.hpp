// Readers wait for some entries of `__groups`, so these get disk space when no other entry does.
// Each open transaction has only a few of them. The function is pure, for any thread.
#pragma once

#include "runtime/bytes.hpp"

namespace lance::cluster {

/// Returns whether the entry decides a transaction, or settles its offsets.
[[nodiscard]] bool ends_transaction(byte_view entry);

} // namespace lance::cluster
