#include "client/cli/servers/mirror_wait.hpp"

#include "client/admin/mirrors.hpp"

namespace lance::client::cli {

namespace {

std::string with_mirror_error(const std::string& what, const wire::mirror_error& error) {
  return error.is_set() ? what + " (" + mirror_error_text(error) + ")" : what;
}

} // namespace

bool has_mirror_goal(wire::mirror_verb verb, const wire::mirror_topic& row) noexcept {
  using wire::mirror_state;
  using wire::mirror_verb;
  if (row.step != wire::mirror_step::none)
    return false;
  switch (verb) {
  case mirror_verb::forward:
  case mirror_verb::give_back:
    return row.state == mirror_state::forwarding;
  case mirror_verb::cutover:
  case mirror_verb::failover:
    return row.state == mirror_state::own;
  case mirror_verb::follow:
    return (row.state == mirror_state::following || row.state == mirror_state::stopped) &&
           !row.forwards() && !row.deleted;
  default:
    return row.is_fetched();
  }
}

std::vector<std::string> broken_promises(const wire::mirror_list& list,
                                         const std::vector<std::string>& patterns) {
  constexpr std::string_view of_topic = "topic ";
  std::vector<std::string> found;
  for (const auto& status : list.links) {
    if (status.facts.error.is_set())
      found.push_back("link " + status.link.name + ": " + mirror_error_text(status.facts.error));
    for (const auto& each : status.facts.notes)
      if ((each.blocks || each.error.is_set()) &&
          (patterns.empty() || !each.subject.starts_with(of_topic) ||
           wire::matches_patterns(patterns, each.subject.substr(of_topic.size()))))
        found.push_back(each.subject + ": " + mirror_error_text(each.error));
    for (const auto& each : status.groups)
      if (each.blocks)
        found.push_back("group " + each.name + ": " + each.detail);
  }
  for (const auto& each : list.topics) {
    const auto& row = each.row;
    if (row.deleted || row.link.empty())
      continue;
    const auto subject = "topic " + row.name + ": ";
    // The error in the row of a running topic is that of an earlier command.
    if (needs_operator(row) || (each.error.is_set() && each.error != row.error))
      found.push_back(subject + mirror_error_text(each.error));
    if (has_recent_gap(row, list.now_ms))
      found.push_back(subject + "the source has deleted records before they were copied");
    if (each.beyond_fork > 0)
      found.push_back(subject + "the source has records beyond the fork");
  }
  return found;
}

bool mirror_catch_up::selects(const wire::mirror_topic& row) const noexcept {
  return patterns_.empty() || wire::matches_patterns(patterns_, row.name);
}

std::string mirror_catch_up::pending(const wire::mirror_list& list) {
  for (const auto& each : list.links) {
    const auto& link = each.link;
    if (each.facts.topics_ms < began_ms_)
      return with_mirror_error("the topics and settings of link '" + link.name + "'",
                               each.facts.error);
    if ((link.acls || link.users) && each.facts.access_ms < began_ms_ &&
        (checks_ || !has_moved_all(list, link.name)))
      return with_mirror_error("the ACLs and users of link '" + link.name + "'", each.facts.error);
  }
  for (const auto& each : list.topics) {
    const auto& row = each.row;
    const bool recopies = row.step >= wire::mirror_step::saving;
    if (selects(row) && (recopies || (row.is_fetched() && each.complete_ms < began_ms_)))
      return with_mirror_error("the records of topic '" + row.name + "'", each.error);
  }
  if (!records_ms_)
    records_ms_ = list.now_ms;
  for (const auto& each : list.links)
    if (each.link.groups.empty() ? checks_ && each.facts.groups_ms < began_ms_
                                 : each.facts.groups_ms < *records_ms_)
      return with_mirror_error("the groups of link '" + each.link.name + "'", each.facts.error);
  return {};
}

} // namespace lance::client::cli
