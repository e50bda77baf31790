// Builds the object for the upload of a closed segment. step() verifies the segment and builds the
// trailer. Afterwards read() returns the object's bytes, any number of times.
//
// The object shares nothing with its log, and opens the files itself. It blocks, and has one owner
// on any thread. Retention need not wait for it: a deleted or recycled file gives the error closed.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "storage/compaction/aborted_batches.hpp"
#include "storage/compaction/batch_scanner.hpp"
#include "storage/remote/trailer.hpp"

namespace lance::storage::remote {

/// log::source_of_object() returns this value, and the uploader sets the last three members.
struct object_source {
  std::string directory{};
  log_id log{};
  /// The segment to upload, which ends before the last stable offset, and then the segments that
  /// may contain its transaction markers.
  std::vector<pass_segment> segments{};
  std::optional<std::uint32_t> previous_crc{};
  std::uint64_t epoch = 0;
  /// No replica has the segment intact, so lost batches and unknown outcomes are uploaded as such.
  bool accepts_lost = false;
  std::uint32_t chunk_bytes = default_chunk_bytes;
};

class segment_object {
 public:
  /// The constructor does not block. `files` outlives the object.
  segment_object(disk& files, object_source source);
  segment_object(const segment_object&) = delete;
  segment_object& operator=(const segment_object&) = delete;

  /// Reads and verifies about `bytes` more. `consume` gets each byte of the object once and in
  /// order, the trailer in the last step. Errors are final: io_failed; closed if the segment was
  /// deleted; corrupt for a corrupted or lost batch; outcome_unknown for a transaction whose marker
  /// is lost or unreadable.
  [[nodiscard]] result<> step(const std::function<void(byte_view)>& consume,
                              std::size_t bytes = 1 * MiB);
  [[nodiscard]] bool done() const noexcept { return !encoded_.empty(); }

  // The next functions need done().
  [[nodiscard]] const segment_trailer& trailer() const noexcept { return trailer_; }
  [[nodiscard]] std::uint64_t size() const noexcept { return object_bytes(trailer_.metadata); }
  /// Fills `into`, which must not extend beyond size(). Does not verify the bytes, because the
  /// store checks their MD5. Errors: io_failed; closed; corrupt for a short file.
  [[nodiscard]] result<> read(std::uint64_t position, byte_span into);

 private:
  [[nodiscard]] const segment_facts& facts() const noexcept { return source_.segments[0].facts; }
  result<> scan(const std::function<void(byte_view)>& consume, std::size_t bytes);
  result<> add(const batch_header& header);
  void end_chunk();
  result<> read_file(std::uint64_t position, byte_span into);
  [[nodiscard]] bool has_file() const;

  disk& disk_;
  object_source source_;
  std::string path_;
  std::optional<batch_scanner> scanner_;
  aborted_batches aborted_;
  segment_trailer trailer_;
  segment_metadata chunk_; // Accumulates the batches of the current chunk.
  std::vector<std::byte> encoded_;
  std::unique_ptr<file> data_;
};

} // namespace lance::storage::remote
