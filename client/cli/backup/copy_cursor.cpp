#include "client/cli/backup/copy_cursor.hpp"

#include <algorithm>

#include "client/cli/backup/backup_state.hpp"
#include "client/records/copy_end.hpp"

namespace lance::client::cli {

copy_cursor::copy_cursor(const wire::log_begin& next, byte_offset end, bool resumes) noexcept
    : next_(next), end_(end) {
  if (resumes)
    tombstones_.resume();
}

bool copy_cursor::needs_log_start(const wire::batch_entry& batch,
                                  const wire::batches_view& reply) const noexcept {
  return !reply.head().compacted && wire::log_begin{batch.offset, batch.first_record} != next_;
}

copy_cursor::verdict copy_cursor::judge(const wire::batch_entry& batch,
                                        const wire::batches_view& reply,
                                        bool log_has_next) noexcept {
  const wire::log_begin found{batch.offset, batch.first_record};
  if (found.offset < next_.offset)
    return verdict::log_changed;
  // A log without a compacted part has gaps only where a restore from the bucket has lost records.
  const auto start = log_has_next ? next_ : found;
  const auto bounds =
      reply.compaction().value_or(wire::compaction_bounds{start.offset, start.record});
  const bool start_moved = bounds.first_offset > next_.offset;
  if (start_moved) {
    next_ = {std::min(bounds.first_offset, found.offset),
             std::min(bounds.first_record, found.record)};
    tombstones_ = {};
  }
  if (found.record < next_.record)
    return verdict::log_changed;
  if (tombstones_.missed(next_.record, bounds.clean_end, bounds.horizon))
    return verdict::tombstones_missed;
  const bool lacks_records = reply.head().compacted && (batch.sparse || found != next_);
  met_gaps_ = met_gaps_ || lacks_records;
  end_ = copy_end(end_, lacks_records, reply.head().end);
  return start_moved ? verdict::start_moved : verdict::follows;
}

void copy_cursor::advance(const wire::batch_entry& batch,
                          const wire::batches_view& reply) noexcept {
  next_ = end_of(batch);
  if (batch.sparse)
    next_.offset = reply.next_offset();
}

} // namespace lance::client::cli
