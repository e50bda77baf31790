#include "actors/groups/past_subscriptions.hpp"

#include <algorithm>

#include "actors/groups/consumer_protocol.hpp"

namespace lance::actors {

void past_subscriptions::note(const cluster::group_table::group_state* group,
                              const topic_directory& topics, std::uint64_t now_ns) {
  if (group == nullptr || !group->offsets.empty())
    return;
  auto& known = groups_[group->row.name];
  known.noted_ns = now_ns;
  known.was_empty = known.was_empty || !group->has_members();
  if (!known.was_empty || !group->has_members())
    return;
  std::vector<topic_id> found;
  if (!group->row.members.empty()) {
    found = group->row.members.front().topics;
  } else if (const auto& protocols = group->classic->members.front().protocols;
             group->classic->protocol_type == consumer_protocol_type && !protocols.empty()) {
    for (const auto& name : subscribed_topics(protocols.front().metadata))
      if (const auto id = topics.find(name))
        found.push_back(*id);
  }
  found.resize(std::min(found.size(), wire::group_topics_max));
  std::ranges::sort(found);
  known.topics.assign(found.begin(), std::unique(found.begin(), found.end()));
}

void past_subscriptions::expire(std::uint64_t now_ns) {
  std::erase_if(groups_,
                [&](const auto& each) { return now_ns > each.second.noted_ns + 60 * s_in_ns; });
}

std::vector<topic_id> past_subscriptions::topics_of(const std::string& group) const {
  const auto known = groups_.find(group);
  return known == groups_.end() ? std::vector<topic_id>{} : known->second.topics;
}

} // namespace lance::actors
