#include "client/cli/servers/cluster_look.hpp"

#include <algorithm>
#include <chrono>
#include <future>
#include <utility>
#include <vector>

#include "client/admin/admin.hpp"
#include "client/cli/input/units.hpp"
#include "client/cli/output/cluster_text.hpp"
#include "client/cli/output/tee_copies.hpp"
#include "cluster/health/judge.hpp"

namespace lance::client::cli {

namespace {

/// How long a look waits for a leader election. After it the status has no leader.
constexpr std::chrono::milliseconds election_wait{3000};

connection_options within(connection_options servers, deadline until) {
  const auto left = std::chrono::duration_cast<std::chrono::milliseconds>(until.left());
  servers.request_timeout = std::clamp(left, std::chrono::milliseconds{1}, servers.request_timeout);
  servers.connect_timeout = std::min(servers.connect_timeout, servers.request_timeout);
  return servers;
}

// --- what servers do not tell that do not judge -------------------------------------------------

/// It is not waited long for a node that may be the one in trouble.
constexpr std::chrono::milliseconds node_wait{1000};

// The nodes that are read-only because their disks are full. Each is asked itself, all at once.
std::vector<node_id> full_nodes(const connection_options& servers,
                                const wire::cluster_status& asked,
                                const wire::cluster_description& cluster) {
  std::vector<std::pair<node_id, std::future<bool>>> answers;
  for (const auto& node : cluster.nodes) {
    const auto where = parse_endpoint(node.client);
    if (node.id == asked.node || !node.connected || !where)
      continue;
    auto direct = servers;
    direct.servers = {*where};
    direct.cluster = nullptr; // else it begins with the server that answered last
    direct.connect_timeout = direct.request_timeout = std::min(direct.request_timeout, node_wait);
    answers.emplace_back(node.id, std::async(std::launch::async, [direct] {
                           const auto status = admin{direct}.cluster_status();
                           return status && status->disk_full;
                         }));
  }
  std::vector<node_id> full;
  if (asked.disk_full)
    full.push_back(asked.node);
  for (auto& [node, is_full] : answers)
    if (is_full.get())
      full.push_back(node);
  std::ranges::sort(full);
  return full;
}

/// A status is not worth more time than this; most nodes have few topics.
constexpr std::chrono::seconds partitions_wait{2};

// Of a node that runs alone: the state of its partitions.
std::vector<cluster::troubled_partition> partition_states(const connection_options& servers) {
  const auto until = deadline::after(partitions_wait);
  auto settings = servers;
  settings.request_timeout =
      std::min<std::chrono::milliseconds>(settings.request_timeout, partitions_wait);
  admin server{settings};
  std::vector<std::string> names{std::string{default_topic}};
  if (const auto topics = server.list_topics())
    for (const auto& topic : *topics)
      names.push_back(topic.name);
  std::vector<cluster::troubled_partition> found;
  for (const auto& name : names) {
    const auto topic = until.passed() ? refuse(errc::timed_out, "no time was left for it")
                                      : server.describe_topic(name);
    if (!topic && topic.error().code != errc::topic_not_found)
      break; // an older server, or one that does not answer
    if (topic)
      for (const auto& each : topic->partitions)
        found.push_back({name, each.partition, each.state});
  }
  return found;
}

void judge_here(cluster_picture& picture, const connection_options& servers) {
  cluster::health_facts facts{picture.status, picture.cluster};
  if (picture.status.standalone)
    facts.partitions = partition_states(servers);
  if (picture.cluster)
    facts.full = full_nodes(servers, picture.status, *picture.cluster);
  auto report = cluster::judge(facts);
  picture.findings = std::move(report.findings);
  picture.stops = std::move(report.stops);
}

void take_judgement(cluster_picture& picture) {
  const auto& [status, cluster, findings, stops] = picture;
  picture.findings = cluster ? *cluster->findings : *status.findings;
  if (status.stop)
    picture.stops[status.node] = *status.stop;
  if (cluster)
    for (const auto& node : cluster->nodes)
      if (node.stop)
        picture.stops[node.id] = *node.stop;
}

// Tees that wait are a problem of the topic that they copy.
void add_waiting_tees(std::vector<wire::finding>& to, std::vector<wire::tee_info> tees) {
  std::erase_if(tees, [](const auto& tee) { return tee.state != wire::tee_state::retrying; });
  for (const auto& copy : copies_of(std::move(tees)))
    to.push_back({.kind = "tee_waits",
                  .problem = "tee " + show_ids(ids_of(copy)) + " does not copy topic '" +
                             copy[0].topic + "' to " + printable_in_line(copy[0].to),
                  .remedy = printable_in_line(copy[0].problem),
                  .concerns = {copy[0].topic}});
}

} // namespace

outcome<cluster_picture> look_at_cluster(const connection_options& servers, deadline until,
                                         bool logs, std::string& notice) {
  const auto status = admin{within(servers, until)}.cluster_status();
  if (!status)
    return tl::unexpected{status.error()};
  cluster_picture picture{*status};
  if (!status->standalone) {
    auto brief = within(servers, until);
    if (!status->leader)
      brief.request_timeout = std::min(brief.request_timeout, election_wait);
    admin server{brief};
    auto told = server.describe_cluster({.logs = logs});
    if (told && !told->findings && !logs) // it is judged here, which takes all of it
      told = server.describe_cluster();
    if (told)
      picture.cluster = std::move(*told);
    else if (told.error().code != errc::unsupported) // what one node knows helps most then
      notice =
          "cannot get the state of the whole cluster, only of this node: " + to_text(told.error());
  }
  if (picture.cluster ? picture.cluster->findings.has_value() : status->findings.has_value())
    take_judgement(picture);
  else
    judge_here(picture, within(servers, until));
  if (notice.empty())
    add_waiting_tees(picture.findings,
                     admin{within(servers, until)}.list_tees().value_or(wire::tee_list{}).tees);
  return picture;
}

std::string lines_of(const std::vector<wire::finding>& findings) {
  std::string text;
  for (const auto& each : findings)
    text += printable_in_line(each.problem) + "\n  " + printable_in_line(each.remedy) + "\n";
  return text;
}

std::string many_lines(const cluster_picture& picture) {
  return lines_of(picture.findings) + (picture.findings.empty() ? "" : "\n") +
         many_lines(picture.status) +
         (picture.cluster ? many_lines(*picture.cluster, cluster::degraded(picture.findings))
                          : std::string{});
}

} // namespace lance::client::cli
