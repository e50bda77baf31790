// A cursor holds the place of a scan (client/consumer/record_scan.hpp) in each partition of a
// topic. Its text lets a later request continue the scan on any node. The functions are pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "runtime/types.hpp"

namespace lance::client {

/// A place lies between two records. The offset finds the batch. Within the batch the record number
/// decides, because compaction moves offsets. Records without numbers are told apart by offset.
struct scan_place {
  byte_offset offset{};
  record_number record{};
  friend bool operator==(const scan_place&, const scan_place&) = default;
};

struct scan_cursor {
  bool backward = false;
  /// The id and the time of creation tell the topic from a later one with the same name.
  std::uint64_t topic = 0;
  std::uint64_t created_at = 0;
  /// A partition that has not been reached yet has no place.
  std::vector<std::optional<scan_place>> places{};
  friend bool operator==(const scan_cursor&, const scan_cursor&) = default;
};

/// Returns `n` (newest first) or `o`, followed by pairs of numbers in base 36, which `_` separates:
/// the topic, and then each place. The text needs no escapes in a URL.
[[nodiscard]] std::string encode_cursor(const scan_cursor& cursor);
[[nodiscard]] std::optional<scan_cursor> parse_cursor(std::string_view text);

} // namespace lance::client
