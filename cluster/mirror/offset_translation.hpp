// Finds the record that a byte offset of a LANCE source names, from the copied batches alone.
//
// A mirror keeps record numbers, but not byte offsets: its log begins at byte 0, and the source
// converts LWP's batches into record batches of another size. A copied batch does not show for
// certain in which format the source stores it, so it has up to three possible sizes there. An
// anchor is a batch boundary whose byte offset at the source is known. If one format explains the
// distance between two anchors, the offsets between them are exact. Otherwise each batch is assumed
// to begin as late as it can, so that a consumer repeats records and skips none.
//
// The functions are pure, for any thread.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "cluster/mirror/target_cluster.hpp"
#include "wire/batch_commands.hpp"

namespace lance::cluster::mirror {

struct offset_anchor {
  std::int64_t record = 0;
  std::uint64_t offset = 0;
  /// The anchor is the source's log start after a deletion. Its offset may be that of an earlier
  /// record, so it counts only if the distance to the next anchor confirms it.
  bool is_log_start = false;
  static void layout(auto& self, auto& io) { io.all(self.record, self.offset, self.is_log_start); }
  friend bool operator==(const offset_anchor&, const offset_anchor&) = default;
};

/// Adds the source's log start and log end to a partition's ascending anchors. At most `limit` (2
/// or more) remain, and they are densest near the end, where most consumers are. A source whose log
/// has shrunk changes nothing.
[[nodiscard]] std::vector<offset_anchor> advance_anchors(std::vector<offset_anchor> anchors,
                                                         offset_anchor start, offset_anchor end,
                                                         std::int64_t local_start,
                                                         std::size_t limit);

/// The possible sizes of a copied batch at the source.
struct source_sizes {
  enum format : std::uint8_t { raw, tlv, record_batch };
  std::int64_t from = 0;
  std::int64_t end = 0;
  /// Sizes by format, ascending. An impossible format has the size of a possible one.
  std::array<std::uint32_t, 3> bytes{};
  bool has_gaps = false; ///< Records were removed, so the size is unknown.
};
[[nodiscard]] source_sizes source_sizes_of(const target_batch& batch);

struct located_offset {
  std::int64_t record = 0;  ///< First record of the batch, or the end of the last batch.
  std::uint64_t within = 0; ///< Lower bound of the bytes from that record to the offset.
  bool exact = false;
  std::optional<source_sizes::format> format{}; ///< The format that the anchors confirm.
};
/// Finds the last batch that certainly begins at or before `offset`, or else the first one.
/// `batches` are consecutive and not empty. An anchor that is not at their edge is ignored.
[[nodiscard]] located_offset locate_offset(std::span<const source_sizes> batches,
                                           const std::optional<offset_anchor>& lower,
                                           const std::optional<offset_anchor>& upper,
                                           std::uint64_t offset);

struct resumed_record {
  std::int64_t record = 0;
  bool exact = false;
  friend bool operator==(const resumed_record&, const resumed_record&) = default;
};
/// Returns the record for a position that locate_offset() has found in this copied batch.
[[nodiscard]] resumed_record record_in_copy(const target_batch& batch, const located_offset& place);
/// Returns the record that lies `within` bytes into a stored batch, or the batch's end.
[[nodiscard]] resumed_record record_in_stored(const wire::fetched_batch& batch,
                                              std::uint64_t within);
/// Returns the byte offset from which a consumer gets this record of a stored batch.
[[nodiscard]] std::uint64_t offset_in_stored(const wire::fetched_batch& batch, std::int64_t record);

} // namespace lance::cluster::mirror
