// One replica: the product's Raft core, and a log of which only the terms and ends exist. It
// carries out each output in the order of cluster/replica, and takes no input while it waits for
// its vote to be saved or for its log to be reopened.
#pragma once

#include <deque>
#include <optional>
#include <vector>

#include "tests/sim/failover/environment.hpp"

namespace lance::sim::failover {

inline constexpr std::uint64_t batch_bytes = 300;

/// This part of a replica outlives its process.
struct stored_replica {
  term current;
  std::optional<node_id> vote;
  std::vector<cluster::term_run> runs;
  batch_number end{1};
};

class model_replica;

class replica_host {
 public:
  virtual void spend(std::uint64_t work_ns) = 0;
  virtual void send(const cluster::message& what) = 0;
  /// The host answers each of these three with the replica's function of the same subject.
  virtual void save_vote(std::size_t log) = 0;
  virtual void reopen(std::size_t log) = 0;
  virtual void flush(std::size_t log) = 0;
  /// The core is about to get this message.
  virtual void takes(const model_replica& who, const cluster::message& what) = 0;
  /// The leader's core has just been told of a batch.
  virtual void appended(const model_replica& who) = 0;
  /// The core has just made this output.
  virtual void decided(const model_replica& who, const cluster::raft_output& out) = 0;

 protected:
  ~replica_host() = default;
};

class model_replica {
 public:
  model_replica(environment& shared, replica_host& host, const cluster::raft_options& chosen,
                const cluster::raft_start& found, stored_replica& stored);

  void tick();
  void receive(cluster::message what);
  void link_changed(node_id peer, bool connected);
  void permit_campaign();
  void postpone_campaign() { core_.postpone_campaign(world_.now()); }
  void set_losses(const cluster::group_losses& losses) { core_.set_losses(losses); }
  void term_confirmed(node_id node, term in_term, std::uint64_t asked_ns) {
    core_.term_confirmed(node, in_term, asked_ns);
  }
  void set_fit(bool fit);
  /// The next four functions return false if the replica does not lead, or is busy.
  bool append();
  bool read(std::uint64_t token);
  bool resign();
  bool transfer(node_id to);

  void vote_saved();
  void reopened();
  /// Returns what a flush that begins now makes durable.
  [[nodiscard]] cluster::durable_news begin_flush() noexcept;
  void flushed(const cluster::durable_news& what);
  /// The process ends, and loses the batches that are not durable.
  void crash();

  [[nodiscard]] const cluster::raft& core() const noexcept { return core_; }
  [[nodiscard]] std::size_t log() const noexcept { return log_; }
  [[nodiscard]] bool settled() const noexcept { return step_ == step::none; }

 private:
  enum class step : std::uint8_t { none, saves_vote, reopens };

  template <class Input>
  bool ask(Input input);
  void go_on();
  bool take_input();
  void begin_output();
  void reopen_or_finish();
  void finish_output();
  void append_here(const std::optional<cluster::control_batch>& control);
  void wrote();

  environment& world_;
  replica_host& host_;
  stored_replica& stored_;
  const std::size_t log_;
  cluster::raft core_;
  cluster::raft_output out_;
  step step_ = step::none;
  std::deque<cluster::message> waiting_;
  std::vector<cluster::fetch_request> fetches_;
  std::optional<cluster::control_batch> control_;
  std::optional<cluster::durable_news> durable_;
  std::optional<bool> fit_;       // The core has not been told this yet.
  cluster::durable_news written_; // The disk has been given the log up to here.
  bool awaits_flush_ = false;
  bool has_appender_ = false; // A leader's log must be reopened before it follows.
};

} // namespace lance::sim::failover
