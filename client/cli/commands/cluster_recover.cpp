#include "client/cli/commands/cluster_recover.hpp"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <memory>
#include <set>
#include <thread>
#include <utility>

#include <CLI/CLI.hpp>
#include <nlohmann/json.hpp>

#include "client/admin/admin.hpp"
#include "client/cli/input/units.hpp"
#include "client/cli/output/losses.hpp"
#include "client/cli/output/waiting.hpp"
#include "cluster/health/judge.hpp"
#include "cluster/health/wording.hpp"
#include "runtime/formats.hpp"

namespace lance::client::cli {

namespace {

constexpr std::chrono::milliseconds startup_wait{5'000};

bool is_among(const std::vector<node_id>& nodes, node_id node) {
  return std::ranges::contains(nodes, node);
}

void add_running_nodes(wire::move_replicas_request& to, const wire::cluster_log& log,
                       std::vector<wire::cluster_node>& nodes) {
  const auto wanted = std::max<std::size_t>(log.replicas_wanted, log.replicas.size());
  std::ranges::stable_sort(nodes, {}, &wire::cluster_node::replicas);
  for (auto& node : nodes)
    if (to.replicas.size() < wanted && node.connected && node.state == wire::node_state::active &&
        !is_among(to.replicas, node.id) && !is_among(log.lost, node.id)) {
      to.replicas.push_back(node.id);
      ++node.replicas;
    }
}

outcome<> check_lost_nodes(const wire::cluster_description& cluster,
                           const std::vector<node_id>& lost) {
  for (const auto node : lost) {
    const auto row = std::ranges::find(cluster.nodes, node, &wire::cluster_node::id);
    if (row == cluster.nodes.end())
      return refuse(errc::invalid_request, "the cluster has no " + cluster::name_of(node));
    if (row->connected)
      return refuse(errc::invalid_request,
                    cluster::name_of(node) + " is running: if its data is lost, stop it first");
  }
  return {};
}

// A node that has just been started takes a moment to connect.
outcome<wire::cluster_description> watch_lost_nodes(admin& server,
                                                    const std::vector<node_id>& lost) {
  for (auto left = startup_wait; left.count() > 0; left -= look_again) {
    const auto checked = server.describe_cluster({.logs = false}).and_then([&](const auto& seen) {
      return check_lost_nodes(seen, lost);
    });
    if (!checked)
      return tl::unexpected{checked.error()};
    std::this_thread::sleep_for(look_again);
  }
  auto cluster = server.describe_cluster({});
  if (const auto checked = cluster ? check_lost_nodes(*cluster, lost) : outcome<>{}; !checked)
    return tl::unexpected{checked.error()};
  return cluster;
}

// Only the controller can tell a log of consumer groups that needs the declaration from one that is
// electing, and it says so in its advice. The rows of these logs are in no description.
cluster::partition_list stuck_group_logs(const wire::cluster_description& cluster) {
  cluster::partition_list logs;
  for (const auto& found : cluster.findings.value_or(std::vector<wire::finding>{}))
    for (const auto& each : found.partitions)
      if (found.kind == "no_leader" && each.topic == "__groups" &&
          found.remedy.find("--lost") != std::string::npos)
        logs.push_back(each);
  return logs;
}

// The declaration removes the nodes from the cluster, so the server takes it once they are drained.
exit_code recover_groups(context& shared, admin& server, const wire::concerned_partition& log,
                         const wire::cluster_description& cluster,
                         const std::vector<node_id>& lost) {
  warn_of_loss(shared,
               "offset commits and transactions that are only on " + cluster::nodes_named(lost));
  wire::move_replicas_request request{log.topic, log.partition, {}, lost};
  for (const auto& node : cluster.nodes)
    if (!is_among(lost, node.id))
      request.replicas.push_back(node.id);
  for (const auto node : lost)
    if (const auto drained = server.drain_node({node, false}); !drained)
      return shared.give_up(drained.error());
  return wait_until_done(shared, "draining " + cluster::nodes_named(lost),
                         [&]() -> outcome<move_state> {
                           const auto done = server.move_replicas(request);
                           if (!done && done.error().code != errc::forward_failed)
                             return tl::unexpected{done.error()};
                           return move_state{done ? 1U : 0U, 1};
                         });
}

void warn_of_recovery(const context& shared, const recovery_plan& plan,
                      const std::vector<node_id>& lost, bool uses_bucket) {
  if (const auto kept = plan.moves.size() - plan.emptied; kept > 0)
    warn_of_loss(shared, "records of " + show_count(kept, "partition") + " that are only on " +
                             cluster::nodes_named(lost));
  if (plan.emptied > 0)
    warn_of_loss(shared, "all records of " + show_count(plan.emptied, "partition") +
                             " without another replica" +
                             (uses_bucket ? ", except those in a bucket" : ""));
}

exit_code recover_without(context& shared, const std::vector<node_id>& lost) {
  admin server{shared.connection()};
  auto cluster = watch_lost_nodes(server, lost);
  if (!cluster)
    return shared.give_up(cluster.error());
  const auto plan = plan_recovery(*std::move(cluster), lost);
  const auto status = server.cluster_status();
  warn_of_recovery(shared, plan, lost, status && status->formats >= runtime::recovery_level);
  auto code = plan.waiting.empty() ? exit_code::done : exit_code::failed;
  std::vector<std::string> recovered;
  for (const auto& each : plan.moves) {
    const auto name = cluster::name_of(each.topic, each.partition);
    const auto done = server.move_replicas(each);
    if (done) {
      recovered.push_back(name);
    } else if (done.error().code == errc::invalid_request) { // The others may still succeed.
      shared.complain(printable_in_line(name + ": " + done.error().sentence));
      code = exit_code::failed;
    } else if (done.error().code != errc::topic_not_found) {
      return shared.give_up(done.error());
    }
  }
  if (!plan.waiting.empty())
    shared.complain("not recovered: " + printable_in_line(cluster::some_of(plan.waiting)) +
                    "; start " + cluster::nodes_named(plan.awaited) + ", and repeat the command");
  cluster = server.describe_cluster({.logs = false});
  if (!cluster)
    return shared.give_up(cluster.error());
  const auto groups =
      code == exit_code::done ? stuck_group_logs(*cluster) : cluster::partition_list{};
  if (!groups.empty())
    if (const auto end = recover_groups(shared, server, groups.front(), *cluster, lost);
        end != exit_code::done)
      return end;
  std::ranges::move(cluster::names_of(groups), std::back_inserter(recovered));
  shared.answer(
      nlohmann::json{{"recovered", recovered}, {"waiting", plan.waiting}},
      "recovered " + show_count(recovered.size(), "partition") + " without " +
          cluster::nodes_named(lost) +
          (groups.empty() ? "" : "; removed " + cluster::nodes_named(lost) + " from the cluster"));
  return code;
}

} // namespace

recovery_plan plan_recovery(wire::cluster_description cluster, const std::vector<node_id>& lost) {
  std::vector<node_id> running;
  for (const auto& node : cluster.nodes)
    if (node.connected)
      running.push_back(node.id);
  recovery_plan plan;
  std::set<node_id> awaited;
  for (const auto& log : cluster.logs) {
    wire::move_replicas_request move{log.topic, log.partition};
    std::vector<node_id> remaining;
    std::vector<node_id> offline;
    for (const auto node : cluster::holders_of(log))
      (is_among(lost, node)      ? move.lost
       : is_among(running, node) ? remaining
                                 : offline)
          .push_back(node);
    if (log.leader || move.lost.empty())
      continue;
    if (!offline.empty()) { // The election after a declared loss needs every remaining node.
      plan.waiting.push_back(cluster::name_of(log));
      awaited.insert(offline.begin(), offline.end());
      continue;
    }
    move.replicas = log.replicas;
    std::erase_if(move.replicas, [&](node_id node) { return is_among(lost, node); });
    add_running_nodes(move, log, cluster.nodes);
    if (move.replicas.empty()) // All running nodes are being drained.
      move.replicas = {(remaining.empty() ? running : remaining).front()};
    plan.emptied += cluster::has_records_without(log, lost) ? 0U : 1U;
    plan.moves.push_back(std::move(move));
  }
  plan.awaited.assign(awaited.begin(), awaited.end());
  return plan;
}

void add_cluster_recover(CLI::App& cluster, context& shared) {
  auto* command = cluster.add_subcommand(
      "recover", "let all partitions without a leader continue without nodes that are lost");
  auto numbers = std::make_shared<std::vector<std::uint16_t>>();
  command
      ->add_option("--lost", *numbers,
                   "nodes whose disks are gone for good; records that only they have are lost")
      ->required()
      ->delimiter(',')
      ->type_name("N1,N2");
  command->callback([&shared, numbers] {
    std::vector<node_id> lost;
    for (const auto number : std::set(numbers->begin(), numbers->end()))
      lost.emplace_back(number);
    shared.action = [&shared, lost] { return recover_without(shared, lost); };
  });
}

} // namespace lance::client::cli
