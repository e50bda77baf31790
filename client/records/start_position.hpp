// A reader names its place in a partition with this plain value.
#pragma once

#include <cstdint>

namespace lance::client {

struct start_position {
  enum class kind : std::uint8_t { earliest, latest, offset, record, time } at = kind::earliest;
  std::uint64_t value = 0; ///< byte offset, record number, or ns since the Unix epoch

  friend bool operator==(const start_position&, const start_position&) = default;
};

} // namespace lance::client
