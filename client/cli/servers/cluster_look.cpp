#include "client/cli/servers/cluster_look.hpp"

#include <algorithm>
#include <chrono>
#include <future>
#include <utility>
#include <vector>

#include "client/admin/admin.hpp"
#include "client/cli/input/units.hpp"
#include "client/cli/output/cluster_text.hpp"
#include "cluster/health/judge.hpp"
#include "cluster/health/wording.hpp"

namespace lance::client::cli {

namespace {

/// How long a look waits for a leader election. After it the status has no leader.
constexpr std::chrono::milliseconds election_wait{3000};

/// It is not waited long for a node that may be the one in trouble.
constexpr std::chrono::milliseconds node_wait{1000};
/// A frozen node accepts connections and never answers, which delays each look by this time.
constexpr std::chrono::milliseconds offline_node_wait{500};

connection_options only_to(connection_options servers, const endpoint& where,
                           std::chrono::milliseconds limit) {
  servers.servers = {where};
  servers.cluster = nullptr; // else it begins with the server that answered last
  return limited(std::move(servers), limit);
}

bool runs_alone(const connection_options& node) {
  // A request would try a closed port again until its time has passed.
  if (!node.dial(node.servers.front(), deadline::after(node.connect_timeout)))
    return false;
  const auto status = admin{node}.cluster_status();
  return status && status->standalone;
}

// The other findings about such a node would propose to drain it, which hides the harm.
void add_lone_nodes(cluster_picture& to, const connection_options& servers) {
  for (auto& lone : lone_nodes(servers, *to.cluster)) {
    std::erase_if(to.findings, [&](const wire::finding& each) {
      return (each.kind == "node_offline" || each.kind == "node_drained") &&
             each.nodes == lone.nodes;
    });
    to.findings.insert(to.findings.begin(), std::move(lone));
  }
}

// --- what servers do not tell that do not judge -------------------------------------------------

// The nodes that are read-only because their disks are full. Each is asked itself, all at once.
std::vector<node_id> full_nodes(const connection_options& servers,
                                const wire::cluster_status& asked,
                                const wire::cluster_description& cluster) {
  std::vector<std::pair<node_id, std::future<bool>>> answers;
  for (const auto& node : cluster.nodes) {
    const auto where = parse_endpoint(node.client);
    if (node.id == asked.node || !node.connected || !where)
      continue;
    const auto direct = only_to(servers, *where, node_wait);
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

void take_stops(cluster_picture& picture) {
  const auto& status = picture.status;
  const auto& cluster = picture.cluster;
  if (status.stop)
    picture.stops[status.node] = *status.stop;
  if (cluster)
    for (const auto& node : cluster->nodes)
      if (node.stop)
        picture.stops[node.id] = *node.stop;
}

} // namespace

std::vector<wire::finding> lone_nodes(const connection_options& servers,
                                      const wire::cluster_description& cluster) {
  std::vector<std::pair<const wire::cluster_node*, std::future<bool>>> answers;
  for (const auto& node : cluster.nodes)
    if (const auto where = parse_endpoint(node.client); where && !node.connected)
      answers.emplace_back(&node, std::async(std::launch::async, runs_alone,
                                             only_to(servers, *where, offline_node_wait)));
  std::vector<wire::finding> found;
  for (auto& [node, alone] : answers)
    if (alone.get())
      found.push_back(cluster::about_nodes(
          "node_offline",
          "offline: " + cluster::name_of(node->id) + ", and a node without peers answers at its " +
              "address " + node->client +
              ": records that clients send there are not in this cluster",
          "stop that node and keep its data directory, which has these records; then start " +
              cluster::name_of(node->id) + " with replication.peers, on another directory",
          {node->id}));
  return found;
}

outcome<cluster_picture> look_at_cluster(const connection_options& servers, deadline until,
                                         bool logs, std::string& notice) {
  auto bounded = servers;
  bounded.until = deadline::earlier(servers.until, until);
  auto found = ask_findings(bounded, logs, election_wait);
  if (!found)
    return tl::unexpected{found.error()};
  cluster_picture picture{std::move(*found)};
  notice = picture.notice;
  if (picture.judged)
    take_stops(picture);
  else
    judge_here(picture, bounded);
  if (picture.cluster)
    add_lone_nodes(picture, bounded);
  if (notice.empty())
    for (auto& each : waiting_tees(bounded)) {
      each.problem = printable_in_line(each.problem);
      each.remedy = printable_in_line(each.remedy);
      picture.findings.push_back(std::move(each));
    }
  if (notice.empty())
    add_mirror_findings(bounded, picture);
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
