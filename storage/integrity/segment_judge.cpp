#include "storage/integrity/segment_judge.hpp"

#include <algorithm>

#include "storage/format/index_file.hpp"

namespace lance::storage {

namespace {

encoded_index entries_in(byte_view index_file) noexcept {
  if (index_file.size() <= index_header_bytes)
    return {};
  const auto entries = index_file.subspan(index_header_bytes);
  return encoded_index{entries.first(align_down(entries.size(), index_entry_bytes))};
}

} // namespace

segment_judge::segment_judge(log_id log, const segment_facts& facts, byte_view index_file,
                             listener each)
    : log_(log), facts_(facts), index_file_(index_file), each_(std::move(each)),
      checker_(log, facts.id, facts.file_bytes, entries_in(index_file)),
      end_offset_(facts.first_offset) {
  verdict_.index_wrong =
      index_file.size() != index_header_bytes + facts.batches * index_entry_bytes;
}

void segment_judge::feed(byte_view bytes) {
  while (!bytes.empty()) {
    if (const auto found = checker_.take(bytes))
      take(*found);
    else if (checker_.is_lost() && !verdict_.lost_way)
      lose_way();
  }
}

void segment_judge::take(const checked_batch& found) {
  const auto entry = entry_of(found.batch);
  if (found.header_intact() &&
      (!has_entry(index_file_, verdict_.batches, entry) ||
       (verdict_.batches == 0 && !has_header_of(index_file_, log_, facts_.id, entry))))
    verdict_.index_wrong = true;
  if (!found.intact())
    note_damage({found.batch.header.number, entry.offset, entry.original_end()});
  end_offset_ = entry.original_end();
  if (each_)
    each_(found);
  ++verdict_.batches;
}

void segment_judge::note_damage(const damaged_batch& found) {
  ++verdict_.damaged_count;
  if (verdict_.damaged.size() < damaged_batches_max)
    verdict_.damaged.push_back(found);
}

void segment_judge::lose_way() {
  verdict_.lost_way = true;
  verdict_.index_wrong = true;
  note_damage({checker_.number(), end_offset_, std::max(end_offset_, facts_.end_offset)});
}

void segment_judge::finish() {
  if (verdict_.lost_way)
    return;
  if (checker_.within_batch() || verdict_.batches < facts_.batches)
    lose_way(); // the file is shorter than it was
  else if (verdict_.batches != facts_.batches)
    verdict_.index_wrong = true;
}

} // namespace lance::storage
