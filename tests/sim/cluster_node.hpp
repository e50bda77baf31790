// What a simulated cluster is made of: nodes with their clocks, disks and members, and the logs
// that they share.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "cluster/metadata/metadata.hpp"
#include "tests/sim/checkers/replication.hpp"
#include "tests/sim/model_member.hpp"
#include "tests/sim/real_member.hpp"

namespace lance::sim {

struct waiting_batch {
  batch_number number;
  std::uint64_t id = 0;
};

/// One log's member on one node, and who waits for it.
struct slot {
  std::unique_ptr<sim_member> member;
  model_member* model = nullptr; // one of
  real_member* real = nullptr;   // these
  bool flushing = false;
  bool reading = false;
  std::deque<waiting_batch> waiting;
  std::uint64_t leads_since = 0;           ///< by the node's clock
  batch_number committed_end;              ///< as the last output had it
  std::uint64_t judged_ns = 0;             ///< its last tick, by that clock
  std::uint64_t stalled_ns = 0;            ///< its last tick that came late
  batch_number members_since;              ///< those it had at its last tick
  std::optional<cluster::ack_points> acks; ///< of the outputs of the input under way
  std::map<std::uint64_t, batch_number> reads;
  std::vector<cluster::read_answer> answered;
};

/// A node's clocks, for its storage.
class node_clock final : public runtime::clock {
 public:
  explicit node_clock(std::function<std::uint64_t()> steady) : steady_(std::move(steady)) {}
  [[nodiscard]] std::uint64_t wall_ns() const noexcept override {
    return steady_() + 1'700'000'000'000'000'000;
  }
  [[nodiscard]] std::uint64_t steady_ns() const noexcept override { return steady_(); }

 private:
  std::function<std::uint64_t()> steady_;
};

struct cluster_node {
  node_id id;
  std::size_t at = 0;
  bool alive = true;
  std::uint64_t life = 0;     ///< events of an earlier one do not happen
  std::uint64_t build = 0;    ///< which the process is of
  std::uint64_t rate = 1'000; ///< of its clock, per thousand
  std::int64_t offset_ns = 0;
  std::uint64_t latest_ns = 0; ///< its clock, never going back
  std::uint64_t slow_until = 0;
  std::optional<std::uint64_t> die_in;        ///< deeds
  std::map<std::size_t, std::uint64_t> heard; ///< node to the own clock
  cluster::node_links links;
  /// The options of a node of format level 5 name `links`, and those of an older node do not.
  cluster::raft_options options;
  std::vector<slot> logs;
  // with a disk
  std::unique_ptr<node_clock> clock;
  std::unique_ptr<real_node> machine;

  /// A shard opens its logs some time after the start of the process, and may fail to.
  [[nodiscard]] bool runs(std::size_t log) const { return alive && logs[log].member->alive(); }
};

struct log_state {
  log_id id;
  ack_mode mode = ack_mode::l2;
  std::unique_ptr<replication_checker> promises;
  std::unique_ptr<batch_registry> registry;
  std::vector<node_id> wanted; ///< members, by its operators
  /// False: its node has no port for others yet, and is its only member.
  bool shared = true;
  bool ever_shared = true; ///< and others may have had a replica
  node_id founder;         ///< the first voter
  // with disks
  std::vector<node_id> created;
  cluster::topic_policy policy; ///< Without mode and durability.
};

} // namespace lance::sim
