// One history of a cluster, under way (cluster_world.hpp says what it is). The parts of the class
// stand in files of their own.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "tests/sim/cluster_node.hpp"
#include "tests/sim/cluster_world.hpp"
#include "tests/sim/event_loop.hpp"
#include "tests/sim/letter_harm.hpp"
#include "tests/sim/random_stream.hpp"
#include "tests/sim/sim_journal.hpp"
#include "tests/sim/sim_network.hpp"

namespace lance::sim {

class cluster_history {
 public:
  explicit cluster_history(const cluster_run& how);
  cluster_report run();

 private:
  static constexpr std::uint32_t reads_max = 16; ///< Reads that wait for one leader.

  // cluster_world.cpp: nodes, their lives, and time
  void choose_options();
  void make_nodes();
  void choose_levels();
  void make_member(cluster_node& node, std::size_t log, const cluster::membership& members);
  void start(cluster_node& node);
  void crash(cluster_node& node, bool power);
  void crash(cluster_node& node) { crash(node, harm_.coin()); }
  void run_until(std::uint64_t end_ns, const std::function<bool()>& done);

  // cluster_inputs.cpp: what reaches the members, and what they do about it
  [[nodiscard]] std::uint64_t time_of(cluster_node& node);
  [[nodiscard]] cluster::moment now(cluster_node& node);
  /// Does what() then, if the process still runs.
  template <class Deed>
  void after(cluster_node& node, std::uint64_t delay_ns, Deed what) {
    loop_.after(delay_ns, [&node, life = node.life, what = std::move(what)] {
      if (node.alive && node.life == life)
        what();
    });
  }
  /// One input: input(member, moment).
  template <class Input>
  void act(cluster_node& node, std::size_t log, Input input) {
    if (broken_.any() || !node.runs(log))
      return;
    node.logs[log].acks.reset();
    input(*node.logs[log].member, now(node));
    acted(node, log);
  }
  void acted(cluster_node& node, std::size_t log);
  void judge_state(cluster_node& node, std::size_t log);
  void saw(cluster_node& node, std::size_t log, const cluster::raft_output& out);
  void count(const cluster::raft_output& out, const slot& one);
  void settle_clients(cluster_node& node, std::size_t log);
  void use_disk(cluster_node& node, std::size_t log);
  void says(cluster_node& node, std::size_t log, const cluster::message& what);
  void send(cluster_node& node, std::size_t log, letter one);
  void tick(cluster_node& node);
  void take_turn(cluster_node& node, std::size_t log);
  void judge_contact(cluster_node& node, std::size_t log);
  void judge_window(const cluster_node& node, std::size_t log);
  void judge_size(const cluster_node& node, std::size_t log, const letter& one);

  // cluster_traffic.cpp: what clients and operators ask for
  void client_deed();
  void read(cluster_node& node, std::size_t log);
  void read_from_all(std::size_t log);
  void sum_journal_up(cluster_node& node);
  void ask_something(cluster_node& node, std::size_t log);

  // cluster_harm.cpp: what goes wrong
  void some_harm();
  void break_link(cluster_node& here, const cluster_node& to);
  void make_link(cluster_node& here, const cluster_node& to);
  void mend_links(cluster_node& node);
  void harm_lines();
  void leave_leader_alone();
  void let_one_outlive();
  void harm_node(cluster_node& node);
  void harm_disk(cluster_node& node);
  void restart_all();
  void end_and_start(cluster_node& node, unsigned tries);
  void leave_behind(cluster_node& node);
  void trim(cluster_node& node, std::size_t log, batch_number to);
  [[nodiscard]] cluster_node& any() { return nodes_[harm_.below(nodes_.size())]; }

  // cluster_shards.cpp: only with disks
  void make_machine(cluster_node& node);
  /// Returns false if the process has died.
  [[nodiscard]] bool start_shard(cluster_node& node);
  static void connect_shard(cluster_node& here, const cluster_node& to);
  void poll_shards();
  /// The first node forms a cluster if it has a port for others. With `has_port` its next process
  /// has one.
  void share_shards(bool has_port);
  void configure(cluster_node& node, std::size_t log);
  void configure_all(std::size_t log);
  void change_topic(std::size_t log);
  void delete_records(std::size_t log);
  void lower_disk(cluster_node& node);
  void set_disk(cluster_node& node, storage::disk_level level);
  void operate_shards();
  void truncate_again(cluster_node& node, std::size_t log);

  // cluster_end.cpp: everything heals, and must come right
  void end_well();
  void wait_until(std::uint64_t step_ns, const std::function<bool(std::size_t)>& is_well);
  [[nodiscard]] std::uint64_t net_ns() const noexcept;
  [[nodiscard]] cluster_node* leader_of(std::size_t log);
  [[nodiscard]] std::uint64_t behind(std::size_t log, batch_number end) const;
  [[nodiscard]] std::string describe(std::size_t log) const;
  void judge_files(std::size_t log, const cluster_node& leader);

  const cluster_run how_;
  cluster_report report_;
  scenario world_{how_.seed};
  trace& told_ = world_.told;
  event_loop& loop_ = world_.loop;
  violations& broken_ = world_.broken;
  random_stream shape_, story_, harm_, chance_, disks_, traffic_, linking_;
  cluster::raft_options& options_ = world_.raft;
  std::vector<log_state> logs_;
  std::vector<cluster_node> nodes_;
  std::unique_ptr<sim_network> network_;
  letter_harm letters_{harm_, report_.counts, options_.append_has};
  std::unique_ptr<sim_journal> journal_; ///< of some histories: their first log
  bool sum_due_ = false;
  std::uint64_t next_id_ = 1;
  std::uint64_t newest_build_ = 0;
  bool eager_ = false;         ///< the first node leads new logs; shards know placements
  bool may_lose_ = false;      ///< the logs' durability is below fsync
  std::uint64_t pause_ns_ = 0; ///< of clients, at most
  std::uint64_t tick_ns_ = 0;  ///< how often members look at their clocks
  bool sparing_ = false;       ///< they do nothing then before something is due
  std::uint64_t lines_stay_until_ns_ = 0;
  bool has_links_ = false; ///< Some nodes judge the others by a table of links.
  bool clients_stopped_ = false;
  bool quiet_ = false;
};

} // namespace lance::sim
