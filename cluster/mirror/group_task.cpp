#include "cluster/mirror/group_task.hpp"

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include "cluster/mirror/group_progress.hpp"
#include "cluster/mirror/group_settings.hpp"
#include "cluster/mirror/takeover_source.hpp"
#include "runtime/check.hpp"
#include "runtime/formats.hpp"
#include "runtime/plant.hpp"
#include "wire/group_commands.hpp"

namespace lance::cluster::mirror {

namespace {

constexpr std::uint64_t group_round_ns = 1 * s_in_ns;
/// A round pauses after this number of groups, so that groups with waiting clients are served.
constexpr std::size_t group_slice_size = 2'000;
constexpr std::uint64_t group_slice_pause_ns = 100 * ms_in_ns;
/// Limit of the groups in one round. It is more than the logs of `__groups` usually hold.
constexpr std::size_t group_names_max = 1'000'000;
/// An unchanged group is sent again at this interval, in case an operator has deleted its copy.
constexpr std::uint64_t group_resend_ns = 60 * s_in_ns;
/// Interval of the search for groups that read the link's topics, and that it does not select.
constexpr std::uint64_t overlooked_interval_ns = 60 * s_in_ns;
/// Kafka deletes offsets with their topic. All its brokers know of that deletion within this time.
constexpr std::uint64_t removal_delay_ns = 900 * ms_in_ns;
/// A busy group is often briefly ahead of the copy, so status reports that only after this time.
constexpr std::uint64_t lag_remark_ns = 10 * s_in_ns;
/// Longest time for which a group that cannot be copied delays the consumers of a new topic. Status
/// names that group.
constexpr std::uint64_t new_topic_timeout_ns = 60 * s_in_ns;
constexpr std::size_t group_notes_max = 20;
/// The settings of so many groups are read for each slice, so that they do not delay the offsets.
constexpr std::size_t group_settings_in_slice_max = 200;

// Kafka logs each denied request, so the link rarely repeats one.
std::uint64_t group_settings_pause_ns(const call_result<>& copied) noexcept {
  if (copied)
    return 30 * s_in_ns;
  return (copied.error().cause == wire::mirror_cause::not_authorized ? 600 : 5) * s_in_ns;
}

struct group_round {
  std::vector<std::string> names{}; ///< The names ascend.
  std::size_t next = 0;
  std::int64_t began_ms = 0;
  bool is_listed = false;
  bool is_complete = true;
  bool has_overlooked = false;
  std::set<std::string> new_topics{}; ///< Consumers of these topics wait for the end of the round.
  std::vector<wire::mirror_note> notes{};
};

} // namespace

struct group_task::state {
  std::uint64_t step();
  [[nodiscard]] std::vector<std::string> find_wanted();
  void begin_round(const wire::mirror_link& settings);
  void end_round(const wire::mirror_link& settings);
  void copy(const wire::mirror_link& settings, std::span<const std::string> names);
  void take_failure(const std::string& name, const wire::mirror_error& why);
  [[nodiscard]] std::optional<wire::mirror_group_change>
  plan(const std::string& name, fitted_group group, const link_stage& stage,
       const std::vector<wire::mirror_offset>& at_source);
  void add_removals(group_progress& progress, fitted_group& group,
                    const std::vector<wire::mirror_offset>& at_source);
  void copy_settings(std::vector<std::string> due,
                     std::span<const wire::mirror_group_change> changes);
  void send(std::vector<wire::mirror_group_change> changes, std::int64_t read_ms);
  void release_without_source(const std::vector<std::string>& wanted);
  void note(const std::string& subject, const wire::mirror_error& error);
  void repeat_round() noexcept {
    if (round)
      round->is_complete = false;
  }

  std::string link;
  source_cluster& source;
  target_cluster& target;

  std::shared_ptr<const mirror_tables> tables{};
  std::map<std::string, group_progress, std::less<>> groups{};
  std::optional<group_round> round{};
  std::uint64_t link_revision = 0;
  std::uint64_t round_due_ns = 0;
  std::uint64_t wanted_due_ns = 0;
  std::uint64_t overlooked_due_ns = 0;
  std::optional<std::uint64_t> failing_ns{}; ///< Since when a failing group delays new topics.
  bool source_responds = true;
  std::int64_t complete_ms = 0;
  std::vector<wire::mirror_note> notes{};
};

void group_task::state::note(const std::string& subject, const wire::mirror_error& error) {
  auto& to = round ? round->notes : notes;
  auto text = wire::mirror_text(subject);
  if (to.size() < group_notes_max &&
      std::ranges::find(to, text, &wire::mirror_note::subject) == to.end())
    to.push_back({std::move(text), error});
}

// Returns the groups for which clients wait here.
std::vector<std::string> group_task::state::find_wanted() {
  auto response = target.change_groups(link, {});
  if (!response)
    note("groups", response.error());
  auto wanted = response ? std::move(response->wanted) : std::vector<std::string>{};
  std::ranges::sort(wanted);
  for (auto& [name, progress] : groups)
    if (progress.wanted_ns && !std::ranges::binary_search(wanted, name))
      progress.wanted_ns.reset();
  for (const auto& name : wanted) {
    auto& progress = groups[name];
    progress.wanted_ns = progress.wanted_ns.value_or(target.steady_ns());
    progress.own = false; // An own group may have been deleted since.
  }
  return wanted;
}

void group_task::state::begin_round(const wire::mirror_link& settings) {
  round = group_round{.began_ms = target.wall_ms(),
                      .has_overlooked = target.steady_ns() >= overlooked_due_ns};
  round_due_ns = target.steady_ns() + group_round_ns;
  if (round->has_overlooked)
    overlooked_due_ns = target.steady_ns() + overlooked_interval_ns;
  for (const auto& mark : tables->table.marks_of(link, wire::mirror_mark_kind::offsets_pending))
    if (tables->topics.contains(mark.key))
      round->new_topics.insert(mark.key);
  // The catalog fails if the address now leads to another cluster, whose groups are not the link's.
  std::vector<std::string> any;
  for (const auto& [name, row] : tables->table.topics())
    if (any.empty() && row->link == link)
      any.push_back(name);
  const auto catalog = source.catalog(any);
  source_responds = catalog.has_value();
  auto listed = catalog.and_then([this](const source_catalog&) { return source.groups(); });
  if (!listed)
    return settings.groups.empty() ? void() : note("groups", listed.error());
  round->is_listed = true;
  // The copy of a group that the source has deleted has to lose its offsets too.
  for (const auto& [name, progress] : groups)
    if (progress.is_copied && !progress.own &&
        (progress.source_sum != 0U || !progress.sent_sum || !progress.absent.empty()))
      listed->push_back(name);
  std::ranges::sort(*listed);
  listed->erase(std::ranges::unique(*listed).begin(), listed->end());
  for (auto& name : *listed) {
    if (tables->table.link_of_group(name) != &settings &&
        !(round->has_overlooked && is_overlooked(settings, name)))
      continue;
    if (round->names.size() < group_names_max)
      round->names.push_back(std::move(name));
    else
      note("groups", {wire::mirror_cause::bad_answer, "the source has over 1,000,000 groups"});
  }
}

void group_task::state::end_round(const wire::mirror_link& settings) {
  if (round->is_listed)
    std::erase_if(groups, [&](const auto& each) {
      return !each.second.wanted_ns && !std::ranges::binary_search(round->names, each.first) &&
             (round->has_overlooked || !is_overlooked(settings, each.first));
    });
  const auto now_ns = target.steady_ns();
  const bool is_complete = round->is_listed && round->is_complete;
  if (round->has_overlooked && !is_complete)
    overlooked_due_ns = std::min(overlooked_due_ns, round_due_ns);
  if (is_complete || !round->is_listed || round->new_topics.empty())
    failing_ns.reset();
  else if (!failing_ns)
    failing_ns = now_ns;
  if (is_complete || now_ns > failing_ns.value_or(now_ns) + new_topic_timeout_ns) {
    wire::mirror_update done{.link = link};
    for (const auto& topic : round->new_topics)
      done.unmarked.push_back({wire::mirror_mark_kind::offsets_pending, topic});
    if ((done.unmarked.empty() || target.update(done)) && is_complete)
      complete_ms = round->began_ms;
  }
  notes = std::move(round->notes);
  round.reset();
}

void group_task::state::take_failure(const std::string& name, const wire::mirror_error& why) {
  note("group " + name, why);
  auto& progress = groups[name];
  progress.miss(target.steady_ns());
  progress.remark = {.detail = why.detail, .blocks = true};
  if (why.cause == wire::mirror_cause::unreachable)
    repeat_round();
}

// The members are counted first, so the offsets of an empty group include its last commit.
void group_task::state::copy(const wire::mirror_link& settings,
                             std::span<const std::string> names) {
  const auto read_ms = target.wall_ms();
  const auto members = source.members(names);
  auto responses = source.group_offsets(names, false);
  LANCE_CHECK(members.size() == names.size() && responses.size() == names.size());
  std::vector<std::size_t> known;
  std::vector<std::vector<wire::mirror_offset>> offsets;
  for (std::size_t at = 0; at < names.size(); ++at) {
    const bool is_selected = tables->table.link_of_group(names[at]) == &settings;
    if (is_selected && !wire::valid_group_name(names[at])) {
      take_failure(names[at], {.detail = "the name is not valid here, so the group is not copied"});
    } else if (members[at] && responses[at]) {
      known.push_back(at);
      offsets.push_back(*std::move(responses[at]));
    } else if (is_selected) {
      take_failure(names[at], members[at] ? responses[at].error() : members[at].error());
    } else if (!responses[at] && responses[at].error().cause == wire::mirror_cause::unreachable) {
      repeat_round();
    }
  }

  auto fitted = fit_group_offsets(settings, *target.tables(), source, target, offsets);
  const auto stage = tables->table.stage_of(link);
  std::vector<wire::mirror_group_change> changes;
  std::vector<std::string> due;
  for (std::size_t at = 0; at < known.size(); ++at) {
    const auto& name = names[known[at]];
    auto& progress = groups[name];
    progress.remark = uncopied_offsets(settings, tables->table, name, fitted[at]);
    if (tables->table.link_of_group(name) != &settings) {
      progress = {.remark = progress.remark};
      continue;
    }
    if (round)
      for (const auto& topic : fitted[at].awaited)
        round->new_topics.erase(topic);
    // Nothing holds an own group, so status must not vouch for offsets whose log had no leader.
    if (progress.own && std::ranges::any_of(fitted[at].awaited, [this](const std::string& topic) {
          return tables->topics.contains(topic) && tables->table.find_topic(topic)->is_fetched();
        }))
      repeat_round();
    if (!progress.own && target.steady_ns() >= progress.settings_due_ns)
      due.push_back(name);
    progress.observe(fitted[at], *members[known[at]] > 0, target.steady_ns());
    if (auto change = plan(name, std::move(fitted[at]), stage, offsets[at]))
      changes.push_back(*std::move(change));
    else
      progress.copied_ms = read_ms;
  }
  copy_settings(std::move(due), changes);
  if (!changes.empty())
    send(std::move(changes), read_ms);
}

// Copies the settings of the groups that have waited longest, and a last time those of each group
// that is about to be released. A failure delays neither the offsets nor a release.
void group_task::state::copy_settings(std::vector<std::string> due,
                                      std::span<const wire::mirror_group_change> changes) {
  std::ranges::stable_sort(
      due, {}, [this](const std::string& name) { return groups[name].settings_due_ns; });
  due.resize(std::min(due.size(), group_settings_in_slice_max));
  for (const auto& each : changes)
    if (each.verb == wire::mirror_group_verb::release)
      due.push_back(each.group);
  std::ranges::sort(due);
  due.erase(std::unique(due.begin(), due.end()), due.end());
  const auto copied = copy_group_settings(link, due, source, target);
  for (std::size_t at = 0; at < due.size(); ++at) {
    auto& progress = groups[due[at]];
    progress.settings_due_ns = target.steady_ns() + group_settings_pause_ns(copied[at]);
    progress.settings_failure = copied[at] ? std::string{} : copied[at].error().detail;
  }
}

// Adds the removal of offsets that the source has deleted. If the source has lost the whole topic,
// the copy may be all that remains of it, and keeps its offsets.
void group_task::state::add_removals(group_progress& progress, fitted_group& group,
                                     const std::vector<wire::mirror_offset>& at_source) {
  std::set<std::pair<std::string_view, std::uint32_t>> present;
  for (const auto& each : at_source)
    present.emplace(each.topic, each.partition);
  std::erase_if(progress.absent, [&](const auto& each) {
    return present.contains({each.topic, each.partition});
  });
  if (progress.absent.empty() || target.steady_ns() < progress.absent_ns + removal_delay_ns)
    return;
  std::set<std::string> topics;
  for (const auto& each : progress.absent)
    topics.insert(each.topic);
  const auto catalog = source.catalog(std::vector<std::string>{topics.begin(), topics.end()});
  if (!catalog)
    return;
  for (auto& each : std::exchange(progress.absent, {}))
    if (const auto* row = tables->table.find_topic(each.topic);
        row != nullptr && row->is_fetched() && find_source_topic(catalog, *row)) {
      group.offsets.push_back(std::move(each));
      group.sources.emplace_back();
      progress.sent_sum.reset();
    }
}

// Returns the change for the group's coordinator, or nothing if the coordinator is up to date.
std::optional<wire::mirror_group_change>
group_task::state::plan(const std::string& name, fitted_group group, const link_stage& stage,
                        const std::vector<wire::mirror_offset>& at_source) {
  using runtime::plant;
  auto& progress = groups[name];
  const auto now_ns = target.steady_ns();
  const bool merges = tables->formats >= runtime::migration_level;
  if (progress.own && !merges && !runtime::planted(plant::mirror_copy_after_own))
    return std::nullopt;
  if (!progress.absent.empty())
    add_removals(progress, group, at_source);
  if (now_ns - progress.reached_ns > lag_remark_ns && !progress.remark.blocks)
    progress.remark.detail = "the copy of " + group.lagging + " has not reached its offset";

  if (progress.has_members && !progress.own && stage.has_forked)
    for (const auto& each : group.offsets)
      if (const auto* row = tables->table.find_topic(each.topic);
          row != nullptr && row->is_forked()) {
        progress.remark = {.detail = "it runs at the source, which gets no more records of " +
                                     each.topic + ". Restart it with this cluster's address",
                           .blocks = true};
        break;
      }

  bool moves = false;
  if (progress.wanted_ns || runtime::planted(plant::mirror_idle_group_owned)) {
    auto obstacle = progress.obstacle(group, stage, now_ns);
    // The source may have deleted the group. Only the response to a copy lists the stale offsets.
    if (obstacle.empty() && merges && stage.has_following && at_source.empty() &&
        (progress.sent_ns == 0 || !progress.is_copied))
      obstacle = "its offsets here have not been compared with the source yet";
    // Only a release needs stable offsets. A busy group with transactions never has them.
    if (obstacle.empty() && !progress.has_members && progress.may_read_link)
      if (const auto stable = source.group_offsets({&name, 1}, true).front();
          !stable || !std::ranges::is_permutation(*stable, at_source))
        obstacle = "a transaction at the source is committing its offsets";
    moves = obstacle.empty();
    if (!moves)
      progress.remark.detail = std::move(obstacle);
    // Consumers that assign their partitions read without a join, and only their commits wait.
    if (!moves && !progress.has_members && now_ns < progress.still_at_ns &&
        now_ns - progress.wanted_ns.value_or(now_ns) > lag_remark_ns)
      progress.remark = {.detail =
                             "it still commits at the source without members, and its commits "
                             "here fail. Stop it on one side",
                         .blocks = true};
  }

  const auto sum = (group.sum + group.source_sum) * 16 + (progress.wanted_ns ? 8U : 0U) +
                   (progress.own ? 4U : 0U) + (group.is_lowered() ? 2U : 0U) +
                   (progress.has_members ? 1U : 0U);
  const bool has_copy = !group.offsets.empty() || group.is_lowered() || progress.is_copied ||
                        (merges && progress.wanted_ns);
  const bool may_be_split = progress.has_members && progress.may_read_link;
  if (!moves && ((progress.sent_sum == sum && now_ns < progress.sent_ns + group_resend_ns) ||
                 (!has_copy && !may_be_split)))
    return std::nullopt;
  progress.sent_sum = sum;
  progress.sent_ns = now_ns;
  if (!moves && !has_copy)
    return wire::mirror_group_change{name, wire::mirror_group_verb::inspect};
  auto change = copy_of(name, std::move(group), *tables, progress.own);
  change.empty_at_source = !progress.has_members;
  if (moves)
    change.verb = wire::mirror_group_verb::release;
  return change;
}

void group_task::state::send(std::vector<wire::mirror_group_change> changes, std::int64_t read_ms) {
  std::vector<std::pair<std::string, wire::mirror_group_verb>> sent;
  sent.reserve(changes.size());
  for (const auto& each : changes)
    sent.emplace_back(each.group, each.verb);
  auto response = send_group_changes(link, target, std::move(changes));
  if (!response) {
    for (const auto& [name, verb] : sent) {
      groups[name].sent_sum.reset();
      groups[name].sent_ns = 0;
    }
    note("groups", response.error());
    return repeat_round();
  }
  std::ranges::sort(response->own);
  for (const auto& [name, verb] : sent) {
    auto& progress = groups[name];
    const bool was_own =
        std::exchange(progress.own, std::ranges::binary_search(response->own, name));
    progress.is_copied = progress.is_copied || verb != wire::mirror_group_verb::inspect;
    if (progress.own)
      progress.wanted_ns.reset();
    // The coordinator has ignored the change. The next one says that the group is known to be own.
    if (progress.own && !was_own && verb == wire::mirror_group_verb::copy)
      repeat_round();
    else
      progress.copied_ms = read_ms;
  }
  for (auto& each : response->merged) {
    auto& progress = groups[each.group];
    if (each.is_deferred)
      progress.sent_sum.reset();
    if (progress.absent != each.copied)
      progress.absent_ns = target.steady_ns();
    progress.absent = std::move(each.copied);
  }
}

// The coordinator knows whether the last copy found a group empty, also after a change of leader.
void group_task::state::release_without_source(const std::vector<std::string>& wanted) {
  for (const auto& name : wanted)
    groups[name].remark.detail = "the source does not respond, and may have newer offsets";
  if (!tables->table.stage_of(link).has_forked)
    return;
  std::vector<std::string> following;
  for (const auto& [name, row] : tables->table.topics())
    if (row->link == link && !row->is_forked() && tables->topics.contains(name))
      following.push_back(name);
  const auto offsets = target.group_offsets_in(following);
  if (!offsets)
    return note("groups", offsets.error());
  std::set<std::string> candidates{wanted.begin(), wanted.end()};
  for (const auto& each : *offsets)
    candidates.erase(each.group);
  if (candidates.empty())
    return;
  std::vector<wire::mirror_group_change> changes;
  changes.reserve(candidates.size());
  for (const auto& name : candidates)
    changes.push_back(
        {.group = name, .verb = wire::mirror_group_verb::release, .source_away = true});
  if (const auto response = target.change_groups(link, changes))
    for (const auto& name : response->own)
      groups[name] = {.own = true, .copied_ms = groups[name].copied_ms};
}

std::uint64_t group_task::state::step() {
  tables = target.tables();
  const auto* settings = tables->table.find_link(link);
  if (settings == nullptr)
    return target.steady_ns() + group_round_ns;
  if (std::exchange(link_revision, settings->revision) != settings->revision)
    overlooked_due_ns = 0;
  const bool copies = !settings->groups.empty();
  if (!round && target.steady_ns() >= (copies ? round_due_ns : overlooked_due_ns))
    begin_round(*settings);
  if (target.steady_ns() >= wanted_due_ns) {
    wanted_due_ns = target.steady_ns() + group_round_ns;
    const auto wanted = copies || round ? find_wanted() : std::vector<std::string>{};
    if (!wanted.empty() && source_responds)
      copy(*settings, wanted);
    else if (!wanted.empty())
      release_without_source(wanted);
  }
  const auto due_ns = copies ? std::min(round_due_ns, wanted_due_ns) : wanted_due_ns;
  if (!round)
    return due_ns;
  const auto left = std::span<const std::string>{round->names}.subspan(round->next);
  const auto slice = left.first(std::min(left.size(), group_slice_size));
  round->next += slice.size();
  if (!slice.empty())
    copy(*settings, slice);
  if (slice.size() == left.size())
    end_round(*settings);
  const auto rested_ns = target.steady_ns() + group_slice_pause_ns;
  return round ? rested_ns : std::max(rested_ns, due_ns);
}

group_task::group_task(std::string link, source_cluster& source, target_cluster& target)
    : state_(std::make_unique<state>(state{std::move(link), source, target})) {}

group_task::~group_task() = default;

std::uint64_t group_task::step() {
  return state_->step();
}

void group_task::refresh() noexcept {
  state_->overlooked_due_ns = 0;
  for (auto& [name, progress] : state_->groups) {
    progress.sent_sum.reset();
    progress.settings_due_ns = 0;
  }
}

void group_task::describe(wire::mirror_link_facts& facts) const {
  const auto add = [](auto& to, const auto& item) {
    if (to.size() < wire::mirror_link_notes_max)
      to.push_back(item);
  };
  facts.groups_ms = state_->complete_ms;
  facts.groups_copied = facts.groups_own = 0;
  facts.groups_waiting.clear();
  facts.groups_split.clear();
  for (const auto& [name, progress] : state_->groups) {
    facts.groups_own += progress.own ? 1U : 0U;
    facts.groups_copied += progress.is_copied && !progress.own ? 1U : 0U;
    if (progress.is_split())
      add(facts.groups_split, name);
    if (progress.wanted_ns)
      add(facts.groups_waiting, name);
  }
  for (const auto& each : state_->notes)
    add(facts.notes, each);
  const auto lacks_settings = [](const auto& each) {
    return !each.second.own && !each.second.settings_failure.empty();
  };
  if (const auto first = std::ranges::find_if(state_->groups, lacks_settings);
      first != state_->groups.end()) {
    const auto others = std::ranges::count_if(state_->groups, lacks_settings) - 1;
    const auto detail =
        "its settings" +
        (others > 0 ? ", and those of " + std::to_string(others) + " more groups," : "") +
        " are not copied: " + first->second.settings_failure;
    add(facts.notes, wire::mirror_note{wire::mirror_text("group " + first->first),
                                       {.detail = wire::mirror_text(detail)}});
  }
}

wire::mirror_group_list group_task::list() const {
  constexpr std::size_t bytes_max = wire::mirror_call_bytes_max / 3;
  wire::mirror_group_list found;
  for (const auto& [name, progress] : state_->groups)
    if (auto status = progress.status(name))
      found.groups.push_back(*std::move(status));
  std::ranges::stable_sort(found.groups, {}, [](const wire::mirror_group_status& each) {
    return std::pair{!each.blocks, each.detail.empty()};
  });
  std::size_t fitting = 0;
  for (std::size_t bytes = 0; fitting < found.groups.size() && bytes < bytes_max; ++fitting)
    bytes += wire::size_in_bytes(found.groups[fitting]);
  found.more = found.groups.size() - fitting;
  found.groups.resize(fitting);
  return found;
}

} // namespace lance::cluster::mirror
