// Reads of a log: payload bytes from an offset on, gathered around the batch headers, from the tail
// cache where it has them and else from the segment files through pooled buffers. Never past what
// is durable, nor past the limit the caller gives (the committed end).
//
// One per shard, on the storage actor's thread. At most options::read_depth operations use the disk
// at one time, less when the owner says so; further ones wait their turn in the order they came.
// None at all: those that have begun stop before their next piece, too.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "runtime/buffer_pool.hpp"
#include "storage/log/log.hpp"
#include "wire/checksum.hpp"

namespace lance::storage::remote {
class pinned_chunk;
}

namespace lance::storage {

enum class read_shape : std::uint8_t {
  bytes,   ///< payload bytes [start, start + n), beginning and ending anywhere
  batches, ///< payloads of whole batches, the first one the one that holds `start`
  image,   ///< whole batches with their headers, control batches included: for replication
  ahead,   ///< returns nothing: batches that begin in [start, limit) are in memory afterwards
};

struct read_outcome {
  byte_offset start;        ///< of the first byte returned: higher than asked below the log's start
  byte_offset next;         ///< where to go on
  batch_number next_number; ///< where to go on, by batch (shapes `batches` and `image`)
  std::uint32_t bytes = 0;  ///< written into `into`
  bool from_memory = false; ///< the tail cache had all of it
};

/// The checksum of a batch's payload as its header has it.
struct payload_sum {
  byte_offset offset; ///< of the payload
  std::uint32_t bytes = 0;
  wire::checksum_kind kind = wire::checksum_kind::castagnoli;
  std::uint32_t value = 0;
};

/// Returns where a batch begins if the payloads of its compacted file are laid end to end.
[[nodiscard]] inline byte_offset packed_offset(const segment& in,
                                               const located_batch& batch) noexcept {
  return byte_offset{batch.entry.position -
                     (batch.number.value - in.facts().id.first.value) * batch_header_bytes};
}

/// A read that can wait in the queues of a reader.
class queued_read {
 protected:
  virtual ~queued_read() = default;

 private:
  friend class reader;
  virtual void resume() = 0;
  queued_read* next_waiting_ = nullptr;
};

/// One read. The owner fills in the request, keeps operation, `into` and the log alive until
/// finished(), and may start it again from within.
class read_operation : public queued_read {
 public:
  read_shape shape = read_shape::bytes;
  byte_offset start;
  /// With a file of log::compacted_file_of(), the read stays in that file, and has the shape
  /// `bytes` or `batches`. All its offsets but those of `damaged` are then packed ones
  /// (packed_offset()), so they have no gaps. The owner resets the pointer. Reads without such a
  /// file or a piece never go below start_offset().
  std::shared_ptr<segment> compacted;
  /// With a piece of remote_part::open_chunk(), the read stays in that piece, and has the shape
  /// `bytes` or `batches`. The owner resets the pointer. A piece that does not verify leaves the
  /// cache, and the error is log_opening: the reader's next attempt loads it again.
  std::shared_ptr<remote::pinned_chunk> piece;
  /// Shape image: starts at this batch, and `start` is ignored.
  std::optional<batch_number> start_number;
  byte_offset limit{~std::uint64_t{0}};         ///< not past this offset (the committed end)
  batch_number limit_number{~std::uint64_t{0}}; ///< nor this batch
  /// The room; its size is the most that is returned. Shapes `batches` and `image` need room for
  /// the first batch, else too_large.
  byte_span into;
  /// The owner will go on reading up to this offset, so a read of the disk may fetch that much.
  byte_offset wanted_end;
  /// Filled with the batches touched, in order; its memory is kept. Entries are whole batches, of
  /// which the first and last may be returned in part only (shape bytes).
  std::vector<located_batch> batches;
  /// So large payloads have their checksums noted in `sums`, in order, where the read comes by
  /// their headers. They hold for whole payloads, of which the first and last may be returned in
  /// part only.
  std::uint32_t sums_from_bytes = ~std::uint32_t{0};
  std::vector<payload_sum> sums;
  /// The batch because of which a read ended early, or with `corrupt`: it does not verify. Readers
  /// go on at its end. Not set when the index is in doubt, not the batch.
  std::optional<damaged_batch> damaged;

  /// `bytes` == 0 with next == start: nothing there (yet). A start beyond the durable end or the
  /// limit: offset_out_of_range. Further errors: corrupt (the first batch does not verify or was
  /// lost to damage, or the index does not hold; nothing of it is returned), io_failed, too_large.
  /// A batch further on that does not verify ends the read before it, with success.
  virtual void finished(result<read_outcome> outcome) = 0;

 protected:
  read_operation();
  ~read_operation() override;

 private:
  friend class reader;
  struct progress;
  void resume() final;
  std::unique_ptr<progress> progress_;
};

class reader {
 public:
  /// Buffers of `pool` (the storage actor's own thread takes from it) hold what comes from disk,
  /// one per read under way.
  reader(runtime::buffer_pool& pool, const options& chosen);
  ~reader();
  reader(const reader&) = delete;
  reader& operator=(const reader&) = delete;

  /// Starts a read; it may finish before this returns (always, when the tail cache has it all).
  ///
  /// No payload byte leaves from disk unverified: whatever part of a batch is wanted, all of it is
  /// read, its header held against index and chain of checksums, its payload summed. Only a batch
  /// that is larger than a buffer of the pool, and that the cache does not keep, is remembered as
  /// verified until its segment is let go: then its parts are read alone, or a reader in small
  /// pieces would read it once per piece. A batch that does not verify is noted in the log's damage
  /// list, and refused from there afterwards.
  ///
  /// When several operations want the same bytes from disk at the same time, one reads them and the
  /// others wait for it, if the log's cache keeps what was read.
  void start(read_operation& operation, log& from);
  /// The owner calls this when background loads have ended. Reads that lacked an index continue.
  void loads_ended();
  /// From now on the disk reads straight into the image cache where that keeps the batches. Such a
  /// read takes up to 1 MiB at a time, and counts as one operation for each buffer that it would
  /// fill.
  void load_in_place() noexcept { loads_in_place_ = true; }
  /// From now on so many operations use the disk at one time, at most as many as the options say.
  /// Those under way go on, but with 0 only as far as they have asked the disk already.
  void allow(std::uint32_t operations);
  /// Lets another kind of read share that limit. Returns for how many operations its next read of
  /// the disk may count, at most `wanted`. After 0 the read is resumed when its turn has come.
  [[nodiscard]] std::uint32_t begin_disk_read(queued_read& read, std::uint32_t wanted) noexcept;
  void end_disk_read(std::uint32_t operations, std::uint64_t bytes) noexcept;
  /// Follows end_disk_read(), once that read has taken the operations with which it continues.
  void start_waiting();

  [[nodiscard]] std::uint32_t under_way() const noexcept { return under_way_; }
  [[nodiscard]] std::uint64_t disk_bytes() const noexcept { return disk_bytes_; }
  /// Reads of the disk, since the reader was made.
  [[nodiscard]] std::uint64_t disk_reads() const noexcept { return disk_reads_; }
  [[nodiscard]] std::uint64_t disk_reads_done() const noexcept { return disk_reads_done_; }
  /// Payload bytes whose checksum was computed, since the reader was made.
  [[nodiscard]] std::uint64_t summed_bytes() const noexcept { return summed_bytes_; }

 private:
  friend class read_operation;
  /// Operations that wait, in the order they came.
  struct line {
    void push(queued_read& operation) noexcept;
    queued_read& pop() noexcept;
    [[nodiscard]] bool empty() const noexcept { return first == nullptr; }
    queued_read* first = nullptr;
    queued_read* last = nullptr;
  };
  void finish(read_operation& operation, const result<read_outcome>& outcome);

  runtime::buffer_pool& pool_;
  const std::uint32_t most_;
  std::uint32_t depth_;
  std::uint32_t under_way_ = 0;
  bool loads_in_place_ = false;
  std::uint64_t disk_bytes_ = 0;
  std::uint64_t disk_reads_ = 0;
  std::uint64_t disk_reads_done_ = 0;
  std::uint64_t summed_bytes_ = 0;
  std::vector<read_operation*> reading_; // those with a slot
  line served_;                          // another operation has read what they want
  line begun_;                           // they have their slot and wait for their next piece
  line waiting_;                         // for a slot
  line loading_;                         // for a background load
};

} // namespace lance::storage
