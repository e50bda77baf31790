#include "storage/recovery/missing_files.hpp"

#include <algorithm>
#include <optional>

#include "runtime/plant.hpp"
#include "storage/format/index_file.hpp"
#include "storage/format/log_start.hpp"
#include "storage/node/log_extents.hpp"

namespace lance::storage {

using runtime::plant;
using runtime::planted;

namespace {

// What the node noted of the log when it last ran. A copied directory has other logs.
std::optional<known_extent> noted_extent(const opening_log& log) {
  if (log.environment.extents == nullptr || log.environment.copied)
    return std::nullopt;
  return log.environment.extents->find(log.policy.log);
}

// Where retention let the log begin: it writes `log.start` before it deletes anything.
std::optional<log_place> former_start(const opening_log& log) {
  const auto noted = noted_extent(log);
  if (!noted)
    return std::nullopt;
  const auto kept = read_log_start(log.disk, log.policy.directory, log.policy.log);
  if (!kept)
    return std::nullopt;
  if (const auto& start = *kept; start && start->next_number > noted->what.start.number)
    return log_place{start->next_number, start->next_offset, start->next_record};
  return noted->what.start;
}

// The end of the newest index without a segment. An entry is written behind a durable batch, and
// where the log itself removes a segment, the index goes first.
std::optional<log_place> indexed_end(const opening_log& log, batch_number next) {
  const auto has_segment = [&](segment_id id) {
    return std::ranges::any_of(log.files.segments,
                               [&](const auto& one) { return one.segment().first == id.first; });
  };
  std::optional<log_place> end;
  for (const auto& each : log.files.indexes) {
    const auto id = each.segment();
    if (id.first < next || has_segment(id))
      continue;
    const auto index = load_index(log.disk, log.path(each.name));
    const encoded_index entries{
        believable_entries(index ? index->bytes() : byte_view{}, log.policy.log, id)};
    if (entries.size() == 0)
      continue;
    const auto last = entries.entry(entries.size() - 1);
    end = {batch_number{id.first.value + entries.size()}, last.end_offset(), last.end_record()};
  }
  return end;
}

struct former_end {
  log_place place;
  bool exact = false; // else the log may have had more
};

// Where the log ended, if that is behind `next`.
std::optional<former_end> end_behind(const opening_log& log, batch_number next) {
  std::optional<former_end> end;
  if (const auto noted = noted_extent(log); noted && noted->what.end.number > next)
    end = {noted->what.end, noted->exact};
  if (log.environment.copied)
    return end;
  if (const auto indexed = indexed_end(log, next);
      indexed && (!end || indexed->number > end->place.number))
    end = {*indexed, false};
  return end;
}

// Other nodes may get a replica, and what is sent to them has no gap. So the log begins behind it,
// and what lies before goes to the quarantine. Errors: exhausted when
// the quarantine has no room.
result<> begin_behind_gap(opening_log& log) {
  while (!log.made.segments.empty()) {
    const auto& facts = log.made.segments.back()->facts();
    if (const auto moved = log.quarantine_file(layout::closed_name(facts.id, facts.last_ns));
        !moved)
      return moved;
    if (const auto removed = remove_index(log.disk, log.index_path(facts.id)); !removed)
      return removed;
    auto& gap = log.made.report.missing.back();
    gap.records += facts.end_record.value - facts.first_record.value;
    gap.from = begin_place(facts);
    log.made.segments.pop_back();
  }
  return {};
}

void find_missing_start(opening_log& log) {
  const auto from = former_start(log);
  const auto begin = begin_place(log.made.segments.front()->facts());
  auto& missing = log.made.report.missing;
  const bool reported = !missing.empty() && missing.front().to == begin; // begin_behind_gap()
  if (from && begin.number > from->number && !reported)
    missing.insert(missing.begin(), gap_between(*from, begin));
}

// The newest segments, or all. Their numbers are not given out again.
result<> find_missing_end(opening_log& log) {
  auto& start = log.made.start;
  const auto end = end_behind(log, start.next_number);
  if (!end)
    return {};
  if (log.policy.replicated) { // it would vote as if it had never had them
    log.made.has_active = start.in_segment = false;
    log.damage_from(start.next_number);
    return {};
  }
  const log_place here{start.next_number, start.next_offset, start.next_record};
  auto from = here;
  if (log.made.segments.empty()) // retention deleted what lies before its start
    if (const auto begin = former_start(log); begin && begin->number > from.number)
      from = *begin;
  auto gap = gap_between(from, end->place);
  if (log.policy.read_whole) { // its next batches follow what is there
    log.made.report.missing.push_back(gap);
    return log.prepare_loss();
  }
  if (!end->exact)
    gap.to = safely_behind(gap.to);
  start.next_number = gap.to.number;
  start.next_offset = gap.to.offset;
  start.next_record = gap.to.record;
  if (from.number == end->place.number) // it was empty: only its numbers continue
    return {};
  log.made.report.missing.push_back(gap);
  if (!log.policy.unshared) {
    const auto begun = begin_behind_gap(log);
    if (lacks_room(begun))
      log.damage_from(here.number);
    if (!begun)
      return lacks_room(begun) ? result<>{} : begun;
  }
  if (!log.made.segments.empty() || !log.files.directory_exists)
    return {}; // the file `extents` keeps the numbers
  const auto kept =
      write_log_start(log.disk, log.policy.directory,
                      {log.policy.log, start.next_number, start.next_offset, start.next_record,
                       start.last_term, start.last_key, start.last_time_ns});
  return kept || no_space(kept.error()) ? result<>{} : kept;
}

} // namespace

bool had_batches_behind(const opening_log& log, batch_number next) {
  return end_behind(log, next).has_value();
}

result<> join_behind_gap(opening_log& log, const recovered_segment& found) {
  log.made.report.missing.push_back(
      gap_between(end_place(log.made.segments.back()->facts()), begin_place(found.facts)));
  return log.policy.unshared ? result<>{} : begin_behind_gap(log);
}

result<> find_missing_files(opening_log& log) {
  if (!log.policy.replicated && !log.made.segments.empty() && !planted(plant::missing_unnoticed))
    find_missing_start(log);
  return log.made.damaged || log.fenced() ? result<>{} : find_missing_end(log);
}

void find_missing_front(opening_log& log) {
  const auto& policy = log.policy;
  if (!policy.replicated || !(policy.compaction || policy.remote) || log.made.compacted ||
      log.made.remote || log.made.damaged || log.disk.exists(log.path(layout::log_start_name)))
    return;
  if (const auto noted = noted_extent(log);
      noted && noted->what.start.number < log.start_of_segments().number)
    log.damage_from(noted->what.start.number);
}

} // namespace lance::storage
