// Finds out how far the consumer groups that this node coordinates are behind. On a thread of its
// own, which asks the logs as a client would, wherever they are led: who coordinates is never held
// up.
#pragma once

#include <atomic>
#include <functional>
#include <mutex>
#include <thread>
#include <utility>
#include <vector>

#include "actors/groups/lag_book.hpp"
#include "actors/groups/lag_events.hpp"
#include "actors/groups/lag_progress.hpp"
#include "actors/groups/lag_retention.hpp"
#include "actors/groups/lag_slice.hpp"
#include "client/net/connector.hpp"
#include "client/net/wakeup.hpp"
#include "runtime/metrics.hpp"

namespace lance::actors {

class lag_watch {
 public:
  /// `book`, `metrics` and `retentions` outlive it; nobody else feeds this set. `share_bytes` is
  /// the node's memory for consumer groups, from which the size of the book follows. The thread
  /// calls `after_look` each time before it rests. Topics without limits have `default_retention`.
  lag_watch(client::dialer own_node, lag_book& book, runtime::metric_set& metrics,
            std::uint64_t share_bytes, const wire::retention& default_retention,
            shortened_retentions& retentions, std::function<void()> after_look = {});
  /// Stops in the middle of a request, if need be.
  ~lag_watch();
  lag_watch(const lag_watch&) = delete;
  lag_watch& operator=(const lag_watch&) = delete;

  /// Tells any thread whether the watch takes more groups now. The watch pauses after each round
  /// for nine times its work, and usually five seconds at least, so it uses at most a tenth of a
  /// CPU.
  [[nodiscard]] bool rested() const noexcept { return rested_.load(std::memory_order_acquire); }
  /// Begins or continues a look. Only when rested(); one thread.
  void look(lag_slice slice);
  /// Returns what the thread has found for the books of gaps since the last call. Any thread.
  [[nodiscard]] std::vector<cluster::group_gap_check> take_checks() {
    const std::lock_guard lock{checks_mutex_};
    return std::exchange(checks_, {});
  }
  /// Does the same for starts, habits and events, which need format level 6.
  [[nodiscard]] std::vector<cluster::group_entry> take_entries() {
    const std::lock_guard lock{checks_mutex_};
    return std::exchange(entries_, {});
  }

 private:
  void run();
  [[nodiscard]] bool await_slice();
  [[nodiscard]] std::uint64_t look_at_all();
  void add_entries(auto entries);
  void show(const lag_book::groups& seen);

  client::dialer own_node_;
  lag_book& book_;
  runtime::metric_set& metrics_;
  const std::size_t detail_bytes_;
  const std::function<void()> after_look_;
  lag_progress progress_;
  lag_slice slice_; ///< the thread's while not rested
  lag_retention retention_;
  lag_events events_;
  bool found_deletion_ = false; ///< The current look found a group behind the start of a log.
  std::mutex checks_mutex_;
  std::vector<cluster::group_gap_check> checks_;
  std::vector<cluster::group_entry> entries_;
  std::atomic<bool> rested_{true};
  std::atomic<bool> stopped_{false};
  client::wakeup news_;     ///< to the thread when it has no request under way
  client::wakeup stopping_; ///< and to its requests
  std::thread thread_;      // last: it uses all others
};

} // namespace lance::actors
