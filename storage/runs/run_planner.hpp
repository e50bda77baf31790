// Finds runs in the index of a segment. A run has only batches that reach a Kafka consumer with
// their stored length: no LWP records, and no aborted, sparse or control batches.
//
// The function runs on the log's thread, and never waits for the disk.
#pragma once

#include <optional>

#include "storage/log/log.hpp"
#include "storage/runs/batch_run.hpp"

namespace lance::storage {

struct run_limits {
  batch_number end{};              ///< The reader sees the batches before this one.
  std::uint64_t payload_bytes = 0; ///< Of the whole run.
  std::uint64_t buffer_bytes = 0;  ///< The run's blocks must fit into this.
  bool whole_first = false;        ///< The first batch may exceed `payload_bytes`.
  bool includes_aborted = false;   ///< The reader uses read_uncommitted.
  /// A chunk of the remote part continues this checksum; a segment begins its own chain.
  std::optional<std::uint32_t> chunk_crc{};
};

struct planned_run {
  batch_run run{};      ///< It may have no batches.
  bool blocked = false; ///< The next batch could continue only a response that is copied.
};

/// Returns the longest run from `first` on, which is a batch of the segment or its end. Control
/// batches at `first` are skipped. Errors: those of a lookup, among them loading.
[[nodiscard]] result<planned_run> plan_run(log& from, const std::shared_ptr<segment>& in,
                                           batch_number first, const run_limits& limits);

} // namespace lance::storage
