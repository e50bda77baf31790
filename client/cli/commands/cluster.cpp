#include <algorithm>
#include <charconv>
#include <chrono>
#include <memory>
#include <optional>
#include <set>
#include <utility>

#include <CLI/CLI.hpp>
#include <nlohmann/json.hpp>

#include "client/admin/admin.hpp"
#include "client/cli/balance/balance.hpp"
#include "client/cli/commands/cluster_acknowledge.hpp"
#include "client/cli/commands/cluster_health.hpp"
#include "client/cli/commands/cluster_recover.hpp"
#include "client/cli/commands/commands.hpp"
#include "client/cli/input/units.hpp"
#include "client/cli/output/cluster_text.hpp"
#include "client/cli/output/losses.hpp"
#include "client/cli/output/waiting.hpp"
#include "client/cli/servers/cluster_look.hpp"
#include "runtime/formats.hpp"
#include "runtime/released_formats.hpp"

namespace lance::client::cli {

namespace {

constexpr std::string_view group_logs_name = "__groups";

struct cluster_options {
  std::uint16_t node = 0;
  std::string address;
  std::string log; ///< T/P
  std::vector<std::uint16_t> nodes;
  std::vector<std::uint16_t> lost;
  bool undo = false;
  bool wait = false;
  bool finish = false;
};

struct named_partition {
  std::string topic;
  std::uint32_t partition = 0;
};

// `orders/2`, or `orders` for its partition 0.
std::optional<named_partition> parse_partition(std::string_view text) {
  const auto slash = text.find('/');
  named_partition found{std::string{text.substr(0, slash)}, 0};
  if (found.topic != default_topic && !wire::valid_topic_name(found.topic))
    return std::nullopt;
  if (slash == std::string_view::npos)
    return found;
  const auto digits = text.substr(slash + 1);
  const auto* end = digits.data() + digits.size();
  const auto [at, fault] = std::from_chars(digits.data(), end, found.partition);
  return fault == std::errc{} && at == end ? std::optional{found} : std::nullopt;
}

CLI::Validator is_partition() {
  return {[](std::string& text) {
            return parse_partition(text) ? std::string{}
                                         : "'" + text + "' is not a partition, such as orders/0";
          },
          ""};
}

// --- looking -------------------------------------------------------------------------------------

nlohmann::json as_json(const std::string& text) {
  return nlohmann::json::parse(text);
}

exit_code show_status(context& shared) {
  std::string notice;
  const auto found =
      look_at_cluster(shared.connection(), deadline::after(shared.patience()), true, notice);
  if (!found)
    return shared.give_up(found.error());
  if (!notice.empty())
    shared.complain(notice);
  if (!shared.json) {
    shared.io.out.put(printable(many_lines(*found)));
    return exit_code::done;
  }
  auto object = as_json(wire::encode(found->status));
  if (found->cluster)
    object["cluster"] = as_json(wire::encode(*found->cluster));
  object["problems"] = as_json(wire::encode(found->findings));
  shared.io.out.put(object.dump() + "\n");
  return exit_code::done;
}

exit_code show_nodes(context& shared) {
  const auto cluster = admin{shared.brief()}.describe_cluster({.logs = false});
  if (!cluster)
    return shared.give_up(cluster.error());
  if (!shared.json) {
    shared.io.out.put(printable(table(cluster->nodes)));
    return exit_code::done;
  }
  const auto object = as_json(wire::encode(*cluster));
  for (const auto& node : object["nodes"])
    shared.io.out.put(node.dump() + "\n");
  return exit_code::done;
}

// On a node that runs alone there are no others to wait for.
exit_code show_upgrade(context& shared) {
  admin server{shared.brief()};
  const auto status = server.cluster_status();
  if (!status)
    return shared.give_up(status.error());
  std::vector<wire::cluster_node> nodes;
  if (!status->standalone) {
    auto cluster = server.describe_cluster({.logs = false});
    if (!cluster)
      return shared.give_up(cluster.error());
    nodes = std::move(cluster->nodes);
  }
  shared.io.out.put(shared.json ? wire::encode(*status) + "\n" : upgrade_lines(*status, nodes));
  return exit_code::done;
}

// --- changing ------------------------------------------------------------------------------------

template <class T>
exit_code tell_done(context& shared, const outcome<T>& done, const std::string& sentence) {
  if (!done)
    return shared.give_up(done.error());
  shared.answer(wire::encode(*done), sentence);
  return exit_code::done;
}

// A leader of the previous version knows no newer level than its own, so it would report success in
// a cluster whose other nodes already run a newer version.
outcome<> check_same_versions(admin& server, const wire::cluster_status& status) {
  if (status.standalone)
    return {};
  const auto cluster = server.describe_cluster({.logs = false});
  if (!cluster)
    return tl::unexpected{cluster.error()};
  std::uint32_t newest_read = 0;
  for (const auto& node : cluster->nodes)
    newest_read = std::max(newest_read, node.formats);
  for (const auto& node : cluster->nodes)
    if (node.formats != 0 && node.formats < newest_read)
      return refuse(errc::invalid_request, "node " + std::to_string(node.id.value) +
                                               " runs an older version: upgrade it, and try again");
  return {};
}

exit_code upgrade(context& shared, const cluster_options& options) {
  if (!options.finish)
    return show_upgrade(shared);
  warn_of_loss(shared,
               "the way back to the previous version, which cannot read the newest formats");
  admin server{shared.brief()};
  const auto before = server.cluster_status();
  if (!before)
    return shared.give_up(before.error());
  if (const auto same = check_same_versions(server, *before); !same)
    return shared.give_up(same.error());
  const auto status = server.finish_upgrade();
  if (status && before->formats < runtime::wal_level && status->formats >= runtime::wal_level)
    shared.notice("from format level 4 on, nodes use a write-ahead log: a file copy of a running "
                  "node may lack its last 10 s, and a corrupted write-ahead log needs a repair "
                  "before the node starts (io.wal_bytes = 0 turns it off)");
  if (status && status->newest_formats >= runtime::compaction_level)
    tell_of_waiting_topics(shared);
  return tell_done(shared, status, "the upgrade is finished");
}

exit_code transfer(context& shared, const cluster_options& options) {
  const auto log = *parse_partition(options.log);
  return tell_done(
      shared,
      admin{shared.brief()}.transfer_leadership({log.topic, log.partition, node_id{options.node}}),
      log.topic + "/" + std::to_string(log.partition) + ": leadership moves to node " +
          std::to_string(options.node));
}

exit_code add(context& shared, const cluster_options& options) {
  const wire::add_node_request wanted{node_id{options.node}, options.address};
  if (!wire::decode_add_node(as_bytes(wire::encode(wanted))))
    return shared.wrong_usage("'" + options.address + "' is not an address, such as lance-4:1993");
  const auto added = admin{shared.brief()}.add_node(wanted);
  if (added && !added->configured_peer.empty())
    shared.complain(printable_in_line(
        "warning: the nodes dial " + added->configured_peer +
        " instead, because replication.peers has that address for this node. If it is outdated, "
        "correct it on each node, and restart them one by one"));
  return tell_done(shared, added, "added node " + std::to_string(options.node));
}

exit_code remove(context& shared, const cluster_options& options) {
  return tell_done(shared, admin{shared.brief()}.remove_node({node_id{options.node}}),
                   "removed node " + std::to_string(options.node));
}

// A log of a node that is drained has one replica less there when it is gone.
outcome<move_state> state_of_drain(admin& server, node_id node, std::size_t at_first) {
  const auto cluster = server.describe_cluster({.logs = false});
  if (!cluster)
    return tl::unexpected{cluster.error()};
  for (const auto& one : cluster->nodes)
    if (one.id == node) {
      const auto most = std::max<std::size_t>(at_first, one.replicas);
      return move_state{most - one.replicas, most};
    }
  return move_state{at_first, at_first}; // it has been removed since
}

// Warns of a single node at an offline node's address, and of a drain that leaves all replicas on
// one node. Best effort: the node drains either way.
void warn_of_drain(context& shared, admin& server, node_id drained) {
  const auto cluster = server.describe_cluster({});
  if (!cluster)
    return;
  for (const auto& each : lone_nodes(shared.connection(), *cluster))
    shared.complain(printable_in_line(each.problem + "; " + each.remedy));
  std::vector<node_id> left;
  for (const auto& each : cluster->nodes)
    if (each.id != drained &&
        (each.state == wire::node_state::active || each.state == wire::node_state::lost))
      left.push_back(each.id);
  if (left.size() == 1 && !cluster->logs.empty())
    shared.complain(
        "when node " + std::to_string(drained.value) + " is drained, all " +
        std::to_string(cluster->logs.size()) + " partitions have their only replica on node " +
        std::to_string(left.front().value) + "; to keep two, add a node first: lnc cluster drain " +
        std::to_string(drained.value) + " --undo, then lnc cluster add");
}

// A partition without a leader keeps its replicas where they are. Each remedy of health is printed
// once. Best effort: the node drains either way.
void tell_of_leaderless(context& shared, std::set<std::string>& told) {
  std::string notice;
  auto found =
      look_at_cluster(shared.connection(), deadline::after(shared.patience()), false, notice);
  if (!found)
    return;
  std::erase_if(found->findings, [&](const wire::finding& each) {
    return each.kind != "no_leader" || !told.insert(each.remedy).second;
  });
  if (auto text = lines_of(found->findings); !text.empty()) {
    text.pop_back();
    shared.complain(text);
  }
}

exit_code drain(context& shared, const cluster_options& options) {
  admin server{shared.connection()};
  const node_id node{options.node};
  const auto name = "node " + std::to_string(options.node);
  auto done = server.drain_node({node, options.undo});
  if (done && !options.undo)
    warn_of_drain(shared, server, node);
  if (done && options.wait && !options.undo) {
    const std::size_t at_first = done->replicas_left;
    // By then a partition that can go on without the node has another leader.
    constexpr std::chrono::seconds reasons_interval{5};
    auto reasons_due = deadline::after(reasons_interval);
    std::set<std::string> told;
    const auto end = wait_until_done(shared, "draining " + name, [&] {
      if (reasons_due.passed()) {
        tell_of_leaderless(shared, told);
        reasons_due = deadline::after(reasons_interval);
      }
      return state_of_drain(server, node, at_first);
    });
    if (end != exit_code::done)
      return end;
    done->replicas_left = 0;
  }
  if (!done)
    return shared.give_up(done.error());
  const auto left = ", " + std::to_string(done->replicas_left) + " replicas left";
  return tell_done(shared, done,
                   name + " is " + std::string{wire::to_text(done->state)} +
                       (options.undo ? "" : left));
}

outcome<wire::cluster_log> find_log(admin& server, const named_partition& wanted) {
  auto cluster = server.describe_cluster({.topic = wanted.topic});
  if (!cluster)
    return tl::unexpected{cluster.error()};
  for (auto& log : cluster->logs)
    if (log.topic == wanted.topic && log.partition == wanted.partition)
      return std::move(log);
  return refuse(errc::topic_not_found, "the partition no longer exists", server.node(),
                wanted.topic);
}

// The server answers a repeated request with the present state of the log.
exit_code recover_group_logs(context& shared, admin& server,
                             const wire::move_replicas_request& request, bool wait) {
  if (!request.lost.empty())
    warn_of_loss(shared,
                 "commits of consumer groups that only node " + node_list(request.lost) + " has");
  auto log = server.move_replicas(request);
  if (log && wait) {
    const auto end = wait_until_done(shared, "recovering __groups", [&]() -> outcome<move_state> {
      log = server.move_replicas(request);
      if (!log)
        return tl::unexpected{log.error()};
      return move_state{log->leader ? 1U : 0U, 1};
    });
    if (end != exit_code::done)
      return end;
  }
  return tell_done(shared, log,
                   log && log->leader
                       ? one_line(*log)
                       : "the logs of consumer groups continue without node " +
                             node_list(request.lost) + ", which is removed from the cluster");
}

bool has_all_replicas(const wire::cluster_log& log, const std::vector<node_id>& nodes) {
  return std::ranges::all_of(
      nodes, [&](node_id node) { return std::ranges::count(log.replicas, node) > 0; });
}

exit_code move(context& shared, const cluster_options& options) {
  admin server{shared.connection()};
  const auto wanted = *parse_partition(options.log);
  wire::move_replicas_request request{wanted.topic, wanted.partition, {}};
  for (const auto node : options.nodes)
    request.replicas.emplace_back(node);
  for (const auto node : options.lost)
    request.lost.emplace_back(node);
  if (!wire::decode_move_replicas(as_bytes(wire::encode(request))))
    return shared.wrong_usage("cluster move: name 1 to 9 different nodes");
  if (wanted.topic == group_logs_name)
    return recover_group_logs(shared, server, request, options.wait);
  if (!options.lost.empty())
    warn_of_loss(shared, "records of " + options.log + " that only node " +
                             node_list(request.lost) + " has");
  const auto status = server.cluster_status();
  if (!status && status.error().code != errc::not_authorized)
    return shared.give_up(status.error());
  request.resize =
      request.lost.empty() && (!status || status->formats >= runtime::partition_factor_level);
  auto log = server.move_replicas(request);
  if (log && options.wait) {
    const auto at_first = spare_copies(*log);
    bool rested_elsewhere = false;
    const auto end = wait_until_done(shared, "moving " + options.log, [&]() -> outcome<move_state> {
      auto now = find_log(server, wanted);
      if (!now)
        return tl::unexpected{now.error()};
      log = std::move(now);
      auto state = state_of_move(*log, at_first);
      // A paused move rests on other nodes for a moment before it resumes, so two looks decide.
      const bool rests = state.complete() && !has_all_replicas(*log, request.replicas);
      if (!std::exchange(rested_elsewhere, rests) && rests)
        ++state.total;
      return state;
    });
    if (end != exit_code::done)
      return end;
    if (rested_elsewhere) {
      shared.complain("the move of " + options.log + " has ended on the nodes " +
                      node_list(log->replicas) + ", not on " + node_list(request.replicas) +
                      ": another change has replaced it, or the rebuilding of a corrupted replica; "
                      "repeat the command");
      return exit_code::failed;
    }
  }
  if (!log)
    return shared.give_up(log.error());
  return tell_done(shared, log, one_line(*log));
}

// --- words ---------------------------------------------------------------------------------------

using cluster_deed = exit_code (*)(context&, const cluster_options&);

std::shared_ptr<cluster_options> act(CLI::App& command, context& shared, cluster_deed deed) {
  auto options = std::make_shared<cluster_options>();
  command.callback([&shared, options, deed] {
    shared.action = [&shared, options, deed] { return deed(shared, *options); };
  });
  return options;
}

void add_log(CLI::App& command, cluster_options& options) {
  command.add_option("log", options.log, "topic and partition, such as orders/0")
      ->required()
      ->type_name("T/P")
      ->check(is_partition());
}

void add_node_id(CLI::App& command, cluster_options& options) {
  command.add_option("node", options.node, "id of the node")->required()->type_name("NODE");
}

void add_changes(CLI::App& cluster, context& shared) {
  auto* command = cluster.add_subcommand("transfer", "make another node the leader of a partition");
  auto options = act(*command, shared, transfer);
  add_log(*command, *options);
  add_node_id(*command, *options);

  command = cluster.add_subcommand("drain", "move all partitions off a node, before you remove it");
  options = act(*command, shared, drain);
  add_node_id(*command, *options);
  auto* undo = command->add_flag("--undo", options->undo,
                                 "stop draining: the node may get partitions again");
  command->add_flag("--wait", options->wait, "wait until the node has no replicas")->excludes(undo);

  command = cluster.add_subcommand("add", "allow a node that is not in replication.peers to join");
  options = act(*command, shared, add);
  add_node_id(*command, *options);
  command->add_option("address", options->address, "address for the other nodes of the cluster")
      ->required()
      ->type_name("HOST:PORT");

  command = cluster.add_subcommand("upgrade",
                                   "show whether you can still return to the previous version");
  options = act(*command, shared, upgrade);
  command->add_flag("--finish", options->finish,
                    "use the newest data formats; older versions can then no longer open the data");

  command = cluster.add_subcommand("remove", "remove a drained node from the cluster");
  options = act(*command, shared, remove);
  add_node_id(*command, *options);

  command = cluster.add_subcommand("move", "move the replicas of a partition to these nodes");
  options = act(*command, shared, move);
  add_log(*command, *options);
  command->add_option("nodes", options->nodes, "node ids, the preferred leader first")
      ->required()
      ->delimiter(',')
      ->type_name("N1,N2,N3");
  command
      ->add_option(
          "--lost", options->lost,
          "nodes whose replicas are permanently lost; recover from the remaining replicas (may "
          "lose data)")
      ->delimiter(',')
      ->type_name("N1,N2");
  command->add_flag("--wait", options->wait, "wait until the move is complete");
}

} // namespace

void add_cluster(CLI::App& app, context& shared) {
  auto* cluster = app.add_subcommand("cluster", "show and change the nodes of a cluster");
  cluster->require_subcommand(1);
  auto* status = cluster->add_subcommand(
      "status",
      "show problems with the commands that solve them, the leader, nodes and partitions");
  status->callback([&shared] { shared.action = [&shared] { return show_status(shared); }; });
  auto* nodes =
      cluster->add_subcommand("nodes", "list the nodes with their state and number of replicas");
  nodes->callback([&shared] { shared.action = [&shared] { return show_nodes(shared); }; });
  add_cluster_health(*cluster, app, shared);
  add_cluster_acknowledge(*cluster, shared);
  add_cluster_balance(*cluster, shared);
  add_changes(*cluster, shared);
  add_cluster_recover(*cluster, shared);
}

} // namespace lance::client::cli
