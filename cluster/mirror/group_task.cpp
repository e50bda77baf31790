#include "cluster/mirror/group_task.hpp"

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include "cluster/mirror/group_offsets.hpp"
#include "runtime/plant.hpp"
#include "wire/group_commands.hpp"

namespace lance::cluster::mirror {

namespace {

constexpr std::uint64_t group_round_ns = 1 * s_in_ns;
/// A round takes this number of groups at a time and then pauses, so that waiting clients come
/// between.
constexpr std::size_t group_slice_size = 2'000;
constexpr std::uint64_t group_slice_pause_ns = 100 * ms_in_ns;
/// The list of the source is cut at this number of groups, which is more than the logs of
/// `__groups` usually hold.
constexpr std::size_t group_names_max = 1'000'000;
/// An unchanged group is sent again at this interval, in case an operator has deleted its copy.
constexpr std::uint64_t group_resend_ns = 60 * s_in_ns;
constexpr std::uint64_t group_standstill_ns = 1 * s_in_ns;
/// A consumer that assigns its partitions itself is no member, and commits every 5 s by default.
constexpr std::uint64_t group_assigned_standstill_ns = 6 * s_in_ns;
/// A client waits at most this time for a first commit at the source, or for a topic that is not
/// created.
constexpr std::uint64_t group_patience_ns = 60 * s_in_ns;
constexpr std::size_t group_notes_max = 20;

/// The task remembers these facts of a group between its rounds.
struct group_memo {
  bool own = false;
  bool is_copied = false;
  bool is_split = false;
  bool had_members = false;
  std::optional<std::uint64_t> source_sum{};
  std::uint64_t still_at_ns = 0; ///< The offsets count as standing still from this time on.
  std::optional<std::uint64_t> sent_sum{};
  std::uint64_t sent_ns = 0;

  void observe(std::uint64_t sum, bool has_members, std::uint64_t now_ns) noexcept {
    const bool has_moved = source_sum && *source_sum != sum;
    if (has_moved && !has_members && !had_members)
      still_at_ns = now_ns + group_assigned_standstill_ns;
    else if (has_moved || has_members || !source_sum)
      still_at_ns = now_ns + group_standstill_ns;
    source_sum = sum;
    had_members = has_members;
  }
};

bool group_may_move(const fitted_group& group, const group_memo& memo, std::uint64_t waited_ns,
                    std::uint64_t now_ns) noexcept {
  const bool is_patient = waited_ns < group_patience_ns;
  if (group.lowered || (group.awaits_topic && is_patient))
    return false;
  // Members that read no mirrored topic at the source are no reason to wait.
  if (group.offsets.empty() && (group.reads_others || !is_patient))
    return true;
  return !memo.had_members && now_ns >= memo.still_at_ns;
}

} // namespace

struct group_task::state {
  std::uint64_t step();
  void note_wanted();
  void begin_round(const wire::mirror_link& settings, const mirror_tables& tables);
  void end_round();
  void copy(const wire::mirror_link& settings, std::span<const std::string> names);
  void release_without_source(const mirror_tables& tables);
  void take(const wire::mirror_groups_state& response);
  void note(const std::string& subject, const wire::mirror_error& error);

  std::string link;
  source_cluster& source;
  target_cluster& target;
  std::map<std::string, group_memo, std::less<>> memos{};
  std::map<std::string, std::uint64_t, std::less<>> wanted{}; ///< A client waits since this time.
  std::uint64_t wanted_due_ns = 0;

  struct round_state {
    std::vector<std::string> names{}; ///< The names ascend.
    std::size_t next = 0;
    std::int64_t began_ms = 0;
    bool is_listed = false;
    bool is_complete = true;
    std::vector<wire::mirror_note> notes{};
  };
  std::optional<round_state> round{};
  std::uint64_t round_due_ns = 0;
  bool source_answers = true;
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

void group_task::state::take(const wire::mirror_groups_state& response) {
  for (const auto& name : response.own) {
    memos[name].own = true;
    wanted.erase(name);
  }
}

void group_task::state::note_wanted() {
  const auto response = target.change_groups(link, {});
  if (!response) {
    wanted.clear();
    return note("groups", response.error());
  }
  const auto before = std::exchange(wanted, {});
  for (const auto& name : response->wanted) {
    const auto known = before.find(name);
    wanted.emplace(name, known == before.end() ? target.steady_ns() : known->second);
    memos[name].own = false; // An own group may have been deleted since.
  }
}

void group_task::state::begin_round(const wire::mirror_link& settings,
                                    const mirror_tables& tables) {
  round = round_state{.began_ms = target.wall_ms()};
  round_due_ns = target.steady_ns() + group_round_ns;
  // The catalog fails if the address now leads to another cluster, whose groups are not the link's.
  std::vector<std::string> any;
  for (const auto& [name, row] : tables.table.topics())
    if (any.empty() && row->link == link)
      any.push_back(name);
  const auto catalog = source.catalog(any);
  source_answers = catalog.has_value();
  if (!catalog)
    return note("groups", catalog.error());
  auto listed = source.groups();
  if (!listed)
    return note("groups", listed.error());
  round->is_listed = true;
  for (auto& name : *listed) {
    const auto* its = tables.table.link_of_group(name);
    if (its == nullptr || its->name != settings.name)
      continue;
    if (!wire::valid_group_name(name))
      note("group " + name, {.detail = "the name is not valid here, so the group is not copied"});
    else if (round->names.size() < group_names_max)
      round->names.push_back(std::move(name));
    else
      note("groups", {wire::mirror_cause::bad_answer, "the source has over 1,000,000 groups"});
  }
  std::ranges::sort(round->names);
  round->names.erase(std::ranges::unique(round->names).begin(), round->names.end());
}

void group_task::state::end_round() {
  if (round->is_listed)
    std::erase_if(memos, [&](const auto& each) {
      return !wanted.contains(each.first) && !std::ranges::binary_search(round->names, each.first);
    });
  if (round->is_listed && round->is_complete)
    complete_ms = round->began_ms;
  notes = std::move(round->notes);
  round.reset();
}

// The members are counted first, so the offsets of an empty group include its last commit.
void group_task::state::copy(const wire::mirror_link& settings,
                             std::span<const std::string> names) {
  using runtime::plant;
  const auto members = source.members(names);
  auto responses = source.group_offsets(names);
  std::vector<std::size_t> known;
  std::vector<std::vector<wire::mirror_offset>> offsets;
  for (std::size_t at = 0; at < names.size(); ++at) {
    if (members[at] && responses[at]) {
      known.push_back(at);
      offsets.push_back(*std::move(responses[at]));
      continue;
    }
    // A group with transactions has unstable offsets in many rounds, which is no fault.
    const auto& why = members[at] ? responses[at].error() : members[at].error();
    if (!members[at] || why.cause != wire::mirror_cause::unreachable)
      note("group " + names[at], why);
    auto& memo = memos[names[at]];
    memo.still_at_ns = std::max(memo.still_at_ns, target.steady_ns() + group_standstill_ns);
    if (round && why.cause == wire::mirror_cause::unreachable && (!members[at] || !memo.sent_sum))
      round->is_complete = false;
  }
  auto fitted = fit_group_offsets(settings, *target.tables(), target, offsets);
  const auto now_ns = target.steady_ns();
  std::vector<wire::mirror_group_change> changes;
  std::vector<std::pair<group_memo*, std::uint64_t>> sums;
  for (std::size_t at = 0; at < known.size(); ++at) {
    const auto& name = names[known[at]];
    auto& group = fitted[at];
    auto& memo = memos[name];
    memo.observe(group.source_sum, *members[known[at]] > 0, now_ns);
    memo.is_split = memo.own && memo.had_members && !group.offsets.empty();
    if (memo.own && !runtime::planted(plant::mirror_copy_after_own))
      continue;
    const auto waiting = wanted.find(name);
    const bool moves = waiting != wanted.end()
                           ? group_may_move(group, memo, now_ns - waiting->second, now_ns)
                           : runtime::planted(plant::mirror_idle_group_owned) &&
                                 group_may_move(group, memo, 0, now_ns);
    const auto sum = group.sum * 4 + (group.lowered ? 2U : 0U) + (memo.had_members ? 1U : 0U);
    const bool is_new = memo.sent_sum != sum || now_ns >= memo.sent_ns + group_resend_ns;
    if (!moves && (!is_new || (group.offsets.empty() && !group.lowered && !memo.is_copied)))
      continue;
    sums.emplace_back(&memo, sum);
    changes.push_back({name,
                       moves ? wire::mirror_group_verb::release : wire::mirror_group_verb::copy,
                       group.lowered, !memo.had_members, std::move(group.offsets)});
  }
  if (changes.empty())
    return;
  const auto response = send_group_changes(link, target, std::move(changes));
  for (const auto& [memo, sum] : sums) {
    memo->is_copied = memo->is_copied || response.has_value();
    memo->sent_sum = response ? std::optional{sum} : std::nullopt;
    memo->sent_ns = now_ns;
  }
  if (response)
    take(*response);
  else
    note("groups", response.error());
  if (!response && round)
    round->is_complete = false;
}

// The coordinator knows whether the last copy found a group empty, also after a change of leader.
void group_task::state::release_without_source(const mirror_tables& tables) {
  std::vector<std::string> open_topics;
  bool has_own_topic = false;
  for (const auto& [name, row] : tables.table.topics())
    if (row->link == link && row->is_forked())
      has_own_topic = true;
    else if (row->link == link && tables.topics.contains(name))
      open_topics.push_back(name);
  if (!has_own_topic)
    return;
  auto candidates = wanted;
  const auto offsets = target.group_offsets_in(open_topics);
  if (!offsets)
    return note("groups", offsets.error());
  for (const auto& each : *offsets)
    candidates.erase(each.group);
  if (candidates.empty())
    return;
  std::vector<wire::mirror_group_change> changes;
  changes.reserve(candidates.size());
  for (const auto& [name, since_ns] : candidates)
    changes.push_back(
        {.group = name, .verb = wire::mirror_group_verb::release, .source_away = true});
  if (const auto response = target.change_groups(link, changes))
    take(*response);
}

std::uint64_t group_task::state::step() {
  const auto tables = target.tables();
  const auto* settings = tables->table.find_link(link);
  if (settings == nullptr || settings->groups.empty()) {
    memos.clear();
    wanted.clear();
    notes.clear();
    round.reset();
    return target.steady_ns() + group_round_ns;
  }
  if (!round && target.steady_ns() >= round_due_ns)
    begin_round(*settings, *tables);
  if (target.steady_ns() >= wanted_due_ns) {
    wanted_due_ns = target.steady_ns() + group_round_ns;
    note_wanted();
    std::vector<std::string> names;
    names.reserve(wanted.size());
    for (const auto& [name, since_ns] : wanted)
      names.push_back(name);
    if (!names.empty() && source_answers)
      copy(*settings, names);
    else if (!names.empty())
      release_without_source(*tables);
  }
  if (!round)
    return std::min(round_due_ns, wanted_due_ns);
  const auto left = std::span<const std::string>{round->names}.subspan(round->next);
  const auto slice = left.first(std::min(left.size(), group_slice_size));
  round->next += slice.size();
  if (!slice.empty())
    copy(*settings, slice);
  if (slice.size() == left.size())
    end_round();
  const auto rested_ns = target.steady_ns() + group_slice_pause_ns;
  return round ? rested_ns : std::max(rested_ns, std::min(round_due_ns, wanted_due_ns));
}

group_task::group_task(std::string link, source_cluster& source, target_cluster& target)
    : state_(std::make_unique<state>(state{std::move(link), source, target})) {}

group_task::~group_task() = default;

std::uint64_t group_task::step() {
  return state_->step();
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
  for (const auto& [name, memo] : state_->memos) {
    facts.groups_own += memo.own ? 1U : 0U;
    facts.groups_copied += memo.is_copied && !memo.own ? 1U : 0U;
    if (memo.is_split)
      add(facts.groups_split, name);
  }
  for (const auto& [name, since_ns] : state_->wanted)
    add(facts.groups_waiting, name);
  for (const auto& each : state_->notes)
    add(facts.notes, each);
}

} // namespace lance::cluster::mirror
