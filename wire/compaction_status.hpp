// DescribeTopic and the health of a node report the state of compaction in one replica of a
// partition. The members are in wire/protocol.md.
#pragma once

#include <cstdint>
#include <optional>

#include "runtime/types.hpp"
#include "wire/layout.hpp"

namespace lance::wire {

/// The state says what the next pass waits for. The states from `disk_space` on need an operator.
enum class compaction_state : std::uint8_t {
  off,             ///< Compaction was switched off, and the compacted part stays.
  clean,           ///< No record is dirty.
  running,         ///< A pass is under way.
  queued,          ///< A pass is due, and the node compacts another partition.
  grace,           ///< The grace after a start or a change of the settings has not ended.
  open_segment,    ///< The dirty records are in the segment that is being written.
  min_lag,         ///< The dirty records are younger than min.compaction.lag.ms.
  dirty_ratio,     ///< The dirty records are fewer than min.cleanable.dirty.ratio asks for.
  transaction,     ///< An open transaction precedes the dirty records.
  replica,         ///< A replica lacks the dirty records, or copies the compacted part.
  disk_space,      ///< The disk has no space for an output file.
  corrupted,       ///< The last pass found a corrupted batch.
  failed,          ///< The last pass failed for another cause, which the server's log has.
  remote_segments, ///< The oldest records are only in the bucket.
};
[[nodiscard]] constexpr std::array<std::string_view, 14> words_of(compaction_state) noexcept {
  return {"off",          "clean",     "running",     "queued",         "grace",
          "open_segment", "min_lag",   "dirty_ratio", "transaction",    "replica",
          "disk_space",   "corrupted", "failed",      "remote_segments"};
}
[[nodiscard]] constexpr bool is_blocked(compaction_state state) noexcept {
  return state >= compaction_state::disk_space && state <= compaction_state::failed;
}

struct compaction_pass {
  std::uint64_t ended_at = 0; ///< The time is in seconds since the Unix epoch.
  // The following members are 0 if the node has restarted since the pass.
  std::uint64_t duration_ms = 0;
  std::uint64_t bytes_before = 0;
  std::uint64_t bytes_after = 0;
  std::uint64_t removed_records = 0;
  static void layout(auto& self, auto& io) {
    io("ended_at", self.ended_at);
    io("duration_ms", self.duration_ms);
    io("bytes_before", self.bytes_before);
    io("bytes_after", self.bytes_after);
    io("removed_records", self.removed_records);
  }
  friend bool operator==(const compaction_pass&, const compaction_pass&) = default;
};

struct compaction_status {
  std::optional<compaction_state> state{}; ///< A state of a newer server is read as none.
  std::uint64_t due_in_secs = 0;           ///< The wait ends then. 0 means that no time is known.
  record_number clean_end{};               ///< Each key has at most one record below this number.
  record_number horizon{};                 ///< Tombstones below this number may be removed.
  std::uint64_t compacted_bytes = 0;
  std::uint64_t dirty_bytes = 0;     ///< The log has so many bytes behind the clean end.
  std::uint64_t keyless_records = 0; ///< The compacted part keeps these records for ever.
  std::uint64_t passes = 0;
  std::optional<compaction_pass> last_pass{};
  /// The replica on this node does not answer, so tombstones stay. Only the leader knows the node.
  std::optional<node_id> absent_replica{};
  static void layout(auto& self, auto& io) {
    io("state", self.state, {.open = true});
    io("due_in_secs", self.due_in_secs, {.sparse = true});
    io("clean_end", self.clean_end);
    io("horizon", self.horizon);
    io("compacted_bytes", self.compacted_bytes);
    io("dirty_bytes", self.dirty_bytes);
    io("keyless_records", self.keyless_records, {.sparse = true});
    io("passes", self.passes);
    io("last_pass", self.last_pass, {.sparse = true});
    io("absent_replica", self.absent_replica, {.sparse = true});
  }
  friend bool operator==(const compaction_status&, const compaction_status&) = default;
};

/// A node reports one of its replicas whose compaction is blocked, so that its condition fits a
/// frame.
struct blocked_compaction {
  log_id log{};
  std::optional<compaction_state> state{};
  std::uint32_t count = 0; ///< The node has so many blocked replicas.
  static void layout(auto& self, auto& io) {
    io("log", self.log);
    io("state", self.state, {.open = true});
    io("count", self.count);
  }
  friend bool operator==(const blocked_compaction&, const blocked_compaction&) = default;
};

} // namespace lance::wire
