// The bytes of a shard's write-ahead log (WAL), and of the file `deferred`. storage/format.md has
// the tables. All functions are pure.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "runtime/bytes.hpp"
#include "runtime/result.hpp"
#include "runtime/types.hpp"
#include "storage/disk/options.hpp"
#include "storage/format/segment_facts.hpp"

namespace lance::storage {

/// The first block of the file has this head, and the ring follows it.
struct wal_head {
  /// Each write begins with this random number, so no payload of a client passes as a write.
  std::uint64_t salt = 0;
  std::uint64_t ring_bytes = 0;
  static constexpr void layout(auto& self, auto& io) {
    io.mark({"LNCWAL\0\1", 8});
    io.all(self.salt, self.ring_bytes);
  }

  /// Returns where a position of the WAL lies in the file.
  [[nodiscard]] std::uint64_t file_position(std::uint64_t position) const noexcept {
    return block_bytes + position % ring_bytes;
  }
};
inline constexpr std::size_t wal_head_bytes = 28;

[[nodiscard]] std::vector<std::byte> encode(const wal_head& head);
[[nodiscard]] std::optional<wal_head> decode_wal_head(byte_view from) noexcept;

inline constexpr std::size_t wal_write_header_bytes = 44;

/// Each write begins at a block with this header, and its records follow.
struct wal_write_header {
  std::uint64_t position = 0; ///< Positions count on through all laps of the ring.
  std::uint64_t start = 0;    ///< Segments have flushed all batches of writes below this position.
  std::uint64_t flushed = 0;  ///< The WAL was flushed up to here when this write began.
  std::uint32_t record_bytes = 0;
  std::uint32_t record_crc = 0;

  [[nodiscard]] std::uint64_t end() const noexcept {
    return align_up(position + wal_write_header_bytes + record_bytes, block_bytes);
  }
};

/// Writes wal_write_header_bytes.
void encode(const wal_write_header& header, std::uint64_t salt, std::byte* to) noexcept;
/// Returns nothing unless the bytes are an intact header with this salt.
[[nodiscard]] std::optional<wal_write_header> decode_wal_write(byte_view from,
                                                               std::uint64_t salt) noexcept;

enum class wal_record_kind : std::uint8_t {
  segment = 1, ///< The log's following batches belong into this segment.
  batches = 2,
  closed = 3, ///< The log's earlier records are void.
};

inline constexpr std::size_t wal_record_header_bytes = 13;

struct wal_record_header {
  wal_record_kind kind{};
  log_id log;
  std::uint32_t file_position = 0; ///< Batches begin here in their segment.
  std::uint32_t length = 0;        ///< So many bytes follow the header.
};

[[nodiscard]] std::array<std::byte, wal_record_header_bytes>
encode(const wal_record_header& header) noexcept;
/// Returns nothing for an unknown kind, or if `from` ends before the record does.
[[nodiscard]] std::optional<wal_record_header> decode_wal_record(byte_view from) noexcept;

/// A record of the kind `segment` has this content.
struct wal_segment {
  segment_id id;
  std::string directory; ///< The log's directory is relative to the data directory.
};
inline constexpr std::size_t wal_segment_id_bytes = 16;

[[nodiscard]] std::array<std::byte, wal_segment_id_bytes>
encode_wal_segment(segment_id id) noexcept;
/// Returns nothing if the directory leads out of the data directory.
[[nodiscard]] std::optional<wal_segment> decode_wal_segment(byte_view from);

/// Consecutive whole batches of one segment that its file may lack.
struct deferred_run {
  log_id log;
  segment_id segment;
  std::uint64_t position = 0; ///< The first batch begins here in the segment's file.
  std::vector<std::byte> bytes;

  [[nodiscard]] std::uint64_t end() const noexcept { return position + bytes.size(); }
};

/// Returns the content of the file `deferred`.
[[nodiscard]] std::vector<std::byte> encode(const deferred_run& run);
/// Errors: bad_format.
[[nodiscard]] result<deferred_run> decode_deferred_run(byte_view from);

} // namespace lance::storage
