#include "storage/log/compacted_part.hpp"

#include <algorithm>

#include "storage/segments/time_search.hpp"

namespace lance::storage {

compacted_part::compacted_part(const log_environment& environment, const log_policy& policy,
                               damage_list& damage, segment_list& segments, compacted_list list,
                               bool lost)
    : policy_(policy), damage_(damage), segments_(segments),
      files_(environment, policy, damage, segments.kept_open(), {}), lost_(lost) {
  adopt(std::move(list));
}

segment* compacted_part::file_with(std::uint64_t id) const noexcept {
  for (std::size_t at = 0; at < files_.size(); ++at)
    if (list_.files[at].id == id)
      return files_[at].get();
  return nullptr;
}

void compacted_part::note_seen(const moment& now) {
  for (const auto& each : files_)
    each->seen.look(each->facts().batches, now.elapsed_ns);
}

result<std::uint64_t> compacted_part::bytes_before(std::size_t count) {
  std::uint64_t bytes = 0;
  for (const auto& each : std::span{list_.files}.first(count))
    bytes += each.covers.file_bytes;
  return bytes;
}

retention_plan compacted_part::plan_retention(aging_segments behind, const retention_policy& policy,
                                              const moment& now) {
  std::vector<aging_segment> aging;
  aging.reserve(files_.size());
  for (std::size_t at = 0; at < files_.size(); ++at)
    aging.push_back({list_.files[at].covers, files_[at]->seen});
  behind.segments.insert(behind.segments.begin(), aging.begin(), aging.end());
  behind.closed += aging.size();
  return behind.plan(policy, now);
}

// -- finding -------------------------------------------------------------------------------------

template <class Otherwise>
result<located_batch> compacted_part::found_or(result<located_batch> found,
                                               Otherwise otherwise) const {
  if (lost_)
    return fail(errc::corrupt);
  return found_nothing(found) ? otherwise() : found;
}

result<located_batch> compacted_part::find_offset(byte_offset offset) {
  if (offset >= list_.border.offset)
    return segments_.find_offset(offset);
  if (offset < list_.start.offset)
    return fail(errc::offset_out_of_range);
  return found_or(files_.first_from(offset),
                  [this] { return segments_.find_offset(list_.border.offset); });
}

result<located_batch> compacted_part::find_record(record_number record) {
  if (record >= list_.border.record)
    return segments_.find_record(record);
  if (record < list_.start.record)
    return fail(errc::offset_out_of_range);
  return found_or(files_.first_from(record),
                  [this] { return segments_.find_record(list_.border.record); });
}

result<located_batch> compacted_part::find_time(std::uint64_t time_ns, const moment& now) {
  return found_or(files_.find_time(time_ns, now),
                  [&] { return find_time_from_border(segments_, time_ns, now); });
}

result<located_batch> compacted_part::find_record_time(std::uint64_t time_ms, const moment& now) {
  return found_or(storage::find_record_time(files_, time_ms, list_.start.number, now), [&] {
    return storage::find_record_time(segments_, time_ms, list_.border.number, now);
  });
}

result<std::pair<located_batch, located_batch>>
compacted_part::find_newest_records(batch_number from, batch_number end, const moment& now) {
  const auto border = list_.border.number;
  auto above = storage::find_newest_records(segments_, std::max(from, border), end, now);
  if (from >= border || (!above && !found_nothing(above)))
    return above;
  if (lost_)
    return fail(errc::corrupt);
  auto below = storage::find_newest_records(files_, from, end, now);
  if (found_nothing(below))
    return above;
  if (!below || !above)
    return below;
  const auto below_s = greatest_times{below->first.entry, now}.newest_s(now);
  const auto above_s = greatest_times{above->first.entry, now}.newest_s(now);
  if (below_s == above_s && below_s > 0U)
    below->second = above->second;
  return above_s > below_s ? above : below;
}

result<segment_list::pointer> compacted_part::file_of(const located_batch& batch) {
  const auto found = std::ranges::partition_point(
      files_, [&](const auto& each) { return each->facts().end_offset <= batch.entry.offset; });
  if (found == files_.end() || batch.number < (*found)->facts().id.first ||
      batch.number >= (*found)->facts().end_number()) {
    if (const auto in = files_.segment_of(batch.number)) // The entry's offset is corrupted.
      damage_.doubt((*in)->facts().id.first);
    return fail(errc::corrupt);
  }
  if (const auto opened = files_.open(*found); !opened)
    return tl::unexpected(opened.error());
  return *found;
}

// -- changing ------------------------------------------------------------------------------------

result<compacted_job> compacted_part::begin_switch(compacted_list current,
                                                   const compaction_switch& change, bool writable,
                                                   const moment& now) {
  auto replaced = writable && policy_.compaction
                      ? current.apply(change, policy_.compaction->delete_retention_ns, now)
                      : std::nullopt;
  if (!replaced) {
    if (change.made)
      obsolete_.push_back(*change.made);
    return fail(errc::invalid_request);
  }
  return compacted_job{.directory = policy_.directory,
                       .next = std::move(current),
                       .made = change.made,
                       .replaced = std::move(*replaced)};
}

// Returns where the part begins without the files below `start`, or nothing if it loses none.
std::optional<log_place> compacted_part::later_start(batch_number start) const noexcept {
  if (list() == nullptr)
    return std::nullopt;
  if (start >= list_.border.number)
    return list_.border;
  const auto stays = std::ranges::partition_point(
      list_.files, [=](const auto& each) { return each.covers.end_number() <= start; });
  if (stays == list_.files.begin())
    return std::nullopt;
  return end_place(std::prev(stays)->covers);
}

bool compacted_part::has_job(batch_number start) const noexcept {
  return in_doubt_ || !obsolete_.empty() || later_start(start).has_value();
}

// Deletions come first, because they make room for a list. Only a list in doubt may still name an
// obsolete file, and is written again before.
compacted_job compacted_part::take_job(compacted_list current, batch_number start) {
  compacted_job job{.directory = policy_.directory, .obsolete = std::exchange(obsolete_, {})};
  if (const auto place = later_start(start); place && (job.obsolete.empty() || in_doubt_)) {
    job.replaced = current.drop_before(*place);
    job.for_retention = true;
  }
  if (job.for_retention || in_doubt_)
    job.next = std::move(current);
  return job;
}

void compacted_part::finish(compacted_job& job) {
  obsolete_.insert(obsolete_.end(), job.obsolete.begin(), job.obsolete.end());
  in_doubt_ = !job.written && (in_doubt_ || job.in_doubt);
  if (job.written && job.next) {
    obsolete_.insert(obsolete_.end(), job.replaced.begin(), job.replaced.end());
    adopt(std::move(*job.next));
  } else if (job.made) {
    obsolete_.push_back(*job.made);
  }
}

// The two lists differ in one range of files. The other files stay open, with their summaries.
void compacted_part::adopt(compacted_list next) {
  const auto& previous = list_.files;
  const auto both = std::min(previous.size(), next.files.size());
  std::size_t front = 0;
  while (front < both && previous[front].id == next.files[front].id)
    ++front;
  std::size_t back = 0;
  while (front + back < both &&
         previous[previous.size() - 1 - back].id == next.files[next.files.size() - 1 - back].id)
    ++back;
  std::vector<segment_list::pointer> fresh;
  for (const auto& each : std::span{next.files}.subspan(front, next.files.size() - back - front))
    fresh.push_back(
        std::make_shared<segment>(each.stored, compacted_path(policy_.directory, each)));
  for (const auto& gone : files_.replace(front, previous.size() - back, fresh)) {
    gone->replaced = true;
    damage_.clear(gone->facts().id.first, gone->facts().end_number());
  }
  list_ = std::move(next);
}

} // namespace lance::storage
