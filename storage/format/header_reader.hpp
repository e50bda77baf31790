// The reader gets single batch headers from a segment, at the places that its index names.
// The reader blocks on the disk, and has one owner on any thread.
#pragma once

#include <algorithm>
#include <vector>

#include "storage/disk/file.hpp"
#include "storage/format/index.hpp"

namespace lance::storage {

class header_reader {
 public:
  /// No read passes `end`, behind which the space of an active segment is only allocated.
  header_reader(file& data, std::uint64_t end)
      : data_(data), end_(end),
        piece_(std::clamp<std::uint64_t>(end, batch_header_bytes, read_at_once)) {}

  /// Errors: io_failed; corrupt: it is not what its place and its checksum say, however often it is
  /// read (a bit may turn over on the way).
  result<batch_header> read(const index_entry& entry, std::uint32_t previous_crc) {
    for (unsigned tries = 0; tries < reads_max; ++tries) {
      const auto bytes = bytes_of(entry);
      if (!bytes)
        return tl::unexpected(bytes.error());
      auto header = decode(*bytes);
      if (header && header->header_crc == entry.header_crc && chained(*bytes, previous_crc))
        return header;
      size_ = 0;
    }
    return fail(errc::corrupt);
  }

 private:
  // Small batches are read together with their neighbours, of large ones only the header.
  static constexpr std::size_t read_at_once = 256 * KiB;
  static constexpr std::size_t small_payload_bytes = 8 * KiB;
  static constexpr unsigned reads_max = 3;

  result<byte_view> bytes_of(const index_entry& entry) {
    if (entry.position < begin_ || entry.position + batch_header_bytes > begin_ + size_) {
      const auto left = end_ - std::min<std::uint64_t>(end_, entry.position);
      const auto wanted = entry.payload_length < small_payload_bytes
                              ? std::clamp<std::uint64_t>(left, batch_header_bytes, piece_.size())
                              : batch_header_bytes;
      const auto got = data_.read_now(entry.position, {piece_.data(), wanted});
      if (!got)
        return tl::unexpected(got.error());
      begin_ = entry.position;
      size_ = *got;
    }
    const auto in_piece = entry.position - begin_;
    return byte_view{piece_}.subspan(in_piece, std::min(batch_header_bytes, size_ - in_piece));
  }

  file& data_;
  std::uint64_t end_;
  std::vector<std::byte> piece_;
  std::uint64_t begin_ = 0;
  std::size_t size_ = 0;
};

} // namespace lance::storage
