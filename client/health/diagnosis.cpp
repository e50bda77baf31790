#include "client/health/diagnosis.hpp"

#include <algorithm>
#include <cctype>
#include <cstdlib>
#include <iterator>
#include <set>
#include <tuple>

#include "client/admin/node_reports.hpp"
#include "client/health/acknowledgements.hpp"
#include "client/health/client_problems.hpp"
#include "client/health/group_problems.hpp"
#include "client/health/mirror_problems.hpp"
#include "client/health/node_problems.hpp"
#include "client/health/remote_problems.hpp"
#include "client/health/share_problems.hpp"
#include "client/health/transaction_problems.hpp"
#include "client/records/units.hpp"

namespace lance::client {

namespace {

constexpr std::size_t shown_problems_max = 50;

void add_group_problems(diagnosis& to, const std::vector<wire::transaction_info>& open) {
  std::vector<const wire::group_symptoms*> groups;
  groups.reserve(to.symptoms.groups.size());
  for (const auto& [name, group] : to.symptoms.groups)
    groups.push_back(&group);
  std::ranges::stable_sort(groups, {}, [](const auto* each) { return each->status; });
  for (const auto* group : groups)
    if (auto found = group_problem(*group, open, to.time_ms))
      to.problems.push_back(std::move(*found));
}

// A node that has not answered the first request would delay each further one as long.
std::vector<node_id> responsive_nodes(const diagnosis& seen) {
  std::vector<node_id> nodes;
  nodes.reserve(seen.symptoms.nodes.size());
  for (const auto& [node, symptoms] : seen.symptoms.nodes)
    nodes.push_back(node);
  return nodes;
}

cluster_clients ask_clients(admin& servers, const wire::client_query& query, diagnosis& to) {
  auto listed = list_clients(servers, query, responsive_nodes(to));
  if (listed)
    return *std::move(listed);
  to.symptoms.notices.push_back("The clients could not be listed: " + to_text(listed.error()));
  return {};
}

// Listing ACLs is audited, and needs the same right as listing the clients of other users.
std::vector<wire::acl> ask_denials(admin& servers, const wire::client_report& troubled) {
  if (troubled.own_only || std::ranges::none_of(troubled.clients, is_denied_by_acl))
    return {};
  // If the request fails, the problem still names the cause and the command that lists the ACLs.
  return servers.describe_acls({.permission = wire::acl_permission::deny})
      .value_or(std::vector<wire::acl>{});
}

void add_affected(problem& to, const cluster_symptoms& all, const wire::client_report& report) {
  const std::set<std::string> topics{to.topics.names.begin(), to.topics.names.end()};
  const auto hits = [&](const std::string& topic) {
    if (topics.empty())
      to.topics.names.push_back(topic);
    return topics.empty() || topics.contains(topic);
  };
  const auto uses = [&](const wire::client_flow& flow) {
    return std::ranges::count_if(flow.topics, hits, &wire::client_topic::name) > 0;
  };
  const bool readers = to.reach == problem_reach::readers || to.reach == problem_reach::topic_users;
  for (const auto& [name, group] : all.groups)
    if (readers && std::ranges::count_if(group.topics, hits) > 0)
      to.groups.names.push_back(name);
  for (const auto& each : report.clients) {
    const bool elsewhere = to.reach == problem_reach::node_writers &&
                           std::ranges::find_first_of(each.nodes, to.nodes) == each.nodes.end();
    if (elsewhere || (each.connections == 0 && each.last_ms < to.since_ms))
      continue;
    if ((readers && uses(each.reads)) ||
        (to.reach != problem_reach::readers &&
         (uses(each.writes) || topics.contains(each.last_error.name))))
      to.clients.names.push_back(short_name_of(each.key));
  }
}

// All groups and clients are asked for only while a problem needs them.
void find_affected(admin& servers, diagnosis& to) {
  std::set<std::string> topics;
  bool all_topics = false;
  bool groups_needed = false;
  for (const auto& each : to.problems)
    if (each.reach != problem_reach::named) {
      topics.insert(each.topics.names.begin(), each.topics.names.end());
      all_topics = all_topics || each.topics.names.empty();
      groups_needed = groups_needed || each.reach == problem_reach::readers ||
                      each.reach == problem_reach::topic_users;
    }
  if (topics.empty() && !all_topics)
    return;
  wire::client_query query;
  if (!all_topics && std::ranges::all_of(topics, wire::valid_topic_name) &&
      topics.size() <= wire::queried_topics_max)
    query.topics.assign(topics.begin(), topics.end());
  const auto clients = ask_clients(servers, query, to);
  const auto groups = groups_needed
                          ? ask_symptoms(servers, {.all_groups = true}, responsive_nodes(to))
                          : cluster_symptoms{};
  for (auto& each : to.problems)
    if (each.reach != problem_reach::named)
      add_affected(each, groups, clients);
}

// One node has the changes of all. Without its console, it has no history.
void add_changes(admin& servers, node_id asked, diagnosis& to) {
  constexpr std::uint64_t before_ms = 600'000;
  constexpr std::uint64_t noticed_within_ms = 15'000;
  constexpr std::size_t changes_max = 3;
  if (std::ranges::none_of(to.problems, &problem::is_urgent))
    return;
  const auto reports = ask_nodes(servers, {std::string{wire::recent_changes_report}, {}, {asked}});
  if (!reports || reports->empty())
    return;
  auto recent =
      wire::decode_recent_changes(as_bytes(reports->front().body)).value_or(wire::recent_changes{});
  for (auto& change : recent.changes) {
    change.time_ms += to.time_ms - recent.now_ms;
    for (auto& each : to.problems) {
      const auto since_ms = each.since_ms.value_or(to.time_ms);
      const auto concerns = [](const affected_names& hit, const std::string& name) {
        return name.empty() || std::ranges::count(hit.names, name) > 0;
      };
      if (each.is_urgent() && each.changes.size() < changes_max &&
          change.time_ms + before_ms >= since_ms &&
          change.time_ms <= since_ms + noticed_within_ms && concerns(each.topics, change.topic) &&
          concerns(each.groups, change.group))
        each.changes.push_back(change);
    }
  }
}

void sum_up(diagnosis& to, const cluster_findings& found, bool degraded) {
  const auto urgent =
      static_cast<std::size_t>(std::ranges::count_if(to.problems, &problem::is_urgent));
  to.healthy = !degraded && found.notice.empty();
  to.state = degraded ? "degraded" : !to.healthy ? "unknown" : urgent > 0 ? "warning" : "healthy";
  const auto nodes = found.status.node_count;
  if (degraded)
    to.sentence = nodes == 1 ? "The node is degraded" : "The cluster is degraded";
  else if (!to.healthy)
    to.sentence = "The state of the cluster is unknown";
  else if (urgent > 0)
    to.sentence = nodes == 1 ? "The node is up" : "The cluster is up";
  else
    to.sentence = nodes == 1 ? "The node is healthy"
                             : "The cluster is healthy, with " +
                                   show_count(found.status.healthy_nodes, "node");
  if (urgent > 0) {
    auto first = to.problems.front().title;
    first[0] = static_cast<char>(std::tolower(static_cast<unsigned char>(first[0])));
    to.sentence += (degraded ? ": " : ", but ") + first;
  }
  // The groups that a node has left out may be urgent, or only advice.
  const bool partial = std::ranges::any_of(to.symptoms.nodes, [](const auto& each) {
    return each.second.omitted_groups + each.second.omitted_warnings > 0;
  });
  const std::string opening = partial ? " (and at least " : " (and ";
  to.sentence += urgent > 1 ? opening + show_count(urgent - 1, "more problem") + ")." : ".";
}

} // namespace

diagnosis diagnose(const connection_options& servers, const cluster_findings& found,
                   bool with_keys) {
  admin server{servers};
  diagnosis made{.symptoms = ask_symptoms(server, {.with_keys = with_keys})};
  made.time_ms = runtime::real_clock{}.wall_ns() / ms_in_ns;
  if (!found.notice.empty())
    made.symptoms.notices.push_back("The node " + found.notice);
  made.findings = found.findings;
  std::ranges::move(unreadable_objects(made.symptoms), std::back_inserter(made.findings));
  const bool degraded = std::ranges::any_of(made.findings, &wire::finding::degraded);
  const bool reports = !made.symptoms.nodes.empty();
  made.problems = node_problems(found, made.symptoms, made.time_ms);
  std::ranges::move(remote_problems(made.symptoms, made.time_ms),
                    std::back_inserter(made.problems));
  std::vector<wire::transaction_info> open;
  if (std::ranges::any_of(found.findings,
                          [](const auto& each) { return each.kind.starts_with("transaction_"); }))
    open = ask_long_transactions(servers, made.symptoms.notices);
  // A full share is the cause of the clients' errors, so it comes first.
  std::ranges::move(share_problems(made.symptoms, made.time_ms), std::back_inserter(made.problems));
  std::int64_t skew_ms = 0;
  if (reports) {
    const auto troubled = ask_clients(server, {.troubled_secs = client_trouble_secs}, made);
    add_wrong_clocks(made.problems, troubled.clocks_ahead_ms);
    for (const auto& [node, ahead_ms] : troubled.clocks_ahead_ms)
      skew_ms = std::max(skew_ms, std::abs(ahead_ms));
    std::ranges::move(client_problems(troubled, degraded, ask_denials(server, troubled)),
                      std::back_inserter(made.problems));
  }
  // A finding has only the id of a transaction, and the coordinator also knows its topics.
  auto detailed = transaction_problems(servers, open, made.symptoms, made.time_ms,
                                       static_cast<std::uint64_t>(skew_ms));
  if (!detailed.empty())
    std::erase_if(made.problems, [](const auto& each) { return each.kind == "transaction_open"; });
  std::ranges::move(detailed, std::back_inserter(made.problems));
  add_group_problems(made, open);
  if (found.mirrors)
    std::ranges::move(mirror_problems(*found.mirrors), std::back_inserter(made.problems));
  else
    made.symptoms.notices.push_back("The mirrors could not be listed: " +
                                    to_text(found.mirrors.error()));
  std::ranges::for_each(made.problems, make_safe_to_paste);
  for (auto& each : made.problems)
    each.id = id_of(each);
  if (reports)
    mark_acknowledged(made.problems,
                      ask_acknowledgements(server, made.problems, responsive_nodes(made)),
                      made.time_ms);
  // A nearly full disk can last for weeks, and is the cause of no other problem yet.
  std::ranges::stable_sort(made.problems, {}, [](const auto& each) {
    return std::tuple{each.severity, !each.is_urgent(), each.kind == "disk_low"};
  });
  sum_up(made, found, degraded);
  made.omitted_problems = made.problems.size() - std::min(made.problems.size(), shown_problems_max);
  made.problems.resize(made.problems.size() - made.omitted_problems);
  if (reports) {
    find_affected(server, made);
    add_changes(server, found.status.node, made);
  }
  for (auto& each : made.problems)
    for (auto* names : {&each.topics, &each.groups, &each.clients})
      names->shorten();
  return made;
}

} // namespace lance::client
