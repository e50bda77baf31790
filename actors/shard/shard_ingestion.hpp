// Gives every batch of its shard's logs a place: stamps, appends in memory, seals, and hands what a
// turn brought to the storage actor in one message. One per shard, on the ingest lane.
#pragma once

#include <algorithm>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <unordered_map>
#include <vector>

#include "actors/messages/cluster_messages.hpp"
#include "actors/messages/control_request.hpp"
#include "actors/messages/event_limit.hpp"
#include "actors/messages/messages.hpp"
#include "actors/messages/mirror_messages.hpp"
#include "actors/messages/node_call_messages.hpp"
#include "actors/messages/state_messages.hpp"
#include "actors/shard/joining_batches.hpp"
#include "actors/shard/log_finder.hpp"
#include "actors/shard/mirror_requests.hpp"
#include "actors/shard/outcome_post.hpp"
#include "actors/shard/shard_host.hpp"
#include "actors/shard/transaction_checks.hpp"
#include "cluster/mirror/mirror_rules.hpp"
#include "runtime/metrics.hpp"
#include "storage/disk/ring.hpp"
#include "storage/format/times.hpp"
#include "storage/log/appender.hpp"

namespace lance::actors {

[[nodiscard]] constexpr bool is_marker(transaction_part part) noexcept {
  return part == transaction_part::abort || part == transaction_part::commit;
}

struct ingestion_options {
  std::uint16_t shard = 0;
  node_id node;
  storage::options storage;
  const runtime::formats_in_use* formats = nullptr; ///< outlives the actor
};

/// Memory of one shard's ingestion; made before the actor system and destroyed after it.
struct ingestion_memory {
  std::unique_ptr<runtime::buffer_pool> chunks; ///< append buffers; the tail cache keeps some
  runtime::message_pool<sealed> sealed_messages{messages_in_flight};
  runtime::message_pool<outcomes> outcome_messages{messages_in_flight};
};

class shard_ingestion final : public runtime::lane_timer {
 public:
  static constexpr const char* name = "ingestion";

  shard_ingestion(shard_host& host, const ingestion_options& options, ingestion_memory& memory,
                  runtime::metric_set& metrics);
  ~shard_ingestion();

  /// Returns the handlers of its messages. The host calls this first, on the shard's thread.
  [[nodiscard]] caf::behavior start();
  /// Does what is due, after the host has delivered messages or none. Returns false if nothing was.
  bool poll(bool had_messages) {
    const bool fed = fed_.load(std::memory_order_relaxed) && fed_.exchange(false);
    if (had_messages || fed)
      run_turn(fed);
    return had_messages || fed;
  }
  /// Returns whether poll() has work without a message.
  [[nodiscard]] bool ready() const { return fed_.load(std::memory_order_acquire); }
  /// Actors that have each other's addresses would never be destroyed.
  void drop_addresses();

 private:
  struct log_slot {
    log_slot(const storage::append_start& start, const storage::options& chosen,
             runtime::buffer_pool& pool, storage::stamp_identity identity,
             storage::append_arena& shared)
        : appender(start, chosen, pool, identity, &shared) {}
    /// Brings `memory` up to date.
    void list_memory() noexcept {
      memory.clear();
      memory.add_between(&appender, this + 1);
      acks.list_front(memory);
      appender.list_memory(memory);
    }
    runtime::working_set memory; ///< A batch of the log has touched this memory.
    storage::appender appender;
    storage::ring<pending_ack> acks; ///< of batches not handed on yet, in order
    bool touched = false;
    bool holds_buffer = false;                ///< The slot is listed in buffer_holders_.
    std::optional<storage::segment_id> ended; ///< the storage actor hears it behind the last run
    std::uint64_t received_ns = 0;
    term led_in;
    bool alone = false;               ///< no other node could lead it
    bool held = false;                ///< another node is about to lead it
    bool held_owed = false;           ///< and the storage actor hears so behind the last run
    bool refuses_clients = false;     ///< The log is a mirror that stores no client's change now.
    bool checks_transactions = false; ///< checks_ watches the log's open transactions.
  };

  void run_turn(bool fed);
  bool append_waiting();
  bool append_controls();
  bool append_entries();
  /// Appends or refuses batches of one log, whose pieces are among these. Returns how many are done
  /// with; less than all: appends are blocked now.
  std::size_t append(std::span<const incoming_batch> run, std::span<const byte_view> pieces,
                     std::uint64_t received_ns, const storage::moment& now);
  void refuse_absent(std::span<const incoming_batch> run);
  /// True when the batch is done with.
  bool append(log_slot& slot, const incoming_batch& batch, std::span<const byte_view> payload,
              const storage::moment& now);
  /// Returns true if a batch of an idempotent producer is a duplicate or was refused. A fresh batch
  /// may skip `jump` sequences after a fail-over.
  bool judge(log_slot& slot, const incoming_batch& batch, const storage::moment& now,
             std::uint64_t& jump);
  /// Acknowledges or refuses a batch that is not fresh.
  void answer_judged(log_slot& slot, const incoming_batch& batch,
                     const storage::producer_judgement& judged);
  void refuse_for_full_disk(const log_slot& slot, const incoming_batch& batch);
  void touch(log_slot& slot);
  void note_appended(log_slot& slot);
  /// Returns why this shard takes nothing for a log that has no slot.
  [[nodiscard]] errc why_absent(log_id log);
  void forget(std::uint32_t log, errc why);
  void seal();
  /// Adds the log's runs to `message`, which may be empty. Returns false if no message is free.
  bool seal(log_slot& slot, runtime::message_ref<sealed>& message);
  /// Leaves `message` with room for a run. Returns false if no message is free.
  bool have_room(runtime::message_ref<sealed>& message);
  /// Sends `message` unless it is empty.
  void hand_on(runtime::message_ref<sealed>& message);
  void refuse(const reply_address& to, log_id log, errc why);
  /// Stops filling all buffers, so that each returns to the pool with its last batch.
  void make_room();
  static void feed(void* self);

  // -- transactions (ingestion_transactions.cpp)
  enum class admission : std::uint8_t { done, blocked, needs_join };
  /// Takes a marker or a transactional batch. Returns false if appends are blocked now.
  bool take_transactional(log_slot& slot, const incoming_batch& batch,
                          std::span<const byte_view> payload, const storage::moment& now);
  /// `joined` is the number that the coordinator has answered for this batch.
  admission append_in_transaction(log_slot& slot, incoming_batch batch,
                                  std::span<const byte_view> payload,
                                  std::optional<std::uint32_t> joined, const storage::moment& now);
  bool append_marker(log_slot& slot, incoming_batch batch, std::span<const byte_view> payload,
                     const storage::moment& now);
  void append_joined();
  void watch_inherited(const log_slot& slot);
  [[nodiscard]] std::uint64_t calls_due_ns() const noexcept {
    return std::min(joining_.due_ns(), checks_.due_ns());
  }
  void call_coordinators();
  void take_answers(const node_answers& answers);
  void describe_producers(const control_request& request);
  void expired(std::uint64_t) override { feed(this); }

  // -- mirrors (ingestion_mirrors.cpp)
  void see_mirrors(mirrors_seen what);
  void follow_mirror_row(log_slot& slot);
  [[nodiscard]] bool is_open_for_mirror(const log_slot& slot) const;
  void forget_mirrored(const log_slot& slot, errc why);
  /// Corrects the verdict if the batch repeats a copied one. Returns the sequences that it may
  /// skip.
  [[nodiscard]] std::uint64_t judge_mirrored_gap(const log_slot& slot, const incoming_batch& batch,
                                                 storage::producer_judgement& judged) const;
  void report_jump(const incoming_batch& batch, std::uint64_t sequences);
  void take_mirror_request(const control_request& request);
  result<> carry_out(log_slot& slot, const wire::mirror_log_request& asked, std::uint64_t cookie);
  result<> trim_mirrored(log_slot& slot, const wire::mirror_log_request& asked,
                         std::uint64_t cookie);
  void take_commit(const appended& what);
  [[nodiscard]] bool may_answer(const mirror_requests::request& what) const;
  void answer_mirror_requests();
  void answer_mirror_request(const mirror_requests::answer& what);

  struct mirror_state {
    /// This state of a log outlives its terms, and ends with the log.
    struct of_log {
      cluster::mirror::append_permit permit{};
      std::uint64_t trim_cookie = 0; ///< The deletion of this request may be uncommitted.
    };
    mirrors_seen seen{};
    std::map<log_id, of_log> logs{};
    mirror_requests requests{};
    std::uint64_t last_cookie = 0;
    event_limit jump_lines;
  };

  shard_host& host_;
  const ingestion_options options_;
  ingestion_memory& memory_;
  runtime::metric_set& metrics_;
  shard_routes routes_;
  storage::append_arena arena_;
  std::unordered_map<std::uint32_t, log_slot> logs_;
  log_finder<log_slot> finder_{logs_};
  struct absence {
    errc why{};
    bool asked_for = false; ///< the storage actor knows that a client waits
  };
  std::unordered_map<std::uint32_t, absence> absent_; // logs that are not open
  storage::ring<runtime::message_ref<frames>>
      waiting_;                         // bounded by the network actors' message pools
  std::deque<append_entry> entries_;    // of our own actors, few
  std::deque<append_control> controls_; // of Raft groups: one for each at most
  std::vector<log_slot*> touched_;
  std::vector<log_slot*> buffer_holders_; // Only these logs may have a buffer of their own.
  outcome_post refusals_;
  joining_batches joining_;
  transaction_checks checks_;
  mirror_state mirrors_;
  event_limit missing_markers_;
  event_limit full_lines_; // of producers for which there is no room
  bool stopped_ = false;   // the disk is too full for clients' batches
  bool blocked_ = false;   // appends wait for buffers, messages or a grant
  std::atomic<bool> fed_{false};
};

} // namespace lance::actors
