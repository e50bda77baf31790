// This part of a storage actor carries out what the tiering_plan of each copied log decides: it
// gives jobs to the node's segment_service, and offloads the segments that they have confirmed. It
// also reports the starts by which the sweep deletes, and the shard's figures.
//
// A log takes a turn only when its plan may have something to do, so an idle log costs nothing. A
// node without a bucket lacks the part. The part runs on the storage actor's thread.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "actors/remote/segment_service.hpp"
#include "actors/shard/bucket_failover.hpp"
#include "actors/shard/due_logs.hpp"
#include "cluster/remote/tiering_plan.hpp"
#include "wire/remote_status.hpp"

namespace lance::actors {

struct shard_context;
struct shard_log;

/// The compacted part of a log is offered for its upload whenever one of these values changes.
struct offered_part {
  term in_term{};
  batch_number start{};
  batch_number border{};
  std::uint64_t passes = 0;
  bool is_compacted = false;
  friend bool operator==(const offered_part&, const offered_part&) = default;
};

/// A log has this state once it is copied, or has a remote part.
struct tiered_log {
  cluster::remote::tiering_plan plan;
  std::uint64_t due_ns = never_ns;
  /// Time since which a low disk has had closed segments of the log.
  std::uint64_t pressed_since_ns = never_ns;
  record_number first_record{}; ///< `__meta` was last told this first record.
  std::optional<offered_part> offered{};
  std::uint64_t missing_records = 0;
  record_number uploaded_end{}; ///< Uploaded end at the last turn; 0 on a follower.
};

class log_tiering {
 public:
  log_tiering(shard_context& shard, remote::segment_service& service);
  log_tiering(const log_tiering&) = delete;
  ~log_tiering();

  /// Another thread calls `wake` when advance() has work.
  void start(std::function<void()> wake);
  /// Takes the service's event, and gives the logs that are due their turns.
  void advance();
  void tick(std::uint64_t now_ns);

  /// The owner calls the function after each change of any log.
  void settled(shard_log& log);
  /// The log gets a turn soon, because its segments or its settings may have changed.
  void look_at(shard_log& log);
  /// The log was opened again, so the plan begins without its memory.
  void reopened(shard_log& log);
  void forget(shard_log& log);

  /// Returns whether offloads free a low disk of this log, so that no deletion has to.
  [[nodiscard]] bool offloads(const shard_log& log) const;

  /// Sends the start of a log without other replicas to `__meta`. It returns as drop_before.
  void report_start(const shard_log& log);
  /// Another node leads `__meta`, and may have missed reports.
  void report_all() noexcept { next_full_report_ns_ = 0; }

  [[nodiscard]] remote::segment_service& service() const noexcept { return service_; }
  [[nodiscard]] bucket_failover& failover() noexcept { return failover_; }

 private:
  struct unreadable_chunk {
    cluster::remote::chunk_event event{};
    std::uint64_t since_ns = 0;
  };

  [[nodiscard]] cluster::remote::tiering_options options() const noexcept;
  [[nodiscard]] cluster::remote::tiering_state facts_of(const shard_log& log) const;
  void check_at(shard_log& log, std::uint64_t due_ns);
  void run(shard_log& log);
  void offer_compacted(shard_log& log, bool leads);
  void take(const cluster::remote::segment_outcome& outcome);
  void take(const cluster::remote::chunk_event& event);
  void fail_over(std::uint64_t now_ns);
  void send_starts(std::uint64_t now_ns);
  void publish_figures();

  shard_context& shard_;
  remote::segment_service& service_;
  bucket_failover failover_;
  std::uint64_t last_offload_ns_ = 0;
  std::uint64_t next_failover_ns_ = 0;
  std::uint64_t history_ = 0;
  std::set<std::pair<std::uint64_t, log_id>> due_;
  std::set<log_id> unreported_;  // The logs are in the next report of starts.
  std::set<log_id> uncommitted_; // The lone starts of these logs have not returned yet.
  std::uint64_t next_repeat_ns_ = 0;
  std::uint64_t next_full_report_ns_ = 0;
  std::vector<unreadable_chunk> unreadable_;
  bool figures_changed_ = false;
  std::uint64_t next_figures_ns_ = 0;
  std::uint32_t commit_ticks_ = 0; // Each bit says whether a log was written in a recent tick.
  std::uint64_t backlog_segments_ = 0;
  cluster::remote::upload_demand demand_;
};

/// Returns nothing unless the log is copied, or has a remote part. The log's files must be open.
[[nodiscard]] std::optional<wire::remote_status> remote_status_of(const shard_log& log);
/// Returns the answer to lookup_kind::uploaded_end.
[[nodiscard]] storage::log_place tiered_end_of(const shard_log& log);

} // namespace lance::actors
