// A history is a row of episodes. Each begins in a calm cluster, brings one kind of fault, demands
// what the design promises for it, and ends in a calm cluster again. No message is lost except with
// its connection, so each limit is far below the net of 30 s, where the CPU allows that.
#pragma once

#include <functional>
#include <string_view>
#include <vector>

#include "tests/sim/failover/model_cluster.hpp"

namespace lance::sim::failover {

/// Under a CPU limit all logs of an impaired node have other leaders after this time.
inline constexpr std::uint64_t limited_give_up_ns = 30 * s_in_ns;

class episodes {
 public:
  /// `work_ns` is added to each limit: twice the time that the CPU needs for a failover.
  episodes(environment& shared, model_cluster& nodes, std::uint64_t seed, std::uint64_t work_ns);

  /// Starts all nodes, and waits until the cluster is calm.
  void begin();
  void play_any();
  void play_kill();
  /// Ends the history with a rest of the clients, or with the loss of a majority.
  void end();

 private:
  using node_set = std::vector<std::size_t>;

  // episodes.cpp: what all episodes use
  [[nodiscard]] bool is_ample() const noexcept { return world_.shape.quota_ns == 0; }
  [[nodiscard]] bool all_are_new() const;
  [[nodiscard]] node_set pick_nodes(std::size_t count);
  [[nodiscard]] std::vector<std::size_t> logs_led_by(const node_set& nodes) const;
  [[nodiscard]] bool has_majority_without(std::size_t log, const node_set& absent,
                                          bool only_new = false) const;
  [[nodiscard]] std::uint64_t between_ms(std::uint64_t least, std::uint64_t most);
  void guard_all_but(const node_set& absent);
  void demand(std::string_view promise, std::uint64_t limit_ns,
              const std::function<bool(std::size_t log)>& holds);
  void demand_leaders_without(const node_set& absent, std::uint64_t limit_ns);
  void demand_successor(std::size_t log, std::size_t former, std::uint64_t limit_ns);
  void demand_calm(std::uint64_t limit_ns);
  void demand_short_queues();
  void recover(std::uint64_t limit_ns = 8 * s_in_ns);
  void hand_logs_back();
  void rest();
  void lose_majority();

  // node_episodes.cpp: processes and connections
  void judge_elections(const std::vector<std::size_t>& orphans, const std::vector<term>& before,
                       std::uint64_t vote_requests_before);
  void restart_quickly();
  void kill_two();
  void reset_connections();
  void pause_briefly();
  void pause_all();
  void lose_silently();
  void cut_one_link();
  void delay_links();
  void flap_links();
  void hang_shard();
  void mix_faults();
  void add_fault();

  // leader_episodes.cpp: leaders that stop leading while their nodes live
  void depose_idle_leaders();
  void fence_leader();
  void resign_behind_appends();
  void resign_without_heirs();
  void impair_one();
  void impair_all();
  void set_paths_from(std::size_t node, const path_faults& faults);

  environment& world_;
  model_cluster& nodes_;
  random_stream story_;
  const std::uint64_t work_ns_;
};

} // namespace lance::sim::failover
