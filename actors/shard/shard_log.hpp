// One open log of a shard: its files, its replica, and everything that waits for it.
//
// It stands in shard_context::logs from when it was opened until its last operation has ended.
// Owned by the storage actor, on its thread.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <variant>
#include <vector>

#include "actors/shard/acks.hpp"
#include "actors/shard/compacted_log.hpp"
#include "actors/shard/due_logs.hpp"
#include "actors/shard/in_sync_replicas.hpp"
#include "actors/shard/log_replica.hpp"
#include "actors/shard/log_start.hpp"
#include "actors/shard/log_watches.hpp"
#include "actors/shard/passed_reads.hpp"
#include "actors/shard/retention_holds.hpp"
#include "actors/shard/sent_reads.hpp"
#include "runtime/working_set.hpp"
#include "storage/segments/retention_grace.hpp"

namespace lance::actors {

/// The deletion that is due once after the end of a topic's tiering.
struct tiering_end {
  storage::retention_policy local{}; ///< The local retention before the change.
  storage::moment changed{};
  std::uint64_t due_ns = 0;
  /// End of the records to delete, once the manifest is loaded.
  std::optional<record_number> before{};
  record_number deleted{}; ///< The last exact deletion during the grace.
};

struct log_retention {
  storage::retention_grace policy;
  bool is_due = false;    ///< Retention is enforced when the log is settled next.
  bool announces = false; ///< The deletion by a shortened retention is still to be logged.
  std::shared_ptr<retention_holds::hold> hold{}; ///< With null, retention waits for no group.
  std::unique_ptr<tiering_end> ending{};
};

struct tiered_log;

struct shard_log {
  shard_log(shard_context& shard, const open_log& wanted);
  ~shard_log();

  // -- what it does: one of these
  /// Takes batches, from producers or from its leader, and is read.
  struct serving {};
  /// Its replica closes the files and opens them again, as it does for a truncation. No read
  /// begins.
  struct reloading {};
  /// It ends, to be recovered from its device with the configuration that it has then.
  struct recovering {
    bool lift_fence = false;
    caf::actor requester; ///< hears log_opened; may be null
    std::uint64_t cookie = 0;
  };
  /// It ends, and then its files are removed.
  struct deleting {
    delete_log wanted;
    bool quarantine = false; ///< the files are kept there
  };
  std::variant<serving, reloading, recovering, deleting> state;

  template <class State>
  [[nodiscard]] bool is() const noexcept {
    return std::holds_alternative<State>(state);
  }
  /// It is being closed, and goes from shard_context::logs then.
  [[nodiscard]] bool ends() const noexcept { return is<recovering>() || is<deleting>(); }
  /// A batch of it, or its end, is not what was written: other replicas may be intact.
  [[nodiscard]] bool is_damaged() const;
  /// Returns whether its leader uploads segments, or reads remote ones.
  [[nodiscard]] bool needs_bucket() const noexcept {
    return tiering != nullptr &&
           (config.policy.uploads() || (files != nullptr && files->remote() != nullptr));
  }
  /// Returns whether files are still to be deleted. The log's files must be open.
  ///
  /// The committed start can lie inside the first segment, which then stays: a new leader may have
  /// continued the segment that its predecessor had ended there.
  [[nodiscard]] bool awaits_trim() const noexcept {
    return (start.committed() > files->start_number() &&
            (files->segment_count() == 0 ||
             files->segment_at(0).end_number() <= start.committed())) ||
           (files->compacted() != nullptr && files->has_compacted_job(start.committed())) ||
           files->has_remote_job(start.committed());
  }

  /// Brings `memory` up to date.
  void list_memory() noexcept {
    memory.clear();
    memory.add_between(&id, this + 1);
    memory.add(config.group.wanted);
    acks.list_memory(memory);
    replica.list_memory(memory);
  }

  runtime::working_set memory; ///< A batch of the log has touched this memory.
  const log_id id;
  const std::string directory;
  open_log config;               ///< what it was opened with, and changed to since
  storage::log* files = nullptr; ///< the replica's; null while it opens them again
  log_replica replica;
  log_retention retention;
  log_start start;
  std::unique_ptr<compacted_log> compaction; ///< The pointer is null while compaction is off.
  std::unique_ptr<tiered_log> tiering;       ///< Only log_tiering sets the pointer.

  // -- clients that wait for it
  ack_line acks;                     ///< producers
  bool holds_acks = false;           ///< The log is listed in shard_context::ack_holders.
  std::vector<read_request> waiting; ///< reads, for more data or for replicas
  log_watches::list watchers;        ///< fetches of several partitions
  std::uint32_t reads = 0;           ///< of its files, under way
  passed_reads passed;
  sent_reads sent;

  // -- when it has something to do (shard_storage.cpp)
  bool changed = false;            ///< in this turn of the lane
  std::uint64_t due_ns = never_ns; ///< its entry in shard_context::due_times
  std::uint64_t next_check_ns = 0;
  std::uint64_t segment_end_ns = never_ns; ///< The log has this timer in segment_ends.

  // -- what others know of it
  storage::log_state reported_state = storage::log_state::open;
  in_sync_replicas in_sync;       ///< while this node leads
  bool reported_idle = false;     ///< and nothing has happened since
  std::uint64_t unwritten_ns = 0; ///< since when batches wait for the disk; 0: none do
  bool writing = false;           ///< a write is under way, as the pace of readers knows
  std::uint64_t opened_ns = 0;
  std::uint64_t fenced_ns = 0; ///< since when a write or flush has failed; 0: none has
};

} // namespace lance::actors
