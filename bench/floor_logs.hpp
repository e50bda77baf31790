// The floor of many logs on one disk. Batches of one record go to logs at random, in rounds of
// 256 KiB of records, and a round ends when its batches are durable. The loop has no network, no
// checksums and no index.
#pragma once

#include <cstddef>
#include <string>

#include <nlohmann/json.hpp>

namespace lance::bench {

struct many_logs_plan {
  std::string directory; ///< gets a file for each log, and the write-ahead log; they are kept
  std::size_t logs = 1;
  std::size_t record_bytes = 1024; ///< at most 512 KiB
  double seconds = 2;
  /// Each log writes and flushes its own commit group in each round. Otherwise a round is one write
  /// of a write-ahead log, and for each 128 KiB of that the log with the oldest batch writes its
  /// deferred batches.
  bool direct = false;
};

/// Returns the bytes of records that became durable in the measured time, and their rate.
[[nodiscard]] nlohmann::json measure_many_logs(const many_logs_plan& plan);

} // namespace lance::bench
