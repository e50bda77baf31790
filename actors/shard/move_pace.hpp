// Paces the bytes that a shard copies to replicas that move, so that producers do not wait for
// them. A move only replaces a healthy replica. Repairs are not paced.
//
// All nodes pause their copies at the same times of the wall clock. The commits late in such a
// probe show the usual latency. The rate begins at its minimum, and rises while the other commits
// stay near that latency. A partition may also copy a little more than its producers add, whatever
// the rate is, so that every move ends.
//
// The class reads no clock. The shard's storage actor owns it.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <utility>

#include "runtime/metrics.hpp"
#include "runtime/types.hpp"

namespace lance::actors {

class move_pace {
 public:
  static constexpr std::uint64_t probe_period_ns = 5 * s_in_ns;
  static constexpr std::uint64_t probe_ns = 600 * ms_in_ns;
  /// The rate stays within a few halvings of one that producers can bear.
  static constexpr std::uint64_t bytes_per_s_max = 512 * MiB;

  /// A copy goes from a log of this shard to a node.
  using copy = std::pair<log_id, node_id>;
  /// The function returns the latencies of all commits since the node started.
  using commit_source = std::function<runtime::histogram_snapshot()>;

  move_pace(std::uint64_t bytes_per_s_min, commit_source commits)
      : commits_(std::move(commits)), rate_min_(bytes_per_s_min), rate_(bytes_per_s_min) {}

  /// Returns whether the copy may read now. After a refusal the caller asks again within 100 ms.
  [[nodiscard]] bool may_read(copy which, byte_offset log_end, std::uint64_t now_ns,
                              std::uint64_t wall_ns);
  /// Returns how much the copy should read at once. A commit may wait behind the write of it.
  [[nodiscard]] std::uint64_t read_bytes(copy which) const;
  void sent(copy which, std::uint64_t bytes, std::uint64_t now_ns);

 private:
  struct copy_state {
    byte_offset log_end;
    std::uint64_t credit_bytes = 0; // The growth of the log has earned these bytes.
    std::uint64_t read_bytes = MiB; // The next read is expected to be as large as the last one.
    std::uint64_t asked_ns = 0;
  };

  void sample(std::uint64_t now_ns, std::uint64_t phase_ns);
  void adjust(std::uint64_t now_ns);

  commit_source commits_;
  std::uint64_t rate_min_;
  std::uint64_t rate_;
  std::map<copy, copy_state> copies_;
  runtime::histogram_snapshot seen_;
  runtime::histogram_snapshot usual_;
  runtime::histogram_snapshot window_; // The window has the commits since the last adjustment.
  std::uint64_t sampled_ns_ = 0;
  std::uint64_t adjusted_ns_ = 0;
  std::uint64_t next_read_ns_ = 0;
  std::uint64_t probed_ns_ = 0; // The commits of usual_ ended within so much time.
  bool limited_ = false;        // The rate has held a read back since the last adjustment.
};

} // namespace lance::actors
