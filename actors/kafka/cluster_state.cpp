#include "actors/kafka/cluster_state.hpp"

#include <algorithm>

namespace lance::actors::kafka {

namespace {

/// Returns null for a node that is neither connected nor relayed by another node.
const nodes_seen::node* connected_node(const node_view& view, node_id id) {
  const auto found = std::ranges::find(view.nodes.list, id, &nodes_seen::node::id);
  return found != view.nodes.list.end() && found->connected ? &*found : nullptr;
}

bool is_up(const node_view& view, node_id id) {
  return id == view.self || connected_node(view, id) != nullptr;
}

/// The replicas here hear nothing from a relayed node, so only its reports tell what it leads.
bool is_heard_directly(const node_view& view, node_id id) {
  const auto* node = connected_node(view, id);
  return id == view.self || (node != nullptr && !node->relayed);
}

/// Returns whether one of these nodes runs an older version, which may lead without reporting it.
bool may_lead_unreported(const node_view& view, std::span<const node_id> replicas) {
  return std::ranges::any_of(replicas, [&](node_id id) {
    const auto* node = connected_node(view, id);
    return node != nullptr && !node->reports_leaders;
  });
}

// This node has no replica, and no connected node reports that it leads. Every replica forwards to
// the leader, so one of them stands in where the leader may be hidden from this node: it runs an
// older version, or it is not connected while the other replicas have a majority.
std::optional<node_id> stand_in(const node_view& view, whereabouts way,
                                std::span<const node_id> replicas) {
  const auto up = [&](node_id id) { return is_up(view, id); };
  const auto count = static_cast<std::size_t>(std::ranges::count_if(replicas, up));
  const bool hidden = may_lead_unreported(view, replicas) ||
                      (count < replicas.size() && 2 * count > replicas.size());
  if (!hidden)
    return std::nullopt;
  return way.at == place::node && up(way.node) ? way.node : *std::ranges::find_if(replicas, up);
}

} // namespace

partition_leader find_leader(const node_view& view, log_id log) {
  const auto way = view.leaders.where(log);
  const auto heard = view.leaders.leader_term(log);
  if (way.at == place::unknown) // A node that runs alone serves every log.
    return {view.self, heard};
  const auto* report = view.leaders.report_of(log);
  const bool has_way =
      way.at == place::here || (way.at == place::node && is_heard_directly(view, way.node));
  if (report != nullptr && report->leads() && report->leader != view.self &&
      is_up(view, report->leader) &&
      (!heard || report->in_term > *heard || (report->in_term == *heard && !has_way)))
    return {report->leader, report->in_term};

  const auto replicas = view.leaders.replicas(log);
  // The logs of consumer groups have no placement. The leader of `__meta` forwards their requests
  // until the replica here has heard of a leader.
  if (heard || replicas.empty())
    return {has_way ? std::optional{way.at == place::here ? view.self : way.node} : std::nullopt,
            heard};
  const auto last_term = report != nullptr ? std::optional{report->in_term} : std::nullopt;
  if (std::ranges::contains(replicas, view.self))
    return {std::nullopt, last_term};
  return {stand_in(view, way, replicas), last_term};
}

partition_replicas find_replicas(const node_view& view, log_id log,
                                 const partition_leader& leader) {
  const auto placed = view.leaders.replicas(log);
  if (placed.empty() && leader.node)
    return {{leader.node->value}, {leader.node->value}, {}};
  const auto* report = view.leaders.report_of(log);
  const bool reported = report != nullptr && report->leads() && report->leader == leader.node &&
                        report->in_term == leader.in_term;
  // Without a report, a node's readiness is all that tells whether its replicas have caught up.
  const bool by_readiness = !reported && leader.node && may_lead_unreported(view, placed);
  const auto is_in_sync = [&](node_id id) {
    const auto* node = connected_node(view, id);
    if (id == leader.node || node == nullptr || node->lags)
      return id == leader.node;
    return reported ? std::ranges::contains(report->in_sync, id) : by_readiness && node->started;
  };
  partition_replicas found;
  found.all.reserve(placed.size());
  found.in_sync.reserve(placed.size());
  for (const auto id : placed) {
    found.all.push_back(id.value);
    if (is_in_sync(id))
      found.in_sync.push_back(id.value);
    else if (!is_up(view, id))
      found.offline.push_back(id.value);
  }
  // During a move, Kafka lists the leaving replicas after the wanted ones.
  const auto add_leaving = [&](node_id id) {
    if (!std::ranges::contains(placed, id) && is_in_sync(id)) {
      found.all.push_back(id.value);
      found.in_sync.push_back(id.value);
    }
  };
  if (reported)
    std::ranges::for_each(report->in_sync, add_leaving);
  else if (leader.node)
    add_leaving(*leader.node);
  return found;
}

bool reaches_majority(const node_view& view) {
  const auto& nodes = view.nodes.list;
  const auto up = std::ranges::count_if(nodes, &nodes_seen::node::connected);
  return 2 * static_cast<std::size_t>(up) > nodes.size();
}

std::optional<node_id> find_unreachable_leader(const node_view& view, log_id log) {
  const auto* report = view.leaders.report_of(log);
  return report == nullptr || is_up(view, report->leader) ? std::nullopt
                                                          : std::optional{report->leader};
}

bool knows_who_is_down(const node_view& view) {
  return view.tables == tables_status::current || reaches_majority(view);
}

} // namespace lance::actors::kafka
