#include "cluster/groups/event_table.hpp"

#include <algorithm>
#include <set>
#include <tuple>
#include <utility>

namespace lance::cluster {

namespace {

using wire::group_event_kind;

std::size_t memory_of_event(const stored_event& event) noexcept {
  // The sizes are constants, so that replicas on all platforms drop the same events.
  constexpr std::size_t event_bytes = 320;
  constexpr std::size_t offset_bytes = 128;
  auto bytes = event_bytes + event.group.size() + event.topic.size() + event.by.size();
  for (const auto& each : event.offsets)
    bytes += offset_bytes + each.former.metadata.size();
  return bytes;
}

bool has_many_offsets(const stored_event& event) noexcept {
  return event.offsets.size() >= 32;
}

// Throw-away groups expire by the thousand, and must not displace a reset that may be undone. The
// events of one act have the same time, and among them the large ones give way first.
auto rank_of_event(const stored_event& event) noexcept {
  const bool is_idle = event.kind == group_event_kind::unused || event.brief ||
                       (event.noted && event.unread == 0 && event.repeated == 0);
  return std::tuple{!is_idle, event.kind == group_event_kind::reset, event.time_ms,
                    !has_many_offsets(event), event.number};
}

void drop_event_offsets(stored_event& event) {
  event.offsets = std::vector<event_offset>{};
  event.truncated = true;
}

void keep_within_bound(stored_event& event) {
  if (memory_of_event(event) > event_table::event_bytes_max)
    drop_event_offsets(event);
}

} // namespace

void event_table::add(stored_event event) {
  event.number = ++last_number_;
  keep_within_bound(event);
  auto& events = groups_[event.group];
  if (events.size() == group_events_max) {
    const auto least = std::ranges::min_element(events, {}, rank_of_event);
    bytes_ -= memory_of_event(*least);
    events.erase(least);
  }
  bytes_ += memory_of_event(event);
  events.push_back(std::move(event));
  make_room();
}

void event_table::change(std::string_view group, std::uint64_t number,
                         const std::function<void(stored_event&)>& edit) {
  const auto known = groups_.find(group);
  if (known == groups_.end())
    return;
  const auto event = std::ranges::find(known->second, number, &stored_event::number);
  if (event == known->second.end())
    return;
  bytes_ -= memory_of_event(*event);
  edit(*event);
  keep_within_bound(*event);
  bytes_ += memory_of_event(*event);
  make_room();
}

// An eighth is freed at once, so that a flood of events sorts the table only now and then. An event
// with many offsets first loses only these, so that all groups of a wide topic keep their event.
void event_table::make_room() {
  if (bytes_ <= bytes_max)
    return;
  std::vector<stored_event*> all;
  for (auto& [group, events] : groups_)
    for (auto& each : events)
      all.push_back(&each);
  std::ranges::sort(all, {}, [](const auto* each) { return rank_of_event(*each); });
  std::set<std::uint64_t> removed;
  std::size_t removed_bytes = 0;
  for (auto* each : all) {
    if (bytes_ - removed_bytes <= bytes_max / 8 * 7)
      break;
    if (!has_many_offsets(*each)) {
      removed.insert(each->number);
      removed_bytes += memory_of_event(*each);
    } else {
      bytes_ -= memory_of_event(*each);
      drop_event_offsets(*each);
      bytes_ += memory_of_event(*each);
    }
  }
  remove_if([&](const stored_event& each) { return removed.contains(each.number); });
}

void event_table::age(std::uint64_t now_ms) {
  remove_if([&](const stored_event& each) {
    const auto age_ms = now_ms - std::min(now_ms, each.time_ms);
    return age_ms > (each.kind == group_event_kind::unused ? unused_kept_ms : kept_ms);
  });
}

void event_table::remove_if(const std::function<bool(const stored_event&)>& is_removed) {
  for (auto& [group, events] : groups_)
    std::erase_if(events, [&](const stored_event& each) {
      const bool removed = is_removed(each);
      bytes_ -= removed ? memory_of_event(each) : 0;
      return removed;
    });
  std::erase_if(groups_, [](const auto& each) { return each.second.empty(); });
}

std::span<const stored_event> event_table::of(std::string_view group) const noexcept {
  const auto known = groups_.find(group);
  return known == groups_.end() ? std::span<const stored_event>{} : known->second;
}

const stored_event* event_table::last_with_offsets(std::string_view group) const noexcept {
  const auto events = of(group);
  const auto last = std::find_if(events.rbegin(), events.rend(),
                                 [](const auto& each) { return has_former_offsets(each.kind); });
  return last == events.rend() ? nullptr : &*last;
}

events_kept event_table::snapshot() const {
  events_kept entry{last_number_, {}};
  for (const auto& [group, events] : groups_)
    entry.events.insert(entry.events.end(), events.begin(), events.end());
  return entry;
}

void event_table::restore(const events_kept& entry) {
  *this = {};
  last_number_ = entry.last_number;
  for (const auto& each : entry.events) {
    groups_[each.group].push_back(each);
    bytes_ += memory_of_event(each);
  }
}

} // namespace lance::cluster
