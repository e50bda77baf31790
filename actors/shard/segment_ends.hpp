// Ends the segments of the copied logs that this shard leads, as storage/log/segment_end decides.
//
// A log has a timer only while its last segment has something to upload, so an idle log costs
// nothing. The end of a segment closes one file and makes another, on the thread that also makes
// the files for which producers wait. Logs that are due therefore take turns, the earliest first.
//
// The class is a part of a storage actor, on its thread.
#pragma once

#include <cstdint>
#include <set>
#include <utility>
#include <vector>

#include "storage/log/segment_end.hpp"

namespace lance::actors {

struct shard_context;
struct shard_log;

class segment_ends {
 public:
  explicit segment_ends(shard_context& shard) : shard_(shard) {}

  /// Notes a change of a log whose policy uploads.
  void settled(shard_log& log);
  /// Drops the timer and the turn of a log that has ended, or whose policy may have changed.
  void forget(shard_log& log);
  void tick(std::uint64_t now_ns);

 private:
  struct turn {
    log_id log{};
    std::uint64_t until_ns = 0;
    storage::segment_end_step::kind asked{}; ///< The ingestion actor was last asked for this step.
    batch_number segment{};                  ///< The step concerns the segment that begins here.
  };

  [[nodiscard]] storage::segment_end_step next_step(shard_log& log) const;
  void check_at(shard_log& log, std::uint64_t due_ns);
  /// Returns false if the turn is over.
  [[nodiscard]] bool continue_turn(shard_log& log, turn& running);
  void begin_turns(std::uint64_t now_ns);

  shard_context& shard_;
  std::set<std::pair<std::uint64_t, log_id>> due_;
  std::vector<turn> turns_; // A log that has a turn has no timer.
};

} // namespace lance::actors
