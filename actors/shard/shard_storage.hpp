// Owns the logs of its shard: writes, replicates and reads them. The class is plain: its host gives
// it clock, disk, threads and seeds. In the server it runs on the shard's I/O lane.
//
// It takes messages, has the logs settled that changed, and knows when each has something to do.
// The work is done by its parts, which share shard_context:
//
//   log_lifecycle   opens, recovers, deletes and closes logs
//   shard_log       one open log; its log_replica carries out what the Raft group decides
//   shard_wal       the write-ahead log, in which small commit groups of all logs share a flush
//   log_upkeep      retention, full and failed disks
//   log_compaction  schedules compaction by key, and drives its passes
//   log_tiering     uploads and offloads the segments of copied logs
//   log_readers     fetches
//   damage_watch    scrub
//   leader_reports  what metadata hears of the logs that are led here
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>

#include "actors/shard/outcome_post.hpp"
#include "actors/shard/shard_context.hpp"
#include "storage/segments/direct_load.hpp"
#include "storage/segments/image_cache.hpp"
#include "storage/segments/tail_cache.hpp"

namespace lance::actors {

class shard_storage final : public runtime::lane_timer,
                            private storage::log_owner,
                            private answer_sink {
 public:
  static constexpr const char* name = "storage";

  /// All references but `options` outlive the object.
  shard_storage(storage_host& host, const shard_storage_options& options, storage_memory& memory,
                storage::data_dir& home, runtime::metric_set& metrics);
  ~shard_storage();

  /// Returns the handlers of its messages. The host calls this first, on the shard's thread.
  [[nodiscard]] caf::behavior start();
  /// Does what is due, after the host has delivered messages or none. Returns false if nothing was.
  bool poll(bool had_messages);
  /// Returns whether poll() has work without a message.
  [[nodiscard]] bool ready() const;
  /// Actors that have each other's addresses would never be destroyed.
  void drop_addresses();

  /// The checkers of the simulators read the logs through this.
  [[nodiscard]] shard_context& context() noexcept { return shard_; }

 private:
  // -- storage::log_owner, answer_sink, lane_timer
  void log_changed(storage::log& which) override;
  void answer(const pending_ack& to, log_id log, bool durable, errc refusal) override;
  void expired(std::uint64_t now_ns) override;

  [[nodiscard]] bool has_work() const noexcept;
  void loads_ended();
  void describe(const describe_log& wanted);
  void submit(sealed& message);
  void submit(storage::sealed_run& run, term in_term, std::span<pending_ack> acks,
              std::uint64_t sealed_ns);
  void receive(peer_messages& heard);
  void peer_linked(const peer_link& link);
  void vote_is_saved(const vote_saved& what);
  void resume_handbacks();
  void hand_over_all();

  // -- when a log has something to do
  /// Returns true if waiting fetches were told of new records.
  bool send_news();
  void settle_changed();
  void settle(shard_log& log);
  void tick(shard_log& log, std::uint64_t now_ns);
  [[nodiscard]] std::uint64_t next_due_ns(const shard_log& log, std::uint64_t now_ns) const;
  [[nodiscard]] std::uint64_t step_ns() const noexcept;
  void tick_shard(std::uint64_t now_ns);
  /// Returns true once after the logs have not been written, or not been read, for a while.
  [[nodiscard]] bool becomes_idle(std::uint64_t now_ns);
  void make_room();
  void report_stalls(std::uint64_t now_ns);
  void arm_timer(std::uint64_t now_ns);

  static void wake(void* self);

  std::shared_ptr<storage::disk> disk_;
  storage::image_cache images_;
  storage::direct_load load_;
  storage::tail_cache cache_;
  shard_context shard_;
  outcome_post answers_;
  std::vector<describe_log> waiting_descriptions_; // They need rows of a manifest.
  std::optional<std::uint64_t> news_held_in_; // News wait for the end of this turn of the lane.
  std::uint64_t next_tick_ns_ = 0;
  std::uint64_t next_stall_report_ns_ = 0;
  std::optional<std::uint64_t> committed_ns_; // A log last wrote then; none: the shard is idle.
};

} // namespace lance::actors
