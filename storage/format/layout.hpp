// Names of directories and segments, to and from text. Numbers are 20 decimal digits with leading
// zeros, so that names sort as their numbers do. Pure functions; any thread.
//
// clang-format off
//   <data_dir>/lance.lock, node.json, clock, cluster, votes.log, new_cluster, ballast, quarantine/,
//       trash/, wal/<shard>.wal, remote-cache/
//   <data_dir>/segments/<topic>/<partition>/
//       <first batch>_<first ns>.lnc            active
//       <first batch>_<first ns>-<last ns>.lnc  closed
//       <first batch>_<first ns>.idx            batch index of either
//       <first batch>_<first ns>.abt            outcomes of its transactions (outcomes_file.hpp)
//       next.spare                              allocated ahead, not part of the log
//       fenced                                  takes no writes (fence_note.hpp)
//       deferred                                batches that the segment lacks (deferred_file.hpp)
//       producers                               of idempotent producers (producer_table.hpp)
//       producers.start                         the same at a committed place, of replicated logs
//       replica                                 terms and memberships (replica_state.hpp)
//       replica.next                            the same, of a new start that is under way
//       log.start                               where the numbers go on when no segment is left
//       recycled-<first batch>.spare            a dropped segment's file, kept to be the next
//       compacted/                              the compacted part (compacted_list.hpp)
//       remote/                                 the remote part (manifest.hpp)
// clang-format on
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "runtime/types.hpp"
#include "storage/disk/paths.hpp"
#include "storage/format/segment_facts.hpp"

namespace lance::storage::layout {

inline constexpr std::string_view lock_name = "lance.lock";
inline constexpr std::string_view node_name = "node.json";
inline constexpr std::string_view clock_name = "clock";
inline constexpr std::string_view cluster_name = "cluster";
inline constexpr std::string_view votes_name = "votes.log";
/// While `lance new-cluster` is at work: the uuid that the directory is to have.
inline constexpr std::string_view new_cluster_name = "new_cluster";
/// The file exists while `lance new-cluster --from-bucket` fills the directory.
inline constexpr std::string_view restoring_name = "restoring";
inline constexpr std::string_view segments_name = "segments";
inline constexpr std::string_view quarantine_name = "quarantine";
inline constexpr std::string_view trash_name = "trash";
inline constexpr std::string_view spare_name = "next.spare";
inline constexpr std::string_view fence_name = "fenced";
inline constexpr std::string_view log_start_name = "log.start";
inline constexpr std::string_view producers_name = "producers";
inline constexpr std::string_view first_producers_name = "producers.start";
inline constexpr std::string_view replica_name = "replica";
inline constexpr std::string_view next_replica_name = "replica.next";
inline constexpr std::string_view ballast_name = "ballast";
inline constexpr std::string_view extents_name = "extents";
inline constexpr std::string_view wal_directory_name = "wal";
inline constexpr std::string_view deferred_name = "deferred";

/// Returns <data_dir>/wal/<shard>.wal.
[[nodiscard]] std::string wal_path(std::string_view data_dir, std::uint32_t shard);
[[nodiscard]] bool is_wal_name(std::string_view name) noexcept;

/// <data_dir>/segments/<topic>/<partition>
[[nodiscard]] std::string log_directory(std::string_view data_dir, std::string_view topic,
                                        std::uint32_t partition);

/// Returns the twenty digits that a number has in the name of a file.
[[nodiscard]] std::string number_text(std::uint64_t number);
[[nodiscard]] std::string active_name(segment_id segment);
[[nodiscard]] std::string closed_name(segment_id segment, std::uint64_t last_ns);
[[nodiscard]] std::string index_name(segment_id segment);
[[nodiscard]] std::string outcomes_name(segment_id segment);
/// Of a dropped segment's file that is kept.
[[nodiscard]] std::string recycled_name(segment_id segment);

/// Returns whether the name, or the path, is that of a compacted file.
[[nodiscard]] bool is_compacted_name(std::string_view name) noexcept;
/// Returns the path of the index that belongs to the segment or the compacted file at `path`.
[[nodiscard]] std::string index_beside(const std::string& path, segment_id segment);

enum class file_kind : std::uint8_t {
  active_segment,
  closed_segment,
  index,
  outcomes,
  spare,
  recycled,
  other
};

struct file_name {
  file_kind kind = file_kind::other;
  segment_id segment;        ///< segments, indexes and outcomes
  std::uint64_t last_ns = 0; ///< closed segments
};
/// What a name in a log's directory means; `other` for names that are not ours.
[[nodiscard]] file_name parse(std::string_view name) noexcept;

/// log-<log id>_<first batch>_<position>.tail: bytes recovery set aside.
[[nodiscard]] std::string quarantine_file(log_id log, segment_id segment, std::uint64_t position);
/// log-<log id>_<name>: a whole file of the log's directory that recovery set aside.
[[nodiscard]] std::string quarantine_file(log_id log, std::string_view name);

} // namespace lance::storage::layout
