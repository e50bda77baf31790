// A log's folder may contain diverging segments of several epochs. choose_chain() selects those
// that form the newest version of the log. It is pure, and runs on any thread.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "storage/remote/segment_metadata.hpp"

namespace lance::cluster::remote {

/// The fields of a segment's trailer that a restore needs.
struct stored_segment {
  storage::remote::segment_metadata metadata{};
  std::uint64_t epoch = 0;
  std::optional<std::uint32_t> previous_crc{};
  bool has_lost = false; ///< A repair has replaced batches, and so changed the last checksum.

  [[nodiscard]] storage::log_place begin() const noexcept { return begin_place(metadata.facts); }
  [[nodiscard]] storage::log_place end() const noexcept { return end_place(metadata.facts); }
};

/// Starts at the last segment of the highest epoch, and follows the CRC links in both directions.
/// At a gap, repeats this with the segments that fit before it. The result is sorted, and has fewer
/// than storage::remote::gaps_max gaps.
[[nodiscard]] std::vector<stored_segment> choose_chain(const std::vector<stored_segment>& found);

} // namespace lance::cluster::remote
