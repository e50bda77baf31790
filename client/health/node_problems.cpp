#include "client/health/node_problems.hpp"

#include <algorithm>
#include <charconv>
#include <cmath>
#include <set>
#include <tuple>

#include "client/records/units.hpp"
#include "runtime/shell_word.hpp"
#include "wire/topic_names.hpp"

namespace lance::client {

namespace {

/// The alert rule for Prometheus warns as early.
constexpr std::uint64_t certificate_notice_secs = 14 * std::uint64_t{86'400};

// Versions before 0.5.0 name the nodes and partitions of a finding only as `node 3` and `orders/0`.
wire::finding with_released_concerns(wire::finding finding, wire::problem_subject subject) {
  if (!finding.nodes.empty() || !finding.partitions.empty())
    return finding;
  const auto read = [](std::string_view digits, auto& number) {
    return std::from_chars(digits.data(), digits.data() + digits.size(), number).ec == std::errc{};
  };
  for (const std::string_view each : finding.concerns) {
    const auto at = each.find_last_of(" /");
    if (at == std::string_view::npos)
      continue;
    if (node_id node{};
        subject == wire::problem_subject::nodes && read(each.substr(at + 1), node.value))
      finding.nodes.push_back(node);
    if (std::uint32_t number = 0;
        subject == wire::problem_subject::partitions && read(each.substr(at + 1), number))
      finding.partitions.push_back({std::string{each.substr(0, at)}, number});
  }
  return finding;
}

std::string finding_title(const wire::finding& finding, const wire::problem_kind& row) {
  const bool names = row.title.find('@') != std::string_view::npos;
  if (row.title.empty() || (names && finding.concerns.empty()))
    return capitalized(finding.problem.substr(0, finding.problem.find(':')));
  return title_of(row, !names                  ? ""
                       : finding.nodes.empty() ? and_more(finding.concerns.front(), finding.count)
                                               : node_words(finding.nodes));
}

class node_advisor {
 public:
  node_advisor(const cluster_findings& found, const cluster_symptoms& symptoms,
               std::uint64_t now_ms)
      : found_(found), symptoms_(symptoms.nodes), groups_(symptoms.groups), now_ms_(now_ms) {}

  [[nodiscard]] problem from_finding(const wire::finding& received) const {
    const auto& kind = received.kind;
    const auto& row = wire::problem_kind_of(kind);
    const auto finding = with_released_concerns(received, row.subject);
    const bool transaction = row.subject == wire::problem_subject::transactions;
    problem made{.kind = kind,
                 .severity = finding.degraded ? problem_severity::critical
                             : row.severity == problem_severity::warning ? row.severity
                                                                         : problem_severity::advice,
                 .title = finding_title(finding, row),
                 .cause = capitalized(finding.problem) + ".",
                 .remedy = capitalized(finding.remedy),
                 .nodes = finding.nodes,
                 .topics = {finding.topics},
                 .partitions = finding.partitions};
    if (kind == "tee_waits") { // The finding has the tee's last error in place of a remedy.
      made.cause += " " + made.remedy;
      made.remedy = "Repair the target, or the network to it. The tee continues automatically.";
    }
    if (kind == "few_replicas" && !finding.degraded && found_.cluster)
      add_drained_nodes(made);
    if (finding.age_secs)
      made.since_ms = now_ms_ - *finding.age_secs * 1000;
    auto& topics = made.topics.names;
    if (topics.empty() && row.subject == wire::problem_subject::topics)
      topics = finding.concerns;
    if (topics.empty())
      for (const auto& each : finding.partitions)
        topics.push_back(each.topic);
    const auto named = std::ranges::find_if(topics, wire::valid_topic_name);
    add_commands(made, row, topics.empty() ? "" : named == topics.end() ? topics.front() : *named);
    const bool internal = std::ranges::any_of(topics, wire::is_internal_log_name);
    // Partitions keep their leaders while the cluster elects a leader for its metadata.
    const bool only_metadata = kind == "no_leader" && topics.size() == 1 && topics[0] == "__meta";
    const bool unspecific = topics.empty() && !found_.cluster;
    const auto dropped = std::erase_if(topics, [](const auto& name) {
      return !wire::valid_topic_name(name) || wire::is_internal_log_name(name) ||
             name == default_topic;
    });
    made.topics.total = finding.topic_count - std::min<std::size_t>(finding.topic_count, dropped);
    if (finding.degraded && !transaction && kind != "tee_waits" && !only_metadata &&
        (!topics.empty() || internal || unspecific))
      made.reach = row.spares_readers ? problem_reach::writers : problem_reach::topic_users;
    return made;
  }

  // Several nodes may report the same warning. The first of them words it.
  void add_warnings(std::vector<problem>& to) const {
    std::set<std::tuple<std::string, std::string, std::vector<node_id>>> added;
    for (const auto& [node, symptoms] : symptoms_)
      for (const auto& each : symptoms.warnings)
        if (added.emplace(each.kind, each.subject, each.nodes).second)
          to.push_back(from_warning(each));
  }

  void add_certificates(std::vector<problem>& to, bool expired) const {
    problem made{.kind = expired ? "certificate_expired" : "certificate_expires",
                 .severity = expired ? problem_severity::warning : problem_severity::advice,
                 .reach = expired ? problem_reach::topic_users : problem_reach::named};
    for (const auto& [node, each] : symptoms_)
      if (each.certificate && each.certificate->expired == expired &&
          (expired || each.certificate->secs < certificate_notice_secs))
        made.nodes.push_back(node);
    if (made.nodes.empty())
      return;
    const auto& first = *symptoms_.at(made.nodes.front()).certificate;
    const auto end_secs = expired ? now_ms_ / 1000 - first.secs : now_ms_ / 1000 + first.secs;
    made.title = "The certificate of " + node_words(made.nodes) +
                 (expired ? " has expired" : " expires soon");
    made.cause = std::string{"The TLS certificate "} + (expired ? "was" : "is") + " valid until " +
                 show_time(end_secs).substr(0, 16).replace(10, 1, " ") +
                 " UTC. After that, clients and other nodes reject new connections.";
    made.remedy =
        "Replace the file of tls.cert, or of the listener's cert, by a renewed certificate, and "
        "the key's file if the key is new. The node uses them within a second, without a restart.";
    made.since_ms = (end_secs - (expired ? 0 : certificate_notice_secs)) * 1000;
    const auto where = "On " + node_words({made.nodes.front()});
    // The commands would overwrite the private key in a PKCS#12 store.
    const bool is_pem = first.file.ends_with(".crt") || first.file.ends_with(".pem");
    if (is_pem && pod_of(made.nodes.front()).empty())
      made.commands = {{where + ", with the renewed certificate",
                        "cp renewed.crt " + runtime::shell_word(first.file)},
                       {where + ", check its end",
                        "openssl x509 -noout -enddate -in " + runtime::shell_word(first.file)}};
    else
      made.commands = {doctor_command(made.nodes.front())};
    to.push_back(std::move(made));
  }

  void add_low_disks(std::vector<problem>& to) const {
    for (const auto& [node, each] : symptoms_) {
      const auto is_full = [&id = node](const problem& known) {
        return known.kind == "disk_full" && std::ranges::count(known.nodes, id) > 0;
      };
      if (!each.disk.low_for_ms || std::ranges::any_of(to, is_full))
        continue;
      to.push_back({.kind = "disk_low",
                    .title = "The disk of " + node_words({node}) + " is nearly full",
                    .cause = "At disk.stop_writes the node will reject records.",
                    .since_ms = now_ms_ - *each.disk.low_for_ms,
                    .nodes = {node}});
      explain_disk(to.back());
    }
  }

  void add_slow_acks(std::vector<problem>& to) const {
    problem made{.kind = "slow_acks", .since_ms = now_ms_, .reach = problem_reach::node_writers};
    wire::ack_symptoms worst;
    for (const auto& [node, each] : symptoms_)
      if (each.acks.slow_for_ms > 0) {
        made.nodes.push_back(node);
        made.since_ms = std::min(*made.since_ms, now_ms_ - each.acks.slow_for_ms);
        worst = each.acks.ack_us >= worst.ack_us ? each.acks : worst;
      }
    if (made.nodes.empty())
      return;
    made.title = "Acknowledgements are slow on " + node_words(made.nodes);
    made.cause = "Producers wait " + show_latency(worst.ack_us * us_in_ns) + " (p99 " +
                 show_latency(worst.ack_p99_us * us_in_ns) + "), ";
    explain_slow_acks(made, worst);
    // The cause of slow acknowledgements also explains replicas with lag, and stalls.
    const auto effect = std::ranges::find_if(to, [](const problem& each) {
      return each.kind == "replica_lags" || each.kind == "stalled";
    });
    if (effect != to.end())
      made.severity = effect->severity;
    to.insert(effect, std::move(made));
  }

 private:
  [[nodiscard]] problem from_warning(const wire::warning& warning) const {
    auto made = warning_problem(warning, now_ms_);
    if (warning.subject.empty() && !warning.nodes.empty() &&
        wire::problem_kind_of(warning.kind).on_node == wire::node_step::check)
      made.commands.push_back(doctor_command(warning.nodes.front()));
    if (made.commands.empty())
      made.commands.push_back({"Show the nodes and partitions", "lnc cluster status"});
    return made;
  }

  // A small cluster cannot have more replicas, but one with a drained node has given some up.
  void add_drained_nodes(problem& to) const {
    for (const auto& node : found_.cluster->nodes)
      if (node.state == wire::node_state::draining) {
        to.severity = problem_severity::warning;
        to.commands.push_back({"If the drained node runs and stays, let it have replicas again",
                               lnc_line("cluster drain", std::to_string(node.id.value), "--undo")});
      }
  }

  // A batch may wait for the flush before its own, so a disk explains several times its duration.
  void explain_slow_acks(problem& to, const wire::ack_symptoms& worst) const {
    const bool only_tail = worst.ack_us * 20 < worst.ack_p99_us;
    std::vector<node_id> slow_disks;
    std::uint64_t disk_us = 0;
    for (const auto& [node, each] : symptoms_)
      if (const auto us = only_tail ? each.acks.disk_p99_us : each.acks.disk_us;
          us * 8 >= (only_tail ? worst.ack_p99_us : worst.ack_us)) {
        slow_disks.push_back(node);
        disk_us = std::max(disk_us, us);
      }
    if (!slow_disks.empty()) {
      to.cause += "because the disk of " + node_words(slow_disks) +
                  " is slow: a write and flush take " + show_latency(disk_us * us_in_ns) + ".";
      to.remedy = "Stop other programs that use the disk, or replace it.";
    } else if (!found_.status.standalone && worst.replication_us * 2 >= worst.ack_us) {
      to.cause += "mostly for other replicas, although the disks are fast.";
      to.remedy = "Check the network between the nodes, and their CPUs.";
    } else {
      to.cause += "mostly in queues, although the disks are fast.";
      to.remedy = "Check the CPU of the node and io.linger_us, or limit the busiest producer.";
    }
    to.commands = {doctor_command((slow_disks.empty() ? to.nodes : slow_disks).front()),
                   {"Show who writes most", "lnc client list"}};
  }

  static void free_tiered_topic(problem& to, const std::string& topic, std::uint64_t mebibytes) {
    to.remedy = "The topic is tiered. Check that its segments reach the bucket, and shorten its "
                "local retention, or enlarge the disk. The node needs no restart.";
    to.commands = {{"Keep only this size of each partition of " + topic + " on the disks",
                    lnc_line("topic set", topic,
                             "--setting local.retention.bytes=" + std::to_string(mebibytes * MiB))},
                   {"Show the bucket", "lnc remote status"}};
  }

  // Records are proposed for deletion only if topics are known to take most of the disk.
  void explain_disk(problem& to) const {
    to.remedy = "Find out whether topics or other files fill the disk, or enlarge it. The node "
                "needs no restart.";
    to.commands = {{"Show the sizes of the topics", "lnc topic list"}};
    const auto known = symptoms_.find(to.nodes.front());
    if (known == symptoms_.end())
      return;
    const auto& disk = known->second.disk;
    to.cause +=
        " " + show_bytes(disk.free_bytes) + " of " + show_bytes(disk.total_bytes) + " are free.";
    const auto used = disk.total_bytes - std::min(disk.total_bytes, disk.free_bytes);
    if (disk.largest_partitions > 0 && disk.topics_bytes * 2 >= used) {
      to.cause += " The largest topic is " + disk.largest_topic + ", with " +
                  show_bytes(disk.largest_bytes) + ".";
      to.remedy = "Shorten the retention of the largest topic, delete a topic or other files, or "
                  "enlarge the disk. The node needs no restart.";
      const auto half =
          std::max<std::uint64_t>(1, disk.largest_bytes / disk.largest_partitions / 2 / MiB);
      if (disk.largest_is_tiered) // A limit of this size would delete most of the remote part.
        return free_tiered_topic(to, disk.largest_topic, half);
      for (const auto& [name, group] : groups_)
        if (group.lag_ms > 0 && std::ranges::count(group.topics, disk.largest_topic) > 0) {
          to.cause += " Group " + name + " has not read all of it.";
          return;
        }
      to.commands.insert(to.commands.begin(),
                         {"Delete the oldest records of " + disk.largest_topic +
                              ", down to this size for each partition",
                          lnc_line("topic set", disk.largest_topic,
                                   "--max-bytes " + std::to_string(half) + "MiB")});
    } else if (!disk.data_dir.empty()) { // Only a caller that sees all topics has the directory.
      to.cause += " Other files than topics take " +
                  show_bytes(used - std::min(used, disk.topics_bytes)) + ", and all topics only " +
                  show_bytes(disk.topics_bytes) + ".";
      to.remedy = "Move or remove the files of other programs, or enlarge the disk. The node needs "
                  "no restart.";
      to.commands.insert(to.commands.begin(),
                         {"On " + node_words({known->first}) + ", find the other files",
                          "du -xh -d 2 \"$(stat -c %m " + runtime::shell_word(disk.data_dir) +
                              ")\" | sort -h | tail"});
    }
  }

  void add_commands(problem& to, const wire::problem_kind& row, const std::string& topic) const {
    if (to.kind == "disk_full" && !to.nodes.empty()) {
      to.cause = "Producers are rejected there until space is freed.";
      return explain_disk(to);
    }
    const bool of_nodes = row.subject == wire::problem_subject::nodes;
    for (const auto& [id, state] : found_.status.peer_states)
      if (!of_nodes && row.on_node == wire::node_step::start &&
          state != wire::peer_state::connected)
        to.nodes.emplace_back(id);
    if (!to.nodes.empty() && row.on_node != wire::node_step::none)
      to.commands.push_back(row.on_node == wire::node_step::check ? doctor_command(to.nodes.front())
                                                                  : start_command(to.nodes));
    const bool named = wire::valid_topic_name(topic);
    const bool needs_name = row.command.line.find('@') != std::string_view::npos;
    const bool cannot_grow = (to.kind == "one_disk" || to.kind == "two_replicas") &&
                             (found_.status.node_count < 3 || !named);
    if (needs_name && of_nodes && !to.nodes.empty())
      to.commands.push_back(command_of(row, std::to_string(to.nodes.front().value)));
    else if (!row.command.line.empty() && !cannot_grow &&
             (!needs_name || (!of_nodes && (named || topic == default_topic))))
      return to.commands.push_back(command_of(row, topic));
    if (named && to.commands.empty() && !wire::is_internal_log_name(topic))
      to.commands.push_back({"Show its partitions", lnc_line("topic describe", topic)});
    else
      to.commands.push_back({"Show the nodes and partitions", "lnc cluster status"});
  }

  [[nodiscard]] suggested_command start_command(const std::vector<node_id>& nodes) const {
    if (const auto pod = pod_of(nodes.front()); !pod.empty())
      return {"Show why its pod does not run", "kubectl describe pod " + pod};
    return {"On " + node_words(nodes), "systemctl start lance"};
  }

  [[nodiscard]] suggested_command doctor_command(node_id node) const {
    const auto pod = pod_of(node);
    return {"On " + node_words({node}) + ", check the machine",
            (pod.empty() ? "" : "kubectl exec " + pod + " -- ") + "lance doctor"};
  }

  // Returns `POD -n NAMESPACE` if the node's address has the form POD.SERVICE.NAMESPACE.svc.
  [[nodiscard]] std::string pod_of(node_id node) const {
    if (!found_.cluster)
      return {};
    const auto row = std::ranges::find(found_.cluster->nodes, node, &wire::cluster_node::id);
    if (row == found_.cluster->nodes.end())
      return {};
    const auto name = row->peer.substr(0, row->peer.find(".svc"));
    if (name == row->peer || std::ranges::count(name, '.') != 2)
      return {};
    return runtime::shell_word(name.substr(0, name.find('.'))) + " -n " +
           runtime::shell_word(name.substr(name.rfind('.') + 1));
  }

  const cluster_findings& found_;
  const std::map<node_id, wire::node_symptoms>& symptoms_;
  const std::map<std::string, wire::group_symptoms>& groups_;
  const std::uint64_t now_ms_;
};

void add_nodes_without_auth(std::vector<problem>& to, const cluster_symptoms& symptoms) {
  std::vector<node_id> open;
  bool has_auth = false;
  for (const auto& [node, each] : symptoms.nodes) {
    has_auth = has_auth || each.auth_enabled == true;
    if (each.auth_enabled == false)
      open.push_back(node);
  }
  if (!has_auth || open.empty())
    return;
  auto& made = to.emplace_back(problem_of("auth_differs", node_words(open)));
  made.cause = "Other nodes require a login. A client that connects to " + node_words(open) +
               " may read, change and delete everything in the cluster.";
  made.remedy = "Give all nodes the same section [auth], and restart those that you change.";
  made.nodes = std::move(open);
}

} // namespace

std::string node_words(const std::vector<node_id>& nodes) {
  std::string text = nodes.size() == 1 ? "node " : "nodes ";
  for (std::size_t i = 0; i < nodes.size(); ++i)
    text += (i == 0 ? "" : i + 1 == nodes.size() ? " and " : ", ") + std::to_string(nodes[i].value);
  return text;
}

std::vector<problem> node_problems(const cluster_findings& found, const cluster_symptoms& symptoms,
                                   std::uint64_t now_ms) {
  const node_advisor advisor{found, symptoms, now_ms};
  std::vector<problem> problems;
  advisor.add_certificates(problems, true);
  // An expired certificate also keeps nodes apart, so it must precede the findings on them.
  if (!problems.empty() && found.status.healthy_nodes < found.status.node_count &&
      std::ranges::any_of(found.findings, &wire::finding::degraded))
    problems.front().severity = problem_severity::critical;
  for (const auto& each : found.findings)
    problems.push_back(advisor.from_finding(each));
  add_nodes_without_auth(problems, symptoms);
  advisor.add_slow_acks(problems);
  advisor.add_warnings(problems);
  advisor.add_low_disks(problems);
  advisor.add_certificates(problems, false);
  return problems;
}

void add_wrong_clocks(std::vector<problem>& to, const std::map<node_id, std::int64_t>& ahead_ms) {
  constexpr double noticed_ms = 5'000; // A report is under way for less.
  std::multiset<double> all;
  for (const auto& [node, ms] : ahead_ms)
    all.insert(static_cast<double>(ms));
  if (all.size() % 2 == 0)
    all.insert(0);
  const auto usual_ms = *std::next(all.begin(), std::ssize(all) / 2);
  for (const auto& [node, ms] : ahead_ms)
    if (const auto more_ms = static_cast<double>(ms) - usual_ms; std::abs(more_ms) > noticed_ms) {
      auto& made = to.emplace_back(problem_of("clock_differs", node_words({node})));
      made.cause = "It is " +
                   show_seconds(static_cast<std::uint64_t>(std::round(std::abs(more_ms) / 1000))) +
                   (more_ms > 0 ? " ahead of" : " behind") +
                   " the others. It dates records, and judges their timestamps, tokens and "
                   "certificates.";
      made.remedy = "Let NTP or chrony set the clocks of all nodes. The node needs no restart.";
      made.nodes = {node};
    }
}

problem warning_problem(const wire::warning& warning, std::uint64_t now_ms) {
  const bool of_nodes = warning.subject.empty() && !warning.nodes.empty();
  auto made = problem_of(warning.kind, of_nodes ? node_words(warning.nodes) : warning.subject);
  if (warning.advice)
    made.severity = problem_severity::advice;
  if (warning.kind == "retention_shortened")
    made.reach = problem_reach::readers;
  made.cause = warning.cause;
  made.remedy = warning.remedy;
  made.since_ms = now_ms - std::min(now_ms, warning.age_ms);
  made.nodes = warning.nodes;
  made.topics.names = warning.topics;
  made.groups.names = warning.groups;
  made.commands.insert(made.commands.begin(), warning.commands.begin(), warning.commands.end());
  return made;
}

} // namespace lance::client
