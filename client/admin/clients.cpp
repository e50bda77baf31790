#include "client/admin/clients.hpp"

#include <algorithm>
#include <map>
#include <tuple>
#include <utility>

#include "runtime/clock.hpp"
#include "wire/byte_layout.hpp"

namespace lance::client {

namespace {

void add_traffic(wire::client_traffic& to, const wire::client_traffic& more) noexcept {
  to.bytes += more.bytes;
  to.records += more.records;
  to.bytes_per_s += more.bytes_per_s;
  to.records_per_s += more.records_per_s;
}

void merge_flow(wire::client_flow& to, wire::client_flow more) {
  add_traffic(to.traffic, more.traffic);
  to.more_topics = to.more_topics || more.more_topics;
  std::ranges::move(std::exchange(to.topics, {}), std::back_inserter(more.topics));
  std::ranges::sort(more.topics, {}, &wire::client_topic::name);
  for (auto& each : more.topics) {
    if (to.topics.empty() || to.topics.back().name != each.name) {
      to.topics.push_back(std::move(each));
      continue;
    }
    add_traffic(to.topics.back().traffic, each.traffic);
    to.topics.back().last_ms = std::max(to.topics.back().last_ms, each.last_ms);
  }
}

/// The newer event gives the texts. Both are counted if one repeats the other.
template <class Event>
void merge_event(Event& to, Event other) {
  if (other.times.last_ms > to.times.last_ms)
    std::swap(to, other);
  if (to.repeats(other))
    to.times.add(other.times);
}

void merge_client(wire::client_info& to, wire::client_info more, node_id node) {
  to.first_ms = to.nodes.empty() ? more.first_ms : std::min(to.first_ms, more.first_ms);
  if (to.connections == 0 && more.connections > 0)
    to.nodes.clear();
  if (to.connections == 0 || more.connections > 0)
    to.nodes.push_back(node);
  if (more.last_ms >= to.last_ms)
    to.groups = std::move(more.groups);
  to.key = std::move(more.key);
  to.connections += more.connections;
  to.connects += more.connects;
  to.last_ms = std::max(to.last_ms, more.last_ms);
  to.requests_per_s += more.requests_per_s;
  merge_flow(to.writes, std::move(more.writes));
  merge_flow(to.reads, std::move(more.reads));
  to.throttled.add(more.throttled);
  merge_event(to.last_error, std::move(more.last_error));
}

void merge_refusal(wire::client_refusal& to, wire::client_refusal more, node_id node) {
  to.nodes.push_back(node);
  more.nodes = to.nodes;
  merge_event(to, std::move(more));
}

} // namespace

cluster_clients merge_client_reports(std::vector<wire::node_report> reports,
                                     const wire::client_query& query, std::uint64_t now_ms) {
  cluster_clients all;
  std::map<wire::client_key, wire::client_info> clients;
  std::map<std::tuple<std::string, std::string, std::string>, wire::client_refusal> refusals;
  for (auto& each : reports) {
    if (each.status != wire::report_status::ok) {
      all.missing.push_back(std::move(each));
      continue;
    }
    auto report = wire::from_front<wire::client_report>(as_bytes(each.body));
    if (!report) {
      all.missing.push_back(
          {each.node, wire::report_status::failed, "the node's report cannot be decoded"});
      continue;
    }
    now_ms = now_ms == 0 ? report->now_ms : now_ms;
    all.clocks_ahead_ms[each.node] = static_cast<std::int64_t>(report->now_ms - now_ms);
    wire::move_to_clock(*report, now_ms);
    all.now_ms = std::max(all.now_ms, report->now_ms);
    all.own_only = all.own_only || report->own_only;
    all.truncated = all.truncated || report->truncated;
    for (auto& one : report->rights)
      if (one.client < report->clients.size()) {
        report->clients[one.client].groups = std::move(one.groups);
        report->clients[one.client].last_error.acl = std::move(one.acl);
      }
    for (auto& one : report->clients) {
      auto& to = clients[one.key];
      merge_client(to, std::move(one), each.node);
    }
    for (auto& one : report->refusals) {
      auto& to = refusals[{one.address, one.user, one.reason}];
      merge_refusal(to, std::move(one), each.node);
    }
  }
  all.clients.reserve(clients.size());
  for (auto& [key, each] : clients) {
    wire::select_topics(each.writes, query);
    wire::select_topics(each.reads, query);
    all.clients.push_back(std::move(each));
  }
  std::stable_partition(all.clients.begin(), all.clients.end(),
                        [](const auto& each) { return each.connections > 0; });
  for (auto& [key, each] : refusals)
    all.refusals.push_back(std::move(each));
  std::ranges::sort(all.refusals, std::greater{},
                    [](const auto& each) { return each.times.last_ms; });
  return all;
}

outcome<cluster_clients> list_clients(admin& servers, const wire::client_query& query,
                                      std::vector<node_id> nodes) {
  const auto too_long = [](const auto& text) { return text.size() > wire::client_text_bytes_max; };
  if (too_long(query.text) || std::ranges::any_of(query.topics, too_long))
    return refuse(errc::invalid_request, "a search text or topic name has at most 255 bytes");
  if (query.topics.size() > wire::queried_topics_max)
    return refuse(errc::invalid_request, "a search for clients names at most 200 topics");
  auto reports = ask_nodes(servers, {.kind = std::string{wire::clients_report_kind},
                                     .query = std::string{as_text(wire::to_bytes(query))},
                                     .nodes = std::move(nodes)});
  if (!reports)
    return tl::unexpected{std::move(reports.error())};
  return merge_client_reports(*std::move(reports), query,
                              runtime::real_clock{}.wall_ns() / ms_in_ns);
}

outcome<std::optional<wire::client_info>>
latest_client_of(admin& servers, const std::string& identity, const std::string& address) {
  auto all = list_clients(
      servers, {.text = identity.substr(0, wire::client_text_bytes_max), .topics_max = 0});
  if (!all)
    return tl::unexpected{std::move(all.error())};
  // The names of a certificate stand before the user.
  std::erase_if(all->clients, [&](const wire::client_info& each) {
    return each.key.identity != identity && !each.key.identity.ends_with(' ' + identity);
  });
  const auto latest = std::ranges::max_element(all->clients, {}, [&](const auto& each) {
    return std::pair{each.key.address == address, each.last_ms};
  });
  return latest == all->clients.end() ? std::nullopt : std::optional{std::move(*latest)};
}

} // namespace lance::client
