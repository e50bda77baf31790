// What travels between the two sides of a log: sealed batches from ingestion to the storage actor,
// and back what the storage actor grants. Plain data; owned by its holder; nothing shared but
// buffers by counted handle.
#pragma once

#include <cstdint>
#include <utility>
#include <vector>

#include "runtime/buffer_pool.hpp"
#include "storage/format/batch_header.hpp"
#include "storage/format/producer_table.hpp"
#include "storage/format/segment_facts.hpp"

namespace lance::storage {

/// A batch that has its place: everything index, acknowledgement and replication need of it.
struct sealed_batch {
  batch_header header;
  segment_id segment;
  std::uint64_t position = 0; ///< of its header in the segment file

  [[nodiscard]] std::uint64_t file_end() const noexcept { return position + header.image_bytes(); }
};

/// Bytes [file_begin, file_end()) of a segment's file, in an append buffer that may hold bytes of
/// other logs, too. These bytes never change.
struct image_chunk {
  runtime::buffer_ref buffer;
  std::uint64_t file_begin = 0;
  std::uint32_t offset = 0; ///< The chunk begins at this byte of the buffer.
  std::uint32_t length = 0;

  [[nodiscard]] std::uint64_t file_end() const noexcept { return file_begin + length; }
  [[nodiscard]] byte_view bytes() const noexcept { return {buffer.data() + offset, length}; }
  /// Returns true if `next` follows this chunk in the file and in the buffer.
  [[nodiscard]] bool continued_by(const image_chunk& next) const noexcept {
    return next.buffer.data() == buffer.data() && next.offset == offset + length &&
           next.file_begin == file_end();
  }
  /// Cuts off the bytes below a file position within the chunk, and returns them.
  [[nodiscard]] image_chunk take_front(std::uint64_t end) noexcept {
    const auto some = static_cast<std::uint32_t>(end - file_begin);
    image_chunk front{buffer.share(), file_begin, offset, some};
    file_begin = end;
    offset += some;
    length -= some;
    return front;
  }
};

/// What one turn of ingestion appended to one segment of one log, in order. Kept and reused:
/// clear() keeps the vectors' memory, and both sides pass long runs by swap().
struct sealed_run {
  log_id log;
  segment_id segment;
  bool starts_segment = false; ///< the first batch here is the segment's first
  std::uint64_t begin = 0;     ///< file range of all batches: [begin, end)
  std::uint64_t end = 0;
  /// The chunks follow each other, and hold exactly [begin, end).
  std::vector<image_chunk> chunks;
  std::vector<sealed_batch> batches;

  [[nodiscard]] bool empty() const noexcept { return batches.empty(); }
  void clear() noexcept {
    chunks.clear();
    batches.clear();
    starts_segment = false;
    begin = end = 0;
  }
};

enum class log_state : std::uint8_t {
  open,     ///< appends are taken
  no_space, ///< no further space is to be had: appends beyond what is allocated are refused
  stalled,  ///< the disk has no space for what was accepted: appends are refused at once, what is
            ///< pending waits and is tried again
  fenced,   ///< a write or flush failed: read-only until an operator lifts it
  damaged,  ///< bytes that were once durable do not verify: read-only, left as found
  closed,   ///< finished by close(): nothing is taken any more
};

/// How far ingestion may go without asking. Sent by the storage actor whenever it changes; the
/// newest counts. It is a promise: some of the space may not be allocated yet, and then batches
/// wait in the log until it is. Segments are counted from the opening of the log: the one that was
/// active then (or none) is number 0.
struct append_grant {
  log_state state = log_state::open;
  std::uint64_t segment = 0;    ///< the segment the storage actor has as active
  std::uint64_t limit = 0;      ///< position in it: batches may end there, not past
  std::uint64_t next_limit = 0; ///< the same of the segment after it; 0: none may begin yet
  /// Behind this position the next segment is begun as soon as it is ready.
  std::uint64_t roll_at = ~std::uint64_t{0};
  /// Batches may wait for long. The appender then fills buffers of its own, because each waiting
  /// batch would keep a shared buffer from all other logs.
  bool own_buffers = false;

  friend bool operator==(const append_grant&, const append_grant&) = default;
};

/// Where a log stands after opening: what its appender begins with.
struct append_start {
  log_id log;
  batch_number next_number;
  byte_offset next_offset;
  record_number next_record;
  term last_term;
  wire::sort_key last_key;
  std::uint64_t last_time_ns = 0;
  bool in_segment = false;        ///< there is an active segment to go on with
  segment_id segment;             ///< of it
  std::uint64_t position = 0;     ///< its end
  std::uint32_t previous_crc = 0; ///< header_crc of its last batch
  producer_table producers;
  append_grant grant;
  std::uint64_t segments_begun = 0; ///< since the opening of the log, as append_grant counts
};

} // namespace lance::storage
