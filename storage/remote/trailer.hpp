// A segment's object is the segment file followed by a trailer. The trailer divides the file into
// independently verifiable chunks, and marks the batches of aborted transactions. Its size follows
// from the segment's size and batch count. storage/format.md has the layout.
//
// The functions are pure, and run on any thread.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "storage/format/segment_outcomes.hpp"
#include "storage/remote/segment_metadata.hpp"

namespace lance::storage::remote {

/// A byte range of an object.
struct object_range {
  std::uint64_t position = 0;
  std::uint64_t bytes = 0;
};

/// A chunk consists of the batches that begin within one window of segment_metadata::chunk_bytes.
struct chunk_info {
  segment_facts facts{}; ///< Describes the chunk as if it were a segment.
  std::uint32_t position = 0;
  std::uint32_t previous_crc = 0; ///< Seed of the CRC chain for the chunk's first header.
  std::uint32_t last_crc = 0;
  greatest_times times{};

  static constexpr void layout(auto& self, auto& io) {
    io.all(self.facts, self.position, self.previous_crc, self.last_crc, self.times);
  }
  friend bool operator==(const chunk_info&, const chunk_info&) = default;

  [[nodiscard]] object_range range() const noexcept { return {position, facts.file_bytes}; }
};

struct segment_trailer {
  log_id log{};
  std::uint64_t epoch = 0; ///< Bucket epoch at the time of the upload.
  segment_metadata metadata{};
  /// Last header_crc of the previous segment; empty if this was the uploader's first segment.
  std::optional<std::uint32_t> previous_crc{};
  bool has_lost = false; ///< A repair has replaced batches, or the outcome of some is unknown.
  std::vector<chunk_info> chunks{};
  /// Transaction outcomes, two bits per batch. Trailing committed batches are omitted.
  std::vector<std::uint8_t> outcomes{};

  friend bool operator==(const segment_trailer&, const segment_trailer&) = default;

  [[nodiscard]] segment_key key() const noexcept { return key_of(log, metadata); }
  [[nodiscard]] batch_outcome outcome_of(batch_number batch) const noexcept;
  void set_outcome(batch_number batch, batch_outcome outcome);

  // Each overload returns the first chunk that ends after the position, or chunks.size().
  [[nodiscard]] std::size_t chunk_with(batch_number number) const noexcept;
  [[nodiscard]] std::size_t chunk_with(byte_offset offset) const noexcept;
  [[nodiscard]] std::size_t chunk_with(record_number record) const noexcept;

  [[nodiscard]] std::size_t memory_bytes() const noexcept {
    return sizeof(*this) + chunks.size() * sizeof(chunk_info) + outcomes.size();
  }
};

[[nodiscard]] object_range trailer_range(const segment_metadata& metadata) noexcept;
/// Returns the expected size of the segment's object.
[[nodiscard]] std::uint64_t object_bytes(const segment_metadata& metadata) noexcept;
/// Locates the trailer from a listed key and size. Returns nothing if the size is impossible.
[[nodiscard]] std::optional<object_range>
trailer_range(const segment_key& key, std::uint64_t size,
              std::uint32_t chunk_bytes = default_chunk_bytes) noexcept;

[[nodiscard]] std::vector<std::byte> encode(const segment_trailer& trailer);
/// The error is corrupt, also if the trailer belongs to another object than `key`.
[[nodiscard]] result<segment_trailer> decode_trailer(byte_view bytes, const segment_key& key);

/// Verifies each batch of a downloaded chunk, and returns the content of an index file for it. Its
/// positions count from the beginning of the chunk. The error is corrupt.
[[nodiscard]] result<std::vector<std::byte>> index_of_chunk(const segment_trailer& trailer,
                                                            std::size_t chunk, byte_view bytes);

} // namespace lance::storage::remote
