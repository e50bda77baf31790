// The part of group_log that records and reports events (cluster/groups/event_table.hpp), and that
// gives a group which returns its former positions as starts.
#include <algorithm>
#include <set>

#include "actors/clients/change_authors.hpp"
#include "actors/groups/group_log.hpp"
#include "runtime/clock.hpp"
#include "runtime/log.hpp"
#include "runtime/shell_word.hpp"

namespace lance::actors {

using cluster::stored_event;
using wire::group_event_kind;

namespace {

constexpr std::size_t shown_events_max = 20;
/// A flood of expiries is counted over several looks.
constexpr std::size_t counted_events_max = 1'000;
/// Skipped records are listed as gaps, so the warning only has to reach the operator once.
constexpr std::uint64_t skip_warning_ms = 3'600'000;

std::uint64_t event_clock_ms() {
  return runtime::real_clock{}.wall_ns() / ms_in_ns;
}

std::uint64_t age_of_event(const stored_event& event, std::uint64_t now_ms) noexcept {
  return now_ms - std::min(now_ms, event.time_ms);
}

// Returns whether the group is still before an offset that it had before the reset.
bool still_repeats(const stored_event& event, const cluster::group_table::group_state& group) {
  return std::ranges::any_of(event.offsets, [&](const cluster::event_offset& each) {
    const auto& former = each.former.record;
    const auto now = group.record_at(each.former.at);
    return former && now && each.end < former->value && *now < former->value;
  });
}

} // namespace

cluster::group_entry group_log::removal_of(std::vector<std::string> groups, group_event_kind cause,
                                           const caller* who) const {
  const bool has_nothing =
      cause == group_event_kind::unused && table_.find(groups.front())->gaps.starts().empty();
  if (table_.tracks_events() && !has_nothing)
    return cluster::groups_discarded{cause, who == nullptr ? "" : author_of(*who), event_clock_ms(),
                                     std::move(groups)};
  if (cause == group_event_kind::expired)
    return cluster::groups_expired{std::move(groups)};
  return cluster::group_removed{std::move(groups.front())};
}

cluster::group_entry group_log::removal_of(topic_id topic) const {
  auto name = topics_.former_name_of(topic);
  if (!table_.tracks_events() || name.empty())
    return cluster::topic_forgotten{topic};
  return cluster::topic_discarded{topic, std::move(name), event_clock_ms()};
}

// The entries precede the first commit of the new members. A topic that has been created again
// is unread from its first record on.
void group_log::resume_from_events(const std::string& group) {
  const auto events = table_.events().of(group);
  std::vector<cluster::starts_noted> entries;
  for (auto each = events.rbegin(); each != events.rend(); ++each) {
    if (each->kind == group_event_kind::deleted)
      break;
    const bool is_old =
        each->kind == group_event_kind::unused &&
        age_of_event(*each, event_clock_ms()) > cluster::event_table::unused_kept_ms;
    if (each->resumed || is_old)
      continue;
    cluster::starts_noted entry{group, each->number, {}};
    if (each->kind == group_event_kind::topic_deleted) {
      const auto successor = topics_.find(each->topic);
      for (std::uint32_t at = 0; successor && topics_.log_of({*successor, at}); ++at)
        entry.starts.push_back({{*successor, at}, 0, 0});
    } else if (each->kind == group_event_kind::expired || each->kind == group_event_kind::unused) {
      for (const auto& one : each->offsets)
        if (one.former.record && topics_.log_of(one.former.at))
          entry.starts.push_back({one.former.at, one.former.record->value, 0});
    }
    if (!entry.starts.empty())
      entries.push_back(std::move(entry));
  }
  for (auto& each : entries)
    journal_.append(encode(cluster::group_entry{std::move(each)}), [](const auto&) {});
}

wire::group_event group_log::shown_event(const stored_event& event) const {
  wire::group_event shown{.kind = event.kind,
                          .time_ms = event.time_ms,
                          .by = event.by,
                          .unread_records = event.unread,
                          .repeated_records = event.repeated,
                          .counted = !event.partial &&
                                     (event.noted || event.kind == group_event_kind::reset),
                          .undoes = event.undoes};
  std::set<topic_id> topics;
  for (const auto& each : event.offsets)
    topics.insert(each.former.at.topic);
  for (const auto id : topics)
    if (topics_.find(id) != nullptr)
      shown.topics.push_back(topics_.name_of(id));
  if (&event == table_.events().last_with_offsets(event.group) && !shown.topics.empty())
    shown.undo = runtime::lnc_command("group reset", event.group, "--undo");
  if (!event.topic.empty())
    shown.topics = {event.topic};
  return shown;
}

std::vector<wire::group_partition_info> group_log::former_offsets(const stored_event& event) const {
  std::vector<wire::group_partition_info> all;
  for (const auto& [former, end, existed] : event.offsets) {
    const auto log = topics_.log_of(former.at);
    if (!log || (!existed && event.kind != group_event_kind::reset))
      continue;
    auto& one = all.emplace_back(
        wire::group_partition_info{topics_.name_of(former.at.topic), former.at.partition, *log});
    if (existed) {
      one.committed = former.offset;
      one.committed_record = former.record;
      one.leader_epoch = former.leader_epoch;
      one.metadata = former.metadata;
      one.unplaced = former.unplaced;
    }
  }
  return all;
}

// The records of a deleted topic are gaps, too. The book of gaps cannot keep them, because a group
// without offsets is removed.
void group_log::list_events(wire::group_description& to, const visible_names& visible,
                            bool with_former) const {
  const auto events = table_.events().of(to.name);
  const auto is_visible = [&](const std::string& topic) { return visible.has(topic); };
  bool is_of_this_group = true; // A deleted group has only its name in common with the next one.
  for (auto each = events.rbegin(); each != events.rend(); ++each) {
    is_of_this_group = is_of_this_group && each->kind != group_event_kind::deleted;
    if (each->kind == group_event_kind::unused)
      continue;
    auto shown = shown_event(*each);
    if (shown.topics.empty() ? !visible.has_all_topics()
                             : !std::ranges::all_of(shown.topics, is_visible))
      continue;
    if (with_former && !shown.undo.empty())
      to.former = former_offsets(*each);
    if (to.events.size() < shown_events_max || !shown.undo.empty())
      to.events.push_back(std::move(shown));
    if (each->kind != group_event_kind::topic_deleted || !is_of_this_group)
      continue;
    to.missed_records += each->unread;
    for (const auto& [former, end, existed] : each->offsets)
      if (former.record && former.record->value < end && to.gaps.size() < wire::shown_gaps_max)
        to.gaps.push_back({.topic = each->topic,
                           .partition = former.at.partition,
                           .first_record = former.record->value,
                           .end_record = end,
                           .records = end - former.record->value,
                           .cause = wire::gap_cause::delete_records,
                           .by = each->by,
                           .since_ms = each->time_ms,
                           .time_ms = each->time_ms,
                           .perhaps_read = true,
                           .topic_deleted = true});
  }
  std::ranges::stable_sort(to.gaps, std::ranges::greater{}, &wire::group_gap::time_ms);
}

// Returns whether the event still harms the group, so that health names it.
bool group_log::is_open(const stored_event& event, std::uint64_t now_ms) const {
  const auto age_ms = age_of_event(event, now_ms);
  if (age_ms > gap_warning_ms || (event.noted && event.unread == 0 && event.repeated == 0))
    return false;
  const auto* group = table_.find(event.group);
  const auto* last = table_.events().last_with_offsets(event.group);
  switch (event.kind) {
  case group_event_kind::reset:
    return last == &event && !event.undoes && group != nullptr &&
           (still_repeats(event, *group) ||
            (age_ms < skip_warning_ms && (event.unread > 0 || event.truncated)));
  case group_event_kind::expired: // After the return, the gaps say what the group has missed.
    return last == &event && !(event.resumed && group != nullptr && !group->offsets.empty());
  case group_event_kind::topic_deleted:
    return last == nullptr || last->number < event.number ||
           last->kind != group_event_kind::deleted;
  default:
    return false;
  }
}

void group_log::add_events(lag_slice& to) const {
  const auto now_ms = event_clock_ms();
  std::size_t uncounted = 0;
  for (const auto& [name, events] : table_.events().groups())
    for (const auto& each : events) {
      const bool open = is_open(each, now_ms);
      if (each.noted ? !open : ++uncounted > counted_events_max)
        continue;
      auto& added = to.events.emplace_back(lag_slice::event{each, shown_event(each), {}, open});
      if (each.noted || each.kind != group_event_kind::topic_deleted)
        added.stored.offsets = std::vector<cluster::event_offset>{};
      if (!each.noted && has_former_offsets(each.kind) && each.kind != group_event_kind::reset)
        added.partitions = former_offsets(each);
    }
}

// An entry that is not written is made again by the next look.
void group_log::note_findings(std::span<const cluster::group_entry> entries) {
  if (!journal_.leads() || !table_.tracks_events())
    return;
  const auto is_own = [this](const auto& entry) {
    if constexpr (requires { entry.event.group; })
      return entry.event.number == 0 ? table_.find(entry.event.group) != nullptr
                                     : !table_.events().of(entry.event.group).empty();
    else if constexpr (requires { entry.group; })
      return table_.find(entry.group) != nullptr;
    else
      return false;
  };
  for (const auto& each : entries)
    if (std::visit(is_own, each))
      journal_.append(encode(each), [](const auto&) {});
}

void group_log::announce_event(const cluster::event_noted& entry) {
  const auto events = table_.events().of(entry.event.group);
  const auto event = entry.event.number == 0 && !events.empty()
                         ? std::prev(events.end())
                         : std::ranges::find(events, entry.event.number, &stored_event::number);
  if (event == events.end())
    return;
  const auto shown = shown_event(*event);
  const bool harms = event->unread + event->repeated > 0 && !event->undoes && !event->brief;
  runtime::log(harms ? runtime::log_level::warning : runtime::log_level::info,
               "group_event_recorded",
               {{"group", event->group},
                {"kind", wire::to_text(event->kind)},
                {"topic", shown.topics.empty() ? "" : shown.topics.front()},
                {"by", event->by},
                {"unread_records", event->unread},
                {"repeated_records", event->repeated}});
  if (harms || event->kind == group_event_kind::reset || event->kind == group_event_kind::deleted)
    host_.event_recorded(event->group, shown);
}

} // namespace lance::actors
