// One life of a simulated node: the server's own shard with its data directory, write-ahead log and
// file of votes. The owner plays the shard's neighbors, and exchanges the server's messages with
// it. The class knows neither topics nor `__meta`, so it can host any log.
//
// The process has died when the machine's disk is dead. No message leaves it from then on.
#pragma once

#include <memory>
#include <optional>

#include "actors/shard/shard_ingestion.hpp"
#include "actors/shard/shard_storage.hpp"
#include "storage/node/votes.hpp"
#include "tests/sim/node/sim_hosts.hpp"

namespace lance::sim {

class shard_process {
 public:
  struct neighbors {
    caf::behavior handlers;           ///< For messages to the metadata, network and upkeep actors.
    caf::behavior tap;                ///< Sees each message to the storage half before that does.
    std::function<void()> after_turn; ///< Called after each turn of the storage half.
    replica_observer observe{};       ///< May be empty.
  };
  struct produced_batch {
    actors::incoming_batch request;
    std::vector<std::byte> payload;
  };

  /// Opens the data directory, and replays the write-ahead log. The process dies if that fails.
  explicit shard_process(machine& on);
  ~shard_process();
  shard_process(const shard_process&) = delete;
  shard_process& operator=(const shard_process&) = delete;

  /// Starts the shard of a process that has not died. The machine and the scenario complete the
  /// options.
  void start(actors::shard_storage_options options, neighbors around);
  /// Schedules the turns that are due. The owner calls this after each event.
  void poll();

  /// Reports the machine's disk level to the shard.
  void disk_changed();
  /// Returns false if the shard pushes back, and takes none of the batches.
  bool produce(std::vector<produced_batch>&& batches);
  /// Expires the timer of the storage half if the clock has jumped beyond its deadline.
  void check_timer() { storage_host_.expire(*storage_); }

  /// Returns the address of neighbors::handlers.
  [[nodiscard]] const caf::actor& owner() const noexcept { return outbox_.address(); }
  [[nodiscard]] mailbox& to_ingestion() noexcept { return ingestion_inbox_; }
  [[nodiscard]] mailbox& to_storage() noexcept { return storage_inbox_; }
  [[nodiscard]] actors::shard_context& shard() noexcept { return storage_->context(); }
  [[nodiscard]] actors::retention_holds& holds() noexcept { return holds_; }
  [[nodiscard]] const runtime::metric_set& metrics() const noexcept { return metrics_; }
  [[nodiscard]] process_timers& timers() noexcept { return timers_; }
  /// Returns null unless the log is open and serves.
  [[nodiscard]] actors::shard_log* find(log_id log);

 private:
  /// The handlers of a mailbox, and whether their next turn is scheduled.
  struct receiver {
    caf::behavior handlers{};
    bool is_scheduled = false;
  };

  [[nodiscard]] bool open_directory();
  void make_pools();
  void schedule(receiver& which, std::uint64_t most_ns, void (shard_process::*turn)());
  void run_ingestion();
  void run_storage() { run_storage_with(storage_inbox_); }
  void run_delayed() { run_storage_with(delayed_inbox_); }
  void run_storage_with(mailbox& inbox);
  void run_votes() { vote_inbox_.deliver(vote_turns_.handlers); }
  void save(const actors::save_vote& request);
  void run_upkeep();

  machine& machine_;
  process_timers timers_;
  std::unique_ptr<storage::data_dir> home_;
  std::optional<storage::log_extents> extents_;
  std::optional<storage::vote_book> votes_;
  storage::cache_memory cache_memory_{0, 1};
  actors::retention_holds holds_;
  runtime::metric_set metrics_;

  // Queued messages return to these pools, so the pools outlive the mailboxes.
  actors::ingestion_memory ingestion_memory_;
  actors::storage_memory storage_memory_;
  std::atomic<std::uint64_t> frame_bytes_{0};
  runtime::message_pool<actors::frames> frames_{16};
  mailbox ingestion_inbox_;
  mailbox storage_inbox_;
  mailbox delayed_inbox_; // See machine::delays_runs.
  mailbox vote_inbox_;
  mailbox outbox_;

  sim_host<actors::shard_host> ingestion_host_{machine_, ingestion_inbox_};
  sim_storage_host storage_host_{machine_, storage_inbox_};
  std::unique_ptr<actors::shard_ingestion> ingestion_;
  std::optional<actors::shard_storage> storage_;
  receiver ingestion_turns_;
  receiver storage_turns_;
  receiver delayed_turns_;
  receiver vote_turns_;
  neighbors neighbors_;
};

} // namespace lance::sim
