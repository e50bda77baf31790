#include "client/health/survey.hpp"

#include <algorithm>
#include <iterator>
#include <thread>
#include <utility>

#include "client/admin/mirrors.hpp"
#include "client/admin/tee_copy.hpp"
#include "client/admin/transactions.hpp"
#include "client/health/mirror_problems.hpp"
#include "client/records/units.hpp"
#include "runtime/released_formats.hpp"

namespace lance::client {

namespace {

constexpr std::uint64_t long_transaction_ms = 10'000;
constexpr std::chrono::milliseconds transactions_wait{2'000};
constexpr std::chrono::milliseconds leaders_wait{2'000};

// A new controller knows no leaders until they have reported, and a new topic has none at first.
bool lacks_only_new_leaders(const std::optional<std::vector<wire::finding>>& findings) {
  const auto may_pass = [](const wire::finding& each) {
    return !each.degraded || (each.kind == "no_leader" && each.age_secs && *each.age_secs < 3);
  };
  return findings && std::ranges::any_of(*findings, &wire::finding::degraded) &&
         std::ranges::all_of(*findings, may_pass);
}

} // namespace

connection_options limited(connection_options servers, std::chrono::milliseconds limit) {
  const auto left = deadline::earlier(servers.until, deadline::after(limit)).left();
  servers.request_timeout = std::clamp(std::chrono::ceil<std::chrono::milliseconds>(left),
                                       std::chrono::milliseconds{1}, servers.request_timeout);
  servers.connect_timeout = std::min(servers.connect_timeout, servers.request_timeout);
  return servers;
}

outcome<cluster_findings> ask_findings(const connection_options& servers, bool logs,
                                       std::chrono::milliseconds election_wait) {
  const auto status = admin{limited(servers, servers.request_timeout)}.cluster_status();
  if (!status)
    return tl::unexpected{status.error()};
  cluster_findings found{*status};
  if (!status->standalone) {
    const bool led = status->leader && status->quorum_available;
    admin server{limited(servers, led ? servers.request_timeout : election_wait)};
    auto told = server.describe_cluster({.logs = logs});
    const auto until = deadline::earlier(servers.until.half(), deadline::after(leaders_wait));
    while (told && lacks_only_new_leaders(told->findings) && !until.passed()) {
      std::this_thread::sleep_for(leaders_wait / 8);
      told = server.describe_cluster({.logs = logs});
    }
    if (told && !told->findings && !logs) // The caller needs all rows to judge the cluster itself.
      told = server.describe_cluster();
    if (told)
      found.cluster = std::move(*told);
    else if (told.error().code != errc::unsupported)
      found.notice =
          "cannot get the state of the whole cluster, only of this node: " + to_text(told.error());
  }
  const auto& findings = found.cluster ? found.cluster->findings : status->findings;
  found.judged = findings.has_value();
  if (findings)
    found.findings = *findings;
  return found;
}

std::vector<wire::finding> waiting_tees(const connection_options& servers) {
  auto tees = admin{servers}.list_tees().value_or(wire::tee_list{}).tees;
  std::erase_if(tees, [](const auto& tee) { return tee.state != wire::tee_state::retrying; });
  std::vector<wire::finding> found;
  for (const auto& copy : copies_of(std::move(tees)))
    found.push_back({.kind = "tee_waits",
                     .problem = "tee " + show_ids(ids_of(copy)) + " does not copy topic '" +
                                copy[0].topic + "' to " + copy[0].to,
                     .remedy = copy[0].problem,
                     .concerns = {copy[0].topic},
                     .age_secs = copy[0].retrying_secs});
  return found;
}

void add_mirror_findings(const connection_options& servers, cluster_findings& to) {
  if (to.status.formats < runtime::mirrors_level)
    return;
  admin server{servers};
  to.mirrors = find_mirrors(server);
  if (to.mirrors)
    std::ranges::move(stopped_mirrors(*to.mirrors), std::back_inserter(to.findings));
}

cluster_symptoms ask_symptoms(admin& servers, const wire::symptoms_query& query,
                              std::vector<node_id> nodes) {
  cluster_symptoms found;
  const auto reports = ask_nodes(servers, {.kind = std::string{wire::symptoms_report},
                                           .query = encode(query),
                                           .nodes = std::move(nodes)});
  if (!reports) {
    if (reports.error().code != errc::unsupported)
      found.notices.push_back("The nodes could not be asked: " + to_text(reports.error()));
    return found;
  }
  for (const auto& report : *reports) {
    const auto node = "Node " + std::to_string(report.node.value);
    auto symptoms = wire::decode_node_symptoms(as_bytes(report.body));
    if (report.status != wire::report_status::ok || !symptoms) {
      found.notices.push_back(
          node + " has not reported its groups, clients and disk: " +
          (report.status == wire::report_status::ok ? "its answer is malformed" : report.body));
      continue;
    }
    if (symptoms->omitted_groups > 0)
      found.notices.push_back(node + " has left out " +
                              show_count(symptoms->omitted_groups, "more group") +
                              ": see lnc group list");
    // After a change of coordinator two nodes report a group for a while. The worse report wins.
    for (auto& group : std::exchange(symptoms->groups, {}))
      if (auto& known = found.groups[group.name]; group.status <= known.status)
        known = std::move(group);
    found.nodes.emplace(report.node, std::move(*symptoms));
  }
  return found;
}

std::vector<wire::transaction_info> ask_long_transactions(const connection_options& servers,
                                                          std::vector<std::string>& notices) {
  auto open = transactions{limited(servers, transactions_wait)}.list(true);
  if (!open) {
    if (open.error().code != errc::unsupported)
      notices.push_back("The transactions could not be listed: " + to_text(open.error()));
    return {};
  }
  std::erase_if(*open, [](const auto& each) { return each.age_ms < long_transaction_ms; });
  return std::move(*open);
}

} // namespace lance::client
