// `lnc cluster health`: one answer for scripts, by exit code, within seconds.
#include "client/cli/commands/cluster_health.hpp"

#include <algorithm>
#include <chrono>
#include <memory>
#include <optional>

#include <CLI/CLI.hpp>
#include <nlohmann/json.hpp>

#include "client/cli/input/units.hpp"
#include "client/cli/output/cluster_text.hpp"
#include "client/cli/servers/cluster_look.hpp"
#include "client/cli/servers/compaction_look.hpp"
#include "client/health/diagnosis.hpp"
#include "cluster/health/compaction_findings.hpp"
#include "wire/json_layout.hpp"

namespace lance::client::cli {

namespace {

/// Unless --timeout says otherwise: monitoring asks again and again, and seldom waits for long.
constexpr std::chrono::seconds health_wait{5};

// 1 is an answer: the cluster is degraded.
exit_code no_answer(context& shared, const failure& why) {
  const auto end = shared.give_up(why);
  return end == exit_code::failed ? exit_code::unavailable : end;
}

std::vector<wire::finding> without_advice(std::vector<wire::finding> findings) {
  std::erase_if(findings, [](const auto& each) { return !each.degraded; });
  return findings;
}

// Returns the advice that names the topics which the loss of one node would stop, the
// transactions for which readers wait, and what compaction does not remove.
std::vector<wire::finding> urgent_advice(std::vector<wire::finding> findings) {
  std::erase_if(findings, [](const auto& each) {
    return each.degraded || !wire::problem_kind_of(each.kind).listed;
  });
  return findings;
}

// No node knows the sizes of all partitions, so the servers' advice on compaction has only names.
void add_sizes_to_advice(std::vector<wire::finding>& findings, const connection_options& servers,
                         deadline until) {
  for (auto& each : findings) {
    // A client that may not see all topics gets placeholders instead of their names.
    if (each.kind != cluster::compaction_off_kind ||
        !std::ranges::all_of(each.concerns, wire::valid_topic_name))
      continue;
    auto list = names_with_sizes(servers, each.concerns, until);
    if (each.count > each.concerns.size())
      list += " and " + std::to_string(each.count - each.concerns.size()) + " more";
    each.problem = cluster::compaction_off_advice(list, {}).problem;
  }
}

// Scripts read the findings from stdout, so the further problems are notices.
void show_warnings(context& shared, const diagnosis& seen) {
  // A flood of one kind must not scroll the first problems off the terminal.
  constexpr std::ptrdiff_t shown_per_kind_max = 5;
  std::vector<std::string> kinds;
  bool first = true;
  for (const auto& each : seen.problems) {
    // The finding on an open transaction does not know whether it is overdue.
    const bool printed =
        std::ranges::contains(seen.findings, each.kind, &wire::finding::kind) &&
        (each.kind != "transaction_open" || each.severity == problem_severity::advice);
    if (each.severity == problem_severity::advice && !printed &&
        wire::problem_kind_of(each.kind).listed)
      shared.notice(each.title + ". " + each.cause + " " + each.remedy);
    if (each.severity == problem_severity::advice || printed)
      continue;
    if (std::exchange(first, false))
      shared.notice(printable_in_line(seen.sentence));
    const auto earlier = std::ranges::count(kinds, each.kind);
    kinds.push_back(each.kind);
    if (earlier == shown_per_kind_max)
      shared.notice("More problems of the kind " + each.kind + " are left out: see " +
                    (each.kind.starts_with("group_") ? "lnc group list" : "--json"));
    if (earlier >= shown_per_kind_max)
      continue;
    if (const auto& known = each.acknowledged) {
      shared.notice(printable_in_line(each.title + ". Acknowledged by " + known->by + " until " +
                                      show_time(known->until_ms / 1000) +
                                      (known->note.empty() ? "" : ": " + known->note) + " [" +
                                      each.id + "]"));
      continue;
    }
    shared.notice(printable_in_line(each.title + ". " + each.cause + " " + each.remedy + " [" +
                                    each.id + "]"));
    for (const auto& change : each.changes)
      shared.notice(printable_in_line("  Changed at " + show_time(change.time_ms / 1000) + ": " +
                                      change.text +
                                      (change.by.empty() ? "" : " (by " + change.by + ")")));
    for (const auto& [label, command] : each.commands)
      shared.notice(printable_in_line("  " + label + ": " + command));
  }
}

exit_code show_health(context& shared, const cluster_picture& picture, deadline until) {
  if (!cluster::degraded(picture.findings) && !picture.notice.empty())
    return exit_code::unavailable; // the notice has said why
  auto servers = shared.connection();
  servers.until = deadline::earlier(until, deadline::after(health_wait));
  const auto seen = diagnose(servers, picture);
  const bool wrong = cluster::degraded(seen.findings);
  if (shared.json) {
    auto object = wire::json_writer::value_of(seen);
    object["findings"] = nlohmann::json::parse(wire::encode(seen.findings));
    shared.io.out.put(printable_json(wire::dump(object)) + "\n");
  } else {
    const auto nodes = picture.status.healthy_nodes;
    shared.io.out.put(printable(wrong ? "degraded\n" + lines_of(without_advice(seen.findings))
                                      : "healthy: " + std::to_string(nodes) +
                                            (nodes == 1 ? " node\n" : " nodes\n")));
    shared.io.out.put(printable(lines_of(urgent_advice(picture.findings))));
    shared.io.out.flush();
    show_warnings(shared, seen);
  }
  return wrong ? exit_code::failed : exit_code::done;
}

std::vector<node_id> nodes_of(const cluster_picture& picture) {
  std::vector<node_id> nodes;
  if (picture.cluster)
    for (const auto& each : picture.cluster->nodes)
      nodes.push_back(each.id);
  else if (picture.status.standalone)
    nodes.push_back(picture.status.node);
  return nodes;
}

exit_code show_stop(context& shared, const cluster_picture& picture, node_id node) {
  const auto nodes = nodes_of(picture);
  const auto name = "node " + std::to_string(node.value);
  if (!nodes.empty() && std::ranges::find(nodes, node) == nodes.end())
    return shared.wrong_usage("cluster health: there is no " + name + ", only " +
                              cluster::nodes_named(nodes));
  // Without a leader of the cluster the answer is unknown, and what is wrong is reason enough
  // against it.
  auto answer = wire::stop_answer{false, without_advice(picture.findings)};
  if (const auto known = picture.stops.find(node); known != picture.stops.end())
    answer = known->second;
  else if (answer.findings.empty())
    return exit_code::unavailable;
  if (shared.json)
    shared.io.out.put(
        nlohmann::json{{"node", node.value},
                       {"may_stop", answer.may},
                       {"findings", nlohmann::json::parse(wire::encode(answer.findings))}}
            .dump() +
        "\n");
  else
    shared.io.out.put(printable((answer.may ? "yes: " + name + " may be stopped\n"
                                            : "no: " + name + " must not be stopped now\n") +
                                lines_of(answer.findings)));
  return answer.may ? exit_code::done : exit_code::failed;
}

} // namespace

void tell_of_waiting_topics(context& shared) {
  admin server{shared.brief()};
  const auto topics = topics_with_compact_policy(server);
  if (!topics)
    return shared.complain("see lnc cluster health for topics that are not compacted yet: " +
                           to_text(topics.error()));
  std::vector<std::string> waiting;
  for (const auto& each : *topics)
    if (!each.policy.compact)
      waiting.push_back(each.name);
  if (waiting.empty())
    return;
  const auto list = names_with_sizes(shared.brief(), waiting, deadline::after(shared.patience()));
  const auto advice = cluster::compaction_off_advice(list, {});
  shared.notice(advice.problem);
  shared.notice(advice.remedy);
}

void add_cluster_health(CLI::App& cluster, const CLI::App& app, context& shared) {
  auto* command = cluster.add_subcommand(
      "health",
      "tell by exit code whether something is wrong (0 healthy, 1 degraded, 5 no answer), "
      "or whether a node may be stopped");
  const auto stop = std::make_shared<std::optional<std::uint16_t>>();
  command
      ->add_option("--stop", *stop,
                   "ask whether this node may be stopped now: 0 yes, 1 no, 5 no answer")
      ->type_name("NODE");
  const auto* timeout = app.get_option("--timeout");
  command->callback([&shared, stop, timeout] {
    shared.action = [&shared, stop, timeout] {
      const auto patience = timeout->count() > 0 ? shared.patience() : health_wait;
      std::string notice;
      const auto until = deadline::after(patience);
      auto picture = look_at_cluster(shared.connection(), until, false, notice);
      if (!picture)
        return no_answer(shared, picture.error());
      if (!notice.empty())
        shared.complain(notice);
      else if (!*stop)
        add_sizes_to_advice(picture->findings, shared.connection(), until.half());
      return *stop ? show_stop(shared, *picture, node_id{**stop})
                   : show_health(shared, *picture, until);
    };
  });
}

} // namespace lance::client::cli
