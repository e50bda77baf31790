// Frees the large files that a pass has replaced, piece by piece. A file system that is mounted
// with `discard` holds up all writes for about 100 ms when a whole segment is deleted at once.
//
// The object keeps a file open while the log deletes its name, and then truncates it in steps. A
// file that still has a name or a reader is only closed, and so is a file after any error.
//
// A running_pass owns the object. All functions but the constructor and empty() may block.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "runtime/descriptor.hpp"
#include "storage/compaction/pass.hpp"

namespace lance::actors {

class replaced_files {
 public:
  static constexpr std::uint64_t piece_bytes = 1 * MiB;
  /// A smaller file is freed at once.
  static constexpr std::uint64_t large_bytes = 4 * piece_bytes;

  explicit replaced_files(const storage::pass_input& input);

  /// Opens the large inputs of a switch, before the log applies it.
  void hold(const storage::compaction_switch& change);
  /// Frees one piece, after the log has applied the switch. The object must not be empty.
  void shrink();
  /// Frees all that is left.
  void close() noexcept { held_.clear(); }
  [[nodiscard]] bool empty() const noexcept { return held_.empty(); }

 private:
  struct held_file {
    runtime::descriptor file;
    std::string directory;
    bool shrinking = false;
  };

  std::map<batch_number, std::string> large_inputs_; // The paths are found by their first batch.
  std::vector<held_file> held_;
};

} // namespace lance::actors
