// The part of fetcher that reads logs with a compacted part. A reply comes from one compacted file,
// or from the segments. A place in a gap is valid, and gets the next batch.
#include <algorithm>

#include "actors/shard/fetcher.hpp"
#include "storage/compaction/compacted_list.hpp"
#include "wire/kafka/record_batch.hpp"

namespace lance::actors {

// A record behind the last compacted batch gets an offset in the same gap. At the border's own
// offset its reader might seem to be at the end, and would wait there for ever.
result<byte_offset> fetcher::offset_below_border(record_number record, storage::log& log) {
  const byte_offset last{log.compacted()->border.offset.value - 1};
  const auto found = log.find_record(record);
  if (!found && found.error().code != errc::offset_out_of_range)
    return tl::unexpected{found.error()};
  return found ? std::min(found->entry.offset, last) : last;
}

tl::unexpected<error> fetcher::refuse_gaps() {
  reply_->compacted = true;
  return fail(errc::unsupported);
}

result<fetcher::plan> fetcher::plan_compacted_log(byte_offset from) {
  const auto& list = *log_->compacted();
  const bool below = from < list.border.offset;
  if (!reads_gaps())
    return below ? refuse_gaps() : plan_segments(from);
  auto planned = below ? plan_below_border(from) : plan_segments(from);
  if (!planned)
    return planned;
  reply_->batch_count = static_cast<std::uint32_t>(entries_.size());
  if (entries_.empty()) {
    reply_->next = from; // Without the bounds, the client would take a gap for deleted records.
  } else if (!fetch().record) {
    bounds_ = {visible_.start_of(*log_), visible_.first_of(*log_), list.clean_end,
               list.removed_tombstones_end, list.border.record};
    reply_->compacted = true;
    planned->entry_bytes += wire::compaction_bounds_bytes;
  }
  return planned;
}

result<fetcher::plan> fetcher::plan_below_border(byte_offset from) {
  const auto& record = fetch().record;
  const auto found = record ? log_->find_record(*record) : log_->find_offset(from);
  if (!found && found.error().code != errc::offset_out_of_range)
    return tl::unexpected{found.error()};
  if (found && storage::is_compacted(found->entry.key))
    return plan_compacted_file(*found);
  const auto next = log_->readable_from(log_->compacted()->border.offset);
  return next < visible_.end ? plan_segments(next) : plan_final_gap(from);
}

// The newest entry of the reply needs no marker: compaction has removed it here, or in the log from
// which the batch was restored. A mirror of this log learns that from the flag, and must not wait.
void fetcher::note_no_marker() noexcept {
  if (entries_.back().record_batch && fetch().record && reads_gaps() &&
      request_->isolation == wire::isolation::uncommitted)
    entries_.back().sparse = true;
}

// A compacted file has neither control batches nor aborted ones.
result<fetcher::plan> fetcher::plan_compacted_file(const storage::located_batch& first) {
  auto file = log_->compacted_file_of(first);
  if (!file)
    return tl::unexpected{file.error()};
  compacted = std::move(*file);
  const auto& index = compacted->index();
  const auto begin = storage::packed_offset(*compacted, first);
  plan planned{begin, begin};
  reply_->start_record = std::max(first.entry.first_record, visible_.first);
  reply_->records.in_term = first.entry.in_term;
  for (auto at = first.number.value - compacted->facts().id.first.value;
       at < index.size() && entries_.size() < batches_max; ++at) {
    const auto entry = index.entry(at);
    if (index.failed())
      return tl::unexpected{index.failure()};
    if (entry.payload_length == 0) { // The reader would never compare this entry with its header.
      log_->damage().doubt(compacted->facts().id.first);
      return fail(errc::corrupt);
    }
    if (entry.in_term != first.entry.in_term || entry.offset >= visible_.end ||
        !has_room(planned.bytes(), entry))
      break;
    entries_.push_back(entry_for(entry));
    note_no_marker();
    planned.end = byte_offset{planned.end.value + entry.payload_length};
    planned.entry_bytes += wire::batch_entry_bytes;
    reply_->next = entry.original_end();
  }
  return planned;
}

// No batch is left between the reader and its end. Streams and Connect wait until their position is
// the end, and only a batch moves it. So the reader gets a blank batch for the last record.
fetcher::plan fetcher::plan_final_gap(byte_offset from) {
  constexpr auto length = wire::kafka::batch_head_bytes;
  reply_->start_record = record_number{visible_.records.value - 1};
  reply_->next = visible_.end;
  reply_->batch_count = 1;
  entries_.push_back({from, reply_->start_record, now_.wall_ns, 1, length, true, true});
  return {from, from, wire::batch_entry_bytes + length, true};
}

void fetcher::end_with_blank_batch(std::byte* to) {
  wire::kafka::batch_head head;
  wire::kafka::seal_batch({to, wire::kafka::batch_head_bytes}, head);
  filled_ += wire::kafka::batch_head_bytes;
  reply_->sizes[filling_] = filled_;
  end(true);
}

} // namespace lance::actors
