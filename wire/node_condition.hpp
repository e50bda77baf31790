// What a node says of itself to the others, when they connect and whenever it changes: which build
// it runs, and whether it serves. The members are in wire/protocol.md, "Between nodes".
//
// Pure functions, any thread.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "runtime/bytes.hpp"
#include "runtime/result.hpp"
#include "wire/compaction_status.hpp"
#include "wire/layout.hpp"
#include "wire/topic_settings.hpp"

namespace lance::wire {

/// The longest text in it. Shown to operators, so it is printable ASCII without spaces.
inline constexpr std::size_t condition_text_bytes_max = 64;
/// What builds call themselves that send no condition.
inline constexpr std::string_view version_before_conditions = "0.1.0";

/// Why a node is not ready, as its probes see it.
enum class unready_reason : std::uint8_t {
  starting,           ///< logs are being recovered
  catching_up,        ///< no leader is known, or replicas lack what was committed since the start
  disk_hangs,         ///< a write or flush does not return
  metadata_read_only, ///< its replica of `__meta` is fenced or damaged
  stopping,
  withdrawn, ///< by the operator: DELETE /admin/ready
};
[[nodiscard]] constexpr std::array<std::string_view, 6> words_of(unready_reason) noexcept {
  return {"starting", "catching_up", "disk_hangs", "metadata_read_only", "stopping", "withdrawn"};
}

/// Why requests on a node wait for longer than they may. An earlier cause explains later ones; the
/// last three say only what is waiting.
enum class stall_cause : std::uint8_t {
  lane,           ///< the thread of a network actor or of a shard does not run
  disk_writes,    ///< batches wait for the node's disk
  disk_reads,     ///< reads wait for the node's disk
  reply_buffers,  ///< reads wait for reply buffers
  replicas,       ///< batches wait for other replicas
  network_memory, ///< connections wait for buffers or messages
  read,
  commit,
  request,
};
[[nodiscard]] constexpr std::array<std::string_view, 9> words_of(stall_cause) noexcept {
  return {"lane",           "disk_writes", "disk_reads", "reply_buffers", "replicas",
          "network_memory", "read",        "commit",     "request"};
}

/// Why a node leaves the leadership of its logs to the other nodes.
enum class impairment : std::uint8_t {
  slow_disk, ///< Its disk needs seconds for batches that the other nodes have stored.
  bad_links, ///< Its batches do not reach the other nodes, although short messages do.
};
[[nodiscard]] constexpr std::array<std::string_view, 2> words_of(impairment) noexcept {
  return {"slow_disk", "bad_links"};
}

/// Readers of committed records wait for this transaction, which the node coordinates. A condition
/// has only one, so that it fits its frame of 1 KiB whatever the id is.
struct held_transaction {
  std::string id{};
  std::uint64_t age_secs = 0;
  bool stuck = false;      ///< The transaction is decided, and its markers cannot be written.
  std::uint32_t count = 0; ///< The node has so many of this kind, and this one is the oldest.
  static void layout(auto& self, auto& io) {
    io("id", self.id, {.bytes_max = 255});
    io("age_secs", self.age_secs);
    io("stuck", self.stuck, {.sparse = true});
    io("count", self.count);
  }
  friend bool operator==(const held_transaction&, const held_transaction&) = default;
};

/// The address that a node advertises to the clients of a named listener.
struct listener_address {
  std::string name{};
  std::string address{};
  static void layout(auto& self, auto& io) {
    io("name", self.name, {.bytes_max = condition_text_bytes_max});
    io("address", self.address, {.bytes_max = 255});
  }
  friend bool operator==(const listener_address&, const listener_address&) = default;
};
/// Nodes that read this format level accept conditions that are long enough for all listeners.
inline constexpr std::uint32_t listeners_level = 6;

struct node_condition {
  std::string version{};                   ///< e.g. "0.3.0"
  std::string commit{};                    ///< empty: not known
  std::optional<unready_reason> unready{}; ///< none: it is ready, or for a reason unknown here
  bool disk_full = false;
  std::optional<stall_cause> stall{}; ///< none: nothing stalls, or for a cause unknown here
  std::optional<held_transaction> transaction{};  ///< Only other nodes get it, clients do not.
  std::optional<blocked_compaction> compaction{}; ///< Clients get a finding instead.
  bool elections_repeat = false; ///< The node loses the same leaderships again and again.
  bool lacks_cpu = false;        ///< The threads of the node wait for a CPU during its stall.
  std::optional<impairment> impaired{}; ///< The node is handed no logs to lead.
  std::uint64_t partitions_max = 0; ///< The node has memory for so many replicas. 0 means unknown.
  std::optional<bool> reads_bucket{}; ///< None without a bucket, and before 0.6.0.
  /// Empty on a node without named listeners. Only other nodes get the list, clients do not.
  std::vector<listener_address> listeners{};
  /// See wire/topic_defaults.hpp. Only nodes that read listeners_level get the list.
  topic_settings topic_defaults{};
  /// A replica of `__meta` or `__groups` has a corrupted batch, so the node is handed no internal
  /// log. Only nodes that read listeners_level get the flag.
  bool internal_log_corrupted = false;
  static void layout(auto& self, auto& io) {
    io("version", self.version, {.bytes_max = condition_text_bytes_max});
    io("commit", self.commit, {.sparse = true, .bytes_max = condition_text_bytes_max});
    io("unready", self.unready, {.sparse = true, .open = true});
    io.marked("disk", "full", self.disk_full);
    io.marked("elections", "repeat", self.elections_repeat);
    io.marked("cpu", "short", self.lacks_cpu);
    io("stall", self.stall, {.sparse = true, .open = true});
    io("transaction", self.transaction, {.sparse = true});
    io("compaction", self.compaction, {.sparse = true});
    io("impaired", self.impaired, {.sparse = true, .open = true});
    io("partitions_max", self.partitions_max, {.sparse = true});
    io("reads_bucket", self.reads_bucket, {.sparse = true});
    io("listeners", self.listeners, {.sparse = true, .count_max = 32});
    io.dictionary("topic_defaults", self.topic_defaults, {.count_max = topic_settings_max});
    io.marked("internal_log", "corrupted", self.internal_log_corrupted);
  }
  friend bool operator==(const node_condition&, const node_condition&) = default;
};

[[nodiscard]] std::string encode(const node_condition& condition);
/// Members of newer builds are ignored. Errors: invalid_request, also for texts that are longer, or
/// not printable.
[[nodiscard]] result<node_condition> decode_node_condition(byte_view body);

} // namespace lance::wire
