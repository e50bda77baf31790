// One shard of a running node, as actors/shard/shard_storage drives it. All its logs share one
// mailbox. A turn ticks the logs that are due, takes mail, and grants permits; its messages leave
// when the machine has given it the CPU time for all that.
#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <queue>
#include <variant>
#include <vector>

#include "actors/peers/hang_watch.hpp"
#include "cluster/raft/election_queue.hpp"
#include "cluster/raft/term_queries.hpp"
#include "cluster/replica/impairment_judge.hpp"
#include "tests/sim/failover/ledger.hpp"
#include "tests/sim/failover/model_requests.hpp"
#include "tests/sim/failover/network.hpp"

namespace lance::sim::failover {

class shard final : private replica_host {
 public:
  struct surroundings {
    environment& world;
    network& net;
    ledger& book;
    std::deque<machine>& machines;
    /// The node's helper thread does the work in order, and then calls the function.
    std::function<void(std::uint64_t work_ns, event_loop::deed)> help;
  };

  shard(const surroundings& around, std::size_t node, std::size_t number);

  // -- mail: the shard handles it in a later turn, in order
  void open(std::size_t log, stored_replica& stored);
  void receive(std::vector<cluster::message>& messages);
  void link_changed(std::size_t peer, std::uint64_t connection);
  void heard_condition(std::size_t peer, bool impaired);
  /// A client's batch joins one that still waits in the mailbox.
  void submit(std::size_t log);
  /// A monitor asks for the end of the log, which takes a term query.
  void look_up_end(std::size_t log);
  /// A member and a consumer ask the leader of the internal log.
  void submit_requests();
  /// Gives the log to that node if it has caught up, and does not say that it is impaired.
  void hand_back(std::size_t log, std::size_t to);
  /// Does nothing unless the log is open.
  void post(std::size_t log, std::function<void(model_replica&)> what);

  /// The node calls this every 50 ms. A shard that is busy does it in its next turn.
  void tick_judge(bool node_impaired);
  void set_hung(bool hung);
  [[nodiscard]] actors::hang_watch::sample sample();
  void crash();

  [[nodiscard]] std::size_t mail_size() const noexcept { return mail_.size(); }
  [[nodiscard]] bool has_verdict() const noexcept { return judge_.verdict().has_value(); }
  /// Returns null unless the log is open.
  [[nodiscard]] const model_replica* find(std::size_t log) const {
    return slots_[log].replica.get();
  }

 private:
  static constexpr std::uint64_t never_ns = ~std::uint64_t{0};

  struct slot {
    std::unique_ptr<model_replica> replica;
    std::uint64_t due_ns = never_ns;
    cluster::campaign_stage stage = cluster::campaign_stage::none; // The queue knows this stage.
    bool batch_waits = false;
  };
  struct peer_line {
    std::uint64_t connection = 0;
    std::array<std::vector<cluster::message>, 2> unsent;
  };
  using timer = std::pair<std::uint64_t, std::size_t>;

  void spend(std::uint64_t work_ns) override { spent_ns_ += work_ns; }
  void send(const cluster::message& what) override;
  void save_vote(std::size_t log) override { unsaved_.push_back(log); }
  void reopen(std::size_t log) override;
  void flush(std::size_t log) override { unflushed_.push_back(log); }
  void takes(const model_replica& who, const cluster::message& what) override;
  void appended(const model_replica& who) override;
  void decided(const model_replica& who, const cluster::raft_output& out) override;

  void post(event_loop::deed what);
  void complete(event_loop::deed what);
  void wake();
  void turn();
  void end_turn();
  void tick_due_logs(std::uint64_t until_spent_ns);
  void take(cluster::message& what);
  void take_term_query(cluster::message& what);
  void change_link(std::size_t peer, std::uint64_t connection);
  void settle(std::size_t log);
  void grant_permits();
  void give_up_logs();
  void begin_flush();
  void send_unsent(std::size_t peer);

  const surroundings around_;
  environment& world_;
  machine& machine_;
  const std::size_t number_;
  cluster::node_links links_;
  cluster::election_queue elections_{defaults.late_ns()};
  cluster::term_queries term_queries_;
  cluster::impairment_judge judge_{defaults};
  std::vector<slot> slots_; // The entries of other shards' logs are empty.
  std::vector<peer_line> peers_;
  model_requests requests_;
  std::deque<std::variant<cluster::message, event_loop::deed>> mail_;
  std::vector<event_loop::deed> completions_; // The disk's answers do not wait behind the mail.
  std::priority_queue<timer, std::vector<timer>, std::greater<>> timers_;
  std::vector<std::size_t> unsaved_;
  std::vector<std::size_t> unflushed_;
  std::size_t campaigns_ = 0;
  std::uint64_t spent_ns_ = 0;
  std::uint64_t armed_ns_ = never_ns;
  std::uint64_t turns_ = 0;
  bool busy_ = false;
  bool hung_ = false;
  bool flushing_ = false;
  bool judge_is_due_ = false;
};

} // namespace lance::sim::failover
