#include "storage/recovery/open_log.hpp"

#include <algorithm>
#include <array>
#include <cerrno>

#include "runtime/log.hpp"
#include "runtime/plant.hpp"
#include "storage/disk/gap_file.hpp"
#include "storage/format/batch_walk.hpp"
#include "storage/format/index_file.hpp"
#include "storage/format/log_start.hpp"
#include "storage/recovery/compacted_recovery.hpp"
#include "storage/recovery/deferred_file.hpp"
#include "storage/recovery/missing_files.hpp"
#include "storage/recovery/opening_log.hpp"
#include "storage/recovery/producer_recovery.hpp"
#include "storage/recovery/segment_opening.hpp"
#include "storage/segments/outcomes_file.hpp"
#include "storage/segments/unfence_command.hpp"

namespace lance::storage {

namespace {

using runtime::log_level;
using runtime::plant;
using runtime::planted;

// The steps of open_log_directory(), which is at the end.

// A write or flush failed in an earlier run.
result<> find_fence(opening_log& log) {
  auto note = find_fence_note(log.disk, log.policy.directory);
  if (log.policy.lift_fence) { // the operator's command; what the file says counts only if it stays
    if (note)
      log.lifted_fence = std::move(*note);
    return {};
  }
  if (!note)
    return tl::unexpected(note.error());
  if (*note)
    runtime::log(
        log_level::error, "log_still_fenced",
        {{"log", log.policy.log.value},
         {"directory", log.policy.directory},
         {"reason", (*note)->reason},
         {"errno", (*note)->system},
         {"remedy", log.policy.replicated
                        ? "check the disk; this replica recovers automatically"
                        : "check the disk, then run: " + unfence_command(log.policy.directory)}});
  log.made.report.fenced = std::move(*note);
  return {};
}

// Two segments with the same first batch. In a copied directory the segment was closed after its
// active file was copied, and the closed file has all of it. Without room in the quarantine the log
// does not open: else the copy would count as settled, and the next start would refuse both files.
result<> settle_double_names(opening_log& log) {
  auto& segments = log.files.segments; // in order, so that the two are neighbours
  for (std::size_t at = 1; at < segments.size();) {
    const auto& first = segments[at - 1];
    const auto& second = segments[at];
    if (first.segment().first != second.segment().first) {
      ++at;
      continue;
    }
    if (!log.is_only_copy() || !first.is_closed()) {
      runtime::log(
          log_level::error, "overlapping_segments_found",
          {{"directory", log.policy.directory}, {"first", first.name}, {"second", second.name}});
      return fail(errc::bad_format);
    }
    const auto moved = log.quarantine_file(second.name);
    if (lacks_room(moved))
      runtime::log(
          log_level::error, "overlapping_segments_found",
          {{"directory", log.policy.directory},
           {"first", first.name},
           {"second", second.name},
           {"remedy", "move files out of the quarantine directory, then restart the node"}});
    if (!moved)
      return moved;
    segments.erase(segments.begin() + static_cast<std::ptrdiff_t>(at));
  }
  return {};
}

result<std::size_t> indexed_batches(opening_log& log, segment_id id) {
  const auto index = load_index(log.disk, log.index_path(id));
  if (!index)
    return 0U;
  const auto entries = believable_entries(index->bytes(), log.policy.log, id);
  return index->failed() ? fail(errc::io_failed, EIO)
                         : result<std::size_t>{entries.size() / index_entry_bytes};
}

// True also if it had batches once, or may have some that the device cannot return.
result<bool> holds_batches(opening_log& log, const log_file& last) {
  const auto indexed = indexed_batches(log, last.segment());
  if (!indexed)
    return tl::unexpected(indexed.error());
  if (*indexed > 0 && !log.is_only_copy())
    return true;
  const auto data = log.open_active(last.name);
  if (!data)
    return tl::unexpected(data.error());
  const auto first = batch_walk{**data, log.policy.log, last.segment(), true}.next();
  if (!first)
    return tl::unexpected(first.error());
  return first->has_value() || (*data)->missing_bytes() > 0;
}

result<> remove_empty(opening_log& log, const log_file& last) {
  auto data = log.open_active(last.name);
  if (!data)
    return tl::unexpected(data.error());
  recovered_segment nothing;
  nothing.facts.id = last.segment();
  const auto tail = log.quarantine_tail(**data, nothing);
  if (lacks_room(tail)) {
    log.wait_for_room(tail.error());
    return {};
  }
  if (!tail)
    return tl::unexpected(tail.error());
  if (const auto lost = indexed_batches(log, last.segment()); lost && *lost > 0)
    log.report_copy_end(last.segment().first, *lost);
  data->reset();
  return log.disk.remove(log.path(last.name));
}

// A segment that was begun right before a crash may not have got its first batch. Then the previous
// one is the last again. In a fenced log the file stays.
result<> drop_empty_segments(opening_log& log) {
  auto& segments = log.files.segments;
  while (!segments.empty() && !segments.back().is_closed()) {
    const auto used = holds_batches(log, segments.back());
    if (!used)
      return tl::unexpected(used.error());
    if (*used)
      break;
    if (!log.fenced())
      if (const auto removed = remove_empty(log, segments.back()); !removed)
        return removed;
    segments.pop_back();
  }
  return {};
}

// Behind the last batch; without a segment where retention left the numbers, or at the beginning.
result<> continue_numbers(opening_log& log) {
  auto& start = log.made.start;
  if (!log.made.segments.empty()) {
    const auto end = end_place(log.made.segments.back()->facts());
    start.next_number = end.number;
    start.next_offset = end.offset;
    if (!planted(plant::records_counted_anew))
      start.next_record = end.record;
    start.last_term = log.last.in_term;
    start.last_key = log.last.key;
    start.last_time_ns = log.last.append_time_ns;
    return {};
  }
  const auto kept = read_log_start(log.disk, log.policy.directory, log.policy.log);
  if (!kept) {
    runtime::log(log_level::error, "log_start_not_readable",
                 {{"log", log.policy.log.value}, {"directory", log.policy.directory}});
    return tl::unexpected(kept.error());
  }
  if (const auto& noted = *kept) {
    start.next_number = noted->next_number;
    start.next_offset = noted->next_offset;
    start.next_record = noted->next_record;
    start.last_term = noted->last_term;
    start.last_key = noted->last_key;
    start.last_time_ns = noted->last_time_ns;
  }
  return {};
}

// Kept files of dropped segments, because only the earlier process knew what they hold; and indexes
// without a segment. Indexes of missing segments at the log's end stay until another segment lies
// behind them: they say which numbers are used.
result<> remove_leftovers(opening_log& log) {
  for (const auto& each : log.files.recycled)
    if (const auto removed = log.disk.remove(log.path(each.name)); !removed)
      return removed;
  const auto end = log.made.segments.empty() ? log.made.start.next_number
                                             : log.made.segments.back()->facts().end_number();
  for (const auto& each : log.files.outcomes)
    if (!std::ranges::binary_search(log.files.segments, each.segment().first, {},
                                    [](const auto& one) { return one.segment().first; }))
      if (const auto removed = log.disk.remove(log.path(each.name)); !removed)
        return removed;
  for (const auto& index : log.files.indexes) {
    const auto id = index.segment();
    const bool says_numbers = end < log.made.start.next_number && id.first >= end;
    const bool has_segment = std::ranges::any_of(
        log.files.segments, [&](const auto& one) { return one.segment() == id; });
    if (!says_numbers && !has_segment)
      if (const auto removed = log.disk.remove(log.path(index.name)); !removed)
        return removed;
  }
  return {};
}

// Batches may have been written into the spare before it got its name; they were not acknowledged.
// Otherwise the spare only takes space.
result<> remove_spare(opening_log& log) {
  const auto spare = log.path(layout::spare_name);
  if (!log.disk.exists(spare))
    return {};
  auto data = log.disk.open(spare, {});
  if (!data)
    return tl::unexpected(data.error());
  std::array<std::byte, batch_header_bytes> bytes{};
  const auto got = (*data)->read_now(0, bytes);
  if (!got)
    return tl::unexpected(got.error());
  data->reset();
  const auto header = decode(byte_view{bytes}.first(*got));
  const bool used = header && header->log == log.policy.log &&
                    header->number == log.made.start.next_number &&
                    chained(bytes, chain_seed(log.policy.log, header->number));
  if (!used)
    return log.disk.remove(spare);
  const auto moved = log.quarantine_file(std::string{layout::spare_name});
  return lacks_room(moved) ? result<>{} : moved;
}

// A leader whose table lacks batches would store records twice, so a dispensable replica is
// rebuilt.
result<> recover_producer_table(opening_log& log) {
  auto producers = recover_producers(
      log.disk, log.policy.directory, log.policy.log, log.made.segments, log.made.start.next_number,
      runtime::level_of(log.environment.formats),
      log.policy.dispensable ? incomplete_table::not_saved : incomplete_table::saved);
  if (!producers)
    return tl::unexpected(producers.error());
  if (log.policy.dispensable && !producers->is_complete)
    log.damage_from(producers->unreadable.empty() ? log.start_of_segments().number
                                                  : producers->unreadable.front().number);
  log.made.start.producers = std::move(producers->table);
  log.made.producers_owed = std::move(producers->owed);
  log.made.producers_saved = producers->saved;
  log.made.unreadable = std::move(producers->unreadable);
  return {};
}

// Readers of a log that takes no writes get no deleted records either. What the device does not
// tell of them is no reason to keep the rest from its readers.
void find_deleted_records(opening_log& log) {
  auto known = read_producers(log.disk, log.policy.directory, log.policy.log, log.made.segments,
                              log.made.start.next_number);
  if (known)
    log.made.start.producers = std::move(*known);
}

// Readers load the outcomes of closed segments when they need them. A read-only log opens also if
// the headers cannot be read, and then all outcomes of the segment are unknown.
result<> recover_outcomes(opening_log& log, bool takes_writes) {
  for (const auto& each : log.made.segments) {
    if (each->growing() == nullptr)
      continue;
    const auto& facts = each->facts();
    outcomes_file stored{log.disk, log.policy.directory, log.policy.log, facts};
    auto found = stored.recover(each->index());
    log.made.unreadable.append_range(stored.unreadable());
    if (found) {
      each->outcomes = std::move(*found);
      continue;
    }
    if (takes_writes || passes(found.error()))
      return tl::unexpected(found.error());
    for (std::size_t at = 0; at < facts.batches; ++at)
      each->make_outcomes().appended(header_of(each->index().entry(at), log.policy.log,
                                               batch_number{facts.id.first.value + at}));
  }
  return {};
}

result<> prepare_for_writes(opening_log& log) {
  auto done = remove_leftovers(log);
  if (done)
    done = remove_spare(log);
  if (done)
    done = recover_producer_table(log);
  if (done && (!log.names_durable || log.environment.copied || log.policy.lift_fence))
    done = log.make_names_durable();
  log.made.placed = !log.made.segments.empty();
  if (done && log.policy.lift_fence)
    done = remove_fence_note(log.disk, log.policy.directory);
  return done;
}

} // namespace

result<opened_log> open_log_directory(const log_environment& environment,
                                      const log_policy& policy) {
  opening_log log{environment, policy};
  const auto complete = planted(plant::deferred_file_skipped)
                            ? result<bool>{true}
                            : restore_deferred(environment, policy);
  if (!complete)
    return tl::unexpected(complete.error());
  auto listed = list_log_files(log.disk, policy.directory);
  if (!listed)
    return tl::unexpected(listed.error());
  log.files = std::move(*listed);

  result<> done;
  if (log.files.directory_exists) {
    done = find_fence(log);
    if (done)
      done = settle_double_names(log);
    if (done)
      done = drop_empty_segments(log);
    if (done)
      done = recover_segments(log);
    if (done)
      done = continue_numbers(log);
    if (done && !*complete && !log.made.damaged)
      log.damage_from(log.made.start.next_number);
  }
  if (done)
    done = find_missing_files(log);
  if (done && log.files.directory_exists)
    done = recover_compacted_part(log);
  if (done && log.files.directory_exists)
    done = recover_remote_part(log);
  if (done)
    find_missing_front(log);
  const bool takes_writes = !log.made.damaged && !log.fenced(); // else the files stay as they are
  if (done && log.files.directory_exists && takes_writes)
    done = prepare_for_writes(log);
  else if (done && log.files.directory_exists)
    find_deleted_records(log);
  if (done)
    done = recover_outcomes(log, takes_writes && !log.made.damaged);
  if (!done)
    return tl::unexpected(done.error());
  return std::move(log.made);
}

} // namespace lance::storage
