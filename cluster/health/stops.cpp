// Which nodes may be stopped: every partition that can survive it keeps a majority of its replicas.
// What cannot, such as a topic that was given one replica, is interrupted and no reason against it.
#include <algorithm>
#include <set>

#include "cluster/health/cluster_view.hpp"
#include "cluster/health/wording.hpp"

namespace lance::cluster {

namespace {

using wire::finding;
using wire::stop_answer;

/// Reasons that are told; the partitions of others are counted.
constexpr std::size_t reasons_max = 5;

class needed_node {
 public:
  void needs(const wire::cluster_log& log, const std::string& why) {
    needed_[why].push_back(name_of(log));
  }
  void interrupts(const wire::cluster_log& log) { interrupted_.insert(log.topic); }

  [[nodiscard]] stop_answer answer(node_id node, std::size_t nodes) const {
    const auto name = name_of(node);
    stop_answer told{needed_.empty(), {}};
    std::size_t more = 0;
    for (const auto& [why, logs] : needed_)
      if (told.findings.size() < reasons_max)
        told.findings.push_back(
            about("needed", "no majority without " + name + ": " + some_of(logs) + "; " + why,
                  "wait until this is solved (lnc cluster health), and ask again", logs));
      else
        more += logs.size();
    if (more > 0)
      told.findings.back().problem += ", and " + std::to_string(more) + " more partitions";
    if (interrupted_.empty())
      return told;
    const std::vector<std::string> topics{interrupted_.begin(), interrupted_.end()};
    auto meanwhile =
        about("interrupted",
              "unavailable while " + name + " is stopped: " + all_of_names(topics) +
                  ", which cannot do without its replica",
              nodes < replicas_to_survive
                  ? "they continue when it is started"
                  : "they continue when it is started; to avoid it, give a topic three "
                    "replicas: lnc topic set TOPIC --replicas 3",
              topics);
    meanwhile.degraded = false;
    told.findings.push_back(std::move(meanwhile));
    return told;
  }

 private:
  std::map<std::string, std::vector<std::string>> needed_; ///< by reason
  std::set<std::string> interrupted_;                      ///< topics
};

finding remark(const char* kind, std::string problem, std::string remedy, node_id node) {
  return advice(about(kind, std::move(problem), std::move(remedy), {name_of(node)}));
}

// Why the others cannot go on without one of them: `node 2 is offline, node 4 is catching up`.
std::string reasons(const wire::cluster_log& log, const cluster_view& view, node_id without) {
  std::string text;
  const auto add = [&text](const std::string& why) {
    text += (text.empty() || why.empty() ? "" : ", ") + why;
  };
  for (const auto voter : log.voters)
    if (voter != without)
      add(view.hindrance(log, voter));
  for (const auto one : log.voters)
    for (const auto other : log.voters)
      if (one < other && one != without && other != without && view.is_cut(one, other) &&
          text.empty())
        add(name_of(one) + " has no connection to " + name_of(other));
  for (const auto replica : log.replicas)
    if (replica != without && !log.voters.empty() && !contains(log.voters, replica))
      add("the replica on node " + std::to_string(replica.value) + " is not complete");
  if (text.empty() && !view.replaced().empty())
    return "the disk of " + nodes_named(view.replaced()) + " is being replaced";
  if (text.empty())
    return log.leader ? "more replicas are being created" : "no leader is known yet";
  return text;
}

// Returns whether one of the other voters reaches a majority, and so could lead.
bool others_can_lead(const wire::cluster_log& log, const cluster_view& view, node_id without) {
  auto others = log.voters;
  std::erase_if(others, [&](node_id voter) {
    return voter == without || !view.hindrance(log, voter).empty();
  });
  return std::ranges::any_of(others, [&](node_id leader) {
    const auto reached =
        std::ranges::count_if(others, [&](node_id voter) { return !view.is_cut(leader, voter); });
    return static_cast<std::size_t>(reached) > log.voters.size() / 2;
  });
}

void look_at(const wire::cluster_log& log, bool internal, const cluster_view& view,
             std::map<node_id, needed_node>& to) {
  // The internal logs and the default topic say that they want what they have. While a disk is
  // replaced they have less than before, and get it back.
  const bool shrunk =
      !view.replaced().empty() && (internal || (log.log == log_id{0} && log.replicas.size() > 1));
  const auto possible = std::max(view.replicas_possible(log), shrunk ? view.for_replicas() : 0);
  const auto members = log.voters.empty() ? holders_of(log) : log.voters;
  const auto fit = [&](node_id voter) { return view.hindrance(log, voter).empty(); };
  const auto all_fit = static_cast<std::size_t>(std::ranges::count_if(log.voters, fit));
  for (const auto node : members) {
    const auto left = all_fit - (contains(log.voters, node) && fit(node) ? 1 : 0);
    if (log.leader && left > log.voters.size() / 2 &&
        (!view.any_cut() || others_can_lead(log, view, node)))
      continue;
    if (possible < replicas_to_survive)
      to[node].interrupts(log);
    else
      to[node].needs(log, reasons(log, view, node));
  }
}

} // namespace

std::map<node_id, stop_answer> judge_stops(const health_facts& facts, const cluster_view* view) {
  const auto& status = facts.status;
  std::map<node_id, stop_answer> answers;
  if (status.standalone)
    answers[status.node].findings.push_back(
        remark("interrupted", "unavailable while the only node is stopped: all topics",
               "they continue when it is started", status.node));
  if (view == nullptr)
    return answers;
  std::map<node_id, needed_node> needed;
  for (const auto* logs : {&view->cluster().logs, &facts.internal})
    for (const auto& log : *logs)
      look_at(log, logs == &facts.internal, *view, needed);
  for (const auto& node : view->cluster().nodes) {
    auto& answer = answers[node.id];
    if (!node.connected) {
      answer.findings.push_back(
          remark("stopped", "node " + std::to_string(node.id.value) + " is offline already",
                 "lnc cluster health shows what that means for the others", node.id));
      continue;
    }
    answer = needed[node.id].answer(node.id, view->for_replicas());
    if (facts.internal.empty())
      answer.findings.push_back(remark(
          "unknown",
          "an older version leads the cluster: it does not tell whether restarted nodes have "
          "caught up",
          "wait until /health/ready of every other node answers 200", node.id));
  }
  return answers;
}

} // namespace lance::cluster
