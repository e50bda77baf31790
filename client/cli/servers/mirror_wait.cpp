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
  default:
    return row.state == mirror_state::following && !row.deleted;
  }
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
        !has_moved_all(list, link.name))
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
    if (!each.link.groups.empty() && each.facts.groups_ms < *records_ms_)
      return with_mirror_error("the groups of link '" + each.link.name + "'", each.facts.error);
  return {};
}

} // namespace lance::client::cli
