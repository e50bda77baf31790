#include "client/cli/backup/partition_saver.hpp"

#include <algorithm>

#include "client/admin/admin.hpp"
#include "client/cli/backup/backup_plan.hpp"
#include "client/cli/backup/unstable_reader.hpp"
#include "client/cli/input/interrupt.hpp"
#include "client/records/record_batch_walker.hpp"
#include "runtime/shell_word.hpp"

namespace lance::client::cli {

tried<saved_partition> partition_saver::save() {
  saved_.start = task_.to.start;
  saved_.end = task_.stable_end.value_or(task_.to.end);
  saved_.deleted_before = task_.to.deleted_before;
  if (const auto kept = task_.from_start ? tried<>{} : keep_known(); !kept)
    return tl::unexpected{kept.error()};
  for (unsigned retries = 0;; ++retries) {
    const auto stable_end = saved_.end.offset;
    if (const auto stable = save_stable_part(); !stable)
      return tl::unexpected{stable.error()};
    if (std::max(stable_end, saved_.end.offset) >= task_.to.end.offset)
      break;
    const auto complete = save_unstable_part();
    if (!complete)
      return tl::unexpected{complete.error()};
    if (*complete)
      break;
    if (interrupted())
      return gives_up(exit_code::failed, "interrupted");
    if (retries == unstable_retries_max)
      return gives_up(exit_code::unavailable,
                      place() + " changed while it was read: run the command again");
    if (const auto found = find_stable_end(); !found)
      return tl::unexpected{found.error()};
  }
  if (saved_.deleted_before &&
      (*saved_.deleted_before <= saved_.start.record || *saved_.deleted_before > saved_.end.record))
    saved_.deleted_before.reset(); // The start has moved during the run.
  return std::move(saved_);
}

tried<> partition_saver::save_stable_part() {
  fetcher_.rewind();
  const bool resumes = !saved_.slices.empty();
  cursor_ = {resumes ? saved_.slices.back().end : saved_.start, saved_.end.offset, resumes};
  while (!cursor_.done()) {
    if (interrupted())
      return gives_up(exit_code::failed, "interrupted");
    const auto batch = fetcher_.next(cursor_.next().offset);
    if (!batch)
      return fetch_trouble(batch.error());
    if (const auto taken = take(*batch); !taken)
      return tl::unexpected{taken.error()};
  }
  if (auto ended = end_slice(); !ended)
    return tl::unexpected{ended.error()};
  const bool ends_with_gap =
      cursor_.next().offset <= saved_.end.offset && cursor_.next().record < saved_.end.record;
  if (ends_with_gap && saved_.slices.empty())
    return retention_took_all();
  if (cursor_.met_gaps() || ends_with_gap)
    saved_.end = cursor_.next();
  if (cursor_.next() != saved_.end)
    return gives_up(exit_code::unavailable,
                    place() + " changed while it was read: run the command again");
  return {};
}

// Returns false, and leaves the saved partition as it was, if the part could not be read to its
// end.
tried<bool> partition_saver::save_unstable_part() {
  unstable_reader reader{options_, task_.log, saved_.end, task_.to.end.offset};
  const auto intact = reader.find_outcomes();
  if (!intact)
    return fetch_trouble(intact.error());
  if (!*intact)
    return false;
  const auto stable_slices = saved_.slices.size();
  while (!reader.done()) {
    const auto start = reader.place();
    const auto batch = reader.next();
    if (!batch)
      return fetch_trouble(batch.error());
    if (!*batch) {
      writing_.reset();
      saved_.slices.resize(stable_slices);
      return false;
    }
    if (!writing_) {
      if (const auto opened = open_slice(start); !opened)
        return tl::unexpected{opened.error()};
      writing_->mark_provisional();
    }
    if (const auto written = write(**batch, reader.reply(), reader.place().offset); !written)
      return tl::unexpected{written.error()};
  }
  if (const auto ended = end_slice(); !ended)
    return tl::unexpected{ended.error()};
  saved_.end = reader.place();
  open_producers_ = reader.open_producers();
  return true;
}

// Compaction or retention has passed the previous stable end, so the log has a later one.
tried<> partition_saver::find_stable_end() {
  const auto stable = admin{options_}.lookup(task_.log, wire::lookup_kind::latest);
  if (!stable)
    return fetch_trouble(stable.error());
  if (stable->offset > saved_.end.offset)
    saved_.end = {stable->offset, stable->first_record};
  return {};
}

// The last batch proves all before it: a log has one history up to any batch that it holds.
tried<> partition_saver::keep_known() {
  saved_.slices = still_useful(task_.to.slices, saved_.start, saved_.end);
  const auto missing = std::ranges::find_if(saved_.slices, [this](const saved_slice& slice) {
    return !directory_.has(*task_.topic, task_.partition, slice);
  });
  saved_.slices.erase(missing, saved_.slices.end());
  if (auto added = add_unnamed(); !added)
    return added;
  if (!saved_.slices.empty() && !task_.may_begin_with(saved_.slices.front()))
    saved_.slices.clear();
  while (!saved_.slices.empty()) {
    const auto same = broker_has(saved_.slices.back().last);
    if (!same)
      return tl::unexpected{same.error()};
    if (*same)
      break;
    saved_.slices.pop_back();
  }
  drop_damaged();
  return {};
}

// Of a run that was interrupted, or of a state before the log was cut.
tried<> partition_saver::add_unnamed() {
  const auto there = directory_.slices_of(*task_.topic, task_.partition);
  if (!there)
    return tl::unexpected{there.error()};
  while (true) {
    const bool first = saved_.slices.empty();
    const auto from = first ? saved_.start : saved_.slices.back().end;
    const saved_slice* longest = nullptr;
    for (const auto& each : *there)
      // Retention may have deleted the first records of the first file.
      if (!each.provisional &&
          (first ? each.start.offset <= from.offset : each.start.offset == from.offset) &&
          each.end.offset > from.offset && each.end.offset <= saved_.end.offset &&
          (longest == nullptr || each.end.offset > longest->end.offset))
        longest = &each;
    if (longest == nullptr)
      return {};
    const auto found = read_slice(directory_.path_of(*task_.topic, task_.partition, *longest),
                                  [](std::uint64_t) { return !interrupted(); });
    if (!found || !*found || (*found)->sum != longest->sum ||
        (first ? (*found)->start.record > from.record : (*found)->start != from))
      return {}; // it is saved again, under the same name or another one
    // A file with gaps may lack the tombstones for values in the files of another run.
    if (!first && (*found)->compacted_bytes)
      return {};
    saved_.slices.push_back(**found);
  }
}

// Of the files that begin_slice() joins: the broker has the records of all that go here.
void partition_saver::drop_damaged() {
  if (saved_.slices.empty() || saved_.slices.back().end == saved_.end)
    return;
  for (auto at = saved_.slices.size() - slices_to_join(saved_.slices); at < saved_.slices.size();
       ++at) {
    std::atomic<std::uint64_t> read{0};
    const auto& slice = saved_.slices[at];
    const auto intact =
        verify_slice(directory_.path_of(*task_.topic, task_.partition, slice), slice, read);
    if (intact)
      continue;
    damaged_ = intact.error().what;
    saved_.slices.resize(at);
    return;
  }
}

tried<bool> partition_saver::broker_has(const saved_batch& batch) {
  auto there = fetcher_.fetch(batch.entry.offset, 1);
  if (!there && there.error().code == errc::offset_out_of_range)
    return false;
  if (!there)
    return fetch_trouble(there.error());
  const auto first = there->next();
  return first && same_batch(note_of(*first), batch);
}

// Nothing: the log ends there.
tried<> partition_saver::take(const std::optional<wire::fetched_batch>& batch) {
  if (!batch && fetcher_.log_end() < cursor_.end())
    return gives_up(exit_code::unavailable, place() + " ends at offset " +
                                                std::to_string(cursor_.next().offset.value) +
                                                ", before " + std::to_string(cursor_.end().value) +
                                                ": run the command again");
  const auto at_gap = !batch || cursor_.needs_log_start(batch->entry, fetcher_.reply())
                          ? fetcher_.reaches_back_to(cursor_.next().offset)
                          : outcome<bool>{false};
  if (!at_gap)
    return fetch_trouble(at_gap.error());
  if (!batch && !*at_gap)
    return retention_took_all();
  if (!batch) {
    cursor_.end_at_gap();
    return {};
  }
  const auto verdict = cursor_.judge(batch->entry, fetcher_.reply(), *at_gap);
  if (verdict == copy_cursor::verdict::tombstones_missed)
    return restart();
  if (verdict == copy_cursor::verdict::log_changed)
    return gives_up(exit_code::unavailable,
                    place() + " changed while it was read: run the command again");
  if (verdict == copy_cursor::verdict::start_moved) {
    if (cursor_.done())
      return retention_took_all();
    writing_.reset();
    saved_.slices.clear();
    saved_.start = cursor_.next();
  }
  if (!writing_)
    if (auto begun = begin_slice(); !begun)
      return begun;
  cursor_.advance(batch->entry, fetcher_.reply());
  return write(*batch, fetcher_.reply(), cursor_.next().offset);
}

tried<> partition_saver::write(const wire::fetched_batch& batch, const wire::batches_view& reply,
                               byte_offset next_offset) {
  if (const auto first = reply.head().start_record; first > batch.entry.first_record)
    saved_.deleted_before = first;
  if (const auto added = writing_->add(batch, next_offset); !added)
    return disk_trouble(added.error());
  amounts_.bytes += batch.entry.payload_length;
  amounts_.records += readable_records(batch);
  return writing_->bytes() >= slice_bytes ? end_slice() : tried<>{};
}

// Of what was to be saved. The state has an empty partition, which ends where it did.
tried<> partition_saver::retention_took_all() {
  writing_.reset();
  saved_ = {saved_.end, saved_.end, {}, {}};
  cursor_ = {saved_.end, saved_.end.offset, false};
  return {};
}

// The saved records may hold values whose tombstones are gone, and a restore would revive their
// keys.
tried<> partition_saver::restart() {
  constexpr unsigned restarts_max = 3;
  if (++restarts_ > restarts_max)
    return gives_up(exit_code::unavailable,
                    place() + ": compaction removes tombstones before the backup has read them: "
                              "raise delete.retention.ms of the topic");
  writing_.reset();
  saved_.slices.clear();
  fetcher_.rewind();
  cursor_ = {saved_.start, saved_.end.offset, false};
  return {};
}

tried<> partition_saver::open_slice(const wire::log_begin& start) {
  const auto where = directory_.directory_of(*task_.topic, task_.partition);
  if (const auto made = make_private_directory(where, directory_.path()); !made)
    return file_trouble(where, made.error());
  auto begun = slice_writer::begin(
      where,
      encode(file_description{task_.topic->name, task_.partition, start, task_.topic->policy}),
      start);
  if (!begun)
    return disk_trouble(begun.error());
  writing_ = std::move(*begun);
  return {};
}

tried<> partition_saver::begin_slice() {
  const auto joined = slices_to_join(saved_.slices);
  const auto start =
      joined == 0 ? cursor_.next() : saved_.slices[saved_.slices.size() - joined].start;
  if (auto opened = open_slice(start); !opened)
    return opened;
  for (auto at = saved_.slices.size() - joined; at < saved_.slices.size(); ++at)
    if (auto copied = join(saved_.slices[at]); !copied)
      return copied;
  saved_.slices.resize(saved_.slices.size() - joined);
  return {};
}

tried<> partition_saver::join(const saved_slice& slice) {
  slice_reader reader;
  if (auto opened = reader.open(directory_.path_of(*task_.topic, task_.partition, slice)); !opened)
    return opened;
  while (true) {
    const auto batch = reader.next();
    if (!batch)
      return tl::unexpected{batch.error()};
    if (!*batch)
      return {};
    if (const auto added = writing_->add(**batch); !added)
      return disk_trouble(added.error());
  }
}

tried<> partition_saver::end_slice() {
  if (!writing_)
    return {};
  const auto kept = writing_->keep();
  writing_.reset();
  if (!kept)
    return disk_trouble(kept.error());
  saved_.slices.push_back(*kept);
  ++amounts_.files;
  return {};
}

tl::unexpected<trouble> partition_saver::fetch_trouble(failure why) {
  gone_ = why.code == errc::topic_not_found;
  const bool damaged = why.code == errc::corrupt;
  auto told = broker_trouble(std::move(why), place());
  if (damaged)
    told.value().what +=
        (is_repaired()
             ? "; the records there are lost for good, as 'lnc segment repair' has marked "
               "them. Copy the others to a new topic (docs: Corrupted data), and leave "
               "this one out: "
             : "; repair it (docs: Corrupted data), or leave the topic out: ") +
        runtime::lnc_option("--except", task_.topic->name);
  return told;
}

// Reads fail in the same way before and after a repair, but then the server no longer reports the
// log as corrupted.
bool partition_saver::is_repaired() const {
  const auto told = admin{options_}.describe_topic(task_.topic->name);
  return told && std::ranges::any_of(told->partitions, [this](const wire::partition_info& each) {
           return each.log == task_.log && each.state == "open";
         });
}

tl::unexpected<trouble> partition_saver::disk_trouble(const error& what) const {
  return file_trouble(directory_.directory_of(*task_.topic, task_.partition), what);
}

} // namespace lance::client::cli
