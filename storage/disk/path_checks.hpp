// A file that was deleted, or moved away with its directory, takes writes as before, and no start
// will find them. So writers check now and then that the file is still at its path. The checks run
// in rounds on another thread, beside the writes.
//
// The logs of a shard share one object, on the shard's thread.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "storage/disk/cold_job.hpp"
#include "storage/disk/file.hpp"

namespace lance::storage {

struct checked_file {
  checked_file(std::shared_ptr<const file> open, std::string expected)
      : data(std::move(open)), path(std::move(expected)) {}
  /// Blocks.
  void check() { lost = lost || !data->is_at(path); }

  const std::shared_ptr<const file> data;
  const std::string path;
  std::atomic<bool> lost{false};
  std::uint64_t round = 0; ///< The file was last added to this round.
};

class path_checks {
 public:
  /// `thread` must run no round after this object is destroyed.
  explicit path_checks(runtime::job_runner& thread) noexcept : thread_(thread) {}

  /// Adds the file to the next round, or checks it now if `checks` is null. Writes that begin after
  /// an `awaited` check do not end before it.
  static void add(path_checks* checks, const std::shared_ptr<checked_file>& wanted, bool awaited);
  /// Returns the round for which a write waits that begins now.
  [[nodiscard]] std::uint64_t awaited_round() const noexcept { return awaited_; }
  [[nodiscard]] bool has_ended(std::uint64_t round) const noexcept { return round <= ended_; }
  /// Calls `then` when the next round has ended.
  void after_round(std::function<void()> then) { waiting_.push_back(std::move(then)); }

  /// Returns true if a write may wait for the next round, and start_round() would begin it.
  [[nodiscard]] bool is_due() const noexcept { return awaited_ > begun_ && !job_.busy(); }
  /// The owner calls this when is_due(), and with each tick.
  void start_round();

 private:
  runtime::job_runner& thread_;
  cold_job job_;
  std::vector<std::shared_ptr<checked_file>> next_;
  std::vector<std::shared_ptr<checked_file>> running_;
  std::vector<std::function<void()>> waiting_;
  std::uint64_t begun_ = 0;
  std::uint64_t ended_ = 0;
  std::uint64_t awaited_ = 0;
};

} // namespace lance::storage
