// The class makes the object of a closed segment for an upload. Its steps verify the segment and
// build the trailer; then read() returns the object's bytes, as often as the upload needs them.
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

namespace lance::storage {

/// log::source_of_object() returns this value, and the uploader sets the last three members.
struct object_source {
  std::string directory{};
  log_id log{};
  /// The first segment is uploaded, and lies below the stable end. The others may have its markers.
  std::vector<pass_segment> segments{};
  std::optional<std::uint32_t> previous_crc{};
  std::uint64_t history = 0;
  /// No replica has the segment intact, so lost batches and unknown outcomes are uploaded as such.
  bool accepts_lost = false;
  std::uint32_t piece_bytes = usual_piece_bytes;
};

class segment_object {
 public:
  /// The constructor does not block. `files` outlives the object.
  segment_object(disk& files, object_source source);
  segment_object(const segment_object&) = delete;
  segment_object& operator=(const segment_object&) = delete;

  /// Reads and verifies about so many further bytes. `consume` gets all bytes of the object once
  /// and in their order, those of the trailer in the last step. An error ends the steps: io_failed;
  /// closed if the log no longer has the segment; corrupt for a batch that does not verify, or is
  /// lost; outcome_unknown for a transaction whose marker is lost or cannot be read.
  [[nodiscard]] result<> step(const std::function<void(byte_view)>& consume,
                              std::size_t bytes = 1 * MiB);
  [[nodiscard]] bool done() const noexcept { return !encoded_.empty(); }

  // The next functions need done().
  [[nodiscard]] const segment_trailer& trailer() const noexcept { return trailer_; }
  [[nodiscard]] std::uint64_t size() const noexcept { return object_bytes(trailer_.row); }
  /// Fills `into`, which does not reach behind size(). The bytes are not verified again: the store
  /// does that by their MD5. The errors are io_failed, closed, and corrupt for a short file.
  [[nodiscard]] result<> read(std::uint64_t position, byte_span into);

 private:
  [[nodiscard]] const segment_facts& facts() const noexcept { return source_.segments[0].facts; }
  result<> scan(const std::function<void(byte_view)>& consume, std::size_t bytes);
  result<> add(const batch_header& header);
  void end_piece();
  result<> read_file(std::uint64_t position, byte_span into);
  [[nodiscard]] bool has_file() const;

  disk& disk_;
  object_source source_;
  std::string path_;
  std::optional<batch_scanner> scanner_;
  aborted_batches aborted_;
  segment_trailer trailer_;
  remote_row piece_; // The row sums up the batches of the unfinished piece.
  std::vector<std::byte> encoded_;
  std::unique_ptr<file> data_;
};

} // namespace lance::storage
