#include "cluster/health/recovery_advice.hpp"

#include <algorithm>

#include "cluster/health/wording.hpp"
#include "runtime/shell_word.hpp"

namespace lance::cluster {

namespace {

constexpr const char* elected_soon = "a leader is elected within seconds";
constexpr const char* recover_by_move = "recover from the remaining replicas (may lose data): ";

std::string recovering_move(const std::string& name, const std::string& to,
                            const std::string& lost) {
  return recover_by_move + runtime::lnc_recovering_move(name, to, lost);
}

std::string cause_of_no_leader(const node_ids& stopped, const node_ids& replaced) {
  std::string text = stopped.empty() ? "" : nodes_named(stopped) + " offline";
  if (!replaced.empty())
    text += (text.empty() ? "" : ", ") + nodes_named(replaced) + " with an empty data directory";
  return text;
}

// The remedy continues with the step that may lose data.
std::string unless_they_return(const node_ids& stopped, const node_ids& replaced) {
  if (!stopped.empty())
    return "start " + nodes_named(stopped) + "; if the disks are lost, ";
  return "if the previous data of " + nodes_named(replaced) + " cannot be mounted again, ";
}

} // namespace

recovery_advice::recovery_advice(const health_facts& facts, const cluster_view& view)
    : facts_(facts), view_(view) {
  if (std::ranges::all_of(facts.internal, [](const auto& log) { return log.leader.has_value(); }))
    return;
  for (const auto& log : view.cluster().logs)
    with_partitions_.insert(log.replicas.begin(), log.replicas.end());
  for (const auto& [log, replicas] : facts.moving)
    with_partitions_.insert(replicas.leaving.begin(), replicas.leaving.end());
}

recovery_advice::advice recovery_advice::for_partition(const wire::cluster_log& log) const {
  const auto nodes = divide(holders(log));
  advice found{cause_of_no_leader(nodes.stopped, nodes.replaced), without_loss(log, nodes)};
  if (!found.remedy.empty())
    return found;
  if (nodes.gone.empty()) // A node on an older copy of its data is online, and cannot help.
    found.remedy = std::string{elected_soon} + "; if not, the log of " + nodes_named(nodes.online) +
                   " says why";
  else if (nodes.online.empty() && nodes.stopped.empty())
    found.remedy = "no replica is left: wait until the partition is placed on another node";
  else if (nodes.online.empty())
    found.remedy = "start " + nodes_named(nodes.stopped) +
                   "; if the disk is lost, start the node on an empty data directory: the "
                   "partition then begins empty, or with what the bucket has of it";
  else
    found.remedy =
        unless_they_return(nodes.stopped, nodes.replaced) +
        recovering_move(name_of(log), node_list(new_places(log, nodes)), node_list(nodes.gone));
  if (nodes.gone.empty() && log.voters.size() > 1)
    found.remedy +=
        ". If a node has lost data, stop it and " + recovering_move(name_of(log), "NODES", "NODE");
  return found;
}

// Every node has a replica of the internal logs. The declaration of a loss removes the node from
// the cluster, so the node must be drained before.
recovery_advice::advice recovery_advice::for_internal_log(const wire::cluster_log& log) const {
  node_ids all;
  node_ids not_draining;
  for (const auto& node : view_.cluster().nodes) {
    if (node.state != wire::node_state::joining)
      all.push_back(node.id);
    if (node.state == wire::node_state::lost)
      not_draining.push_back(node.id);
  }
  const auto nodes = divide(all);
  advice found{cause_of_no_leader(nodes.stopped, nodes.replaced), without_loss(log, nodes)};
  if (!found.remedy.empty())
    return found;
  if (nodes.gone.empty())
    return {{}, std::string{elected_soon} + "; if not, see the log of the nodes"};
  found.remedy = unless_they_return(nodes.stopped, nodes.replaced);
  const auto has_partitions = [this](node_id node) { return with_partitions_.contains(node); };
  if (!not_draining.empty())
    found.remedy += "begin with: lnc cluster drain " + std::to_string(not_draining.front().value);
  else if (std::ranges::any_of(nodes.gone, has_partitions))
    found.remedy += "the partitions have to continue without " + nodes_named(nodes.gone) +
                    " first; then the command for the consumer groups is named here";
  else
    found.remedy += std::string{recover_by_move} + "lnc cluster move " + name_of(log) + " " +
                    node_list(nodes.online) + " --lost " + node_list(nodes.gone);
  return found;
}

// Returns the remedy while it is too early to think of a loss, and else nothing.
std::string recovery_advice::without_loss(const wire::cluster_log& log,
                                          const electorate& nodes) const {
  if (!view_.full().empty())
    return "free disk space first: a leader needs it";
  const bool known_loss = nodes.stopped.empty() && !nodes.replaced.empty();
  if (log.leaderless_secs >= (known_loss ? replaced_patience_secs : wire::majority_patience_secs))
    return {};
  if (nodes.gone.empty() && log.voters.empty())
    return std::string{"it is being created, or "} + elected_soon;
  return nodes.stopped.empty() || has_majority(log) ? elected_soon
                                                    : "start " + nodes_named(nodes.stopped);
}

recovery_advice::electorate recovery_advice::divide(node_ids nodes) const {
  std::ranges::sort(nodes);
  nodes.erase(std::unique(nodes.begin(), nodes.end()), nodes.end());
  electorate found;
  found.gone = view_.offline_of(nodes);
  for (const auto node : nodes)
    (view_.online(node)                 ? found.online
     : contains(view_.replaced(), node) ? found.replaced
                                        : found.stopped)
        .push_back(node);
  return found;
}

// After a declared loss an election needs all of these nodes, not only the voters.
node_ids recovery_advice::holders(const wire::cluster_log& log) const {
  auto nodes = log.replicas;
  if (const auto moving = facts_.moving.find(log.log); moving != facts_.moving.end())
    nodes.insert(nodes.end(), moving->second.leaving.begin(), moving->second.leaving.end());
  else // An older server tells only the last report of the leader.
    nodes.insert(nodes.end(), log.voters.begin(), log.voters.end());
  const auto lost = declared_lost(log);
  std::erase_if(nodes, [&](node_id node) { return contains(lost, node); });
  return nodes;
}

node_ids recovery_advice::declared_lost(const wire::cluster_log& log) const {
  const auto moving = facts_.moving.find(log.log);
  return moving == facts_.moving.end() ? node_ids{} : moving->second.lost;
}

bool recovery_advice::has_majority(const wire::cluster_log& log) const {
  return view_.offline_of(log.voters).size() * 2 < log.voters.size();
}

node_ids recovery_advice::new_places(const wire::cluster_log& log, const electorate& nodes) const {
  auto places = log.replicas;
  std::erase_if(places, [&](node_id node) { return contains(nodes.gone, node); });
  const auto wanted = std::max<std::size_t>(log.replicas_wanted, log.replicas.size());
  const auto lost = declared_lost(log);
  for (const auto& node : view_.cluster().nodes)
    if (places.size() < wanted && node.connected && node.state == wire::node_state::active &&
        !contains(places, node.id) && !contains(lost, node.id))
      places.push_back(node.id);
  return places.empty() ? node_ids{nodes.online.front()} : places;
}

} // namespace lance::cluster
