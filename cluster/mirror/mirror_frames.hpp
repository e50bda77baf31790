// These functions turn the source's batches into ingest frames of the format `mirrored_batch`, and
// such frames into batches of a log. In the frame's header, `timestamp_ns` has `from`,
// `record_count` has `count`, and the payload is a record batch with the source's base offset and
// leader epoch.
//
// The functions are pure, and run on the thread that owns their arguments.
#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "cluster/mirror/source_cluster.hpp"
#include "runtime/bytes.hpp"

// Forward declarations keep the appender's threads and buffers out of the tasks' includes.
namespace lance::storage {
class appender;
struct append_request;
struct sealed_batch;
} // namespace lance::storage

namespace lance::cluster::mirror {

struct mirror_frame {
  std::int64_t from = 0;   ///< Expected log end offset before the append.
  std::uint32_t count = 0; ///< Number of offsets, including a gap before the batch.
  byte_view copied{};      ///< View into the source's response; unused if `made` has the payload.
  std::vector<std::byte> made{};
  [[nodiscard]] byte_view payload() const noexcept {
    return made.empty() ? copied : byte_view{made};
  }
};

struct framed_batches {
  std::vector<mirror_frame> frames{};
  std::int64_t end = 0;         ///< Log end offset after the frames.
  std::int32_t last_epoch = -1; ///< The source's leader epoch of the last batch.
  bool has_gap = false;         ///< Offsets without a record lie before, between or in the batches.
  /// Why the batch after the frames was rejected: corrupt_batch, batch_too_large, old_format or
  /// bad_answer. The cause is `truncated` if the batch straddles the log end offset.
  wire::mirror_error error{};
};

/// Frames the complete batches of a response for a log that ends at `end`, and verifies their CRCs.
/// Ignores batches below `end`, and a partial batch at the end.
[[nodiscard]] framed_batches frame_batches(byte_view batches, std::int64_t end);
/// Returns blank batches for the offsets from `from` to below `to`. Errors: bad_answer, if that
/// takes more than 65,536 frames.
[[nodiscard]] call_result<std::vector<mirror_frame>> blank_frames(std::int64_t from,
                                                                  std::int64_t to);

/// Appends a frame. The caller has set the payload, its checksum, `record_count`, the times and the
/// formats of `request`. Errors: out_of_sequence (the log does not end at `from`), corrupt,
/// invalid_request, and those of appender::append().
[[nodiscard]] result<storage::sealed_batch>
append_mirrored(storage::appender& log, storage::append_request request, std::int64_t from);
/// Appends the deletion of mirror_log_verb::trim. `request` has the times and the formats.
[[nodiscard]] result<storage::sealed_batch> trim_mirrored(storage::appender& log,
                                                          storage::append_request request,
                                                          std::int64_t before, bool overtaken);

} // namespace lance::cluster::mirror
