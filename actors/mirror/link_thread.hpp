// Each thread of a link has its own source and target. The mirror actor owns it, and never waits
// for it: the actor stops the thread, and destroys the object once the thread has ended.
#pragma once

#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <thread>

#include "actors/mirror/kafka_source.hpp"
#include "actors/mirror/link_view.hpp"
#include "actors/mirror/local_target.hpp"
#include "client/net/wakeup.hpp"

namespace lance::actors::mirror {

/// The configuration and dependencies that all link threads of a node share. They outlive the
/// threads.
struct link_means {
  node_id node{};
  client::dialer inner{}; ///< The dialer connects to this node.
  source_means source{};
  std::uint32_t fetch_bytes = 8 * MiB;
  const link_view* view = nullptr;
  std::function<void()> on_end{}; ///< Each thread calls this function last.
};

class link_thread {
 public:
  /// Does not start the thread. Throws std::system_error if few file descriptors are left.
  link_thread(const wire::mirror_link& link, const link_means& means);
  /// Stops the thread and waits, at worst for the lookup of a host name.
  ~link_thread();
  link_thread(const link_thread&) = delete;
  link_thread& operator=(const link_thread&) = delete;

  /// Throws std::system_error if the system has no thread left.
  void start(std::function<void(link_thread&)> work);
  /// Interrupts the thread's connections and any wait that it is in. Does not block.
  void stop() noexcept;
  /// Wakes the thread from its current or next wait. Does not block.
  void nudge() noexcept;
  [[nodiscard]] bool is_stopped() const noexcept { return stopped_.load(); }
  [[nodiscard]] bool has_ended() const noexcept { return ended_.load(); }
  /// Returns the options for connections to the source that close when the thread is stopped.
  [[nodiscard]] const source_means& means() const noexcept { return means_; }

  // Only the thread itself calls the following functions.
  void rest_until(std::uint64_t steady_ns);
  [[nodiscard]] cluster::mirror::source_cluster& source() noexcept { return *source_; }
  [[nodiscard]] local_target& target() noexcept { return target_; }

 private:
  [[nodiscard]] client::dialer ending_with_thread(client::dialer dial);

  const link_means& shared_;
  client::wakeup stopping_;
  std::atomic<bool> stopped_{false};
  std::atomic<bool> ended_{false};
  std::mutex guard_;
  std::condition_variable nudged_;
  bool is_nudged_ = false;
  source_means means_;
  std::unique_ptr<cluster::mirror::source_cluster> source_;
  local_target target_;
  std::thread thread_;
};

} // namespace lance::actors::mirror
