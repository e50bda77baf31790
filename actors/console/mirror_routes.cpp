// The route of docs/api/mirrors.md lists the links and a page of their topics.
#include <algorithm>
#include <array>
#include <utility>

#include "actors/console/list_order.hpp"
#include "client/admin/mirrors.hpp"
#include "wire/json_layout.hpp"

namespace lance::actors::console {

namespace {

client::outcome<list_order> order_mirrors(std::string_view sort, const wire::mirror_list& list) {
  const auto& all = list.topics;
  const auto cell_of = [](std::optional<std::uint64_t> value) {
    return value ? list_cell{static_cast<double>(*value)} : list_cell{};
  };
  return list_order::of(
      sort, all.size(),
      {{"name", [&](std::size_t at) { return all[at].row.name; }},
       {"link", [&](std::size_t at) { return all[at].row.link; }},
       {"state", [&](std::size_t at) { return std::string{wire::to_text(all[at].row.state)}; }},
       {"lag", [&](std::size_t at) { return cell_of(all[at].lag); }},
       {"age_ms",
        [&](std::size_t at) { return cell_of(client::mirror_age_ms(all[at], list.now_ms)); }}});
}

json mirror_topic_json(const wire::mirror_topic_status& topic, std::int64_t now_ms) {
  auto row = wire::json_writer::value_of(topic);
  if (const auto age = client::mirror_age_ms(topic, now_ms))
    row["age_ms"] = *age;
  if (topic.error.is_set())
    row["remedy"] = client::mirror_topic_remedy(topic);
  return row;
}

response get_mirrors(const request& asked) {
  const auto offset = asked.number("offset", 0);
  const auto limit = asked.number("limit", 100, 1'000);
  if (!offset || !limit)
    return tl::unexpected{offset ? limit.error() : offset.error()};
  wire::describe_mirrors_request query;
  if (auto topic = asked.text("topic")) {
    if (!wire::valid_topic_name(*topic))
      return bad_request("the parameter 'topic' must be the name of a topic");
    query.topics.push_back(*std::move(topic));
    query.partitions = asked.flag("partitions");
  }
  client::admin node{asked.node};
  const auto list = client::find_mirrors(node, std::move(query));
  if (!list)
    return tl::unexpected{list.error()};
  const auto order = order_mirrors(asked.text("sort").value_or(""), *list);
  if (!order)
    return tl::unexpected{order.error()};
  json body{{"now_ms", list->now_ms},
            {"links", json::array()},
            {"topics", json::array()},
            {"total", list->topics.size()},
            {"command", asked.command({"mirror", "status"})}};
  for (const auto& each : list->links) {
    auto link = wire::json_writer::value_of(each);
    if (each.facts.error.is_set())
      link["remedy"] = wire::mirror_remedy(each.facts.error.cause, each.link.name, {});
    body["links"].push_back(std::move(link));
  }
  for (const auto at : order->page(*offset, *limit))
    body["topics"].push_back(mirror_topic_json(list->topics[at], list->now_ms));
  return json_answer(std::move(body));
}

} // namespace

std::span<const route> mirror_routes() {
  static constexpr std::array routes{
      route{"/api/mirrors", route_kind::overview, get_mirrors, std::chrono::seconds{1}}};
  return routes;
}

} // namespace lance::actors::console
