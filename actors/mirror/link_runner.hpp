// A runner owns the threads of one link on this node. Only the mirror actor calls the functions,
// and only the destructor blocks.
#pragma once

#include <memory>
#include <vector>

#include "actors/mirror/link_work.hpp"

namespace lance::actors::mirror {

class link_runner {
 public:
  /// Starts no thread. `means` and `metrics` outlive the runner.
  link_runner(wire::mirror_link link, const link_means& means, std::shared_ptr<mirror_board> board,
              mirror_metrics& metrics);
  ~link_runner();
  link_runner(const link_runner&) = delete;
  link_runner& operator=(const link_runner&) = delete;

  /// Starts the threads that are missing, and stops those of the leader if the node no longer leads
  /// `__meta`. Throws std::system_error if a thread cannot be started.
  void run(bool leads_meta);
  /// Lets the forwarder accept batches only for the topics whose row forwards().
  void set_forwarded(const cluster::mirror::mirror_tables& tables, bool tables_current);
  /// Wakes the threads, so that they read the tables now.
  void nudge() noexcept;
  void refresh() noexcept;
  void stop();
  /// Stops the threads, but not the forwarder, which serves the clients of a node that drains.
  void drain();

  /// Returns false if the threads have to be replaced for this version of the link.
  [[nodiscard]] bool serves(const wire::mirror_link& link) const noexcept;
  [[nodiscard]] bool is_stopped() const noexcept { return is_stopped_; }
  [[nodiscard]] bool has_ended() const noexcept;

 private:
  using thread_list = std::vector<std::unique_ptr<link_thread>>;
  void start_for_node();
  void start_for_leader();
  void stop_threads() noexcept;

  const wire::mirror_link link_;
  std::unique_ptr<link_thread>
      forwarding_; ///< Never started. Its stop ends the forwarder's connections.
  link_shared shared_;
  thread_list of_node_;
  thread_list of_leader_;
  bool is_stopped_ = false;
};

} // namespace lance::actors::mirror
