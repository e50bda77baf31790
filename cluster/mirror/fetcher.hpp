// The fetcher copies the partitions of one link that this node leads. The end of each log is the
// only cursor.
//
// The class decides, and acts only through its source and its target, which outlive it. One thread
// owns all three.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "cluster/mirror/source_cluster.hpp"
#include "cluster/mirror/target_cluster.hpp"

namespace lance::cluster::mirror {

struct fetched_log {
  log_id log{};
  std::string topic{};
  wire::mirror_progress progress{};
  std::uint64_t complete_ns = 0; ///< `progress.complete_ms` on the steady clock.
  bool is_fetching = false;      ///< The partition has no error other than throttling.
  std::uint64_t led_ns = 0;      ///< This node began to copy the log at this steady time.
};
/// The fetcher has stored a gap in the topic's row, or has stopped the topic for `error`.
struct fetch_event {
  std::string topic{};
  wire::mirror_error error{};
  wire::mirror_gap gap{};
};
struct fetch_totals {
  std::uint64_t bytes = 0;
  std::uint64_t retries = 0;
  std::uint64_t gap_offsets = 0;
};

class fetcher {
 public:
  fetcher(std::string link, source_cluster& source, target_cluster& target,
          source_fetch_limits limits);
  ~fetcher();

  /// Opens new logs, starts fetches, and appends their batches. Waits at most `wait_ns` for a
  /// response. Stores gaps, and stops topics that have a fatal error.
  void step(std::uint64_t wait_ns);
  /// The owner sends the progress with target_cluster::report().
  [[nodiscard]] std::vector<fetched_log> logs() const;
  [[nodiscard]] fetch_totals totals() const noexcept;
  /// Returns the events since the previous call. The fetcher keeps at most 1,024 of them.
  [[nodiscard]] std::vector<fetch_event> take_events();

 private:
  struct state;
  std::unique_ptr<state> state_;
};

/// Returns whether a ListOffsets request that arrived at `asked_ns` may get the local log end.
[[nodiscard]] bool has_reached_source(bool is_fetching, std::uint64_t complete_ns,
                                      std::uint64_t asked_ns) noexcept;

} // namespace lance::cluster::mirror
