// Decides between a single node and a cluster. Brokers that Kafka would join into one cluster must
// not start as separate single nodes, each with a part of the records.
#include <algorithm>

#include "config/kafka/steps.hpp"
#include "runtime/comma_list.hpp"

namespace lance::config::kafka {

namespace {

constexpr const char* combined_nodes_cure =
    "give each node process.roles=broker,controller and a controller listener, and list all nodes "
    "in controller.quorum.voters";

void check_roles(broker_settings& settings) {
  auto roles = runtime::comma_list(settings.take("process.roles"));
  std::ranges::sort(roles);
  if (!roles.empty() && roles != std::vector<std::string>{"broker", "controller"})
    settings.reject(
        "process.roles",
        std::string{"must have both roles, because LANCE has no separate controllers: "} +
            combined_nodes_cure);
}

// The first node of a dynamic quorum may name itself by an alias that nothing else mentions.
bool joins_other_controllers(broker_settings& settings, const std::string& own_host,
                             std::int64_t id) {
  const auto servers = runtime::comma_list(settings.take("controller.quorum.bootstrap.servers"));
  if (servers.size() != 1)
    return !servers.empty();
  const auto colon = std::min(servers[0].rfind(':'), servers[0].size());
  const auto host = servers[0].substr(0, colon);
  const auto listeners = settings.peek("listeners") + settings.peek("advertised.listeners");
  const bool is_own_host = is_one_of(host, {"localhost", "127.0.0.1", own_host}) ||
                           contains_any(listeners, {"//" + host + ':'});
  return !contains_any(listeners, {servers[0].substr(colon)}) || (!is_own_host && id > 1);
}

void check_alone(broker_settings& settings, const std::string& host, std::int64_t id) {
  const std::string cure = combined_nodes_cure;
  if (joins_other_controllers(settings, host, id))
    settings.reject("controller.quorum.bootstrap.servers",
                    "names other nodes without their ids: " + cure);
  for (const auto* name : {"offsets.topic.replication.factor", "default.replication.factor",
                           "transaction.state.log.replication.factor", "min.insync.replicas"})
    if (whole_number(settings.peek(name)) > 1)
      return settings.reject(name, "needs several brokers, but LANCE does not find them through "
                                   "ZooKeeper: set it to 1 for a single node, or " +
                                       cure);
}

} // namespace

std::size_t translate_quorum(translation& to, const loaded& own, const std::string& host) {
  auto& settings = to.settings;
  check_roles(settings);
  to.copy("broker.rack", "cluster.rack");
  const auto voters_name = settings.first_of({"initial.controllers", "controller.quorum.voters"});
  const auto voters = runtime::comma_list(settings.take(voters_name));
  std::vector<std::int64_t> ids;
  std::string peers;
  for (const auto& each : voters) {
    ids.push_back(whole_number(each.substr(0, each.find('@'))).value_or(-1));
    // An initial controller ends with the id of its directory.
    peers += (voters_name == "initial.controllers" ? each.substr(0, each.rfind(':')) : each) + ',';
  }

  const auto id_name = settings.first_of({"node.id", "broker.id", "node.id"});
  auto id = settings.take_number(id_name, -1).value_or(-1);
  const bool has_own_id = is_set(own, "node.id");
  if (id < 0 && !has_own_id && ids.size() == 1)
    id = ids.front();
  else if (id < 0 && !has_own_id && ids.empty()) // ZooKeeper assigns ids from 1001 on.
    id = settings.has("zookeeper.connect") ? 1001 : 1;
  if (id >= 0)
    to.set("node.id", std::to_string(id), id_name);

  if (std::ranges::contains(ids, -1))
    settings.reject(voters_name, "must be a list of ID@HOST:PORT");
  else if (!ids.empty() && !has_own_id && !std::ranges::contains(ids, id))
    settings.reject(id_name, "must be one of the ids in controller.quorum.voters");
  if (ids.size() > 1) {
    to.set("replication.peers", peers, voters_name);
    to.copy("cluster.id", "cluster.id");
    return ids.size();
  }
  if (ids.empty() && own.values.replication.peers.empty())
    check_alone(settings, host, id);
  return 1;
}

} // namespace lance::config::kafka
