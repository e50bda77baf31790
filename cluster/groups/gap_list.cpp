#include "cluster/groups/gap_list.hpp"

#include <algorithm>
#include <tuple>
#include <utility>

namespace lance::cluster {

namespace {

gap part_of_gap(gap whole, gap_range range) {
  whole.range = range;
  whole.records = range.end - range.first;
  return whole;
}

bool have_same_story(const gap& a, const gap& b) noexcept {
  return a.cause == b.cause && a.certainty == b.certainty && a.by == b.by;
}

void merge_gaps(gap& into, const gap& next) {
  // A range that alarms nobody must not make an old alarm new.
  if (into.is_alarming() == next.is_alarming())
    into.time_ms = std::max(into.time_ms, next.time_ms);
  else if (next.is_alarming())
    into.time_ms = next.time_ms;
  const bool alarming = into.is_alarming() || next.is_alarming();
  into.range.end = std::max(into.range.end, next.range.end);
  into.records += next.records;
  into.since_ms = std::min(into.since_ms, next.since_ms);
  if (into.cause != next.cause)
    into.cause = gap_cause::several;
  if (into.certainty != next.certainty)
    into.certainty = gap_certainty::perhaps_read;
  if (into.is_alarming() && !alarming)
    into.certainty = gap_certainty::likely_read;
  if (into.by != next.by)
    into.by.clear();
}

auto place_of_gap(const gap& one) noexcept {
  return std::tuple{one.at, one.range.first};
}

} // namespace

std::vector<gap_range> without(gap_range whole, std::span<const gap_range> taken) {
  std::vector<gap_range> parts;
  for (const auto& each : taken) {
    if (const auto end = std::min(each.first, whole.end); whole.first < end)
      parts.push_back({whole.first, end});
    whole.first = std::max(whole.first, each.end);
  }
  if (whole.first < whole.end)
    parts.push_back(whole);
  return parts;
}

void gap_list::add(gap one, std::size_t most) {
  if (one.range.first >= one.range.end)
    return;
  one.records = one.range.end - one.range.first;
  one.since_ms = one.since_ms == 0 ? one.time_ms : one.since_ms;
  const auto next = std::ranges::upper_bound(gaps_, place_of_gap(one), {}, place_of_gap);
  auto* const previous = next == gaps_.begin() ? nullptr : &*std::prev(next);
  // Each reset keeps its own time, while retention extends one range for days.
  if (previous != nullptr && previous->at == one.at && previous->range.end == one.range.first &&
      have_same_story(*previous, one) &&
      (one.cause != gap_cause::reset || previous->time_ms == one.time_ms))
    merge_gaps(*previous, one);
  else
    gaps_.insert(next, std::move(one));
  shrink_to(most);
}

// The newest gaps keep their details longest.
void gap_list::shrink_to(std::size_t most) {
  while (gaps_.size() > most) {
    const auto newest_of = [](auto first) {
      return std::max(first->time_ms, std::next(first)->time_ms);
    };
    auto pair = gaps_.end();
    for (auto each = gaps_.begin(); std::next(each) != gaps_.end(); ++each)
      if (each->at == std::next(each)->at &&
          (pair == gaps_.end() || newest_of(each) < newest_of(pair)))
        pair = each;
    if (pair != gaps_.end()) {
      merge_gaps(*pair, *std::next(pair));
      gaps_.erase(std::next(pair));
    } else {
      const auto oldest = std::ranges::min_element(gaps_, {}, &gap::time_ms);
      dropped_records_ += oldest->records;
      gaps_.erase(oldest);
    }
  }
}

std::vector<gap> gap_list::take_below(std::uint64_t end) {
  std::vector<gap> taken;
  for (auto& each : std::exchange(gaps_, {})) {
    const auto [first, last] = each.range;
    if (first < end)
      taken.push_back(part_of_gap(each, {first, std::min(last, end)}));
    if (last > end)
      gaps_.push_back(part_of_gap(each, {std::max(first, end), last}));
  }
  return taken;
}

void gap_list::erase(topic_partition at, gap_range read) {
  if (read.first >= read.end)
    return;
  const auto is_hit = [&](const gap& each) {
    const auto [first, end] = each.range;
    return each.at == at && each.cause != gap_cause::lost_log &&
           (each.is_merged() ? read.first <= first && end <= read.end
                             : std::max(first, read.first) < std::min(end, read.end));
  };
  if (std::ranges::none_of(gaps_, is_hit))
    return;
  for (auto& each : std::exchange(gaps_, {})) {
    if (!is_hit(each)) {
      gaps_.push_back(std::move(each));
      continue;
    }
    if (each.range.first < read.first)
      gaps_.push_back(part_of_gap(each, {each.range.first, read.first}));
    if (each.range.end > read.end)
      gaps_.push_back(part_of_gap(each, {read.end, each.range.end}));
  }
  std::ranges::stable_sort(gaps_, {}, place_of_gap);
  shrink_to(gaps_max);
}

void gap_list::doubt(topic_partition at, std::uint64_t first) noexcept {
  for (auto& each : gaps_)
    if (each.at == at && each.range.end > first && each.certainty == gap_certainty::unread)
      each.certainty = gap_certainty::perhaps_read;
}

void gap_list::drop(topic_id topic) {
  std::erase_if(gaps_, [&](const gap& each) {
    dropped_records_ += each.at.topic == topic ? each.records : 0;
    return each.at.topic == topic;
  });
}

std::uint64_t gap_list::records() const noexcept {
  auto sum = dropped_records_;
  for (const auto& each : gaps_)
    sum += each.records;
  return sum;
}

std::size_t gap_list::memory_bytes() const noexcept {
  std::size_t bytes = 0;
  for (const auto& each : gaps_)
    bytes += sizeof each + each.by.size();
  return bytes;
}

} // namespace lance::cluster
