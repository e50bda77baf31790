// What the parts of a storage actor share: its surroundings, its logs, and each other. A part keeps
// to itself what no other one needs.
//
// One for each storage actor, on its thread.
#pragma once

#include <atomic>
#include <map>
#include <memory>
#include <random>
#include <set>
#include <unordered_map>
#include <utility>
#include <vector>

#include "actors/messages/cluster_messages.hpp"
#include "actors/shard/acks.hpp"
#include "actors/shard/catch_up_window.hpp"
#include "actors/shard/disk_threads.hpp"
#include "actors/shard/due_logs.hpp"
#include "actors/shard/handback_pace.hpp"
#include "actors/shard/log_finder.hpp"
#include "actors/shard/move_pace.hpp"
#include "actors/shard/peer_lines.hpp"
#include "actors/shard/placement_pace.hpp"
#include "actors/shard/segment_ends.hpp"
#include "actors/shard/shard_host.hpp"
#include "actors/shard/shard_impairment.hpp"
#include "actors/shard/shard_log.hpp"
#include "actors/shard/shard_wal.hpp"
#include "actors/shard/storage_options.hpp"
#include "cluster/raft/election_queue.hpp"
#include "cluster/raft/term_queries.hpp"
#include "cluster/replica/replica.hpp"
#include "runtime/metrics.hpp"
#include "storage/node/data_dir.hpp"

namespace lance::actors {

class damage_watch;
class leader_reports;
class log_compaction;
class log_lifecycle;
class log_readers;
class log_tiering;
class log_upkeep;

struct shard_context final : private catch_up_host {
  /// All of them outlive this. `wakes` is the actor's timer.
  shard_context(storage_host& of, runtime::lane_timer& wakes, answer_sink& to_clients,
                const shard_storage_options& chosen, storage_memory& has, storage::data_dir& where,
                runtime::metric_set& counts);
  ~shard_context();
  shard_context(const shard_context&) = delete;
  shard_context& operator=(const shard_context&) = delete;

  // -- surroundings
  [[nodiscard]] std::uint64_t now_ns() const noexcept {
    read_clock();
    return clock_ns;
  }
  /// For Raft.
  [[nodiscard]] cluster::moment now() { return {now_ns(), random() >> 16U}; }
  /// A loop over many logs calls read_clock() first, and takes the time of each log from
  /// recent_ns() or recent(). These return the newest reading, so the time of a replica never goes
  /// back.
  void read_clock() const noexcept { clock_ns = clock.steady_ns(); }
  [[nodiscard]] std::uint64_t recent_ns() const noexcept { return clock_ns; }
  [[nodiscard]] cluster::moment recent() { return {clock_ns, random() >> 16U}; }
  template <class What>
  void send(const caf::actor& to, What&& what) {
    host.send(to, std::forward<What>(what));
  }
  [[nodiscard]] caf::actor self() const { return host.address(); }
  /// The actor that appends to an internal log, and reads it.
  [[nodiscard]] const caf::actor& user_of(log_id internal) const noexcept;
  /// Returns the actor that asks whether this node leads the log. Ingestion asks for mirrors.
  [[nodiscard]] const caf::actor& confirmer_of(log_id log) const noexcept {
    return log.value <= client_log_max ? routes.ingestion : user_of(log);
  }
  /// The actor has another turn, although no message comes.
  void turn_again() noexcept { has_turn.exchange(true, std::memory_order_relaxed); }

  // -- logs
  /// Null: it is not open.
  [[nodiscard]] shard_log* find(log_id log) { return finder.find(log); }
  /// Something happened to it: it is settled before this turn of the lane ends.
  void changed(shard_log& log);
  /// Returns true if a lookup has had to wait since disk.loads.misses() was `misses`. The log is
  /// then settled again after the next load.
  bool awaits_load(const shard_log& log, std::uint64_t misses) {
    if (disk.loads.misses() == misses) [[likely]]
      return false;
    loading_logs.insert(log.id);
    return true;
  }
  /// It has ended, and is gone on return.
  void forget(shard_log& log);
  /// It has something to do then, or earlier.
  void due(shard_log& log, std::uint64_t due_ns);
  /// The actor's timer expires then, or earlier.
  void wake_at(std::uint64_t due_ns);
  /// The disk is too full for the log to allocate space. `__meta` always may: it needs little, and
  /// deletions need it.
  [[nodiscard]] bool lacks_space(log_id log) const noexcept;

  storage_host& host;
  const runtime::clock& clock;
  runtime::lane_timer& timer;
  answer_sink& answers;
  const shard_storage_options options;
  storage_memory& memory;
  storage::data_dir& home;
  runtime::metric_set& metrics;
  shard_routes routes;
  replica_routes cluster_routes;
  peer_lines peers{options.shards};
  catch_up_window catch_up{*this};
  handback_pace handbacks;
  placement_pace pace{options.shards};
  cluster::election_queue elections{options.groups.raft.late_ns()};
  cluster::term_queries term_queries;
  shard_impairment impairment{*this, options.groups.raft};
  std::atomic<bool> has_turn{false};

  bool closing = false;        ///< the node stops: no log takes anything any more
  caf::actor handing_over_for; ///< the node stops: hears when no log is led here; null: it does not
  bool disk_low = false;       ///< The disk is above `disk.warn`.
  bool disk_full = false;      ///< only internal logs allocate space
  bool groups_have_room = true; ///< else only `__meta` does
  bool committed = false;       ///< A log has written batches since the actor's last tick.
  /// The node's tables are current until this time, and their deletions have reached this shard.
  std::uint64_t tables_current_until_ns = 0;

  // In the order in which they need each other.
  disk_threads disk{host};
  std::set<log_id> loading_logs;
  std::unique_ptr<log_readers> readers;
  std::unique_ptr<damage_watch> damage;
  storage::log_environment environment;
  shard_wal wal{*this};
  storage::append_arena copies_arena{*memory.copies}; ///< All followers append into it.
  std::set<std::uint32_t> buffer_holders; ///< Only these followers may have a buffer of their own.
  /// Only these logs may have producers that wait. Each busy log enters the list once a second.
  std::vector<std::uint32_t> ack_holders;
  cluster::replica_places replica_places;
  std::map<log_id, cluster::vote_record> votes; ///< as votes.log has them
  std::unordered_map<std::uint32_t, shard_log> logs;
  std::vector<shard_log*> changed_logs; ///< null where one has ended meanwhile
  due_logs due_times;
  std::unique_ptr<log_lifecycle> lifecycle;
  std::unique_ptr<log_upkeep> upkeep;
  std::unique_ptr<leader_reports> reports;
  std::unique_ptr<log_compaction> compaction;
  std::unique_ptr<move_pace> moves;
  segment_ends copied_segments{*this};
  std::unique_ptr<log_tiering> tiering; ///< The pointer is null on a node without a bucket.

 private:
  std::uint64_t backlog_queued(node_id to) override { return peers.backlog_queued(to); }
  bool in_flight(log_id log, node_id to, batch_number end) override;
  bool resume(log_id log, node_id to) override;

  log_finder<shard_log> finder{logs};
  mutable std::uint64_t clock_ns = 0;
  /// Each batch draws numbers, so the generator is Knuth's cheap one. Its low bits are not used.
  std::linear_congruential_engine<std::uint64_t, 6364136223846793005U, 1442695040888963407U, 0>
      random{host.random_seed()};
};

} // namespace lance::actors
