// How a log is kept, what it shares with the others of its shard, and what recovery found of it.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "runtime/blocking_thread.hpp"
#include "runtime/clock.hpp"
#include "runtime/formats_in_use.hpp"
#include "storage/disk/disk_pulse.hpp"
#include "storage/disk/file.hpp"
#include "storage/disk/options.hpp"
#include "storage/format/fence_note.hpp"
#include "storage/format/log_place.hpp"
#include "storage/segments/retention.hpp"
#include "storage/segments/spare_shelf.hpp"
#include "storage/segments/tail_cache.hpp"
#include "wire/compaction_settings.hpp"
#include "wire/remote_settings.hpp"

namespace lance::storage::remote {
class chunk_cache;
}

namespace lance::storage {

class background_loads;
class log;
class log_extents;
class direct_load;
class path_checks;
class write_ahead_log;

/// Told when a log has progress to take. Called on the storage actor's thread, from within a call
/// on the log or a completion; must not call the log back, only note it.
class log_owner {
 public:
  virtual void log_changed(log& which) = 0;

 protected:
  ~log_owner() = default;
};

/// What the logs of a shard share.
struct log_environment {
  disk* door = nullptr;
  tail_cache* cache = nullptr;
  const runtime::clock* clock = nullptr;
  /// Runs the slow deeds (preparing, closing, directory syncs) off the lane; null runs them inline.
  /// Its deliver() is called by the lane.
  runtime::job_runner* helper = nullptr;
  log_owner* owner = nullptr; ///< may be null
  /// What dropped segments may keep of the disk to be segments again; null: nothing.
  recycle_budget* recycled = nullptr;
  disk_pulse* pulse = nullptr; ///< told of writes and flushes under way; may be null
  /// Writes copy unaligned bytes into these buffers, which the kernel knows; may be null.
  runtime::buffer_pool* blocks = nullptr;
  /// The files were copied while a node wrote them: a log may end before what its index vouches
  /// for.
  bool copied = false;
  /// What each log had at least when it was looked at last; null: nothing is known.
  log_extents* extents = nullptr;
  std::string quarantine; ///< directory for what recovery sets aside; made when needed
  options chosen;
  /// Which formats may be written; null: the newest (runtime::level_of).
  const runtime::formats_in_use* formats = nullptr;
  /// Small commit groups go into this write-ahead log. Without one each log writes directly.
  write_ahead_log* wal = nullptr;
  /// The logs of a shard report their commit groups here. Without it the load counts as low.
  direct_load* load = nullptr;
  /// The node's cache has the loaded chunks of remote parts. Without it they are never here.
  remote::chunk_cache* chunks = nullptr;
  /// A started log gets here what its lookups need from the disk. Without it they block.
  background_loads* loads = nullptr;
  /// Checks that written files are still at their paths. Without it the writers block for that.
  path_checks* checks = nullptr;
  /// Runs the jobs for which no commit waits: deletions, and the changes and copies of front parts.
  runtime::job_runner* upkeep = nullptr;

  [[nodiscard]] runtime::job_runner* upkeep_or_helper() const noexcept {
    return upkeep != nullptr ? upkeep : helper;
  }
};

/// How a log is kept; from its topic.
struct log_policy {
  log_id log;
  std::string directory; ///< made with the first batch
  /// Where the log begins while it is new: it continues another one. No meaning afterwards.
  byte_offset first_offset{};
  record_number first_record{};
  durability level = durability::fsync;
  bool direct = true; ///< O_DIRECT where the file system can
  /// Longest wait of a group's first batch while the device is free; 0 writes at once. Trades
  /// latency for fewer device operations at low rates.
  std::uint64_t linger_ns = 0;
  retention_policy retention;
  /// Bytes allocated at a time; 0: as the options say. Less for a log whose batches are small.
  std::uint64_t allocate_bytes = 0;
  bool space_held = false; ///< see log::hold_space()
  /// The operator's command: a log that is fenced (fence_note.hpp) is recovered from the device and
  /// accepts writes again, unless it is corrupted.
  bool lift_fence = false;
  /// Other nodes have replicas: when the device has lost batches of the log, it is `damaged`, and
  /// rebuilt from them.
  bool replicated = false;
  /// The other replicas are a majority, so the partition continues while this one is `damaged`.
  bool dispensable = false;
  /// No other node can get a replica while this process runs. Only then a log goes on with a gap in
  /// it where another program deleted a segment: what is sent to others has none.
  bool unshared = false;
  /// The log is read from end to end at each start: it ends before the first batch that the device
  /// has lost. Others keep such batches as lost ones, and go on behind them.
  bool read_whole = false;
  /// The log is compacted with these settings. Without them an existing compacted part stays.
  std::optional<wire::compaction_settings> compaction{};
  /// The log is copied to the bucket with these settings. Without them a remote part stays.
  std::optional<wire::remote_settings> remote{};

  [[nodiscard]] bool uploads() const noexcept { return remote && remote->uploads; }
};

/// Returns what the disk keeps of a log. The policy has no limits unless the log frees disk.
[[nodiscard]] inline retention_policy
local_retention(const wire::remote_settings& remote) noexcept {
  return {remote.local_age_ns, remote.local_bytes, remote.keeps_local_bytes};
}

/// Returns the position behind which the log goes on in a new segment as soon as one is ready.
[[nodiscard]] inline std::uint64_t roll_position(const log_policy& policy,
                                                 const options& chosen) noexcept {
  auto position = roll_position(policy.retention, chosen);
  if (policy.compaction)
    position = std::min(position, policy.compaction->segment_bytes);
  if (policy.uploads())
    position = std::min<std::uint64_t>({position, policy.remote->segment_bytes,
                                        roll_position(local_retention(*policy.remote), chosen)});
  return position;
}

/// What recovery found; for the log line and the metrics.
struct recovery_report {
  std::uint64_t closed_segments = 0;
  std::uint64_t batches_walked = 0; ///< verified header and payload, beyond the index's word
  std::uint64_t bytes_walked = 0;
  std::uint64_t quarantined_bytes = 0; ///< set aside from behind the last whole batch
  /// Fenced by this opening alone: what lies behind the end could not be set aside, for want of
  /// room (ENOSPC) or because the device cannot give it, and is where it was. Opening the log again
  /// may do better.
  bool waits_for_room = false;
  std::uint64_t indexes_rebuilt = 0;
  std::uint64_t closes_finished = 0; ///< segments a crash had left half closed
  std::uint64_t files_set_aside = 0; ///< whole files: segments that had no name yet
  std::optional<fence_note> fenced;  ///< why the log takes no writes
  bool damaged = false;
  batch_number damaged_at; ///< the first batch that does not verify, if damaged
  /// Records whose files another program has deleted, and the gaps of the remote part; ascending.
  std::vector<log_gap> missing;
};

} // namespace lance::storage
