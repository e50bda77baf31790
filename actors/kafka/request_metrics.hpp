// Counts Kafka's requests by name: how many were answered, how long they took, and which error
// codes their responses had.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <mutex>
#include <string>
#include <utility>

namespace lance::actors::kafka {

/// The numbers of one network lane. That lane's thread writes them, and any thread reads them.
class lane_request_metrics {
 public:
  /// Every API key that is served is below this number.
  static constexpr std::size_t keys = 96;

  /// Counts a request whose response was ready `ns` after the request had arrived.
  void answered(std::int16_t key, std::uint64_t ns) noexcept;
  /// Counts one error code in a response, which has one for each partition, topic or group.
  void failed(std::int16_t key, std::int16_t code);

 private:
  friend class request_metrics;

  /// These are the upper bounds of the histogram's buckets. A JoinGroup may wait for minutes.
  static constexpr std::array<std::uint64_t, 10> bounds_us{
      250, 1'000, 2'500, 10'000, 25'000, 100'000, 250'000, 1'000'000, 5'000'000, 30'000'000};
  struct durations {
    std::array<std::atomic<std::uint64_t>, bounds_us.size() + 1> counts{};
    std::atomic<std::uint64_t> sum_ns{0};
  };
  using error_counts = std::map<std::pair<std::int16_t, std::int16_t>, std::uint64_t>;

  std::array<durations, keys> durations_{};
  mutable std::mutex mutex_; ///< The mutex guards errors_ alone, which few requests touch.
  error_counts errors_;      ///< The counts are indexed by API key and error code.
};

/// The numbers of a node. Any thread may call it.
class request_metrics {
 public:
  /// Makes the numbers of another lane, which live as long as this object.
  [[nodiscard]] lane_request_metrics& add_lane();
  /// Returns the sums of all lanes in Prometheus' text format. Each served request has a count from
  /// the start, so that `rate()` sees its first use; durations and errors appear with their first
  /// observation.
  [[nodiscard]] std::string text() const;

 private:
  mutable std::mutex mutex_;
  std::deque<lane_request_metrics> lanes_;
};

} // namespace lance::actors::kafka
