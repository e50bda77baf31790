// DescribeTopic says for each partition what it has in the bucket. The members are in
// wire/protocol.md.
#pragma once

#include <cstdint>
#include <optional>

#include "runtime/types.hpp"
#include "wire/layout.hpp"

namespace lance::wire {

struct remote_status {
  /// The replica has the records from this one on on its disk. Earlier ones are the remote part.
  record_number local_first{};
  std::uint64_t segments = 0; ///< The remote part has so many rows.
  std::uint64_t bytes = 0;    ///< The objects of the remote part take so many bytes.
  /// The bucket has the records below this one. Only a leader knows the value.
  std::optional<record_number> uploaded_end{};
  static void layout(auto& self, auto& io) {
    io("local_first_record", self.local_first);
    io("segments", self.segments);
    io("bytes", self.bytes);
    io("uploaded_end_record", self.uploaded_end, {.sparse = true});
  }
  friend bool operator==(const remote_status&, const remote_status&) = default;
};

} // namespace lance::wire
