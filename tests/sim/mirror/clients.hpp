// This workload tests the records of one topic. Its applications and its operator act in turns of
// one tick, and check what they are told. None of their steps lets time pass.
#pragma once

#include <optional>
#include <set>
#include <vector>

#include "tests/sim/mirror/model_cluster.hpp"
#include "tests/sim/mirror/workload.hpp"

namespace lance::sim::mirror {

class clients final : public workload {
 public:
  /// Gives the source its topic, ACL, groups and backlog, and creates the link.
  clients(environment& world, model_source& source, model_cluster& home);

  void tick() override;
  /// Returns whether the topic is own, with no operation and no forwarded batch under way.
  [[nodiscard]] bool has_moved() const override;
  void check_end(cluster::mirror::source_cluster& source,
                 cluster::mirror::target_cluster& target) override;

 private:
  /// An idempotent producer has one batch under way. The producer begins at the source, and moves
  /// here.
  struct producer {
    wire::kafka::batch_head stamp;
    std::uint32_t partition = 0;
    std::int64_t moves_ms = 0;
    batch_bytes batch{};
    bool is_forwarded = false;
  };
  struct forwarded_batch {
    std::size_t producer = 0;
    std::size_t node = 0;
    std::int64_t due_ms = 0;
    batch_bytes batch;
  };
  /// A client has asked for the end of a log, when the source had `source_end`.
  struct end_question {
    log_id log;
    std::uint64_t asked_ns = 0;
    std::int64_t source_end = 0;
  };

  [[nodiscard]] batch_bytes next_batch(const wire::kafka::batch_head& stamp);
  produce_answer write_at_source(std::uint32_t partition, const batch_bytes& batch, bool all_acks);
  void produce(std::size_t index);
  void settle(producer& from, error_code answer);
  void deliver_forwarded();
  void write_without_moving();
  /// Checks that each acknowledged batch is here once, unless the history excuses a loss.
  void check_ledger();
  /// Returns whether the last fail-over is the only cause of differences between both sides.
  [[nodiscard]] bool differs_by_failover() const noexcept;
  /// Returns the ids of the batches that `lnc mirror missing` prints.
  [[nodiscard]] std::set<std::uint64_t> print_missing(std::uint32_t partition,
                                                      cluster::mirror::source_cluster& source,
                                                      cluster::mirror::target_cluster& target);
  void consume();
  void ask_for_end();
  void check_epochs();
  void check_fence();
  void create_late_topic();
  void operate();
  void order(wire::mirror_verb verb);

  environment& world_;
  model_source& source_;
  model_cluster& home_;
  std::vector<producer> producers_;
  std::vector<forwarded_batch> forwarded_;
  std::array<std::int32_t, partition_count> transaction_sequences_{};
  // A producer with acks=1 writes at the source once in this number of ticks.
  std::uint64_t stray_ticks_;
  std::int64_t transactions_end_ms_;
  bool fails_over_;   // A fail-over excuses losses, so most operators order one only for a stop.
  bool evades_watch_; // Direct writes pause while a cut-over is prepared, and so meet its fence.
  bool consumer_has_come_ = false;
  std::uint64_t last_id_ = 0;
  std::set<std::uint64_t> acknowledged_;
  std::optional<end_question> question_;
  std::array<std::int32_t, partition_count> shown_epochs_{};
  /// A cut-over was ordered when the source had lifted this number of fences. Other verbs reset it.
  std::optional<std::uint64_t> fence_since_;
  std::set<wire::mirror_verb> verbs_;
  bool has_renumbered_ = false;
  bool may_lose_ = false; // The sides may differ, as after a fail-over or a lifted fence.
};

} // namespace lance::sim::mirror
