// Builds the file of a write-ahead log in memory, write by write, for tests of its reader.
#pragma once

#include <algorithm>
#include <string_view>
#include <vector>

#include "storage/format/wal_format.hpp"
#include "tests/storage/memory_file.hpp"
#include "wire/checksum.hpp"

namespace lance::storage::testing {

class wal_image {
 public:
  explicit wal_image(std::uint64_t ring_blocks) : head{0x5a17, ring_blocks * block_bytes} {
    data.bytes = encode(head);
    data.bytes.resize(block_bytes + head.ring_bytes);
  }

  // -- the records of the next write -------------------------------------------------------------
  void add(byte_view bytes) { records_.insert(records_.end(), bytes.begin(), bytes.end()); }
  void add_segment(log_id log, segment_id id, std::string_view relative) {
    const auto length = static_cast<std::uint32_t>(wal_segment_id_bytes + relative.size());
    add(encode(wal_record_header{wal_record_kind::segment, log, 0, length}));
    add(encode_wal_segment(id));
    add(as_bytes(relative));
  }
  void add_batches(log_id log, std::uint64_t position, byte_view bytes) {
    add(encode(wal_record_header{wal_record_kind::batches, log,
                                 static_cast<std::uint32_t>(position),
                                 static_cast<std::uint32_t>(bytes.size())}));
    add(bytes);
  }
  void add_closed(log_id log) {
    add(encode(wal_record_header{wal_record_kind::closed, log, 0, 0}));
  }

  /// Writes these records at `end`, with the present `start` and `flushed` in their header.
  void write() {
    const wal_write_header header{end, start, flushed, static_cast<std::uint32_t>(records_.size()),
                                  wire::castagnoli(records_)};
    std::vector<std::byte> bytes(header.end() - end);
    encode(header, head.salt, bytes.data());
    std::ranges::copy(records_, bytes.data() + wal_write_header_bytes);
    records_.clear();
    for (std::size_t done = 0; done < bytes.size(); done += block_bytes, end += block_bytes)
      (void)data.write_now(head.file_position(end), byte_view{bytes}.subspan(done, block_bytes));
  }
  void flip(std::uint64_t position) { data.bytes[head.file_position(position)] ^= std::byte{1}; }

  wal_head head;
  memory_file data;
  std::uint64_t start = 0;
  std::uint64_t flushed = 0;
  std::uint64_t end = 0;

 private:
  std::vector<std::byte> records_;
};

} // namespace lance::storage::testing
