// Runs the write-ahead log (WAL) of a shard, and reports its writes to the metrics and to the pace
// of readers. Without a WAL every function does nothing.
//
// The object is part of a storage actor, on its thread, and outlives the actor's logs. If the lane
// ends during a write, the object is destroyed like a log with a write under way: the lane delivers
// no completion any more, and the buffers outlive the lane.
#pragma once

#include <cstdint>
#include <optional>

#include "storage/wal/write_ahead_log.hpp"

namespace lance::actors {

struct shard_context;

class shard_wal {
 public:
  explicit shard_wal(shard_context& shard) noexcept : shard_(shard) {}

  /// Adds the WAL to shard_context::environment, which is otherwise complete. No log is open yet.
  void start();

  [[nodiscard]] bool has_work() const noexcept { return wal_ && wal_->has_work(); }
  /// The actor calls this in each turn while has_work(), after it has submitted the turn's batches.
  void pump(std::uint64_t now_ns);
  void tick(std::uint64_t now_ns);
  /// Begins to remove the file, after all logs are closed. Returns true when that has ended.
  [[nodiscard]] bool close();

 private:
  void report(std::uint64_t now_ns);

  shard_context& shard_;
  std::optional<storage::write_ahead_log> wal_;
  bool writing_ = false; // The pace of readers counts a write of the WAL as under way.
  bool closing_ = false;
};

} // namespace lance::actors
