// The class owns one replica, and does for it what the actors of a shard do: it appends, ends
// segments, runs the tiering_plan and the passes of compaction, moves members, and reads.
#pragma once

#include <functional>
#include <memory>

#include "cluster/metadata/topology.hpp"
#include "cluster/remote/segment_job.hpp"
#include "cluster/remote/tiering_plan.hpp"
#include "tests/sim/compaction/pass_driver.hpp"
#include "tests/sim/remote/ledger.hpp"
#include "tests/sim/sim_helper.hpp"

namespace lance::sim::remote {

class node_process;

class hosted_replica final : private cluster::replica_owner, private storage::log_owner {
 public:
  hosted_replica(node_process& in, const cluster::log_placement& row, std::string directory,
                 bool from_bucket);
  hosted_replica(const hosted_replica&) = delete;
  hosted_replica& operator=(const hosted_replica&) = delete;

  /// Returns whether anything was due.
  bool end_turn();
  /// Calls the replica, and then goes on with the results.
  void call(const std::function<void(cluster::replica&, cluster::moment)>& what);
  void set_placement(const cluster::log_placement& row);
  /// The topic is deleted.
  void abandon();
  void take(const cluster::segment_outcome& outcome);

  [[nodiscard]] bool is_open() const noexcept { return replica_ && !is_abandoned_; }
  /// Returns whether the replica leads, knows all commits, and accepts batches.
  [[nodiscard]] bool leads() const;
  /// Returns the replica if it is settled, or null.
  [[nodiscard]] cluster::replica* readable() const;
  /// Returns whether the replica has all records, and those of a tiered topic only in the bucket.
  [[nodiscard]] bool is_at_rest(const ledger& book) const;
  [[nodiscard]] batch_number decided_start() const noexcept { return decided_start_; }

  // The next functions need a leader.
  [[nodiscard]] const storage::producer_table& producers() const { return appender_->producers(); }
  /// Appends a batch, unless there is no room. The request lacks its payload and its times.
  bool append(storage::append_request request, byte_view payload, keyed_batch batch);
  void delete_records();
  void enforce_retention();

  /// Reads committed records from `position` on, and advances it. Returns the stable end if the
  /// read has reached it. replica_reads.cpp has the function.
  std::optional<storage::log_place> read(std::uint64_t& position);

 private:
  void persist(cluster::replica& who, const cluster::vote_record& row) override;
  void send(cluster::replica& who, const cluster::message& what,
            std::span<const byte_view> beside) override;
  void lead(cluster::replica& who, const storage::append_start& start, term in_term) override;
  void append_control(cluster::replica& who, const cluster::control_batch& what) override;
  void granted(cluster::replica& who, const storage::append_grant& grant) override;
  void progressed(cluster::replica& who, const storage::log_progress& what) override;
  void follow(cluster::replica& who) override;
  void told(cluster::replica& who, const cluster::raft_output& out) override;
  bool let_go(cluster::replica& who, storage::log& log) override;
  void opened(cluster::replica& who) override;
  void wake(cluster::replica&) override { woken_ = true; }
  void log_changed(storage::log&) override { woken_ = true; }

  [[nodiscard]] cluster::moment now() { return {world_.loop.now_ns(), world_.random.next()}; }
  void append_waiting_control();
  void set_timer();
  [[nodiscard]] bool awaits_trim() const;
  void keep_up();
  void end_segment();
  void end_quiet_segment();
  void change_members();
  void move_start(batch_number start);
  void report_start();
  void reset_plan();
  void run_plan();
  void check_offload(const storage::remote_row& row);
  void offer_compacted(bool is_leader);

  result<> read_batch(std::uint64_t& position, std::uint64_t end);
  result<std::shared_ptr<storage::segment>> file_of(const storage::located_batch& batch);
  void wait_for_piece(std::uint64_t& position);

  node_process& node_;
  environment& world_;
  ledger& ledger_;
  sim_disk& disk_;
  cluster::log_placement placed_;
  mortal_timers timers_;
  sim_helper helper_;
  storage::tail_cache cache_;
  storage::reader reader_;
  storage::log_environment shared_;
  storage::log_policy policy_;
  std::unique_ptr<cluster::replica> replica_;
  std::unique_ptr<storage::appender> appender_; // Only a leader has an appender.
  std::optional<cluster::control_batch> control_;
  compaction::pass_driver passes_;
  cluster::tiering_plan plan_;
  std::uint64_t plan_due_ns_ = 0;
  std::uint64_t history_ = 0;
  std::uint64_t timer_ns_ = ~std::uint64_t{0};
  batch_number wanted_start_;
  batch_number decided_start_;
  std::optional<std::tuple<term, batch_number, batch_number, std::uint64_t>> offered_;
  bool woken_ = true;
  bool is_abandoned_ = false;
};

} // namespace lance::sim::remote
