#include "cluster/groups/gap_book.hpp"

#include <algorithm>
#include <limits>
#include <utility>

#include "runtime/plant.hpp"

namespace lance::cluster {

namespace {

constexpr auto no_record = std::numeric_limits<std::uint64_t>::max();
constexpr std::size_t map_node_bytes = 48;

// Passes the parts of a deleted range to `add`, each with its cause.
void split_by_cause(gap whole, const gap_check& seen, const auto& add) {
  const auto [first, end] = whole.range;
  if (first >= end)
    return;
  const auto border = std::clamp(seen.deleted, first, end);
  whole.cause = gap_cause::delete_records;
  whole.range = {first, border};
  add(whole);
  whole.cause = seen.lost ? gap_cause::lost_log : gap_cause::retention;
  whole.range = {border, end};
  add(whole);
}

// Passes the parts of a range to `add`: the records that a member may have fetched, and the others.
void split_by_certainty(gap whole, const gap_mark& mark, const gap_book::moment& now,
                        const auto& add) {
  const auto [first, end] = whole.range;
  if (first >= end)
    return;
  const bool deserted =
      mark.deserted_revision == now.revision && now.position.value_or(0) == mark.position;
  const auto border = deserted ? std::clamp(mark.unsent, first, end) : end;
  whole.certainty = runtime::planted(runtime::plant::fetched_called_unread)
                        ? gap_certainty::unread
                        : gap_certainty::perhaps_read;
  whole.range = {first, border};
  add(whole);
  whole.certainty = gap_certainty::unread;
  whole.range = {border, end};
  add(whole);
}

std::uint64_t open_end_of(const gap_mark& mark) noexcept {
  const auto& open = mark.open.gaps();
  return open.empty() ? mark.settled : std::max(mark.settled, open.back().range.end);
}

} // namespace

gap_mark& gap_book::mark_of(topic_partition at, std::optional<std::uint64_t> position) {
  const auto [known, fresh] = marks_.try_emplace(at);
  auto& mark = known->second;
  if (fresh) {
    mark.at = at;
    mark.is_new = is_new(at);
    mark.settled = mark.position = mark.lowest = mark.is_new ? 0 : position.value_or(0);
  }
  return mark;
}

void gap_book::begin(topic_partition at, std::uint64_t position, bool noted) {
  auto& mark = mark_of(at, position);
  mark.is_new = mark.is_new && !noted;
}

void gap_book::note_start(const gap_start& start) {
  starts_.try_emplace(start.at, start);
}

void gap_book::leave_start(topic_partition at, std::uint64_t position, std::uint64_t revision) {
  const auto left = starts_.extract(at);
  if (!left || left.mapped().revision == revision || position <= left.mapped().record ||
      is_new(at) || marks_.contains(at))
    return;
  mark_of(at, left.mapped().record).is_new = true;
}

std::vector<gap> gap_book::take_open(gap_mark& mark, std::uint64_t end) {
  open_gaps_ -= mark.open.gaps().size();
  auto taken = mark.open.take_below(end);
  open_gaps_ += mark.open.gaps().size();
  return taken;
}

void gap_book::open(gap_mark& mark, const gap_check& seen, std::uint64_t end, const moment& now) {
  open_gaps_ -= mark.open.gaps().size();
  split_by_cause({.at = mark.at, .range = {open_end_of(mark), end}, .time_ms = now.time_ms}, seen,
                 [&](const gap& part) {
                   split_by_certainty(part, mark, now, [&](const gap& each) {
                     mark.open.add(each, gap_mark::open_max);
                   });
                 });
  open_gaps_ += mark.open.gaps().size();
}

void gap_book::check(const gap_check& seen, const moment& now) {
  const auto& sample = seen.sample;
  if (sample.resets != resets_ || (sample.committed ? !now.position : !is_new(sample.at)))
    return;
  widths_.try_emplace(sample.at.topic, sample.partitions);
  // A group whose only offset lies beyond the end has read nothing of this log.
  const bool is_first = !marks_.contains(sample.at);
  auto& mark = mark_of(sample.at, seen.beyond ? seen.start : now.position);
  if (seen.beyond && (is_first || mark.lowest == sample.lowest)) {
    mark.is_new = true;
    mark.watched_revision = 0;
    return;
  }
  if (mark.lowest != sample.lowest)
    return;
  if (seen.set_back)
    return follow_set_back(mark, seen, now.time_ms);
  // A position beyond the end says nothing yet: the records in front of it are not there.
  if (sample.position > seen.end)
    return;
  const bool empty_and_read = sample.assigned && seen.end == 0;
  if (sample.position != mark.position || mark.has_unchecked())
    settle(mark, seen, now.time_ms);
  if (seen.start <= sample.position) {
    mark.overtaken = false;
    if (!mark.is_new && mark.open.gaps().empty())
      mark.settled = std::max(mark.settled, seen.next);
    if (!mark.is_new || empty_and_read)
      mark.watched_revision = sample.revision;
  } else if (now.position.value_or(0) == sample.position) {
    // A commit that came after the sample may have come before the deletion, too.
    mark.overtaken = true;
    open(mark, seen, seen.start, now);
  }
  // A consumer that has not jumped yet will jump to this end, or farther.
  const bool is_steady = !mark.is_new && seen.start <= sample.position;
  if (is_steady || (sample.deserted && sample.revision == now.revision))
    mark.end = std::max(mark.end, seen.end);
  if (sample.deserted && sample.revision == now.revision &&
      mark.deserted_revision != sample.revision) {
    mark.deserted_revision = sample.revision;
    mark.unsent = seen.end;
  }
}

// The group has committed the ranges since the last check. It has read them, unless it has jumped.
void gap_book::settle(gap_mark& mark, const gap_check& seen, std::uint64_t time_ms) {
  const auto& sample = seen.sample;
  const bool same_members = mark.watched_revision == sample.revision;
  const bool behind = seen.start > mark.lowest;
  const bool passed = behind && seen.passed;
  const bool watched = same_members && !seen.unwatched && (sample.assigned || !mark.overtaken) &&
                       !runtime::planted(runtime::plant::late_commit_ignored);
  const bool jumped = passed || (behind && !watched);
  // A member that has the empty partition may yet ask for its end after the first records.
  const bool began_unseen = mark.is_new && (!same_members || seen.traced);
  const bool seen_behind = passed || mark.overtaken;
  const auto add_unsent = [&](gap whole) {
    for (const auto& range : without(whole.range, seen.read)) {
      whole.range = range;
      closed_.add(whole);
    }
  };
  // The leader's word decides how certain a gap is, unless the group was seen behind the start.
  const auto add_by_trace = [&](gap whole, gap_certainty if_sure, gap_certainty if_unsure) {
    const auto [first, end] = whole.range;
    if (first >= end)
      return;
    const auto border = seen.traced ? std::clamp(seen.unsure_end, first, end) : end;
    whole.certainty = if_unsure;
    whole.range = {first, border};
    add_unsent(whole);
    whole.certainty = if_sure;
    whole.range = {border, end};
    add_unsent(whole);
  };
  auto repeated = std::exchange(mark.repeated, {});
  repeated.push_back({mark.position, std::min(sample.position, mark.settled)});
  for (const auto& range : repeated)
    for (const auto& read : jumped || began_unseen ? seen.read : std::vector{range})
      closed_.erase(mark.at, {std::max(range.first, read.first), std::min(range.end, read.end)});
  const auto open_end = open_end_of(mark);
  for (const auto& each : take_open(mark, sample.position))
    if (jumped)
      add_unsent(each);
  auto ranges = std::exchange(mark.unchecked, {});
  ranges.push_back({open_end, sample.position});
  for (const auto& [first, end] : ranges) {
    gap one{mark.at, {first, std::min(end, seen.start)}, {}, {}, time_ms};
    if (jumped)
      split_by_cause(one, seen, [&](const gap& each) {
        add_by_trace(each, gap_certainty::perhaps_read,
                     seen_behind ? gap_certainty::perhaps_read : gap_certainty::likely_read);
      });
    // A consumer that has jumped to `latest` commits no position below the end of that time.
    one.range = {jumped ? std::max(first, seen.start) : first, end};
    one.cause = gap_cause::latest;
    if ((jumped || began_unseen) && sample.may_jump && std::max(end, sample.position) >= mark.end)
      add_by_trace(one, gap_certainty::unread, gap_certainty::likely_read);
  }
  closed_.doubt(mark.at, sample.position); // A reset may have moved the group back meanwhile.
  mark.settled = std::max(mark.settled, sample.position);
  mark.position = mark.lowest = sample.position;
  mark.is_new = mark.overtaken = false;
  mark.deserted_revision = 0;
}

// The log has lost its last records, and gives their numbers to new ones. Or an operator has reset
// the group to a record that was never written.
void gap_book::follow_set_back(gap_mark& mark, const gap_check& seen, std::uint64_t time_ms) {
  if (seen.end >= std::max(mark.end, mark.settled))
    return;
  closed_.erase(mark.at, {seen.end, no_record});
  for (auto& each : take_open(mark, no_record)) {
    mark.settled = each.range.end;
    closed_.add(std::move(each));
  }
  closed_.add(
      {mark.at, {seen.end, mark.end}, gap_cause::lost_log, gap_certainty::perhaps_read, time_ms});
  mark.settled = std::min(mark.settled, seen.end);
  mark.position = mark.lowest = std::min(mark.lowest, seen.end);
  mark.end = std::min(mark.end, seen.end);
  mark.deserted_revision = 0;
}

void gap_book::reset(topic_partition at, std::uint64_t target, const std::string& by,
                     const moment& now) {
  ++resets_;
  if (!now.position && !is_new(at))
    return; // The group begins here.
  auto& mark = mark_of(at, now.position);
  const auto from = now.position.value_or(0);
  const auto open_end = open_end_of(mark);
  for (auto& each : take_open(mark, no_record))
    closed_.add(std::move(each));
  if (const gap_range again{mark.position, std::min(from, open_end)};
      again.first < again.end && mark.repeated.size() < gap_mark::unchecked_max)
    mark.repeated.push_back(again);
  if (from > open_end && mark.unchecked.size() < gap_mark::unchecked_max)
    mark.unchecked.push_back({open_end, from});
  else
    closed_.add(
        {at, {open_end, from}, gap_cause::several, gap_certainty::likely_read, now.time_ms});
  const auto reached = std::max(open_end, from);
  const auto first = runtime::planted(runtime::plant::reset_counts_again) ? from : reached;
  split_by_certainty({at, {first, target}, gap_cause::reset, {}, now.time_ms, by}, mark, now,
                     [&](const gap& each) { closed_.add(each); });
  closed_.doubt(at, target);
  if (from != mark.position)
    mark.deserted_revision = 0;
  mark.settled = std::max(reached, target);
  mark.position = target;
  if (!mark.has_unchecked()) {
    mark.lowest = target;
    mark.is_new = mark.overtaken = false;
  } else {
    mark.lowest = std::min(mark.lowest, target);
  }
}

void gap_book::forget(topic_partition at) {
  ++resets_;
  if (auto mark = marks_.extract(at))
    for (auto& each : take_open(mark.mapped(), no_record))
      closed_.add(std::move(each));
  const auto other = marks_.lower_bound({at.topic, 0});
  if (other == marks_.end() || other->first.topic != at.topic)
    widths_.erase(at.topic);
  else if (is_new(at))
    widths_[at.topic] = at.partition + 1;
}

void gap_book::forget(topic_id topic) {
  for (auto each = marks_.lower_bound({topic, 0});
       each != marks_.end() && each->first.topic == topic; each = marks_.lower_bound({topic, 0}))
    forget(each->first);
  widths_.erase(topic);
  std::erase_if(starts_, [&](const auto& each) { return each.first.topic == topic; });
  closed_.drop(topic);
}

const gap_mark* gap_book::find(topic_partition at) const noexcept {
  const auto known = marks_.find(at);
  return known == marks_.end() ? nullptr : &known->second;
}

bool gap_book::is_new(topic_partition at) const noexcept {
  const auto known = widths_.find(at.topic);
  return known != widths_.end() && at.partition >= known->second;
}

std::vector<const gap*> gap_book::gaps() const {
  std::vector<const gap*> all;
  all.reserve(closed_.gaps().size() + open_gaps_);
  for (const auto& each : closed_.gaps())
    all.push_back(&each);
  if (open_gaps_ > 0)
    for (const auto& [at, mark] : marks_)
      for (const auto& each : mark.open.gaps())
        all.push_back(&each);
  std::ranges::stable_sort(all, std::ranges::greater{}, &gap::time_ms);
  return all;
}

std::uint64_t gap_book::records() const noexcept {
  auto sum = closed_.records();
  if (open_gaps_ > 0)
    for (const auto& [at, mark] : marks_)
      sum += mark.open.records();
  return sum;
}

std::size_t gap_book::memory_bytes() const noexcept {
  return closed_.memory_bytes() + open_gaps_ * sizeof(gap) + widths_.size() * map_node_bytes +
         marks_.size() * (sizeof(gap_mark) + map_node_bytes) +
         starts_.size() * (sizeof(gap_start) + map_node_bytes);
}

std::vector<gap_page> gap_book::pages() const {
  std::vector<gap_page> all;
  if (*this == gap_book{})
    return all;
  const auto page_for = [&](std::size_t row) -> gap_page& {
    if (row / gap_page::rows_max == all.size())
      all.push_back({resets_, closed_});
    return all[row / gap_page::rows_max];
  };
  (void)page_for(0);
  std::size_t row = 0;
  for (const auto& [at, mark] : marks_) {
    auto& kept = page_for(row++).marks.emplace_back(mark);
    if (runtime::planted(runtime::plant::gap_left_out_of_snapshot)) {
      kept.settled = open_end_of(mark);
      kept.open = {};
    }
  }
  row = 0;
  for (const auto& [topic, partitions] : widths_)
    page_for(row++).widths.push_back({topic, partitions});
  return all;
}

void gap_book::restore(const gap_page& page) {
  resets_ = page.resets;
  closed_ = page.closed;
  for (const auto& each : page.marks) {
    auto& mark = marks_[each.at];
    open_gaps_ += each.open.gaps().size();
    open_gaps_ -= mark.open.gaps().size();
    mark = each;
  }
  for (const auto& each : page.widths)
    widths_[each.topic] = each.partitions;
}

} // namespace lance::cluster
