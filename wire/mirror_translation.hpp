// The JSON response to mirror_question::translate. The functions are pure, for any thread.
#pragma once

#include <cstdint>
#include <string>

#include "runtime/bytes.hpp"
#include "runtime/result.hpp"

namespace lance::wire {

/// The position in a mirrored partition at which a consumer of the source resumes.
struct translated_offset {
  std::int64_t record = 0;
  std::uint64_t offset = 0; ///< Byte offset in this cluster.
  bool exact = false;       ///< If false, the position may be too early, but never too late.
  std::string detail{};     ///< The reason why the position is not exact.
  static void layout(auto& self, auto& io) {
    io("record", self.record);
    io("offset", self.offset);
    io("exact", self.exact);
    io("detail", self.detail);
  }
};

[[nodiscard]] std::string encode(const translated_offset& translated);
/// Errors: invalid_request.
[[nodiscard]] result<translated_offset> decode_translated_offset(byte_view payload);

} // namespace lance::wire
