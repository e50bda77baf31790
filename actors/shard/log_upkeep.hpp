// Keeps the logs of a shard within their bounds: retention, full disks, and replicas whose disk has
// failed. What goes is decided by storage/segments/retention; upkeep_actor says when to look.
//
// Part of a storage actor, on its thread.
#pragma once

#include <cstdint>
#include <optional>
#include <set>

#include "actors/messages/event_limit.hpp"
#include "actors/messages/messages.hpp"
#include "actors/shard/due_logs.hpp"
#include "actors/shard/log_start.hpp"

namespace lance::actors {

struct shard_context;
struct shard_log;

class log_upkeep {
 public:
  explicit log_upkeep(shard_context& shard) : shard_(shard) {}

  /// The log was opened, or its configuration has changed.
  void configured(const shard_log& log);

  // -- checks, which a log needs now and then
  /// How soon the log is to be checked; nothing: not before something changes.
  [[nodiscard]] std::optional<std::uint64_t> check_interval(const shard_log& log) const;
  void check(shard_log& log, std::uint64_t now_ns);

  // -- retention
  void enforce_retention(shard_log& log);
  void enforce_retention();
  void change_retention(shard_log& log, const storage::retention_policy& wanted);
  /// Retention waits for the groups of `kept` from now on. The removal of a group gets the grace of
  /// a shortened retention.
  void change_kept_groups(shard_log& log, const std::shared_ptr<const kept_partition>& kept);
  /// What a shortened retention deletes soon.
  [[nodiscard]] std::optional<wire::pending_deletion> pending_deletion(const shard_log& log) const;
  void announce_deletion(shard_log& log);
  /// Schedules a deletion if the new settings end the tiering, and cancels it if they resume it.
  void change_tiering(shard_log& log, const std::optional<wire::remote_settings>& wanted);
  void drop_before(const actors::drop_before& wanted);
  /// Deletes the segments that have only records before this one, of a log that is led here. Where
  /// the log will begin.
  record_number delete_segments(shard_log& log, record_number before);
  /// Ingestion puts nothing more into this segment of a log that is led here.
  void segment_ended(const actors::segment_ended& what);

  // -- the disk
  void disk_changed(storage::disk_level level);
  /// Where the log begins and ends, for the next start to notice what other programs delete.
  void note_extent(const shard_log& log);
  void note_extents();

  void tick(std::uint64_t now_ns);

 private:
  [[nodiscard]] bool recover_if_fenced(shard_log& log, std::uint64_t now_ns);
  [[nodiscard]] std::size_t wait_for_groups(shard_log& log, std::size_t expired);
  void follow_last_segment(shard_log& log);
  /// Returns how many of the `expired` segments a low disk takes, although groups need them.
  [[nodiscard]] std::size_t given_up(const shard_log& log, std::size_t committed,
                                     std::size_t expired) const;
  /// Returns false when the deletion is committed, or will not happen.
  [[nodiscard]] bool continue_tiering_end(shard_log& log, std::uint64_t now_ns);
  void propose_start(shard_log& log, batch_number start, start_reason reason);
  void commit_start(shard_log& log, batch_number start);
  void end_graces(std::uint64_t now_ns);
  void forget_producers(shard_log& log, std::size_t& rows_left, std::uint64_t expiration_ns);
  void expire_producers_early(std::uint64_t now_ns);

  shard_context& shard_;
  std::uint64_t next_grace_end_ns_ = never_ns; // of the retentions that were shortened
  std::uint64_t next_extents_ns_ = 0;
  std::uint64_t next_expiration_ns_ = 0;
  std::set<log_id> ending_;   // Logs with a tiering_end.
  std::set<log_id> expiring_; // Only these logs may have a shortened expiration of producers.
  event_limit deletions_announced_;
  event_limit holds_abandoned_;
};

} // namespace lance::actors
