// Where each log of a node begins and ends, beside the logs: the file `extents`. What another
// program deletes while the node is stopped is missed by the next start, whether single segments,
// the newest one or the whole directory of a log; and numbers never start again.
//
// The file is some seconds old after a crash, and exact after an orderly end. Builds that do not
// know it leave it as it is; what they did meanwhile is not held against it, since each start has a
// number of its own.
//
// Layout in storage/format.md. Any thread; save() blocks, one at a time.
#pragma once

#include <cstdint>
#include <functional>
#include <mutex>
#include <optional>
#include <string>
#include <unordered_map>

#include "storage/disk/file.hpp"
#include "storage/format/log_place.hpp"

namespace lance::storage {

struct log_extent {
  log_place start;
  /// What lies before it is durable and never truncated: committed, in a cluster.
  log_place end;

  friend bool operator==(const log_extent&, const log_extent&) = default;
};

/// An extent from the file: the log may have got more since.
struct known_extent {
  log_extent what;
  bool exact = true;
};

class log_extents {
 public:
  /// Between two writes of the file, while logs get batches.
  static constexpr std::uint64_t saved_every_ns = 10 * s_in_ns;
  /// What was durable at a level below `fsync` so long ago has been flushed since.
  static constexpr std::uint64_t flushed_after_ns = 3 * s_in_ns;

  /// Reads the file, if the start before this one wrote it: `incarnation` is of this start
  /// (data_dir). Blocks.
  log_extents(disk& door, const std::string& data_dir, std::uint64_t incarnation);

  /// What the log has at least. Nothing: it is not known, as of a log of an older version.
  [[nodiscard]] std::optional<known_extent> find(log_id log) const;
  /// `durable`: the batch that follows what is durable. An end that is known stays while it lies
  /// before that: a replica hears only later how far its log is committed.
  void set(log_id log, log_extent now, batch_number durable);
  /// The log is deleted from this node, or begins anew.
  void forget(log_id log);
  void forget_if(const std::function<bool(log_id)>& is_gone);
  /// Takes the forgotten logs out of the file now, and changes nothing else in it. A log that may
  /// return to this node needs that before its directory is removed: after a crash its new replica
  /// would else count as one that has lost its files. Errors: io_failed.
  result<> save_forgotten();
  /// Call this before a log is truncated to `end`, or begins anew there. If a later end is noted,
  /// the log leaves the file now, because a crash would make it look as if it had lost segments.
  /// Blocks. The next save() repeats a failed write.
  void forget_if_longer(log_id log, batch_number end);
  /// All logs are replaced by others with the same numbers. Durable on return. Errors: io_failed.
  result<> forget_all();

  /// Writes the file when it is time for that. What was set lately may not be flushed yet, as of
  /// topics with a durability below `fsync`, and is written the next time. Errors: io_failed; then
  /// it is tried again.
  result<> save(std::uint64_t now_ns);
  /// All logs are closed: everything is flushed.
  result<> save_last();

 private:
  struct row {
    log_extent settled; ///< what the file is to say
    log_extent now;
    bool exact = false; ///< `settled` is of an orderly end, and nothing has happened since
    /// The last save took this value. A newer `settled` may not be flushed yet.
    std::optional<log_extent> saved{};
  };
  void read(std::uint64_t before);
  void settle();
  result<> write(bool exact);
  result<> write_saved(bool exact);

  disk& door_;
  const std::string path_;
  const std::uint64_t incarnation_;
  // The periodic save and the last one run on different threads, and the last one must stay. The
  // mutex of the rows is not held during a write, because lanes take it.
  std::mutex saving_;
  mutable std::mutex mutex_;
  std::unordered_map<std::uint32_t, row> rows_;
  bool changed_ = false; // the file lacks something
  bool urgent_ = false;  // a log came or went
  bool forgot_ = false;  // The file may have a log that is forgotten.
  std::uint64_t settled_ns_ = 0;
};

} // namespace lance::storage
