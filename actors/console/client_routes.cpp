// The routes of docs/api/clients.md.
#include <algorithm>
#include <array>
#include <utility>

#include "actors/console/list_order.hpp"
#include "client/admin/clients.hpp"
#include "runtime/shell_word.hpp"
#include "wire/json_layout.hpp"

namespace lance::actors::console {

namespace {

struct client_page {
  wire::client_query query;
  std::uint64_t offset = 0;
  std::uint64_t limit = 0;
};

client::outcome<client_page> client_page_of(const request& asked) {
  constexpr std::uint64_t topics_on_page_max = 20'000;
  client_page page;
  const auto offset = asked.number("offset", 0);
  const auto limit = asked.number("limit", 100, 1'000);
  const auto troubled = asked.number("troubled", 0, std::numeric_limits<std::uint32_t>::max());
  const auto topics = asked.number("topics", page.query.topics_max, wire::client_topics_max);
  for (const auto* each : {&offset, &limit, &troubled, &topics})
    if (!*each)
      return tl::unexpected{each->error()};
  page.offset = *offset;
  page.limit = std::min(*limit, topics_on_page_max / std::max<std::uint64_t>(*topics, 1));
  page.query.text = asked.text("q").value_or("");
  page.query.troubled_secs = static_cast<std::uint32_t>(*troubled);
  page.query.topics_max = static_cast<std::uint32_t>(*topics);
  if (auto topic = asked.text("topic"); topic && !topic->empty())
    page.query.topics.push_back(*std::move(topic));
  return page;
}

template <class Row>
json client_page_json(const client::cluster_clients& all, const client_page& page, const char* name,
                      const std::vector<Row>& rows, const list_order& order) {
  json body{{"now_ms", all.now_ms},     {"total", rows.size()},         {"own_only", all.own_only},
            {"missing", json::array()}, {"outliers", order.outliers()}, {name, json::array()}};
  for (const auto& each : all.missing)
    body["missing"].push_back({{"node", each.node.value}, {"reason", each.body}});
  for (const auto at : order.page(page.offset, page.limit))
    body[name].push_back(order.marked(at, wire::json_writer::value_of(rows[at])));
  return body;
}

std::string client_command(const request& asked, std::vector<std::string> words,
                           const wire::client_query& query) {
  if (runtime::looks_like_option(query.text))
    words.emplace_back("--");
  if (!query.text.empty())
    words.push_back(query.text);
  return asked.command(words);
}

client::outcome<list_order> order_clients(std::string_view sort,
                                          const std::vector<wire::client_info>& all) {
  // Scripts use these words for an order, which name no column.
  constexpr std::array<std::pair<std::string_view, std::string_view>, 5> words{
      {{"id", ""},
       {"writes", "-write_bytes_per_s"},
       {"reads", "-read_bytes_per_s"},
       {"requests", "-requests_per_s"},
       {"error", "-last_error_ms"}}};
  for (const auto& [word, meaning] : words)
    if (sort == word)
      sort = meaning;
  const auto number = [&all](const char* name, auto of, double least_outlier) {
    return list_column{name,
                       [&all, of](std::size_t at) { return static_cast<double>(of(all[at])); },
                       least_outlier};
  };
  return list_order::of(
      sort, all.size(),
      {{"client_id", [&](std::size_t at) { return all[at].key.client_id; }},
       {"identity", [&](std::size_t at) { return all[at].key.identity; }},
       {"library", [&](std::size_t at) { return all[at].key.library + ' ' + all[at].key.version; }},
       number(
           "connections", [](const auto& one) { return one.connections; }, outlier_count),
       number(
           "requests_per_s", [](const auto& one) { return one.requests_per_s; }, outlier_count),
       number(
           "write_bytes_per_s", [](const auto& one) { return one.writes.traffic.bytes_per_s; },
           outlier_byte_rate),
       number(
           "read_bytes_per_s", [](const auto& one) { return one.reads.traffic.bytes_per_s; },
           outlier_byte_rate),
       number(
           "last_error_ms", [](const auto& one) { return one.last_error.times.last_ms; }, 0)});
}

client::outcome<list_order> order_refusals(std::string_view sort,
                                           const std::vector<wire::client_refusal>& all) {
  return list_order::of(
      sort, all.size(),
      {{"client_id", [&](std::size_t at) { return all[at].client_id; }},
       {"user", [&](std::size_t at) { return all[at].user; }},
       {"reason", [&](std::size_t at) { return all[at].reason; }},
       {"last_ms", [&](std::size_t at) { return static_cast<double>(all[at].times.last_ms); }},
       {"count", [&](std::size_t at) { return static_cast<double>(all[at].times.count); },
        outlier_count}});
}

response get_clients(const request& asked) {
  const auto page = client_page_of(asked);
  if (!page)
    return tl::unexpected{page.error()};
  const auto state = asked.text("state").value_or("all");
  if (state != "all" && state != "connected" && state != "disconnected")
    return bad_request("state is all, connected or disconnected");
  client::admin node{asked.node};
  auto all = client::list_clients(node, page->query);
  if (!all)
    return tl::unexpected{all.error()};

  const auto is_connected = [](const wire::client_info& each) { return each.connections > 0; };
  if (state != "all")
    std::erase_if(all->clients,
                  [&](const auto& each) { return is_connected(each) != (state == "connected"); });
  const auto order = order_clients(asked.text("sort").value_or(""), all->clients);
  if (!order)
    return tl::unexpected{order.error()};
  std::vector<std::string> words{"client", "list"};
  if (page->query.troubled_secs > 0)
    words.emplace_back("--errors");
  else if (state != "connected")
    words.emplace_back("--all");
  for (const auto& topic : page->query.topics)
    words.push_back("--topic=" + topic);
  auto body = client_page_json(*all, *page, "clients", all->clients, *order);
  body["connected"] = std::ranges::count_if(all->clients, is_connected);
  body["truncated"] = all->truncated;
  body["command"] = client_command(asked, std::move(words), page->query);
  return json_answer(std::move(body));
}

response get_refused_clients(const request& asked) {
  auto page = client_page_of(asked);
  if (!page)
    return tl::unexpected{page.error()};
  page->query.refusals_only = true;
  client::admin node{asked.node};
  const auto all = client::list_clients(node, page->query);
  if (!all)
    return tl::unexpected{all.error()};
  const auto order = order_refusals(asked.text("sort").value_or(""), all->refusals);
  if (!order)
    return tl::unexpected{order.error()};
  auto body = client_page_json(*all, *page, "refusals", all->refusals, *order);
  body["command"] = client_command(asked, {"client", "refused"}, page->query);
  return json_answer(std::move(body));
}

} // namespace

std::span<const route> client_routes() {
  constexpr std::chrono::milliseconds shared_for{2'000};
  static constexpr std::array routes{
      route{"/api/clients", route_kind::overview, get_clients, shared_for},
      route{"/api/clients/refused", route_kind::overview, get_refused_clients, shared_for}};
  return routes;
}

} // namespace lance::actors::console
