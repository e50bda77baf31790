// Schedules compaction by key for the logs of a shard.
//
// A log is checked after it has changed, and when a time of its settings has come; an idle log
// costs nothing. The check ends an old segment on the leader, and queues the log if a pass is due.
// The queue is first come, first served, and a log joins it again at the end after each pass.
//
// The class is a part of a storage actor, on its thread.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <set>
#include <utility>

#include "actors/compaction/compaction_client.hpp"
#include "actors/messages/event_limit.hpp"
#include "runtime/result.hpp"
#include "wire/compaction_status.hpp"

namespace lance::actors {

class running_pass;
struct compaction_outlook;
struct shard_context;
struct shard_log;

class log_compaction {
 public:
  explicit log_compaction(shard_context& shard);
  /// Blocks until a running step has ended.
  ~log_compaction();

  /// Any thread calls `waker` when advance() has something to do.
  void start(std::function<void()> waker);
  /// Takes the settings of a log that was opened, or whose topic has changed.
  void configure(shard_log& log);
  /// Notes a change of a log that has a shard_log::compaction.
  void settled(shard_log& log);
  /// The log has ended, and no pass runs on it.
  void forget(shard_log& log);
  void disk_changed();
  void tick(std::uint64_t now_ns);
  /// Continues the running pass, or begins the next one.
  void advance();

  /// Returns whether a pass needs the log's files to stay in place.
  [[nodiscard]] bool runs_on(const shard_log& log) const noexcept;
  /// Cancels the log's pass, if one runs.
  void cancel(const shard_log& log);

 private:
  [[nodiscard]] bool is_compactable(const shard_log& log) const noexcept;
  void check_at(shard_log& log, std::uint64_t due_ns);
  void check(shard_log& log);
  void lead(shard_log& log, const compaction_outlook& outlook);
  void begin_next_pass();
  void end_pass();
  void note_failure(shard_log& log, const error& why, std::uint64_t took_ns);
  void report_pass(const running_pass& pass);
  void report_state(shard_log& log, wire::compaction_state state, std::uint64_t dirty_bytes,
                    std::uint64_t keyless_records);
  void report_queue();

  shard_context& shard_;
  // due_logs would keep each superseded entry until its time, which may be a week away.
  std::set<std::pair<std::uint64_t, log_id>> due_;
  std::deque<log_id> queue_; // Each open log has at most one entry.
  std::unique_ptr<running_pass> pass_;
  std::unique_ptr<compaction_client> thread_; // The client ends before the pass that it runs.
  bool wants_turn_ = false;
  event_limit pass_events_;
  event_limit failure_events_;
};

} // namespace lance::actors
