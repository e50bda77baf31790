// Tracks how far a backup or an export has read a partition, and tells a loss by retention from a
// gap that compaction or a restore has left. Pure; one thread.
#pragma once

#include <cstdint>

#include "client/records/tombstone_watch.hpp"
#include "wire/batch_commands.hpp"
#include "wire/control_json.hpp"

namespace lance::client::cli {

class copy_cursor {
 public:
  enum class verdict : std::uint8_t {
    follows,     ///< The batch is the next one of the copy.
    start_moved, ///< Retention was faster, so the copy begins again at next(), with the batch.
    tombstones_missed, ///< The records that were copied may hold keys that are deleted.
    log_changed,       ///< The batch begins before next().
  };

  /// `resumes` says that an earlier run has copied the records before `next`.
  copy_cursor(const wire::log_begin& next, byte_offset end, bool resumes) noexcept;

  /// Tells whether records are missing before the batch, and the reply does not say why.
  [[nodiscard]] bool needs_log_start(const wire::batch_entry& batch,
                                     const wire::batches_view& reply) const noexcept;
  /// Judges the batch that `reply` has just returned. The end may move (see copy_end.hpp).
  /// `log_has_next` says that the log still started at or before next() after the reply.
  [[nodiscard]] verdict judge(const wire::batch_entry& batch, const wire::batches_view& reply,
                              bool log_has_next = false) noexcept;
  /// The log has only a gap between next() and the end.
  void end_at_gap() noexcept { end_ = next_.offset; }
  /// Moves behind the batch that was judged.
  void advance(const wire::batch_entry& batch, const wire::batches_view& reply) noexcept;

  [[nodiscard]] const wire::log_begin& next() const noexcept { return next_; }
  [[nodiscard]] byte_offset end() const noexcept { return end_; }
  [[nodiscard]] bool done() const noexcept { return next_.offset >= end_; }
  /// Tells whether compaction has removed any record that the copy would have got.
  [[nodiscard]] bool met_gaps() const noexcept { return met_gaps_; }

 private:
  wire::log_begin next_;
  byte_offset end_;
  tombstone_watch tombstones_;
  bool met_gaps_ = false;
};

} // namespace lance::client::cli
