// Promises of the files of write-ahead logs (WALs): no write overwrites what a replay may need; a
// replay has no batches of a log that has left its WAL; a corrupted WAL is refused, and the refusal
// changes nothing.
//
// A crash shows the breach of the first two only if it comes within a few microseconds and tears
// certain sectors. So these checkers do not wait for one.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "runtime/types.hpp"
#include "tests/sim/checkers/violations.hpp"
#include "tests/sim/random_stream.hpp"
#include "tests/sim/sim_disk.hpp"

namespace lance::sim {

/// Watches the writes and flushes that the disk gets. The functions ignore other files than WALs.
class wal_ring_checker {
 public:
  explicit wal_ring_checker(violations& broken) : broken_(broken) {}

  /// A new file has got this name.
  void named(const std::string& path) { rings_.erase(path); }
  void write_began(const sim_inode& file, const storage::write_request& request);
  void flushed(const sim_inode& file);

 private:
  struct starts {
    std::uint64_t durable = 0; ///< A replay may begin at this position.
    std::uint64_t newest = 0;
  };
  violations& broken_;
  std::map<std::string, starts> rings_;
};

[[nodiscard]] std::vector<std::string> wal_files(const sim_disk& disk);

/// Returns the logs whose batches a replay would find if the process were killed now. The disk
/// notices nothing of this.
[[nodiscard]] std::set<log_id> logs_to_replay(sim_disk& disk);

/// Flips a bit in a write that a later write reports as flushed, expects a replay to refuse, and
/// restores the bit. Returns false if no WAL has such a write. No process runs, and the disk has no
/// faults.
bool judge_corrupted_wal(sim_disk& disk, random_stream& random, violations& broken);

} // namespace lance::sim
