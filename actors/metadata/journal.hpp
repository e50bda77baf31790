// The node's own log, `__meta`: what happened to topics and consumers, as entries of
// cluster/entries/entry.hpp, one per batch. Read back at start, before any actor runs.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <vector>

#include "actors/messages/internal_logs.hpp"
#include "cluster/metadata/consumer_offsets.hpp"
#include "cluster/metadata/metadata.hpp"
#include "cluster/metadata/tees.hpp"
#include "cluster/metadata/topology.hpp"
#include "cluster/mirror/mirrors.hpp"
#include "cluster/remote/bucket_table.hpp"
#include "cluster/security/security.hpp"
#include "runtime/clock.hpp"
#include "runtime/result.hpp"
#include "storage/disk/options.hpp"
#include "storage/node/data_dir.hpp"

namespace lance::storage {
class log_extents;
}

namespace lance::actors {

/// It allocates in smaller steps than other logs, because its entries are at most 1 MiB and it has
/// to go on where the disk is all but full.
inline constexpr std::uint64_t journal_allocate_bytes = 4 * MiB;

/// What the journal tells.
struct journal_contents {
  cluster::metadata topics;
  cluster::consumer_offsets offsets;
  cluster::topology places{};
  cluster::security rights{}; ///< beside those in the node's own files
  cluster::tees tees{};
  cluster::mirror::mirrors mirrors{};
  cluster::remote::bucket_table bucket{};
  /// No entry is missing before those that were applied. After a compaction some are, until a
  /// snapshot was applied as a whole. On a running node the internal_log keeps track of this.
  bool whole = true;
  bool summing = false; ///< its beginning was
  std::uint64_t entries = 0;
  std::uint64_t refused = 0; ///< entries that no longer fit: repeated by an interrupted snapshot

  /// Of a node that was never used: it can join a cluster.
  [[nodiscard]] bool empty() const;
};

/// What an entry did to the tables.
struct applied_entry {
  errc refusal{}; ///< all tables refuse it alike, and are as they were
  std::optional<cluster::metadata_change> topic{};
  std::vector<log_id> logs{};            ///< whose places or start have changed, or that are gone
  bool nodes = false;                    ///< the table of nodes has changed
  bool formats = false;                  ///< newer ones may be written
  std::optional<node_id> removed_node{}; ///< it has left that table
  bool rights = false;                   ///< tokens or rules have
  bool tees = false;                     ///< that of tees
  bool mirrors = false;                  ///< The table of mirrors has changed.
};

/// One entry onto the tables. Errors: bad_format, unsupported: the journal is from a newer build.
result<applied_entry> apply_entry(journal_contents& to, byte_view entry);
/// A snapshot: entries that make tables equal to these, whether they have applied nothing, all, or
/// any latter part of the journal before.
[[nodiscard]] std::vector<std::vector<std::byte>> snapshot_of(const journal_contents& tables);
/// Returns the same entries without the two that begin and end a snapshot.
[[nodiscard]] std::vector<std::vector<std::byte>> table_entries_of(const journal_contents& tables);

struct read_tables {
  journal_contents contents;
  byte_offset end; ///< all entries below
};
/// Recovers the log and reads it from its start onto `empty`. Blocks; main thread; nothing else has
/// the log open. Only of a node that no other has a replica of: else not all may be committed.
result<read_tables> read_journal(storage::disk& door, storage::data_dir& home,
                                 const runtime::clock& time, const storage::options& chosen,
                                 journal_contents empty, std::string& explanation);

/// Writes entries behind all that the journal has. Durable on return; after an error or a crash the
/// first of them may be there. As read_journal(). `log` may also be one of `__groups`.
result<> append_to_journal(storage::disk& door, storage::data_dir& home, const runtime::clock& time,
                           std::span<const std::vector<std::byte>> entries,
                           std::string& explanation, log_id log = meta_log);

/// Gives each partition of each topic a place on this node where it has none, and returns the
/// entries that say so. A directory of format level 1 that ran alone lacks those of first
/// partitions.
[[nodiscard]] std::vector<cluster::topology_entry> place_on(node_id self, journal_contents& tables);

/// Moves logs that have no place on this node into the quarantine, and says so. `extents` forgets
/// them, with or without a directory, so that a replica that returns begins as a new one. Blocks;
/// before any of them is opened. Errors: io_failed.
result<> set_aside_unknown(storage::data_dir& home, storage::log_extents& extents,
                           const journal_contents& tables, node_id self);

} // namespace lance::actors
