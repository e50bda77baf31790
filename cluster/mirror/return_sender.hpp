// A sender produces the records of one topic to the source, from the forks on. A partition has one
// batch in flight, because the source would store a later batch at the offsets of a rejected one.
//
// The source's log end offset is the cursor. A sender that finds records beyond `return_base`
// compares them with those that it would send. It thus neither duplicates a record, nor mistakes
// another producer's record for its own.
//
// One thread owns a sender, with its source and its target. The calls block for a bounded time.
#pragma once

#include <cstdint>
#include <deque>
#include <vector>

#include "cluster/mirror/return_batches.hpp"
#include "cluster/mirror/return_checks.hpp"

namespace lance::cluster::mirror {

class return_sender {
 public:
  /// Each partition of the row has its `return_base`.
  return_sender(const wire::mirror_topic& row, const std::vector<log_id>& logs,
                source_cluster& source, target_cluster& target);

  /// Takes the source's present ends. The call is needed before the first advance(), and after an
  /// error. Errors: truncated, if the source has lost records that it had acknowledged.
  [[nodiscard]] call_result<> resume(return_destination destination);
  /// Sends or compares a bounded number of batches, and returns true when each partition has
  /// reached its goal. Errors: still_written (another producer has written to the source),
  /// needs_renumber, refused_by_source, and retriable ones.
  [[nodiscard]] call_result<bool> advance(const std::vector<target_extent>& goals);

  [[nodiscard]] std::int64_t source_end(std::uint32_t partition) const {
    return partitions_[partition].next_source;
  }
  [[nodiscard]] std::int64_t translate(std::uint32_t partition, std::int64_t offset) const {
    return partitions_[partition].translation.translate(offset);
  }
  /// The count grows whenever the sender has made progress.
  [[nodiscard]] std::uint64_t progress() const noexcept { return progress_; }

 private:
  struct partition_state {
    source_partition at;
    log_id log;
    offset_translation translation;
    std::int64_t next_read = 0;   ///< The batches below this local offset are sent or queued.
    std::int64_t next_source = 0; ///< Expected source offset of the first queued batch.
    std::deque<returned_batch> queue{};
  };

  [[nodiscard]] call_result<> fill(partition_state& one, const target_extent& goal);
  [[nodiscard]] call_result<> compare(partition_state& one);
  [[nodiscard]] call_result<> send_fronts();
  [[nodiscard]] call_result<> bound_translations();
  void pop(partition_state& one);

  source_cluster& source_;
  target_cluster& target_;
  std::string topic_;
  bool renumber_;
  std::vector<partition_state> partitions_;
  return_destination destination_;
  wire::kafka::expander expander_;
  std::size_t queued_bytes_ = 0;
  std::uint64_t progress_ = 0;
};

} // namespace lance::cluster::mirror
