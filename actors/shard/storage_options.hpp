// What a storage actor is made with: its choices, and its memory.
#pragma once

#include <cstdint>
#include <limits>
#include <map>
#include <memory>

#include "actors/messages/ingest_messages.hpp"
#include "actors/messages/read_messages.hpp"
#include "actors/messages/stall_report.hpp"
#include "cluster/raft/options.hpp"
#include "cluster/replica/open_replica.hpp"
#include "runtime/buffer_pool.hpp"
#include "runtime/metrics.hpp"
#include "storage/disk/disk_pulse.hpp"
#include "storage/disk/options.hpp"
#include "storage/node/log_extents.hpp"
#include "storage/remote/segment_metadata.hpp"
#include "storage/segments/cache_memory.hpp"

namespace lance::actors::remote {
class segment_service;
}

namespace lance::actors {

class deleted_logs;
class retention_holds;

struct replication_options {
  node_id self;
  /// No other node can join while this process runs: it has no port for others.
  bool alone = false;
  cluster::raft_options raft;
  std::uint64_t quorum_timeout_ns = 30 * s_in_ns;  ///< an L2 batch waits no longer for its majority
  std::map<log_id, cluster::vote_record> promised; ///< votes.log, as the process found it
  bool votes_sound = true;                         ///< it could be read
};

struct shard_storage_options {
  std::uint16_t shard = 0;
  unsigned shards = 1; ///< The number of the node's shards.
  replication_options groups{};
  storage::options storage;
  storage::recycle_budget* recycled = nullptr;   ///< outlives the actor
  storage::cache_memory* cache_memory = nullptr; ///< outlives the actor
  storage::disk_pulse* pulse = nullptr;          ///< outlives the actor
  storage::log_extents* extents = nullptr;       ///< outlives the actor
  stall_report* stalls = nullptr;                ///< outlives the actor; null: nothing is reported
  bool direct = true;
  std::uint64_t retention_grace_ns = 60 * s_in_ns; ///< storage/segments/retention_grace
  std::uint64_t key_map_bytes = 64 * MiB;
  /// The registry outlives the actor. Without it, move_pace sees no producers.
  const runtime::metrics_registry* node_metrics = nullptr;
  std::uint64_t move_min_bytes_per_s = MiB;
  /// The board outlives the actor. Only a shard whose topics name no groups may lack it.
  retention_holds* holds = nullptr;
  deleted_logs* deleted = nullptr; ///< The board outlives the actor, and may be null.
  /// The service outlives the actor. A node without a bucket has none.
  remote::segment_service* remote = nullptr;
  std::uint64_t owner_interval_ns = 60 * s_in_ns; ///< Interval of the reads of `owner`.
  std::uint32_t chunk_bytes =
      storage::remote::default_chunk_bytes; ///< Only tests choose another size.
  /// A follower uploads a segment that is overdue by this time. Only simulators choose another one.
  std::uint64_t overdue_upload_ns = 300 * s_in_ns;
};

/// Memory of one shard's storage actor; made before the actor system and destroyed after it.
struct storage_memory {
  std::unique_ptr<runtime::buffer_pool> replies; ///< what fetches return
  std::unique_ptr<runtime::buffer_pool> reads;   ///< what comes from disk on its way there
  std::unique_ptr<runtime::buffer_pool> copies;  ///< what followers append
  std::unique_ptr<runtime::buffer_pool> runs;    ///< Without these buffers no response is streamed.
  /// Commit groups copy the bytes that are not aligned in memory into these blocks.
  std::unique_ptr<runtime::buffer_pool> blocks;
  /// The write-ahead log lies in these buffers. The pointer is null if the shard has none.
  std::unique_ptr<runtime::buffer_pool> wal;
  runtime::message_pool<outcomes> outcome_messages{messages_in_flight};
  /// No read waits for a message, because a fetch may hold one of another shard already. The
  /// connections bound their number: each one has at most three replies of a shard at a time, or
  /// those of 16 overlapping lookups.
  runtime::message_pool<read_reply> reply_messages{std::numeric_limits<std::size_t>::max()};
};

} // namespace lance::actors
