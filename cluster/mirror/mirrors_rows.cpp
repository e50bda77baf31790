#include "cluster/mirror/mirrors_rows.hpp"

#include <algorithm>

#include "cluster/mirror/mirrors_shapes.hpp"
#include "runtime/check.hpp"
#include "wire/compaction_settings.hpp"

namespace lance::cluster::mirror {

namespace {

bool is_link_address(std::string_view address) {
  const auto colon = address.rfind(':');
  if (colon == 0 || colon == std::string_view::npos)
    return false;
  const auto host = address.substr(0, colon);
  const auto port = wire::number_in(address.substr(colon + 1));
  const bool bracketed = host.size() > 2 && host.starts_with('[') && host.ends_with(']');
  const auto fits = [bracketed](char each) {
    return (each >= 'a' && each <= 'z') || (each >= 'A' && each <= 'Z') ||
           (each >= '0' && each <= '9') || each == '.' || each == '-' || each == '_' ||
           (bracketed && (each == ':' || each == '%'));
  };
  return port && *port >= 1 && *port <= 65'535 &&
         std::ranges::all_of(bracketed ? host.substr(1, host.size() - 2) : host, fits);
}

// Returns whether `wide` matches every name that `narrow` matches. `narrow` is matched as a plain
// name, which suffices because only a * in `wide` can match a * in it.
bool pattern_covers(std::string_view wide, std::string_view narrow) {
  const std::string pattern{wide};
  return wire::matches_patterns({&pattern, 1}, narrow);
}

// Returns whether a name can match both patterns. With a * in each, their prefixes and their
// suffixes have to be compatible.
bool patterns_meet(std::string_view one, std::string_view other) {
  constexpr auto none = std::string_view::npos;
  if (one.find('*') == none || other.find('*') == none)
    return pattern_covers(one, other) || pattern_covers(other, one);
  const auto head = [](std::string_view text) { return text.substr(0, text.find('*')); };
  const auto tail = [](std::string_view text) { return text.substr(text.rfind('*') + 1); };
  return (one.starts_with(head(other)) || other.starts_with(head(one))) &&
         (one.ends_with(tail(other)) || other.ends_with(tail(one)));
}

// Returns the link's positive group patterns, except those that either link excludes entirely.
std::vector<std::string_view> open_group_patterns(const wire::mirror_link& link,
                                                  const wire::mirror_link& other) {
  std::vector<std::string_view> open;
  for (const std::string_view pattern : link.groups) {
    const auto excludes = [pattern](std::string_view each) {
      return each.starts_with('!') && pattern_covers(each.substr(1), pattern);
    };
    if (!pattern.starts_with('!') && std::ranges::none_of(link.groups, excludes) &&
        std::ranges::none_of(other.groups, excludes))
      open.push_back(pattern);
  }
  return open;
}

std::string flaw_of_link_patterns(const std::vector<std::string>& patterns, const char* flag) {
  for (const auto& each : patterns)
    if (each.empty() || each == "!" || wire::mirror_text(each) != each)
      return std::string{flag} + " has a pattern that is empty, or has a control character";
  if (!patterns.empty() &&
      std::ranges::all_of(patterns, [](const auto& each) { return each.starts_with('!'); }))
    return std::string{flag} + " has only patterns that leave names out: add one such as '*'";
  return {};
}

std::string state_text(const wire::mirror_topic& row) {
  if (row.deleted)
    return "deleted";
  if (row.prepares_cutover())
    return "being cut over";
  return is_in_recopy(row) ? "being copied again" : std::string{wire::to_text(row.state)};
}

/// The state and step after a command. They apply if the command `fits` and is not `done` already.
struct verb_effect {
  bool done = false;
  bool fits = false;
  wire::mirror_state state{};
  wire::mirror_step step{};
  const char* needs = "";
};

verb_effect effect_of_verb(const wire::mirror_topic& row, wire::mirror_verb verb) {
  using state = wire::mirror_state;
  using step = wire::mirror_step;
  const auto rests = [&](state in) { return row.state == in && row.step == step::none; };
  const bool seals = row.state == state::sealing;
  switch (verb) {
  case wire::mirror_verb::forward:
    return {rests(state::forwarding), rests(state::following), state::forwarding, step::none,
            "only a topic that is following can forward"};
  case wire::mirror_verb::follow:
    if (rests(state::stopped) && row.forwards())
      return {false, true, state::stopped, step::none};
    return {rests(state::following), rests(state::forwarding), state::following, step::none,
            "only a topic that is forwarding can end it"};
  case wire::mirror_verb::cutover:
    return {rests(state::own) || row.prepares_cutover() || (seals && row.step != step::undoing),
            rests(state::following) || rests(state::forwarding), state::sealing, step::quieting,
            "a cut-over needs a topic that is following or forwarding; lnc mirror failover takes "
            "it over as it is"};
  case wire::mirror_verb::failover:
    return {rests(state::own) || (seals && row.order.failover), !row.is_forked(), state::sealing,
            step::stopping, "it is own again when its return has failed"};
  case wire::mirror_verb::give_back:
    return {row.state == state::returning || rests(state::forwarding), rests(state::own),
            state::returning, step::sending, "only a topic that is own can return"};
  default:
    return {is_in_recopy(row), row.deleted || rests(state::stopped), state::stopped, step::saving,
            "only a topic that is stopped or deleted can be copied again"};
  }
}

bool may_follow_sealing(const wire::mirror_topic& before, const wire::mirror_topic& after) {
  using state = wire::mirror_state;
  using step = wire::mirror_step;
  if (after.state == state::own)
    return before.step == step::stopping && after.step == step::none;
  if (before.order.failover)
    return false;
  if (after.state == state::sealing)
    return after.step >= step::quieting && after.step <= step::undoing;
  return after.step == step::none &&
         (after.state == before.earlier || after.state == state::stopped);
}

// After a recopy `parted` only truncates the consumers that were running. Once they have had time
// for that, it must not rewind groups in another recopy.
bool has_outdated_partings(const wire::mirror_topic& row, std::int64_t now_ms) noexcept {
  constexpr std::int64_t truncation_ms = 600'000;
  const bool matches_source = row.state == wire::mirror_state::following ||
                              row.state == wire::mirror_state::forwarding ||
                              row.error.cause == wire::mirror_cause::compaction_overtook;
  return matches_source && row.step == wire::mirror_step::none &&
         now_ms - truncation_ms > row.ordered_ms;
}

} // namespace

bool is_in_recopy(const wire::mirror_topic& row) noexcept {
  return row.step == wire::mirror_step::saving || row.step == wire::mirror_step::replacing ||
         row.step == wire::mirror_step::restoring;
}

bool has_saved_offsets(const wire::mirror_topic& row) noexcept {
  return is_in_recopy(row) || row.step == wire::mirror_step::holding;
}

std::string flaw_of_link(const wire::mirror_link& link) {
  if (!wire::valid_mirror_name(link.name))
    return "the name of a link has 1 to 64 of A-Z a-z 0-9 - _";
  if (!link.credentials.empty() && !wire::valid_mirror_name(link.credentials))
    return "--credentials takes the name of a file in mirror.credentials_dir without .toml: 1 to "
           "64 of A-Z a-z 0-9 - _";
  if (link.from.empty() || !std::ranges::all_of(link.from, is_link_address))
    return "--from takes addresses of the source's brokers: write host:port";
  if (link.topics.empty())
    return "--topics needs at least one name or pattern";
  if (link.since_ms < 0)
    return "--since lies before 1970";
  auto flaw = flaw_of_link_patterns(link.topics, "--topics");
  return flaw.empty() ? flaw_of_link_patterns(link.groups, "--groups") : flaw;
}

std::string flaw_beside_links(const mirrors& table, const wire::mirror_link& link) {
  for (const auto& [name, other] : table.links()) {
    if (name == link.name)
      continue;
    const auto theirs = open_group_patterns(*other, link);
    for (const auto ours : open_group_patterns(link, *other))
      for (const auto each : theirs)
        if (patterns_meet(ours, each))
          return "--groups '" + wire::mirror_text(ours) + "' overlaps '" + wire::mirror_text(each) +
                 "' of the link " + name +
                 ", and only one link copies a group: add the topics to that link, or exclude the "
                 "groups with !, by lnc mirror set " +
                 name;
  }
  return {};
}

tl::expected<std::optional<wire::mirror_topic>, std::string>
row_after_verb(const wire::mirror_topic& row, const wire::change_mirror_request& asked, bool exists,
               std::int64_t now_ms) {
  const auto refuse = [&](const std::string& why) {
    return tl::unexpected{"topic " + row.name + " " + why};
  };
  const bool recopies = asked.verb == wire::mirror_verb::recopy;
  if (recopies && row.deleted && exists)
    return refuse("was deleted, and another topic has its name now: delete that one first");
  if (!recopies && (row.deleted || !exists))
    return refuse(row.deleted ? "was deleted: lnc mirror recopy copies it again"
                              : "has not been created yet: see lnc mirror status " + row.link);
  const auto effect = effect_of_verb(row, asked.verb);
  if (effect.done)
    return std::optional<wire::mirror_topic>{};
  if (!effect.fits)
    return refuse("is " + state_text(row) + ": " + effect.needs);
  auto next = row;
  ++next.revision;
  next.state = effect.state;
  next.step = effect.step;
  next.deleted = false;
  next.ordered_ms = now_ms;
  if (has_outdated_partings(row, now_ms))
    for (auto& each : next.partitions)
      each.parted = -1;
  if (recopies)
    next.earlier = row.forwards() ? wire::mirror_state::forwarding : wire::mirror_state::stopped;
  else if (row.state != wire::mirror_state::sealing)
    next.earlier = row.state;
  const bool fails_over = asked.verb == wire::mirror_verb::failover;
  next.order = asked.order;
  // Producers may skip sequences after a fail-over until a return has ended.
  next.order.failover =
      fails_over || (asked.verb == wire::mirror_verb::give_back && row.order.failover);
  next.order.renumber = asked.order.renumber && asked.verb == wire::mirror_verb::give_back;
  if (recopies || row.state != wire::mirror_state::stopped)
    next.error = {};
  return std::optional{std::move(next)};
}

wire::mirror_topic stopped_row(wire::mirror_topic row, const wire::mirror_error& why) {
  LANCE_CHECK(!row.is_forked() && why.is_set());
  if (row.state != wire::mirror_state::sealing)
    row.earlier = row.forwards() ? wire::mirror_state::forwarding : wire::mirror_state::following;
  row.state = wire::mirror_state::stopped;
  row.step = wire::mirror_step::none;
  row.error = {why.cause, wire::mirror_text(why.detail)};
  return row;
}

bool may_follow(const wire::mirror_topic& before, const wire::mirror_topic& after) noexcept {
  using state = wire::mirror_state;
  using step = wire::mirror_step;
  const auto reaches = [&](state in, step at) { return after.state == in && after.step == at; };
  if (reaches(before.state, before.step))
    return true;
  if (before.prepares_cutover() &&
      (reaches(before.state, step::none) || reaches(state::sealing, step::quieting)))
    return true;
  switch (before.state) {
  case state::following:
    return reaches(state::stopped, step::none) || reaches(state::following, step::none) ||
           (before.step == step::restoring && reaches(state::forwarding, step::none));
  case state::forwarding:
    return reaches(state::stopped, step::none);
  case state::stopped:
    return is_in_recopy(before) &&
           (reaches(state::stopped, step::none) ||
            (before.step == step::saving ? reaches(state::stopped, step::replacing)
                                         : reaches(state::following, step::restoring)));
  case state::sealing:
    return may_follow_sealing(before, after);
  case state::own:
    return false;
  case state::returning:
    return reaches(state::own, step::none) || reaches(state::returning, step::sending) ||
           reaches(state::returning, step::holding) ||
           (before.step == step::holding &&
            (reaches(state::forwarding, step::none) || reaches(state::stopped, step::saving) ||
             reaches(state::stopped, step::replacing)));
  }
  return false;
}

std::vector<mirror_entry> plan_reading_only(const mirrors& table) {
  using state = wire::mirror_state;
  std::vector<mirror_entry> entries;
  for (const auto& [name, row] : table.topics()) {
    if (row->link.empty() || row->deleted)
      continue;
    auto next = *row;
    next.order.fence = false;
    next.order.renumber = false; // The recopy of a return would end in `forwarding`.
    const bool cuts_over =
        row->prepares_cutover() || (row->state == state::sealing && !row->order.failover);
    if (cuts_over || row->state == state::returning) {
      next.step = wire::mirror_step::none;
      next.error = {wire::mirror_cause::local_failure,
                    std::string{"lance new-cluster has ended the "} +
                        (cuts_over ? "cut-over" : "return") +
                        ", and has left the fence at the source as it was"};
    }
    if (cuts_over || row->state == state::forwarding)
      next.state = state::following;
    else if (row->state == state::returning)
      next.state = state::own;
    if (next.forwards())
      next.earlier = state::following;
    if (next == *row)
      continue;
    ++next.revision;
    entries.emplace_back(mirror_topic_kept{std::move(next)});
  }
  return entries;
}

mirror_claim claim_on(const mirrors& table, std::string_view topic) {
  // The name of a topic that the operator has deleted is free, because no link copies it again.
  if (const auto found = table.topics().find(topic); found != table.topics().end())
    return found->second->deleted ? mirror_claim{}
                                  : mirror_claim{mirror_creation::wait, found->second->link};
  const auto* link = table.link_claiming(topic);
  return link == nullptr ? mirror_claim{} : mirror_claim{mirror_creation::ask_source, link->name};
}

std::string why_not_deleted(const mirrors& table, std::string_view topic) {
  const auto* row = table.find_topic(topic);
  const auto* link = row == nullptr ? nullptr : table.find_link(row->link);
  if (link == nullptr || row->state == wire::mirror_state::own)
    return {};
  const auto is = "topic " + row->name + " is a mirror (" + state_text(*row) + ")";
  if (row->step != wire::mirror_step::none)
    return is + ": wait until lnc mirror status " + link->name + " shows that this has ended";
  if (row->state == wire::mirror_state::stopped || !wire::matches_patterns(link->topics, topic))
    return {};
  return is + ": leave it out first, with the pattern '!" + row->name + "' in lnc mirror set " +
         link->name + " --topics";
}

std::string why_not_changed(const mirrors& table, const topic& current,
                            const wire::topic_policy& changes) {
  const auto* row = table.find_topic(current.name);
  if (row == nullptr || row->state == wire::mirror_state::own)
    return {};
  const auto& policy = current.policy;
  const auto limits = policy.limits.value_or(wire::retention{});
  const bool compacts = wire::compaction_switch_of(policy.settings).value_or(false);
  const auto keeps = [&](const wire::topic_setting& each) {
    return is_local_setting(each.name) || wire::value_of(policy.settings, each.name) == each.value;
  };
  if (changes.partitions.value_or(policy.partitions) == policy.partitions &&
      changes.max_age_secs.value_or(limits.max_age_secs) == limits.max_age_secs &&
      changes.max_bytes.value_or(limits.max_bytes) == limits.max_bytes &&
      changes.compact.value_or(compacts) == compacts &&
      std::ranges::all_of(changes.settings, keeps))
    return {};
  return "topic " + row->name + " is a mirror (" + state_text(*row) +
         "), and has the partitions and settings of its source: change them there, or take the "
         "topic over with lnc mirror cutover " +
         row->link + " " + row->name;
}

} // namespace lance::cluster::mirror
