// What this shard tells metadata of the logs that it leads, as only their leader knows it, and of
// damaged replicas: each second those that changed, and a part of the idle ones (report_rounds).
//
// Part of a storage actor, on its thread.
#pragma once

#include <map>
#include <vector>

#include "actors/messages/cluster_messages.hpp"
#include "actors/messages/state_messages.hpp"
#include "actors/shard/report_rounds.hpp"

namespace lance::actors {

struct shard_context;
struct shard_log;

class leader_reports {
 public:
  explicit leader_reports(shard_context& shard) : shard_(shard) {}

  void opened(const shard_log& log);
  void forget(const shard_log& log);
  /// The log was settled: a leader that no report has named is reported soon.
  void settled(shard_log& log);
  /// A node has connected or has gone. Its replicas are out of sync until they have answered.
  void peer_changed(node_id peer, bool connected);
  void tick(std::uint64_t now_ns);
  [[nodiscard]] std::uint64_t due_ns() const noexcept { return rounds_.new_due_ns(); }
  /// Another node leads `__meta`, and has no reports yet.
  void report_all() noexcept { rounds_.name_all(); }

 private:
  struct lag {
    std::uint64_t bytes = 0;
    std::uint64_t time_ns = 0;
  };
  void set_idle(shard_log& log, bool idle);
  void report_new();
  void report_round();
  void send(leader_report found, leaders_reported states);
  /// Adds the log to `changed` if it has other replicas in sync than were reported.
  void check_in_sync(shard_log& log, std::vector<wire::led_log>& changed);
  [[nodiscard]] wire::log_report describe(shard_log& log) const;
  void add_lag(shard_log& log, lag& most) const;

  shard_context& shard_;
  report_rounds rounds_;
  std::map<node_id, std::uint64_t> linked_ns_; ///< when each connected node connected
};

} // namespace lance::actors
