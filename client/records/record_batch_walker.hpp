// Takes a Kafka record batch (wire/kafka/record_batch.hpp) apart into records as consumers get
// them.
//
// Such a batch may be compressed as a whole, so its records have no bytes of their own in the log.
// Each of n records gets an n-th of the batch's bytes as its place. So offsets grow from record to
// record, are the same whenever the batch is read, and one that was saved leads back to its record.
// In a batch with more records than bytes some share an offset: there only the record number is
// exact. In a sparse batch all records have the offset of the batch, because compaction has
// changed its bytes.
//
// Plain code; one thread at a time. Memory for one expanded batch, at most 64 MiB.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "client/records/record.hpp"
#include "wire/batch_commands.hpp"
#include "wire/kafka/record_batch.hpp"

namespace lance::client {

/// Tells whether the batch is a transaction's marker, or a batch whose aborted records the server
/// has blanked. Such a batch takes record numbers, but has no record for a consumer.
[[nodiscard]] bool is_placeholder(const wire::fetched_batch& batch) noexcept;

/// Returns how many records of the batch a consumer gets.
[[nodiscard]] std::uint32_t readable_records(const wire::fetched_batch& batch) noexcept;

class record_batch_walker {
 public:
  /// Begins a batch, whose bytes live while it is walked. What is wrong with it next() tells. Ends
  /// the views into the previous one.
  void begin(const wire::fetched_batch& batch);

  /// The next record; nothing at the end. A batch of control records has none. Errors: corrupt,
  /// again with each call, when the batch is not what its head and checksum say.
  [[nodiscard]] result<std::optional<record>> next();
  /// A sentence about what is wrong then, and where the next batch begins.
  [[nodiscard]] std::string problem() const;

  /// Where the next record begins.
  [[nodiscard]] byte_offset position() const noexcept { return place_of(walked_); }
  /// Tells whether next() has returned all records.
  [[nodiscard]] bool drained() const noexcept {
    return !reader_ || std::int64_t{walked_} == head_.records;
  }
  /// Records point into memory of this walker, and not into the batch.
  [[nodiscard]] bool expands() const noexcept {
    return head_.compression != wire::kafka::codec::none;
  }
  [[nodiscard]] const wire::kafka::batch_head& head() const noexcept { return head_; }

 private:
  [[nodiscard]] std::string_view open(byte_view payload);
  [[nodiscard]] result<std::optional<record>> broken(std::string_view problem);
  [[nodiscard]] byte_offset place_of(std::uint32_t index) const noexcept;

  wire::kafka::expander expander_;
  wire::batch_entry entry_;
  wire::kafka::batch_head head_;
  std::optional<wire::kafka::record_reader> reader_; ///< nothing: there are no (more) records
  std::uint32_t walked_ = 0;
  std::string_view problem_;
};

} // namespace lance::client
