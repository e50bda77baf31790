// The routes show topics with their partitions and settings (docs/api/topics.md).
#include <algorithm>
#include <array>
#include <cmath>

#include "actors/console/command_words.hpp"
#include "actors/console/history_routes.hpp"
#include "actors/console/list_order.hpp"
#include "actors/console/parameters.hpp"
#include "actors/console/partition_rates.hpp"
#include "actors/console/refresh_time.hpp"
#include "client/admin/remote_reports.hpp"
#include "client/admin/retention.hpp"
#include "cluster/health/judge.hpp"
#include "runtime/clock.hpp"
#include "wire/client_report.hpp"
#include "wire/kept_groups.hpp"
#include "wire/known_settings.hpp"
#include "wire/retention_rule.hpp"
#include "wire/setting_effects.hpp"

namespace lance::actors::console {

namespace {

/// A cluster without a leader describes no topic. The page then gets the names after this time.
constexpr std::chrono::seconds topic_details_wait{3};

client::connection_options for_topic_details(client::connection_options node) {
  node.until = client::deadline::earlier(node.until, client::deadline::after(topic_details_wait));
  return node;
}

json topic_head(const wire::topic_info& topic, const client::outcome<json>& rates) {
  auto row = rates ? rates->value(topic.name, json{{"records_per_s", 0}, {"bytes_per_s", 0}})
                   : json::object();
  row.update(
      {{"name", topic.name}, {"id", topic.id.value}, {"created_ms", topic.created_at * 1000}});
  return row;
}

bool lacks_its_leader(const wire::partition_info& one) {
  return one.state == wire::partition_unreachable || (!one.replicas.empty() && !one.leader);
}

json topic_summary(const request& asked, const wire::topic_description& topic,
                   const client::outcome<json>& rates) {
  const auto& policy = topic.topic.policy;
  auto row = topic_head(topic.topic, rates);
  row.update({{"partitions", topic.partitions.size()},
              {"replicas", policy.replicas.value_or(1)},
              {"max_age_secs", policy.max_age_secs.value_or(0)},
              {"max_bytes", policy.max_bytes.value_or(0)},
              {"compact", policy.compact.value_or(false)},
              {"keeps", client::limit_text(wire::with_limits_of(asked.configured, policy))},
              {"unavailable", std::ranges::count_if(topic.partitions, lacks_its_leader)}});
  if (topic.topic.settings_hidden)
    row.update({{"max_age_secs", nullptr},
                {"max_bytes", nullptr},
                {"compact", nullptr},
                {"keeps", "hidden by an ACL"}});
  if (policy.mode)
    row["mode"] = wire::to_text(*policy.mode);
  if (policy.durability)
    row["durability"] = wire::to_text(*policy.durability);
  if (const auto bytes = client::stored_bytes(topic))
    row.update({{"bytes", *bytes}, {"records", client::stored_records(topic)}});
  return row;
}

// The sums are left out unless all partitions are known.
json with_remote_sums(json row, const wire::topic_description& topic) {
  std::uint64_t local = 0;
  std::uint64_t remote = 0;
  for (const auto& each : topic.partitions) {
    if (!each.remote)
      return row;
    local += each.bytes;
    remote += each.remote->bytes;
  }
  row.update({{"local_bytes", local}, {"remote_bytes", remote}});
  return row;
}

response get_topics(const request& asked) {
  parameters given{asked};
  const auto part = given.text("q").value_or("");
  const auto sort = given.text("sort").value_or("");
  const auto offset = given.number("offset").value_or(0);
  const auto limit = given.number("limit", 0, 200).value_or(50);
  if (const auto wrong = given.error())
    return *wrong;
  const auto node = for_topic_details(asked.node);
  client::admin server{node};
  auto topics = server.list_topics();
  if (!topics)
    return tl::unexpected{topics.error()};
  std::erase_if(*topics, [&](const auto& each) { return !wire::contains_query(each.name, part); });
  std::ranges::sort(*topics, {}, &wire::topic_info::name);
  const auto rates = topic_rates(asked);
  std::vector<json> all;
  all.reserve(topics->size());
  for (const auto& each : *topics)
    all.push_back(topic_head(each, rates));
  std::uint64_t partitions = 0;
  const auto describe = [&](std::size_t at) {
    const auto topic = node.until.passed()
                           ? client::refuse(errc::timed_out, "the cluster did not answer in time")
                           : server.describe_topic((*topics)[at].name);
    if (topic) {
      all[at] = topic_summary(asked, *topic, rates);
      partitions += topic->partitions.size();
    } else {
      all[at]["problem"] = topic.error().sentence;
    }
  };
  // Names and rates are known without descriptions. Any other order needs those of all topics.
  const auto column = sorted_column(sort);
  const bool describes_all = all.size() <= limit || column == "partitions" ||
                             column == "replicas" || column == "records" || column == "bytes";
  for (std::size_t at = 0; describes_all && at < all.size(); ++at)
    describe(at);
  const auto unsorted =
      std::ranges::count_if(all, [](const json& each) { return each.contains("problem"); });
  const auto order = list_order::of(
      sort, all.size(),
      {member_column(all, "name"), member_column(all, "partitions"), member_column(all, "replicas"),
       member_column(all, "records", outlier_count), member_column(all, "bytes", outlier_bytes),
       member_column(all, "records_per_s", outlier_rate),
       member_column(all, "bytes_per_s", outlier_byte_rate)});
  if (!order)
    return tl::unexpected{order.error()};
  auto rows = json::array();
  for (const auto at : order->page(offset, limit)) {
    if (!describes_all)
      describe(at);
    all[at]["readable"] =
        asked.serves_records && asked.may(cluster::rights::read_topic, (*topics)[at].name);
    rows.push_back(order->marked(at, std::move(all[at])));
  }
  // A node of a cluster handles each description twice: it also reads the answer of the leader.
  return json_answer({{"total", topics->size()},
                      {"offset", offset},
                      {"refresh_ms", refresh_ms_for(2 * partitions)},
                      {"topics", std::move(rows)},
                      {"outliers", order->outliers()},
                      {"undescribed", unsorted},
                      {"command", asked.command({"topic", "list"})}});
}

json topic_settings_json(const wire::topic_policy& policy, const wire::node_settings& node) {
  auto rows = json::array();
  std::vector<wire::known_setting> shown{wire::known_settings().begin(),
                                         wire::known_settings().end()};
  shown.insert(
      std::ranges::lower_bound(shown, wire::retention_rule_setting, {}, &wire::known_setting::name),
      *wire::find_setting(wire::retention_rule_setting));
  for (const auto& each : shown) {
    const auto value = wire::value_of(policy.settings, each.name);
    if ((each.internal && value.empty()) || each.name == wire::retention_ms_setting ||
        each.name == wire::retention_bytes_setting)
      continue;
    const auto implied = wire::implied_value(each, policy, node);
    const auto unset = implied.empty() ? each.default_value : std::string_view{implied};
    rows.push_back({{"name", each.name},
                    {"value", value.empty() ? unset : value},
                    {"default", unset},
                    {"set", !value.empty()}});
    if (const auto why = wire::why_without_effect(each.name, policy, node.remote.copy_all);
        !why.empty())
      rows.back()["no_effect"] = why;
  }
  return rows;
}

json replica_ids(const std::vector<node_id>& nodes) {
  auto ids = json::array();
  for (const auto each : nodes)
    ids.push_back(each.value);
  return ids;
}

json topic_partition_json(const wire::partition_info& one,
                          const wire::cluster_description& places) {
  json row{{"partition", one.partition},
           {"state", lacks_its_leader(one)                    ? wire::partition_unreachable
                     : one.state == wire::partition_elsewhere ? "open"
                                                              : one.state}};
  if (wire::has_known_ends(one))
    row.update({{"first_record", one.first_record.value},
                {"end_record", one.first_record.value + one.records},
                {"records", one.records},
                {"bytes", client::stored_bytes(one)}});
  if (one.remote)
    row.update({{"local_first_record", one.remote->local_first.value},
                {"local_bytes", one.bytes},
                {"remote_bytes", one.remote->bytes}});
  if (one.leader)
    row["leader"] = one.leader->value;
  if (!one.replicas.empty())
    row["replicas"] = replica_ids(one.replicas);
  if (const auto log = std::ranges::find(places.logs, one.log, &wire::cluster_log::log);
      log != places.logs.end())
    row["in_sync"] = replica_ids(cluster::complete_voters(*log, places.nodes));
  return row;
}

// Returns false if the rates need a second request.
bool add_partition_rates(const request& asked, const wire::topic_description& topic,
                         std::vector<json>& rows) {
  partition_rates::log_ends ends(topic.partitions.size());
  for (std::size_t at = 0; at < ends.size(); ++at)
    if (const auto& one = topic.partitions[at]; wire::has_known_ends(one) && !one.unconfirmed)
      ends[at] = partition_rates::log_end{
          one.first_record.value + one.records + one.missing_records, one.end.value};
  const auto rates = asked.rates->measure({topic.topic.id.value, topic.topic.created_at}, ends,
                                          runtime::real_clock{}.steady_ns());
  for (std::size_t at = 0; at < rates.size(); ++at)
    if (rates[at])
      rows[at].update({{"records_per_s", std::round(rates[at]->records_per_s * 1000) / 1000},
                       {"bytes_per_s", std::round(rates[at]->bytes_per_s)}});
  return std::ranges::any_of(rates, [](const auto& each) { return each.has_value(); }) ||
         std::ranges::none_of(ends, [](const auto& each) { return each.has_value(); });
}

response get_topic(const request& asked) {
  parameters given{asked};
  const auto name = given.topic("name");
  const auto sort = given.text("sort").value_or("");
  const auto offset = given.number("offset").value_or(0);
  const auto limit = given.number("limit", 0, wire::topic_partitions_max).value_or(100);
  if (const auto wrong = given.error())
    return *wrong;
  client::admin server{for_topic_details(asked.node)};
  auto topic = server.describe_topic(name);
  if (!topic)
    return tl::unexpected{topic.error()};
  // The leaders are asked only if the describing node lacks a replica, since that costs them more.
  const auto lacks_part = [](const auto& one) { return !one.remote && one.leader; };
  if (client::uses_bucket(*topic) && std::ranges::any_of(topic->partitions, lacks_part))
    client::add_remote_parts(server, *topic); // The page shows a missing size as unknown.
  std::vector<json> all(topic->partitions.size(), json::object());
  const bool rated = add_partition_rates(asked, *topic, all);
  wire::cluster_description places;
  if (limit > 0 && !all.empty() && !topic->partitions.front().replicas.empty())
    places = server.describe_cluster({.topic = name}).value_or(places);
  for (std::size_t at = 0; at < all.size(); ++at)
    all[at].update(topic_partition_json(topic->partitions[at], places));
  const auto order = list_order::of(
      sort, all.size(),
      {member_column(all, "partition"), member_column(all, "state"), member_column(all, "leader"),
       member_column(all, "first_record"), member_column(all, "end_record"),
       member_column(all, "records", outlier_count), member_column(all, "bytes", outlier_bytes),
       member_column(all, "records_per_s", outlier_rate),
       member_column(all, "bytes_per_s", outlier_byte_rate), member_column(all, "local_bytes"),
       member_column(all, "remote_bytes")});
  if (!order)
    return tl::unexpected{order.error()};
  auto rows = json::array();
  for (const auto at : order->page(offset, limit))
    rows.push_back(order->marked(at, all[at]));
  const auto policy = wire::with_limits_of(asked.configured, topic->topic.policy);
  const bool hidden = topic->topic.settings_hidden;
  return json_answer(
      {{"topic", with_remote_sums(topic_summary(asked, *topic, topic_rates(asked)), *topic)},
       {"retention", hidden ? "an ACL hides the settings of this topic from you"
                            : client::retention_text(policy)},
       {"keep_for", hidden ? std::vector<std::string>{} : wire::kept_groups(policy.settings)},
       {"settings", hidden ? json::array() : topic_settings_json(policy, asked.configured)},
       {"total", topic->partitions.size()},
       {"offset", offset},
       {"refresh_ms", rated ? refresh_ms_for(all.size() + places.logs.size()) : 0},
       {"outliers", order->outliers()},
       {"partitions", std::move(rows)},
       {"command", asked.command(with_name({"topic", "describe"}, name))}});
}

} // namespace

std::span<const route> topic_routes() {
  constexpr std::chrono::seconds shared{2};
  static constexpr std::array routes{route{"/api/topics", route_kind::overview, get_topics, shared},
                                     route{"/api/topic", route_kind::overview, get_topic, shared}};
  return routes;
}

} // namespace lance::actors::console
