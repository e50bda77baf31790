#include "actors/console/history_routes.hpp"

#include <array>

#include "actors/history/queries.hpp"
#include "client/admin/groups.hpp"
#include "client/admin/node_reports.hpp"
#include "wire/byte_layout.hpp"

namespace lance::actors::console {

namespace {

client::outcome<history::view_query> history_query_of(const request& asked, history::view wanted) {
  history::view_query query{wanted};
  if (wanted == history::view::change_log && asked.text("clients") && !asked.flag("clients"))
    query.wanted = history::view::cluster_changes;
  const auto range = asked.text("range").value_or("hour");
  if (range != "hour" && range != "day")
    return bad_request("range must be hour or day");
  query.day = range == "day";
  if (const auto kind = asked.text("kind").value_or(""); !kind.empty()) {
    query.kind = wire::parse_word<history::change_kind>(kind);
    if (!query.kind)
      return bad_request("kind must be setting, leader, node, version or client");
  }
  const bool named = wanted == history::view::topic || wanted == history::view::group;
  const auto text = named ? asked.required("name") : asked.text("q").value_or("");
  if (!text)
    return tl::unexpected{text.error()};
  if (text->size() > history::queried_text_bytes_max)
    return bad_request(std::string{named ? "name" : "q"} + " is longer than 1,000 bytes");
  query.text = *text;
  const auto node = asked.number("node", 0, std::numeric_limits<std::uint16_t>::max());
  const auto offset = asked.number("offset", 0, std::numeric_limits<std::uint32_t>::max());
  const auto limit = asked.number("limit", query.limit, history::listed_changes_max);
  for (const auto* number : {&node, &offset, &limit})
    if (!*number)
      return tl::unexpected{number->error()};
  if (asked.text("node"))
    query.node = node_id{static_cast<std::uint16_t>(*node)};
  query.offset = static_cast<std::uint32_t>(*offset);
  query.limit = static_cast<std::uint32_t>(*limit);
  return query;
}

client::outcome<std::string> ask_history_of(client::admin& own, node_id node,
                                            const history::view_query& query) {
  auto reports = client::ask_nodes(own, {.kind = std::string{history::view_report_kind},
                                         .query = std::string{as_text(wire::to_bytes(query))},
                                         .nodes = {node},
                                         .timeout_ms = 5'000});
  if (!reports)
    return tl::unexpected{reports.error()};
  auto& report = reports->at(0);
  if (report.status == wire::report_status::not_authorized)
    return client::refuse(
        errc::not_authorized,
        "no permission to describe " + query.text +
            (query.wanted == history::view::group ? ", or one of its topics" : ""));
  if (report.status != wire::report_status::ok)
    return client::refuse(errc::forward_failed, "the history is unavailable: " + report.body);
  return std::move(report.body);
}

// This node has a copy of the whole history, so no other node can delay the answer. But only the
// coordinator of a group knows whether it reads a topic that is hidden from the caller.
client::outcome<std::string> ask_own_history(const request& asked,
                                             const history::view_query& query) {
  client::admin own{asked.node};
  const auto hello = own.hello();
  if (!hello)
    return tl::unexpected{hello.error()};
  auto body = ask_history_of(own, hello->node, query);
  if (body || body.error().code != errc::not_authorized || query.wanted != history::view::group ||
      !wire::valid_group_name(query.text))
    return body;
  const auto group = client::groups{asked.node}.describe(query.text);
  if (!group || group->coordinator == hello->node)
    return body;
  return ask_history_of(own, group->coordinator, query);
}

template <history::view Wanted>
response show_history(const request& asked) {
  const auto query = history_query_of(asked, Wanted);
  if (!query)
    return tl::unexpected{query.error()};
  auto body = ask_own_history(asked, *query);
  if (!body)
    return tl::unexpected{body.error()};
  return http_answer{.body = *std::move(body)};
}

} // namespace

client::outcome<json> topic_rates(const request& asked) {
  const auto body = ask_own_history(asked, {history::view::rates});
  if (!body)
    return tl::unexpected{body.error()};
  return json::parse(*body);
}

std::span<const route> history_routes() {
  using history::view;
  using std::chrono::seconds;
  constexpr auto overview = route_kind::overview;
  static constexpr std::array routes{
      route{"/api/history", overview, show_history<view::cluster>, seconds{5}},
      route{"/api/history/topic", overview, show_history<view::topic>, seconds{5}},
      route{"/api/history/group", overview, show_history<view::group>, seconds{5}},
      route{"/api/history/changes", overview, show_history<view::change_log>, seconds{2}}};
  return routes;
}

} // namespace lance::actors::console
