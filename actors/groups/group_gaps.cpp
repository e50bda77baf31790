// The part of group_log that keeps the gaps of consumer groups (cluster/groups/gap_book.hpp).
#include <algorithm>
#include <set>

#include "actors/clients/change_authors.hpp"
#include "actors/groups/group_log.hpp"
#include "runtime/clock.hpp"
#include "runtime/log.hpp"
#include "runtime/released_formats.hpp"

namespace lance::actors {

namespace {

std::uint64_t gap_clock_ms() {
  return runtime::real_clock{}.wall_ns() / ms_in_ns;
}

// Returns whether the last events were the commits of a consumer that assigns itself. They have
// moved the group forward in a partition of this commit, within minutes of each other, and since
// the last rebalance, which was `quiet_ms` ago. An operator does that too, but only a few times,
// and does not fetch the records first (find_commits_among_resets()).
bool keeps_advancing(std::span<const cluster::stored_event> events,
                     const wire::commit_classic_group_request& asked, std::uint64_t quiet_ms) {
  constexpr std::uint64_t apart_ms_max = 900'000;
  constexpr std::size_t fetched_min = 2;
  constexpr std::size_t operators_max = 8;
  const auto now_ms = gap_clock_ms();
  std::size_t advances = 0;
  std::size_t fetched = 0;
  for (auto event = events.rbegin(); event != events.rend(); ++event, ++advances) {
    if (event->kind != wire::group_event_kind::reset || event->repeated > 0 || event->undoes ||
        now_ms - std::min(now_ms, event->time_ms) >= quiet_ms ||
        (advances > 0 && std::prev(event)->time_ms > event->time_ms + apart_ms_max) ||
        !std::ranges::contains(event->offsets, asked.offsets.front().at,
                               [](const auto& each) { return each.former.at; }))
      break;
    fetched += event->unread == 0 && event->partial ? 1 : 0;
  }
  return fetched >= fetched_min || advances >= operators_max;
}

} // namespace

void group_log::start_gaps() {
  readers_.expire(now_ns_);
  committers_.expire(now_ns_);
  if (!journal_.leads() || table_.tracks_gaps() || gap_entries_ > 0 ||
      runtime::level_of(settings_.formats) < runtime::group_gaps_level)
    return;
  write_checks({});
}

void group_log::write_checks(std::vector<cluster::group_gap_check> checks) {
  ++gap_entries_;
  journal_.append(
      encode(cluster::group_entry{cluster::gaps_checked{gap_clock_ms(), std::move(checks)}}),
      [this](const auto&) { --gap_entries_; });
}

// A check that is not written is made again by the next look.
void group_log::note_checks(std::span<const cluster::group_gap_check> checks) {
  if (!journal_.leads() || !table_.tracks_gaps())
    return;
  std::vector<cluster::group_gap_check> own;
  for (const auto& each : checks) {
    if (table_.find(each.group) != nullptr)
      own.push_back(each);
    if (own.size() == cluster::commit_offsets_max)
      write_checks(std::exchange(own, {}));
  }
  if (!own.empty())
    write_checks(std::move(own));
}

void group_log::add_gaps(lag_slice::group& to,
                         const cluster::group_table::group_state& group) const {
  if (!table_.tracks_gaps() || group.origin.is_copy())
    return;
  to.gaps = summary_of(group.gaps, table_.events().of(group.row.name), to.description, topics_,
                       gap_clock_ms());
  std::uint64_t deleted_records = 0;
  for (const auto& each : table_.events().of(group.row.name))
    if (each.kind == wire::group_event_kind::deleted && each.topic.empty())
      deleted_records = 0;
    else if (each.kind == wire::group_event_kind::topic_deleted)
      deleted_records += each.unread;
  to.gaps.missed_records += deleted_records;
  for (const auto& [topic, partitions] : group.gaps.widths())
    to.first_widths.emplace(topics_.name_of(topic), partitions);
  to.has_level_6 = table_.tracks_events();
  add_unstarted(to, group);
  std::set<log_id> assigned;
  for (const auto& each : to.description.partitions)
    if (!each.owner.empty())
      assigned.insert(each.log);
  for (const auto id : committed_topics(group)) {
    const auto* topic = topics_.find(id);
    if (topic == nullptr)
      continue;
    const auto width = static_cast<std::uint32_t>(topic->logs.size());
    const auto ask = [&](cluster::topic_partition at) {
      const auto log = topic->logs[at.partition];
      if (const auto asked = cluster::question_about(group, at, width, assigned.contains(log)))
        to.questions.emplace_back(log, *asked);
    };
    for (auto each = group.offsets.lower_bound({id, 0});
         each != group.offsets.end() && each->first < cluster::topic_partition{id, width}; ++each)
      ask(each->first);
    for (auto count = width; count > 0 && group.gaps.is_new({id, count - 1}); --count)
      if (!group.offsets.contains({id, count - 1}))
        ask({id, count - 1});
  }
  auto& tags = to.readers.tags;
  tags = readers_.of(group.row.name);
  to.readers.is_complete = std::erase(tags, recent_readers::former) == 0 && !tags.empty();
  if (!group.has_had_members())
    tags = {wire::unnamed_reader};
  for (const auto& each : to.description.members)
    tags.push_back(wire::tag_of_reader(each.client, each.host));
}

// A member with `latest` asks for the end soon after its assignment, so a start that is noted later
// is not before the member's own. Starts are left out while groups are short of memory.
void group_log::add_unstarted(lag_slice::group& to,
                              const cluster::group_table::group_state& group) const {
  constexpr std::uint64_t assigned_for_ms = 2'000;
  const auto& recent = to.description.recent;
  if (!table_.tracks_events() || saturation() >= runtime::share_warning ||
      (!recent.empty() && recent.back().age_ms < assigned_for_ms))
    return;
  for (const auto& each : to.description.partitions) {
    const auto topic =
        each.owner.empty() || each.committed ? std::nullopt : topics_.find(each.topic);
    if (!topic)
      continue;
    const cluster::topic_partition at{*topic, each.partition};
    if (!group.offsets.contains(at) && !group.gaps.starts().contains(at) && !group.gaps.is_new(at))
      to.unstarted.emplace_back(each.log, cluster::gap_start{at, 0, group.row.revision});
  }
}

void group_log::note_former_readers() {
  for (const auto& [name, group] : table_.groups())
    if (group.has_had_members())
      readers_.note(name, recent_readers::former, now_ns_);
}

void group_log::note_reader(const wire::commit_classic_group_request& asked) {
  const auto* group = table_.find(asked.group);
  if (group == nullptr || !group->has_had_members() || !table_.tracks_gaps())
    return;
  const auto note = [&](const auto& member) {
    readers_.note(asked.group, wire::tag_of_reader(member.client, member.host), now_ns_);
  };
  if (const auto* member = group->classic ? group->classic->find(asked.member) : nullptr)
    return note(*member);
  if (const auto led = led_.find(asked.group); led != led_.end())
    if (const auto known = led->second.consumers.find(asked.member);
        known != led->second.consumers.end())
      return note(known->second);
  if (asked.member.empty() && !group->has_members() && !is_reset(asked))
    readers_.note(asked.group, wire::unnamed_reader, now_ns_);
}

void group_log::list_gaps(wire::group_description& to, const cluster::gap_book& book,
                          const visible_names& visible) const {
  for (const auto* each : book.gaps()) {
    auto shown = shown_gap(*each, topics_);
    if (!visible.has(shown.topic))
      continue;
    to.missed_records += shown.records;
    if (to.gaps.size() < wire::shown_gaps_max)
      to.gaps.push_back(std::move(shown));
  }
  if (visible.has_all_topics())
    to.missed_records = book.records();
}

result<cluster::group_entry> group_log::as_reset(result<cluster::group_entry> planned,
                                                 const caller* who) const {
  auto* kept = planned ? std::get_if<cluster::group_offsets_kept>(&*planned) : nullptr;
  if (kept == nullptr || !table_.tracks_gaps())
    return planned;
  // The first offsets of a new group replace nothing.
  if (const auto& group = *table_.find(kept->group); group.offsets.empty() &&
                                                     group.gaps.starts().empty() &&
                                                     table_.events().of(kept->group).empty())
    return planned;
  static_assert(author_bytes_max <= cluster::gap_author_bytes_max);
  auto by = author_of(who == nullptr ? caller{} : *who);
  return cluster::offsets_reset{std::move(kept->group), std::move(by), gap_clock_ms(),
                                std::move(kept->offsets)};
}

// Kafka's tools reset offsets with the request of a consumer that assigns itself. Such a consumer
// moves forward again and again, and usually has a group of its own or knows the leader epoch of
// what it has fetched.
bool group_log::is_reset(const wire::commit_classic_group_request& asked) const {
  const auto* group = table_.find(asked.group);
  if (!asked.member.empty() || !asked.instance.empty() || group == nullptr || group->has_members())
    return false;
  const auto moves_back = [&](const wire::group_offset& each) {
    return each.record && each.record->value < group->record_at(each.at).value_or(0);
  };
  if (table_.tracks_events() && std::ranges::any_of(asked.offsets, moves_back))
    return true;
  if (!group->has_had_members() ||
      std::ranges::any_of(asked.offsets, [](const auto& each) { return !!each.leader_epoch; }))
    return false;
  const auto* led = classic_.find(asked.group);
  const auto quiet_ms = led == nullptr || led->recent().empty()
                            ? UINT64_MAX
                            : (now_ns_ - std::min(now_ns_, led->recent().back().at_ns)) / ms_in_ns;
  return !keeps_advancing(table_.events().of(asked.group), asked, quiet_ms);
}

// The log gets one line for each group whose gaps the entry has increased.
result<> group_log::apply_and_log_gaps(const cluster::group_entry& entry) {
  std::map<std::string_view, std::uint64_t> before;
  if (const auto* checked = std::get_if<cluster::gaps_checked>(&entry))
    for (const auto& each : checked->checks)
      before.emplace(each.group, 0);
  else if (const auto* reset = std::get_if<cluster::offsets_reset>(&entry))
    before.emplace(reset->group, 0);
  for (auto& [name, records] : before)
    if (const auto* group = table_.find(name))
      records = group->gaps.records();
  auto applied = table_.apply(entry);
  for (const auto& [name, records] : before) {
    const auto* group = table_.find(name);
    const auto now = group == nullptr ? 0 : group->gaps.records();
    if (now <= records || group->gaps.gaps().empty())
      continue;
    const auto& newest = *group->gaps.gaps().front();
    const auto shown = shown_gap(newest, topics_);
    runtime::log(newest.is_alarming() ? runtime::log_level::warning : runtime::log_level::info,
                 "group_records_missed",
                 {{"group", name},
                  {"records", now - records},
                  {"topic", shown.topic},
                  {"partition", shown.partition},
                  {"first_record", shown.first_record},
                  {"end_record", shown.end_record},
                  {"cause", wire::to_text(shown.cause)},
                  {"by", shown.by},
                  {"perhaps_read", shown.perhaps_read}});
  }
  return applied;
}

} // namespace lance::actors
