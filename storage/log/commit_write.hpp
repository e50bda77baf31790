// The write of a log that is under way: a commit group, or a flush alone. One at a time, so that no
// older content of a block can come after a newer one.
//
// Part of a log, on its thread.
#pragma once

#include <cstdint>
#include <functional>
#include <vector>

#include "storage/disk/disk_pulse.hpp"
#include "storage/log/block_gatherer.hpp"
#include "storage/log/commit_queue.hpp"
#include "storage/log/deferred_batches.hpp"
#include "storage/segments/log_policy.hpp"

namespace lance::storage {

class commit_write final : private write_request {
 public:
  /// `done` is told what the device answered. The active segment has `last_block` in its last,
  /// partial block.
  commit_write(const log_environment& environment, std::vector<std::byte> last_block,
               std::function<void(const result<>&)> done)
      : environment_(environment), done_(std::move(done)), blocks_(environment.blocks, parts),
        last_block_(std::move(last_block)) {}

  /// Writes the deferred batches, and behind them the group, which may have no batches. All stay
  /// where they are until the write has ended. `flushed`: they are durable then.
  void start(file& to, const deferred_batches& deferred, const commit_queue& queue,
             const commit_group& group, bool flushed);
  /// Makes durable what was written to the file before.
  void start_flush(file& to);

  /// The device reads the buffers.
  [[nodiscard]] bool in_flight() const noexcept { return in_flight_; }
  [[nodiscard]] const commit_group& group() const noexcept { return group_; }
  [[nodiscard]] bool only_flushes() const noexcept { return only_flushes_; }
  [[nodiscard]] bool is_flushed() const noexcept { return flush; }
  /// The device has taken all of the group: what failed then is the flush.
  [[nodiscard]] bool is_written() const noexcept { return is_written_; }
  /// A write that was its own flush counts as both.
  [[nodiscard]] std::uint64_t write_ns() const noexcept { return parts_done_ns_ - began_ns_; }
  [[nodiscard]] std::uint64_t flush_ns(std::uint64_t now_ns) const noexcept {
    return now_ns - flush_began_ns_;
  }
  [[nodiscard]] std::uint64_t took_ns(std::uint64_t now_ns) const noexcept {
    return now_ns - began_ns_;
  }
  /// Of earlier writes. Not from within `done`.
  void release_memory();

 private:
  void submit(file& to);
  void parts_written() override;
  void parts_flushed() override;
  void written(result<> outcome) override;

  const log_environment& environment_;
  std::function<void(const result<>&)> done_;
  block_gatherer blocks_;
  // Each write begins with a whole block, so it repeats these bytes of the previous one.
  std::vector<std::byte> last_block_;
  byte_view next_last_block_; // The write under way has these bytes in its last block.
  commit_group group_;
  file* target_ = nullptr;
  disk_pulse::request pulse_;
  std::uint64_t check_round_ = 0; // The write does not end before this round of path_checks.
  std::uint64_t began_ns_ = 0;
  std::uint64_t parts_done_ns_ = 0;
  std::uint64_t flush_began_ns_ = 0;
  bool is_written_ = false;
  bool in_flight_ = false;
  bool only_flushes_ = true;
};

} // namespace lance::storage
