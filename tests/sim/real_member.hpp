// One log of a real_node, as the history and its checkers see it. The member stands between the
// replica and the shard, and passes each call on; it decides nothing. What the checkers see of its
// disk is kept beside it, and read back from storage whenever the log is opened.
//
// Batches, deletions and messages reach the shard as they do in the server. Single membership
// steps, transfers and reads go straight to the replica, because the shard would begin only a few
// of them within a history.
#pragma once

#include <map>
#include <optional>
#include <span>

#include "cluster/replica/replica.hpp"
#include "tests/sim/checkers/violations.hpp"
#include "tests/sim/real_node.hpp"
#include "tests/sim/sim_member.hpp"

namespace lance::sim {

/// Every batch that was ever given a place in one log, by number and term.
class batch_registry {
 public:
  batch_registry(log_id log, violations& broken) : log_(log), broken_(broken) {}

  /// `replaces`: a crash may have taken a batch of that term, which no other node had.
  void placed(batch_number number, const model_batch& what, bool replaces = false);
  void report(std::string_view promise, const std::string& what) { broken_.report(promise, what); }
  [[nodiscard]] const model_batch* find(batch_number number, term in_term) const;
  /// What a log holds there, by its header's checksum: the same on every node, for ever.
  [[nodiscard]] const model_batch* holds(batch_number number, term in_term, std::uint32_t crc);

 private:
  struct row {
    model_batch what;
    std::uint32_t crc = 0;
  };
  log_id log_;
  violations& broken_;
  std::map<std::pair<batch_number, term>, row> rows_;
};

class real_member final : public sim_member, private cluster::replica_owner {
 public:
  real_member(real_node& node, log_id log, const cluster::raft_options& chosen, hooks how,
              batch_registry& registry);

  /// The shard opens the log later, and the member is alive from then on.
  bool start(cluster::moment at) override;
  void crash(std::uint64_t kept) override;
  [[nodiscard]] bool alive() const noexcept override;
  [[nodiscard]] bool settled() const noexcept override { return alive() && replica_->settled(); }
  [[nodiscard]] const cluster::raft& core() const override { return replica_->core(); }

  void tick(cluster::moment) override { node_.process->check_timer(); }
  [[nodiscard]] bool accepting() const override {
    return appends_ && settled() && core().accepting();
  }
  result<> change(cluster::moment at, cluster::membership_step step, node_id node) override;
  result<> transfer(cluster::moment at, node_id to) override;
  result<> read(cluster::moment at, std::uint64_t token) override;
  /// Its own disk says; an operator may tell it to lead no more.
  void set_fit(cluster::moment at, bool fit) override;
  /// The shard deletes later. Returns whether it has done so since the previous call.
  bool trim(cluster::moment at, batch_number start) override;

  /// Sends `count` batches with consecutive ids. The log takes none of them after one that it has
  /// rejected. hooks::placed reports each that it takes.
  void produce(std::uint64_t first_id, std::uint64_t count, std::uint64_t bytes);
  /// Returns whether a batch is neither placed nor rejected yet.
  [[nodiscard]] bool produces() const noexcept { return !unplaced_.empty(); }
  void delete_records();

  // -- what the node sees of the shard
  [[nodiscard]] cluster::replica_owner& observe(cluster::replica_owner& owner);
  void sealed(actors::sealed::part& part, std::span<const actors::pending_ack> acks);
  void segment_ended(const actors::segment_ended& what);
  void vote_saved(const actors::vote_saved& what);
  void answered(const actors::ingest_outcome& what);
  void turn_ended();

  /// The log was truncated or rebased. Returns true if that happened before, and the write-ahead
  /// log has written less than a lap since then, but not nothing.
  [[nodiscard]] bool note_cut();
  /// The bytes of whole batches, by the segment's first batch.
  [[nodiscard]] std::map<std::uint64_t, std::vector<std::byte>> segments();

 private:
  void send(cluster::replica& who, const cluster::message& what,
            std::span<const byte_view> beside) override;
  void lead(cluster::replica& who, const storage::append_start& start, term in_term) override;
  void append_control(cluster::replica& who, const cluster::control_batch& what) override;
  void progressed(cluster::replica& who, const storage::log_progress& what) override;
  void follow(cluster::replica& who) override;
  void told(cluster::replica& who, const cluster::raft_output& out) override;
  void opened(cluster::replica& who) override;

  void persist(cluster::replica& who, const cluster::vote_record& row) override {
    owner_->persist(who, row);
  }
  std::uint64_t fetch_bytes(const cluster::fetch_request& what) const override {
    return owner_->fetch_bytes(what);
  }
  std::optional<cluster::read_permit> permit_fetch(cluster::replica& who,
                                                   const cluster::fetch_request& what) override {
    return owner_->permit_fetch(who, what);
  }
  void fetched(cluster::replica& who, const cluster::fetched_range& what) override {
    owner_->fetched(who, what);
  }
  void granted(cluster::replica& who, const storage::append_grant& grant) override {
    owner_->granted(who, grant);
  }
  bool let_go(cluster::replica& who, storage::log& log) override {
    return owner_->let_go(who, log);
  }
  void wake(cluster::replica& who) override { owner_->wake(who); }

  [[nodiscard]] actors::shard_log& hosted() const { return *node_.process->shard().find(log_); }
  /// Returns the time for a direct call of the replica, and has the shard settle the log after it.
  [[nodiscard]] cluster::moment direct_call();
  void may_die(deed done);
  void place(const storage::sealed_batch& batch, std::uint64_t id);
  void note_acknowledged(const cluster::raft& group);
  void look_at_log(cluster::replica& who);
  void judge_deleted(const storage::log& log);
  void judge_state_file();
  void judge_continuation(const storage::log& log);

  real_node& node_;
  batch_registry& registry_;
  cluster::replica_owner* owner_ = nullptr;
  cluster::replica* replica_ = nullptr; ///< Valid while alive().
  const cluster::raft* known_core_ = nullptr;
  /// A leader's place for its next batch, computed from those that ingestion has sealed.
  std::optional<storage::append_start> appends_;
  term leads_in_;
  cluster::control_batch control_;                ///< The last one that Raft has asked for.
  std::map<std::uint64_t, model_batch> unplaced_; ///< By id.
  /// The batch that each producer waits for, by id.
  std::map<std::uint64_t, std::pair<term, batch_number>> unanswered_;
  std::map<term, batch_number> acknowledged_ends_;
  bool was_trimmed_ = false;
  /// The write-ahead log had written so many bytes at the last cut.
  std::optional<std::uint64_t> cut_at_bytes_;
};

} // namespace lance::sim
