// The part of group_log that records and reports events (cluster/groups/event_table.hpp), and that
// gives a group which returns its former positions as starts.
#include <algorithm>
#include <set>

#include "actors/clients/change_authors.hpp"
#include "actors/groups/group_log.hpp"
#include "cluster/groups/undo_rules.hpp"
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

using group_state = cluster::group_table::group_state;

// The event has deleted the whole group, and not only its offsets of one topic.
bool ends_group(const stored_event& event) noexcept {
  return event.kind == group_event_kind::deleted && event.topic.empty();
}

// A producer that creates its deleted topic again gets the default number of partitions.
bool has_narrower_successor(const stored_event& event, const topic_directory& topics) {
  const auto successor = topics.find(event.topic);
  return successor && !event.offsets.empty() && topics.log_of({*successor, 0}) &&
         !topics.log_of({*successor, event.offsets.back().former.at.partition});
}

// Returns whether the gaps of a group that has returned are known.
bool has_checked_return(const group_state& group, const stored_event& since) {
  return !group.offsets.empty() &&
         std::ranges::none_of(since.offsets, [&](const cluster::event_offset& each) {
           const auto* mark = group.gaps.find(each.former.at);
           return mark != nullptr && mark->is_new;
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

// The undo of a reset deletes the offsets that the reset has added, which is no act of its own.
void group_log::note_offset_deletion(const wire::get_group_positions_request& asked,
                                     const caller* who) {
  if (!table_.tracks_events())
    return;
  std::set<cluster::topic_partition> added;
  if (const auto* reset = undo_target(table_, asked.group))
    for (const auto& each : reset->offsets)
      if (!each.existed && reset->kind == group_event_kind::reset)
        added.insert(each.former.at);
  stored_event event{.group = asked.group,
                     .kind = group_event_kind::deleted,
                     .by = author_of(who == nullptr ? caller{} : *who),
                     .time_ms = event_clock_ms()};
  const auto& offsets = table_.find(asked.group)->offsets;
  for (const auto at : std::set(asked.partitions.begin(), asked.partitions.end()))
    if (const auto known = offsets.find(at);
        known != offsets.end() && !known->second.is_negative() && !added.contains(at))
      event.offsets.push_back({known->second, 0, true});
  if (event.offsets.empty())
    return;
  event.topic = topics_.name_of(event.offsets.front().former.at.topic);
  if (!event.topic.empty())
    journal_.append(encode(cluster::group_entry{cluster::event_noted{std::move(event)}}),
                    [](const auto&) {});
}

// The entries precede the first commit of the new members. A topic that has been created again
// is unread from its first record on.
void group_log::resume_from_events(const std::string& group) {
  const auto events = table_.events().of(group);
  std::vector<cluster::starts_noted> entries;
  for (auto each = events.rbegin(); each != events.rend(); ++each) {
    // The name of a deleted group may later be given to another application.
    const auto age_ms = age_of_event(*each, event_clock_ms());
    const bool is_old = each->kind == group_event_kind::unused
                            ? age_ms > cluster::event_table::unused_kept_ms
                            : each->kind == group_event_kind::deleted && age_ms > gap_warning_ms;
    if (each->resumed || is_old)
      continue;
    cluster::starts_noted entry{group, each->number, {}};
    if (each->kind == group_event_kind::topic_deleted) {
      const auto successor = topics_.find(each->topic);
      for (std::uint32_t at = 0; successor && topics_.log_of({*successor, at}); ++at)
        entry.starts.push_back({{*successor, at}, 0, 0});
    } else if (each->kind != group_event_kind::reset) {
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
  bool has_topic = false;
  for (const auto id : topics) { // The counts include deleted topics, which a caller may not see.
    has_topic = has_topic || topics_.find(id) != nullptr;
    if (auto name = topics_.find(id) != nullptr ? topics_.name_of(id) : topics_.former_name_of(id);
        !name.empty())
      shown.topics.push_back(std::move(name));
  }
  if (has_topic && &event == undo_target(table_, event.group))
    shown.undo = runtime::lnc_command("group reset", event.group, "--undo");
  if (!has_former_offsets(event.kind))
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
    is_of_this_group = is_of_this_group && !ends_group(*each);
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
  if (age_ms > gap_warning_ms)
    return false;
  const auto* group = table_.find(event.group);
  const auto events = table_.events().of(event.group);
  const bool has_unread = !event.noted || event.unread > 0;
  switch (event.kind) {
  case group_event_kind::reset: {
    if (group == nullptr || event.undoes || was_undone(event, events))
      return false;
    const auto repeats = [](auto before, auto after, auto now) {
      return after < before && now < before;
    };
    const auto skips = [](auto before, auto after, auto now) {
      return before < after && after <= now;
    };
    // The first commits of a consumer that assigns itself may have been taken for resets.
    const bool has_consumer = std::ranges::contains(readers_.of(event.group), wire::unnamed_reader);
    return any_moved_partition(event, *group, repeats) ||
           (age_ms < skip_warning_ms && !has_consumer &&
            (event.truncated || (event.unread > 0 && any_moved_partition(event, *group, skips))));
  }
  case group_event_kind::expired: // After the return, the gaps say what the group has missed.
    return has_unread && table_.events().last_with_offsets(event.group) == &event &&
           !(event.resumed && group != nullptr && has_checked_return(*group, event));
  case group_event_kind::topic_deleted:
    return (has_unread || has_narrower_successor(event, topics_)) &&
           std::ranges::none_of(events, [&](const auto& each) {
             return each.number > event.number && ends_group(each);
           });
  default:
    return false;
  }
}

void group_log::add_possible_commit(lag_slice::event& reset) const {
  const auto& event = reset.stored;
  reset.committers = committers_.of(event.group);
  if (reset.committers.empty() || event.unread == 0 || event.repeated > 0)
    return;
  reset.members = readers_.of(event.group);
  for (const auto& [former, end, existed] : event.offsets)
    if (const auto log = topics_.log_of(former.at);
        log && former.record && former.record->value < end)
      reset.skipped.emplace_back(*log, cluster::gap_range{former.record->value, end});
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
      if (!each.noted && each.kind == group_event_kind::reset)
        add_possible_commit(added);
      if (each.noted || (each.kind != group_event_kind::topic_deleted && added.skipped.empty()))
        added.stored.offsets = std::vector<cluster::event_offset>{};
      if (!each.noted && has_former_offsets(each.kind) && each.kind != group_event_kind::reset)
        added.partitions = former_offsets(each);
      if (each.kind == group_event_kind::topic_deleted && has_narrower_successor(each, topics_))
        added.successor_partitions = topics_.find(*topics_.find(each.topic))->logs.size();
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
  if (event == events.end() || !event->noted)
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
