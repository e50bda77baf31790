#include "client/cli/balance/balance_survey.hpp"

#include <algorithm>

#include <nlohmann/json.hpp>

#include "client/cli/output/cluster_text.hpp"
#include "client/cli/output/losses.hpp"
#include "client/cli/output/table.hpp"

namespace lance::client::cli {

namespace {

outcome<wire::node_storage> storage_of_node(const context& shared, const wire::cluster_node& node) {
  const auto address = parse_endpoint(node.client);
  if (!address)
    return refuse(errc::unsupported, "the node advertises no address");
  auto direct = impatient(shared);
  direct.servers = {*address};
  direct.cluster = nullptr; // The shared state would lead to the server that answered last.
  admin server{direct};
  // Behind a load balancer, another node may answer at the address.
  const auto hello = server.hello();
  if (!hello)
    return tl::unexpected{hello.error()};
  if (hello->node != node.id)
    return refuse(errc::unsupported, "another node answers there");
  return server.describe_storage();
}

std::string why_undescribed(const failure& what) {
  if (what.code != errc::not_authenticated)
    return to_text(what);
  return "the node refuses your login: a token in a file is known only to the nodes that have the "
         "file, so make one for all with lnc token create NAME --cluster";
}

tried<> check_remaining_nodes(const wire::cluster_description& cluster, std::size_t remaining,
                              bool allow_fewer) {
  if (remaining == 0)
    return gives_up(exit_code::failed, "no node would remain for the replicas");
  std::set<std::string> topics;
  for (const auto& log : cluster.logs) {
    if (log.replicas.size() > remaining && (log.topic != default_topic || log.end.value > 0))
      topics.insert(log.topic);
    for (const auto node : log.replicas)
      if (!std::ranges::contains(cluster.nodes, node, &wire::cluster_node::id))
        return gives_up(exit_code::unavailable,
                        "topic '" + log.topic + "' waits for node " + std::to_string(node.value) +
                            ", which is not in the cluster: see lnc cluster status");
  }
  if (topics.empty() || allow_fewer)
    return {};
  return gives_up(exit_code::failed,
                  "only " + show_count(remaining, "node") +
                      " would remain, and these topics have more replicas: " +
                      some_of(std::vector<std::string>{topics.begin(), topics.end()}) +
                      "; lower them with lnc topic set --replicas, or use --allow-fewer-replicas");
}

// A drain cannot replace a disconnected node in a partition that has no majority without it.
tried<> check_majorities(const wire::cluster_description& cluster) {
  std::vector<std::string> names;
  for (const auto& log : cluster.logs) {
    const auto& voters = log.voters.empty() ? log.replicas : log.voters;
    const auto connected = std::ranges::count_if(cluster.nodes, [&](const auto& node) {
      return node.connected && std::ranges::contains(voters, node.id);
    });
    if (static_cast<std::size_t>(connected) <= voters.size() / 2)
      names.push_back(log.topic + "/" + std::to_string(log.partition));
  }
  if (names.empty())
    return {};
  return gives_up(exit_code::unavailable,
                  "these partitions need a node that is not connected: " + some_of(names) +
                      "; start the node, or see lnc cluster status");
}

// A node rejects writes when its disk is nearly full, so a plan leaves a tenth of each disk free.
tried<> check_disk_space(const balance_proposal& proposal, const cluster_sizes& sizes) {
  for (const auto& [node, disk] : sizes.disks) {
    const auto before = proposal.before.at(node).bytes;
    const auto after = proposal.after.at(node).bytes;
    if (after > before && after - before + disk.total_bytes / 10 > disk.free_bytes)
      return gives_up(exit_code::failed,
                      "node " + std::to_string(node.value) + " would get " +
                          show_bytes(after - before) + ", which leaves less than a tenth of its " +
                          "disk free (free now: " + show_bytes(disk.free_bytes) +
                          "): enlarge the disk, add a node, or shorten a retention");
  }
  return {};
}

void show_proposal_as_json(const context& shared, const balance_proposal& proposal) {
  using object = nlohmann::ordered_json;
  const auto ids = [](const std::vector<node_id>& nodes) {
    auto list = object::array();
    for (const auto node : nodes)
      list.push_back(node.value);
    return list;
  };
  const auto share = [](const node_share& of) {
    return object{{"replicas", of.replicas}, {"leaders", of.leaders}, {"bytes", of.bytes}};
  };
  object plan{{"moves", object::array()}, {"nodes", object::array()}};
  for (const auto& move : proposal.moves)
    plan["moves"].push_back({{"topic", move.request.topic},
                             {"partition", move.request.partition},
                             {"from", ids(move.from)},
                             {"to", ids(move.request.replicas)},
                             {"bytes", move.copied_bytes}});
  for (const auto& node : proposal.nodes)
    plan["nodes"].push_back({{"id", node.id.value},
                             {"zone", node.zone},
                             {"drain", node.leaves},
                             {"before", share(proposal.before.at(node.id))},
                             {"after", share(proposal.after.at(node.id))}});
  shared.answer(plan, {});
}

} // namespace

outcome<cluster_sizes> measure_cluster(const context& shared, admin& server,
                                       const wire::cluster_description& cluster) {
  cluster_sizes sizes;
  std::map<std::pair<std::string, std::uint32_t>, std::uint64_t> on_disk;
  for (const auto& node : cluster.nodes) {
    if (!node.connected)
      continue;
    auto storage = storage_of_node(shared, node);
    if (!storage) {
      shared.notice("node " + std::to_string(node.id.value) + " does not describe its disk at " +
                    node.client + ": the plan does not check its free space (" +
                    why_undescribed(storage.error()) + ")");
      continue;
    }
    for (const auto& each : std::exchange(storage->partitions, {})) {
      auto& largest = on_disk[{each.topic, each.partition}];
      largest = std::max(largest, each.bytes);
    }
    sizes.disks[node.id] = std::move(*storage);
  }
  std::vector<log_id> logs(cluster.logs.size());
  std::ranges::transform(cluster.logs, logs.begin(), &wire::cluster_log::log);
  const auto extents = server.extents(logs);
  if (!extents && extents.error().code != errc::unsupported) // Version 0.1.0 reports only the ends.
    return tl::unexpected{extents.error()};
  // Both sizes are upper bounds: offsets include what compaction has removed, and files include
  // space that is allocated ahead.
  for (std::size_t at = 0; at < logs.size(); ++at) {
    const auto& log = cluster.logs[at];
    const auto extent = extents ? (*extents)[at] : tl::unexpected{extents.error()};
    auto bytes = extent ? extent->last.offset.value - extent->first.offset.value : log.end.value;
    if (const auto files = on_disk.find({log.topic, log.partition}); files != on_disk.end())
      bytes = std::min(bytes, files->second);
    sizes.bytes[log.log] = bytes;
  }
  return sizes;
}

tried<balance_proposal> propose_balance(const wire::cluster_description& cluster,
                                        const cluster_sizes& sizes, const std::set<node_id>& drain,
                                        bool allow_fewer) {
  balance_proposal proposal;
  std::size_t remaining = 0;
  for (const auto& node : cluster.nodes) {
    const bool leaves = drain.contains(node.id) || node.state == wire::node_state::draining;
    proposal.nodes.push_back({node.id, node.rack, leaves});
    remaining += leaves ? 0 : 1;
  }
  if (const auto enough = check_remaining_nodes(cluster, remaining, allow_fewer); !enough)
    return tl::unexpected{enough.error()};
  if (const auto available = check_majorities(cluster); !available)
    return tl::unexpected{available.error()};
  std::vector<balance_partition> partitions;
  partitions.reserve(cluster.logs.size());
  for (const auto& log : cluster.logs)
    partitions.push_back({log.topic, sizes.bytes.at(log.log), log.replicas});
  const auto planned = plan_balance(proposal.nodes, partitions);
  proposal.before = shares_of(partitions);
  proposal.after = shares_of(planned);
  for (const auto& node : cluster.nodes) {
    proposal.before.try_emplace(node.id);
    proposal.after.try_emplace(node.id);
  }
  for (std::size_t at = 0; at < planned.size(); ++at) {
    const auto& log = cluster.logs[at];
    if (planned[at].replicas == log.replicas)
      continue;
    partition_move move{log.log, log.replicas, {log.topic, log.partition, planned[at].replicas}};
    for (const auto node : planned[at].replicas)
      move.copied_bytes += !std::ranges::contains(log.replicas, node) ? planned[at].bytes : 0;
    proposal.moves.push_back(std::move(move));
  }
  if (const auto fits = check_disk_space(proposal, sizes); !fits)
    return tl::unexpected{fits.error()};
  return proposal;
}

void show_proposal(const context& shared, const balance_proposal& proposal) {
  if (shared.json)
    return show_proposal_as_json(shared, proposal);
  std::vector<std::vector<std::string>> moves{{"PARTITION", "FROM", "TO", "COPIES"}};
  std::uint64_t bytes = 0;
  for (const auto& move : proposal.moves) {
    moves.push_back({move.request.topic + "/" + std::to_string(move.request.partition),
                     node_list(move.from), node_list(move.request.replicas),
                     show_bytes(move.copied_bytes)});
    bytes += move.copied_bytes;
  }
  const auto change = [](const std::string& before, const std::string& after) {
    return before == after ? before : before + " -> " + after;
  };
  std::vector<std::vector<std::string>> nodes{{"NODE", "ZONE", "REPLICAS", "LEADERS", "BYTES"}};
  for (const auto& node : proposal.nodes) {
    const auto& before = proposal.before.at(node.id);
    const auto& after = proposal.after.at(node.id);
    nodes.push_back({std::to_string(node.id.value) + (node.leaves ? " (drain)" : ""),
                     node.zone.empty() ? "-" : node.zone,
                     change(std::to_string(before.replicas), std::to_string(after.replicas)),
                     change(std::to_string(before.leaders), std::to_string(after.leaders)),
                     change(show_bytes(before.bytes), show_bytes(after.bytes))});
  }
  shared.io.out.put(printable((proposal.moves.empty() ? "" : aligned(moves) + "\n") +
                              aligned(nodes) + show_count(proposal.moves.size(), "partition") +
                              " to move, " + show_bytes(bytes) + " to copy\n"));
}

} // namespace lance::client::cli
