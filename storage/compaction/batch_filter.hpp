// The filter decides which records of a batch stay in the compacted part. The function is pure.
#pragma once

#include <vector>

#include "storage/compaction/batch_records.hpp"
#include "storage/compaction/compacted_list.hpp"

namespace lance::storage {

struct filter_rules {
  record_number horizon{}; ///< No older record of their keys precedes the tombstones below.
  record_number deleted_before{};
  record_number border{}; ///< The border lies here when the pass has ended.
};

struct filtered_batch {
  std::vector<bool> kept{}; ///< Each record of the batch has a flag.
  std::uint64_t kept_records = 0;
  std::uint64_t keyless_records = 0;
  record_number first_kept{};
  record_number first_tombstone = no_tombstone;
  record_number removed_tombstones_end{};

  [[nodiscard]] std::uint64_t removed_records() const noexcept {
    return kept.size() - kept_records;
  }
};

/// Judges all records of an opened batch. `into` keeps its memory. The error is bad_format.
result<> filter_batch(batch_records& records, const key_map& keys, const filter_rules& rules,
                      filtered_batch& into);

} // namespace lance::storage
