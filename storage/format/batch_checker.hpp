// Judges the batches of a segment as their bytes arrive: each header by its checksum and by its
// place in the log, each payload by its checksum. All that reads segments does it through this
// class: files through batch_walk, the scrubber and repair through segment_judge.
//
// Behind a corrupted header the index, if there is one, shows where the next batch begins, so that
// one corrupted batch hides no other.
//
// Pure: bytes in, batches out. One thread; the checker does not allocate.
#pragma once

#include <array>
#include <optional>
#include <vector>

#include "storage/format/index.hpp"

namespace lance::storage {

enum class batch_fault : std::uint8_t {
  none,
  header,  ///< no header, or its checksum does not match: corrupted, or left from an earlier file
  chain,   ///< an intact header that does not continue the log here, or reaches behind the file
  payload, ///< the payload does not match its checksum
};

struct checked_batch {
  /// What the header says; where that is at fault, what the index says.
  sealed_batch batch;
  batch_fault fault = batch_fault::none;

  [[nodiscard]] bool intact() const noexcept { return fault == batch_fault::none; }
  [[nodiscard]] bool header_intact() const noexcept {
    return intact() || fault == batch_fault::payload;
  }
};

class batch_checker {
 public:
  /// From the segment's begin. No batch reaches behind `file_bytes`. `index` may be empty, and its
  /// bytes outlive the checker. Without `payloads` only headers are judged.
  batch_checker(log_id log, segment_id segment, std::uint64_t file_bytes, encoded_index index = {},
                bool payloads = true) noexcept;

  /// Continues behind the `number`-th batch of the segment (from 0), whose entry is `known`.
  void skip_to_after(std::size_t number, const index_entry& known) noexcept;

  /// Judges the file's bytes from position() on and removes from `bytes` what it has judged.
  /// Returns the next batch as soon as it can be judged; none while it needs more bytes, and none
  /// when is_lost(). Without payloads position() is behind the batch then, wherever `bytes` end.
  std::optional<checked_batch> take(byte_view& bytes) noexcept;

  /// The byte that is wanted next.
  [[nodiscard]] std::uint64_t position() const noexcept { return position_; }
  /// Of the batch that comes next, or is under way.
  [[nodiscard]] batch_number number() const noexcept { return number_; }
  /// A batch has begun and not ended.
  [[nodiscard]] bool within_batch() const noexcept { return head_size_ > 0; }
  /// The next header is at fault, and no index says where its batch ends.
  [[nodiscard]] bool is_lost() const noexcept { return lost_; }

 private:
  void take_header() noexcept;
  [[nodiscard]] batch_fault judge(const batch_header& header) const noexcept;
  [[nodiscard]] std::optional<index_entry> indexed() const noexcept;
  checked_batch end_batch() noexcept;
  [[nodiscard]] bool is_first() const noexcept { return number_ == segment_.first; }

  log_id log_;
  segment_id segment_;
  std::uint64_t file_bytes_;
  encoded_index index_;
  bool payloads_;
  bool lost_ = false;

  std::uint64_t position_ = 0;
  batch_number number_;
  batch_header previous_; // of the first batch only the checksum that it chains over
  std::array<std::byte, batch_header_bytes> head_{};
  std::size_t head_size_ = 0;
  checked_batch current_; // once its header is complete
  std::uint32_t sum_ = 0;
};

/// Judges further bytes of a copy that begins at the position `base` of the checker's segment.
/// Returns what the index file of that copy gets for them, with positions that count from `base`.
/// The error is corrupt.
[[nodiscard]] result<std::vector<std::byte>> derive_index(batch_checker& checker, byte_view bytes,
                                                          std::uint64_t base = 0);

/// What an index entry says of a batch; nothing of its producer.
[[nodiscard]] batch_header header_of(const index_entry& entry, log_id log,
                                     batch_number number) noexcept;

} // namespace lance::storage
