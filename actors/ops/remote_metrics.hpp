// The metrics `lance_remote_*` are made from the board. Any thread may call the function.
#pragma once

#include <cstdint>
#include <string>

#include "actors/messages/remote_board.hpp"

namespace lance::actors {

/// Returns the text for `/metrics`. A node without a bucket has no samples, except that
/// `lance_remote_writable` is 0 while topics are tiered.
[[nodiscard]] std::string remote_metrics_text(const remote_board& board, std::uint64_t now_ns);

} // namespace lance::actors
