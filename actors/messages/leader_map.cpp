#include "actors/messages/leader_map.hpp"

#include <algorithm>
#include <utility>

namespace lance::actors {

void leader_map::led(log_id log, term in_term, std::optional<node_id> leader, bool here) {
  const auto found = logs_.find(log.value);
  const bool led = here || (leader && *leader != self_);
  // A member here of a new log has not heard of its first leader yet, and others may have; or it is
  // the last word of a member whose log is gone.
  if (!led && (found == logs_.end() || !found->second.heard))
    return;
  auto& known = logs_[log.value];
  if (known.heard && in_term < known.in_term)
    return;
  if (!known.heard || known.leader != leader || known.here != here ||
      (led && known.led_in != in_term))
    ++edition_;
  if (led)
    known.led_in = in_term;
  known.in_term = in_term;
  known.leader = leader;
  known.here = here;
  known.heard = true;
}

void leader_map::led_alone(log_id log, term in_term) {
  ++edition_;
  logs_[log.value].led_in = in_term;
}

void leader_map::placed(log_id log, std::span<const node_id> replicas) {
  ++edition_;
  if (replicas.empty()) {
    logs_.erase(log.value);
    reports_.erase(log.value);
    return;
  }
  auto& known = logs_[log.value];
  const bool elsewhere = std::ranges::count(replicas, self_) == 0;
  // A replica that stays may have named a leader already. A leader that leaves serves its clients
  // until the new replicas are complete, and reports the end of its term itself.
  if (elsewhere && !known.here)
    known = {};
  known.elsewhere = elsewhere;
  known.replicas.assign(replicas.begin(), replicas.end());
}

void leader_map::take(const leaders_reported& what) {
  // The term of a leader that has gone is kept as long as its log is known.
  const auto resign = [this](auto at) {
    ++edition_;
    at->second.in_sync.clear();
    return logs_.contains(at->first) ? std::next(at) : reports_.erase(at);
  };
  if (what.unlinked)
    for (auto at = reports_.begin(); at != reports_.end();)
      at = at->second.leader == what.node ? resign(at) : std::next(at);
  for (const auto& each : what.logs) {
    const auto known = reports_.find(each.log.value);
    const bool led = known != reports_.end() && known->second.leads();
    const bool same_node = led && known->second.leader == what.node;
    if (each.in_sync.empty()) {
      if (same_node)
        resign(known);
    } else if (!led || same_node || each.current_term > known->second.in_term) {
      // After a leader has gone any term counts: a log that was lost begins with lower ones.
      edition_ += same_node && each.current_term == known->second.in_term ? 0 : 1;
      reports_[each.log.value] = {what.node, each.current_term, each.in_sync};
    }
  }
}

void leader_map::set_relayed(std::vector<node_id> nodes) {
  if (nodes != relayed_)
    ++edition_;
  relayed_ = std::move(nodes);
}

bool leader_map::is_relayed(node_id node) const {
  return std::ranges::count(relayed_, node) > 0;
}

// Across a cut link the replica here gives its leader up, while the other replicas keep it.
whereabouts leader_map::where(log_id log) const {
  const auto way = where_without_relays(log);
  const auto* report = way.at == place::leaderless ? report_of(log) : nullptr;
  if (report == nullptr || !report->leads() || !is_relayed(report->leader))
    return way;
  const auto found = logs_.find(log.value);
  const bool is_outdated = found != logs_.end() && report->in_term < found->second.in_term;
  return is_outdated ? way : whereabouts{place::node, report->leader};
}

whereabouts leader_map::where_without_relays(log_id log) const {
  const auto found = logs_.find(log.value);
  if (found == logs_.end() || (!found->second.heard && !found->second.elsewhere)) {
    if (!metadata_)
      return {};
    if (log == *metadata_)
      return {place::leaderless, {}};
    // Who leads the metadata knows it for sure; if that is this node, it refuses.
    const auto judge = where_without_relays(*metadata_);
    if (judge.at != place::here)
      return judge;
    return found == logs_.end() && knows_all_ ? whereabouts{} : whereabouts{place::leaderless, {}};
  }
  const auto& known = found->second;
  if (known.heard && known.here)
    return {place::here, self_};
  // The replica here follows a new leader only when its disk has saved the term, and has truncated
  // the log if necessary. On a slow disk the leader's report comes long before that.
  if (const auto* report = report_of(log);
      report != nullptr && report->leads() && report->leader != self_ &&
      (known.elsewhere || (report->in_term > known.led_in && report->in_term >= known.in_term)))
    return {place::node, report->leader};
  if (known.heard && known.leader && *known.leader != self_)
    return {place::node, *known.leader};
  if (known.elsewhere)
    return {place::node, known.replicas.front()};
  return {place::leaderless, {}};
}

std::optional<term> leader_map::leader_term(log_id log) const {
  const auto found = logs_.find(log.value);
  if (found == logs_.end())
    return metadata_ ? std::nullopt : std::optional{term{}};
  const auto& known = found->second;
  if ((known.elsewhere && !known.here) || (metadata_ && !known.heard))
    return std::nullopt;
  return known.led_in;
}

std::span<const node_id> leader_map::replicas(log_id log) const {
  const auto found = logs_.find(log.value);
  if (found == logs_.end())
    return {};
  return found->second.replicas;
}

const reported_leader* leader_map::report_of(log_id log) const {
  const auto found = reports_.find(log.value);
  return found == reports_.end() ? nullptr : &found->second;
}

bool leader_map::any_partition_led() const {
  return std::ranges::any_of(logs_, [this](const auto& each) {
    const auto& [log, known] = each;
    const auto* report = report_of(log_id{log});
    const bool heard = known.here || (!known.elsewhere && known.leader && known.leader != self_);
    return !known.replicas.empty() && (heard || (report != nullptr && report->leads()));
  });
}

bool leader_map::is_spare_here(log_id log) const {
  const auto* report = report_of(log);
  const auto wanted = replicas(log).size();
  return report != nullptr && wanted > 0 && report->in_sync.size() >= wanted &&
         std::ranges::count(report->in_sync, self_) == 0;
}

} // namespace lance::actors
