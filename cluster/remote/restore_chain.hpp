// The folder of a log may have the segments of several histories. The function chooses those that
// make up the newest one. It is pure, and runs on any thread.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "storage/remote/remote_row.hpp"

namespace lance::cluster {

/// The trailer of an object has told these facts.
struct stored_segment {
  storage::remote_row row{};
  std::uint64_t history = 0;
  std::optional<std::uint32_t> previous_crc{};
  bool has_lost = false; ///< A repair has replaced batches, and so changed the last checksum.

  [[nodiscard]] storage::log_place begin() const noexcept { return begin_place(row.facts); }
  [[nodiscard]] storage::log_place end() const noexcept { return end_place(row.facts); }
};

/// Begins with the last segment of the highest history, and follows the links in both directions.
/// In front of a gap the function does the same with the segments that fit there. The result
/// ascends, and has fewer than storage::remote_gaps_max gaps.
[[nodiscard]] std::vector<stored_segment> choose_chain(const std::vector<stored_segment>& found);

} // namespace lance::cluster
