// Answers /api/now (docs/api/now.md) with the diagnosis of `lnc cluster health`, and the nodes.
#include <algorithm>
#include <array>

#include "actors/console/route.hpp"
#include "client/health/diagnosis.hpp"
#include "wire/json_layout.hpp"

namespace lance::actors::console {

namespace {

/// A page asks again within seconds, so it shows what one node knows rather than wait for a leader.
constexpr std::chrono::milliseconds now_election_wait{200};
constexpr std::chrono::milliseconds now_request_wait{2'000};

std::string_view node_state_word(const wire::cluster_node& node, const client::diagnosis& seen) {
  if (node.state == wire::node_state::joining)
    return "joining";
  if (!node.connected)
    return "offline";
  for (const auto& row : wire::problem_kinds())
    for (const auto& each : seen.problems)
      if (!row.node_state.empty() && each.kind == row.word &&
          std::ranges::contains(each.nodes, node.id))
        return row.node_state;
  return "healthy";
}

// Without a leader, the node knows only which of the others it is connected to.
std::vector<wire::cluster_node> nodes_in_status(const wire::cluster_status& status) {
  std::vector<wire::cluster_node> nodes{{.id = status.node, .connected = true}};
  for (const auto& [id, state] : status.peer_states)
    nodes.push_back({.id = node_id{id}, .connected = state == wire::peer_state::connected});
  std::ranges::sort(nodes, {}, &wire::cluster_node::id);
  return nodes;
}

json nodes_json(const client::cluster_findings& found, const client::diagnosis& seen) {
  auto rows = json::array();
  for (const auto& node : found.cluster ? found.cluster->nodes : nodes_in_status(found.status)) {
    json row{{"id", node.id.value},
             {"state", node_state_word(node, seen)},
             {"draining", node.state == wire::node_state::draining},
             {"controller", found.cluster && found.cluster->leader == node.id},
             {"address", node.client},
             {"rack", node.rack},
             {"version", node.condition ? node.condition->version : ""},
             {"replicas", found.cluster ? json(node.replicas) : json{}},
             {"leads", found.cluster ? json(node.leads) : json{}},
             {"disk_total_bytes", nullptr},
             {"disk_free_bytes", nullptr}};
    if (const auto own = seen.symptoms.nodes.find(node.id); own != seen.symptoms.nodes.end()) {
      row["version"] = own->second.version;
      row["disk_total_bytes"] = own->second.disk.total_bytes;
      row["disk_free_bytes"] = own->second.disk.free_bytes;
    }
    rows.push_back(std::move(row));
  }
  return rows;
}

// The first page must show something when it is needed most.
response answer_overloaded() {
  client::diagnosis seen{
      .state = "unknown",
      .sentence = "The state of the cluster is unknown: this node is overloaded or hangs.",
      .time_ms = runtime::real_clock{}.wall_ns() / ms_in_ns};
  seen.problems.push_back(
      {.kind = "stalled",
       .severity = client::problem_severity::critical,
       .title = "This node is overloaded or hangs",
       .cause = "The node has not answered the requests of its own console for seconds.",
       .remedy = "Open the console of another node, and check the CPU and the disk of this one.",
       .commands = {{"On this node, check the machine", "lance doctor"}}});
  seen.problems.back().id = seen.problems.back().kind;
  seen.symptoms.notices.emplace_back("The nodes, groups and clients could not be listed.");
  auto body = wire::json_writer::value_of(seen);
  body["cluster"] = "";
  body["node"] = nullptr;
  body["nodes"] = json::array();
  return json_answer(std::move(body));
}

response answer_now(const request& asked) {
  const auto servers = client::limited(asked.node, now_request_wait);
  auto found = client::ask_findings(servers, false, now_election_wait);
  if (!found && found.error().code == errc::timed_out) // A late answer is better than none.
    found = client::ask_findings(client::limited(asked.node, 2 * now_request_wait), false,
                                 now_election_wait);
  if (!found && found.error().code == errc::timed_out)
    return answer_overloaded();
  if (!found)
    return tl::unexpected{found.error()};
  if (!found->judged)
    found->notice = "cannot judge a cluster that an older version leads: see lnc cluster health";
  if (found->notice.empty()) {
    std::ranges::move(client::waiting_tees(servers), std::back_inserter(found->findings));
    client::add_mirror_findings(servers, *found);
  }
  auto seen = client::diagnose(servers, *found, asked.serves_records && !asked.hides_payloads);
  for (auto& problem : seen.problems)
    for (auto& each : problem.commands)
      each.command = asked.addressed(each.command);
  auto body = wire::json_writer::value_of(seen);
  body["cluster"] = found->cluster ? found->cluster->name : "";
  body["node"] = found->status.node.value;
  body["nodes"] = nodes_json(*found, seen);
  return json_answer(std::move(body));
}

} // namespace

std::span<const route> now_routes() {
  static constexpr std::array routes{
      route{"/api/now", route_kind::overview, answer_now, std::chrono::seconds{2}}};
  return routes;
}

} // namespace lance::actors::console
