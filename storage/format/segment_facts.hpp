// What is known of a segment without its file.
#pragma once

#include <cstdint>

#include "runtime/types.hpp"
#include "storage/format/times.hpp"

namespace lance::storage {

/// A segment is named by its first batch: number and append time.
struct segment_id {
  batch_number first;
  std::uint64_t first_ns = 0;

  friend bool operator==(const segment_id&, const segment_id&) = default;
};

struct segment_facts {
  segment_id id;
  std::uint64_t last_ns = 0;                               ///< append time of the last batch
  std::uint64_t first_elapsed_ns = 0, last_elapsed_ns = 0; ///< of the first and the last batch
  std::uint64_t file_bytes = 0;                            ///< whole batches, from the file's begin
  std::uint64_t batches = 0;
  byte_offset first_offset, end_offset;
  record_number first_record, end_record;

  static constexpr void layout(auto& self, auto& io) {
    io.all(self.id.first, self.batches, self.first_offset, self.end_offset, self.first_record,
           self.end_record, self.id.first_ns, self.last_ns, self.first_elapsed_ns,
           self.last_elapsed_ns, self.file_bytes);
  }
  friend bool operator==(const segment_facts&, const segment_facts&) = default;

  [[nodiscard]] batch_number end_number() const noexcept {
    return batch_number{id.first.value + batches};
  }
  [[nodiscard]] moment first_moment() const noexcept { return {id.first_ns, first_elapsed_ns}; }
  [[nodiscard]] moment last_moment() const noexcept { return {last_ns, last_elapsed_ns}; }
};

} // namespace lance::storage
