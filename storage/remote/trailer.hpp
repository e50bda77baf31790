// The object of a segment is the segment's file and then a trailer. The trailer cuts the file into
// pieces that verify alone, and says which batches belong to aborted transactions. Its size follows
// from the segment's size and its number of batches. storage/format.md has the layout.
//
// The functions are pure, and run on any thread.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "storage/format/segment_outcomes.hpp"
#include "storage/remote/remote_row.hpp"

namespace lance::storage {

/// A byte range of an object.
struct object_range {
  std::uint64_t position = 0;
  std::uint64_t bytes = 0;
};

/// A piece has the batches that begin within one stretch of remote_row::piece_bytes.
struct piece_facts {
  segment_facts facts{}; ///< A segment with only these batches would have these facts.
  std::uint32_t position = 0;
  std::uint32_t previous_crc = 0; ///< The piece's first header chains over this value.
  std::uint32_t last_crc = 0;
  greatest_times times{};

  static constexpr void layout(auto& self, auto& io) {
    io.all(self.facts, self.position, self.previous_crc, self.last_crc, self.times);
  }
  friend bool operator==(const piece_facts&, const piece_facts&) = default;

  [[nodiscard]] object_range range() const noexcept { return {position, facts.file_bytes}; }
};

struct segment_trailer {
  log_id log{};
  std::uint64_t history = 0; ///< The uploader's cluster had this number of its history.
  remote_row row{};
  /// The previous segment ends with this header_crc. There is none if the uploader's log began
  /// with this segment.
  std::optional<std::uint32_t> previous_crc{};
  bool has_lost = false; ///< A repair has replaced batches, or the outcome of some is unknown.
  std::vector<piece_facts> pieces{};
  /// Each batch has two bits. The list ends behind the last batch that is not committed.
  std::vector<std::uint8_t> outcomes{};

  friend bool operator==(const segment_trailer&, const segment_trailer&) = default;

  [[nodiscard]] segment_key key() const noexcept { return key_of(log, row); }
  [[nodiscard]] batch_outcome outcome_of(batch_number batch) const noexcept;
  void set_outcome(batch_number batch, batch_outcome outcome);

  // Each function returns the first piece that ends behind the place, or pieces.size().
  [[nodiscard]] std::size_t piece_with(batch_number number) const noexcept;
  [[nodiscard]] std::size_t piece_with(byte_offset offset) const noexcept;
  [[nodiscard]] std::size_t piece_with(record_number record) const noexcept;

  [[nodiscard]] std::size_t memory_bytes() const noexcept {
    return sizeof(*this) + pieces.size() * sizeof(piece_facts) + outcomes.size();
  }
};

[[nodiscard]] object_range trailer_range(const remote_row& row) noexcept;
/// Returns the size that a HEAD of the row's object must show.
[[nodiscard]] std::uint64_t object_bytes(const remote_row& row) noexcept;
/// Finds the trailer by what a listing shows. Returns nothing if no such object has this size.
[[nodiscard]] std::optional<object_range>
trailer_range(const segment_key& key, std::uint64_t size,
              std::uint32_t piece_bytes = usual_piece_bytes) noexcept;

[[nodiscard]] std::vector<std::byte> encode(const segment_trailer& trailer);
/// The error is corrupt, also if the trailer belongs to another object than `key`.
[[nodiscard]] result<segment_trailer> decode_trailer(byte_view bytes, const segment_key& key);

/// Verifies each batch of a downloaded piece, and returns the content of an index file for it.
/// Its positions count from the beginning of the piece. The error is corrupt.
[[nodiscard]] result<std::vector<std::byte>> index_of_piece(const segment_trailer& trailer,
                                                            std::size_t piece, byte_view bytes);

} // namespace lance::storage
