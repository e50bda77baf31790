// This code turns a batch of a log into the batch that a return sends, and remembers which offsets
// the source gave to the records.
//
// Everything here is pure, and has one owner.
#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "cluster/mirror/return_reading.hpp"

namespace lance::cluster::mirror {

/// The records of a run follow each other here, and at the source too.
struct offset_run {
  std::int64_t local = 0;
  std::int64_t source = 0;
  std::int64_t count = 0;
};

class offset_translation {
 public:
  /// A return has sent the records from `fork` on to the offsets from `base` on.
  offset_translation(std::int64_t fork, std::int64_t base) noexcept : fork_(fork), base_(base) {}

  /// The runs have to ascend.
  void add(const offset_run& run);
  /// Returns the source's offset of the first record at or behind a local offset. A group that
  /// stands at or below the fork keeps its offset, and so also reads the source's own tail.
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
/// Kafka refuses a batch with a broker's time, so that mark is cleared. With `renumber` the batch
/// loses its gaps and its producer, and markers and aborted batches lose their records. Errors:
/// local_failure, if the records cannot be read.
[[nodiscard]] call_result<returned_batch> batch_to_return(const target_batch& batch, bool renumber,
                                                          wire::kafka::expander& expander);
/// Returns whether each record of `stored` is the one that `sent` had for its offset, when sent to
/// `offset`. Times do not count, nor does the codec, because the source may change both.
[[nodiscard]] bool has_records_of(const fetched_batch& stored, const returned_batch& sent,
                                  std::int64_t offset, wire::kafka::expander& expander);

} // namespace lance::cluster::mirror
