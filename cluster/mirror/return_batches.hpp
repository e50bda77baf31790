// This code converts a local batch into the batch that a return (a failback) produces to the
// source, and remembers which offsets the source assigned to the records.
//
// Everything here is pure, and has one owner.
#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "cluster/mirror/return_reading.hpp"

namespace lance::cluster::mirror {

/// Returns false if the records cannot be decoded, or do not match the batch header.
template <class Visitor>
bool visit_records(const wire::kafka::batch_head& head, byte_view batch,
                   wire::kafka::expander& expander, Visitor visit) {
  if (head.compression > wire::kafka::codec::zstd)
    return false;
  const auto records =
      expander.expand(head.compression, batch.subspan(wire::kafka::batch_head_bytes),
                      wire::kafka::expanded_bytes_max);
  if (!records)
    return false;
  wire::kafka::record_reader reader{head, *records};
  while (const auto each = reader.next())
    visit(*each);
  return reader.whole();
}

/// Returns a hash of the key, the value and the headers.
[[nodiscard]] std::size_t record_hash(const wire::kafka::record& record);

/// A range of records with consecutive offsets both here and at the source.
struct offset_run {
  std::int64_t local = 0;
  std::int64_t source = 0;
  std::int64_t count = 0;
};

class offset_translation {
 public:
  /// The local records from offset `fork` on have the source's offsets from `base` on.
  offset_translation(std::int64_t fork, std::int64_t base) noexcept : fork_(fork), base_(base) {}

  /// The runs have to ascend.
  void add(const offset_run& run);
  /// Returns the source's offset of the first record at or after a local offset. An offset at or
  /// below the fork stays, so its consumer group also reads the records that only the source has.
  [[nodiscard]] std::int64_t translate(std::int64_t local) const noexcept;
  [[nodiscard]] std::size_t size() const noexcept { return runs_.size(); }
  /// Forgets the older half of the runs, except those that the ascending offsets need. A forgotten
  /// offset is translated to an earlier record, never to a later one.
  void thin_out(std::span<const std::int64_t> needed);

 private:
  std::int64_t fork_;
  std::int64_t base_;
  std::vector<offset_run> runs_;
};

struct returned_batch {
  std::int64_t local_end = 0;
  std::int64_t records = 0;       ///< Nothing is sent for a batch without records.
  std::vector<offset_run> runs{}; ///< The source's offsets count from the batch's first record.
  std::vector<std::byte> bytes{};
};

/// Returns why the source cannot store the batch at the offset `expected`, or an empty text.
[[nodiscard]] std::string_view why_renumbered(const target_batch& batch,
                                              std::int64_t expected) noexcept;
/// Builds the batch to produce. Clears LogAppendTime, because Kafka rejects such a batch. With
/// `renumber` the batch loses its gaps and its producer id, and markers and aborted batches yield
/// no records. Records below `from` are left out. Errors: local_failure, if the records cannot be
/// read.
[[nodiscard]] call_result<returned_batch> batch_to_return(const target_batch& batch,
                                                          std::int64_t from, bool renumber,
                                                          wire::kafka::expander& expander);
/// Returns whether each record of `stored` equals the record of `sent` at its offset, if `sent`
/// begins at `offset`. Ignores timestamps and compression, because the source may change both.
[[nodiscard]] bool has_records_of(const fetched_batch& stored, const returned_batch& sent,
                                  std::int64_t offset, wire::kafka::expander& expander);

} // namespace lance::cluster::mirror
