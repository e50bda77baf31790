#include "actors/shard/in_sync_replicas.hpp"

#include <algorithm>
#include <utility>

namespace lance::actors {

namespace {

/// The owner looks at a busy log each second. An idle log may have grown since an older look.
constexpr std::uint64_t recent_look_ns = 2 * s_in_ns;
/// A healthy follower answers within this time after an election or a new connection.
constexpr std::uint64_t first_answer_ns = 1 * s_in_ns;

} // namespace

bool in_sync_replicas::update(const group_facts& group, std::uint64_t now_ns) {
  const bool new_term = std::exchange(term_, group.in_term) != group.in_term;
  if (new_term) {
    leader_ = group.self;
    term_began_ns_ = now_ns;
    followers_.clear();
  }
  if (new_term || now_ns - looked_ns_ > recent_look_ns)
    required_end_ = group.committed_end;
  // The followers of a new log lack nothing, and clients describe a topic right after creating it.
  const bool new_log = new_term && (group.in_term == term{1} || group.committed_end.value == 1);

  bool changed = new_term || std::erase_if(followers_, [&](const member& each) {
                               const auto link = group.linked_ns.find(each.node);
                               return link == group.linked_ns.end() ||
                                      link->second > each.joined_ns ||
                                      !std::ranges::contains(group.eligible, each.node);
                             }) > 0;
  expects_more_ = false;
  for (const auto& follower : group.followers) {
    const auto link = group.linked_ns.find(follower.node);
    if (link == group.linked_ns.end() || !std::ranges::contains(group.eligible, follower.node))
      continue;
    const bool current = keeps_up(follower, group, link->second, now_ns);
    const auto known = std::ranges::find(followers_, follower.node, &member::node);
    if (known == followers_.end()) {
      const bool matched =
          follower.how == cluster::feed::streaming || follower.how == cluster::feed::catching_up;
      if ((current && matched) || (new_log && link->second <= group.opened_ns)) {
        followers_.push_back({follower.node, now_ns});
        changed = true;
      } else if (now_ns < std::max(term_began_ns_, link->second) + first_answer_ns) {
        expects_more_ = true;
      }
    } else if (current) {
      known->behind_since_ns = 0;
    } else if (known->behind_since_ns == 0) {
      known->behind_since_ns = now_ns;
    } else if (now_ns - known->behind_since_ns >= lag_max_ns) {
      followers_.erase(known);
      changed = true;
    }
  }
  required_end_ = group.committed_end;
  looked_ns_ = now_ns;
  return changed;
}

// The leader remembers a follower's position across the follower's restart. That position says
// nothing until the new process has opened its replica and has answered.
bool in_sync_replicas::keeps_up(const cluster::follower_view& follower, const group_facts& group,
                                std::uint64_t linked_ns, std::uint64_t now_ns) const {
  const bool answers = follower.round > 0 && !follower.silent && follower.heard_ns >= linked_ns &&
                       (group.idle || now_ns < follower.heard_ns + recent_look_ns);
  return answers && follower.durable_end >= required_end_;
}

std::vector<node_id> in_sync_replicas::list() const {
  std::vector<node_id> all{leader_};
  for (const auto& each : followers_)
    all.push_back(each.node);
  return all;
}

} // namespace lance::actors
