#include "actors/history/reports.hpp"

#include <algorithm>
#include <cmath>

#include <nlohmann/json.hpp>

#include "actors/history/queries.hpp"
#include "actors/history/series.hpp"
#include "wire/byte_layout.hpp"
#include "wire/client_report.hpp"
#include "wire/recent_changes.hpp"

namespace lance::actors::history {

namespace {

using nlohmann::json;

// Short numbers keep an answer small, and integers are much quicker to print.
json rounded(double value) {
  constexpr double exact_max = 9e15;
  if (!(std::abs(value) < exact_max))
    return nullptr;
  if (std::abs(value) >= 100 || value == 0)
    return std::llround(value);
  return std::round(value * 1000) / 1000;
}

json text_or_null(const std::string& text) {
  return text.empty() ? json{} : json(text);
}

bool may_see(const report_call& call, const change& what) {
  namespace rights = cluster::rights;
  switch (what.scope) {
  case change_scope::nodes:
    return call.rights.has(rights::describe_cluster);
  case change_scope::topic:
    return call.visible.has(what.topic);
  case change_scope::topic_settings:
    return call.rights.has(rights::describe_topic_configs, what.topic);
  case change_scope::config:
    return call.rights.has(rights::describe_cluster_configs);
  case change_scope::access:
  case change_scope::clients:
    return call.rights.has(rights::describe_access);
  case change_scope::group: // The counts are about all topics of the group.
    return call.visible.has_group(what.topic) && call.visible.has_all_topics();
  }
  return false;
}

// The store is locked for one series at a time, because the metadata actor waits for it, too.
class view_writer {
 public:
  view_writer(const report_call& call, const view_query& query, const store& kept,
              const cluster_watch& tables)
      : call_(call), query_(query), kept_(kept), tables_(tables),
        window_(kept.read(
            [&](const auto& all) { return last_window(all, query.day, kept.now_ms()); })) {
    window_.node = query.node;
  }

  [[nodiscard]] json both_values(subject about, std::uint64_t key, const char* first,
                                 const char* second) const {
    return {{"start_ms", window_.start_ms},
            {"step_ms", window_.step_ms},
            {first, series(window_, about, key, 0)},
            {second, series(window_, about, key, 1)}};
  }

  [[nodiscard]] json whole_cluster(const std::string& notice) const {
    auto body = both_values(subject::node, node_key::written, "records_per_s", "bytes_per_s");
    body["read_bytes_per_s"] = series(window_, subject::node, node_key::read, 1);
    for (auto key = node_key::first_stage; const auto stage : stage_names) {
      body["latency"].push_back({{"stage", stage},
                                 {"p50_us", series(window_, subject::node, key, 0)},
                                 {"p99_us", series(window_, subject::node, key, 1)}});
      ++key;
    }
    body["nodes"] = json::array();
    for (const auto& [id, trend] : trends())
      body["nodes"].push_back(
          {{"id", id.value}, {"sampled_ms", trend.sampled_ms}, {"disk", disk(id, trend)}});
    body["notice"] = text_or_null(notice);
    return body;
  }

  [[nodiscard]] json rates() const {
    auto body = json::object();
    tables_.each_topic(
        kept_.read([&](const auto& all) { return current_rates(all, kept_.now_ms()); }),
        [&](const std::string& name, const point& rate) {
          if (call_.visible.has(name))
            body[name] = {{"records_per_s", rounded(rate.values[0])},
                          {"bytes_per_s", rounded(rate.values[1])}};
        });
    return body;
  }

  [[nodiscard]] json listed_changes(const std::deque<change>& all) const {
    auto listed = json::array();
    std::size_t total = 0;
    const bool sees_authors = call_.rights.has(cluster::rights::describe_access);
    for (auto at = all.rbegin(); at != all.rend() && at->time_us / 1000 >= window_.start_ms; ++at) {
      if ((query_.kind && query_.kind != at->kind) ||
          (query_.wanted == view::cluster_changes && at->kind == change_kind::client) ||
          !wire::contains_query(at->text, query_.text) || !may_see(call_, *at))
        continue;
      if (total++ >= query_.offset && listed.size() < query_.limit)
        listed.push_back(
            {{"time_ms", at->time_us / 1000},
             {"kind", wire::to_text(at->kind)},
             {"topic", at->scope == change_scope::group ? json{} : text_or_null(at->topic)},
             {"text", at->text},
             {"by", sees_authors ? text_or_null(at->by) : json{}}});
    }
    return {{"changes", std::move(listed)}, {"total", total}};
  }

 private:
  [[nodiscard]] json series(const window& shown, subject about, std::uint64_t key,
                            std::size_t value) const {
    json::array_t values;
    values.reserve(shown.steps);
    for (const auto each :
         kept_.read([&](const auto& all) { return series_of(all, shown, about, key, value); }))
      values.push_back(rounded(each));
    return values;
  }

  [[nodiscard]] std::map<node_id, disk_trend> trends() const {
    return kept_.read([&](const contents& all) {
      std::map<node_id, disk_trend> found;
      for (const auto& [id, node] : all.nodes)
        if (auto trend = query_.node.value_or(id) == id ? trend_of(node) : std::nullopt)
          found.emplace(id, *std::move(trend));
      return found;
    });
  }

  [[nodiscard]] json disk(node_id node, const disk_trend& trend) const {
    std::string topic;
    float fastest = 0;
    tables_.each_topic(trend.growth, [&](const std::string& name, const point& growth) {
      if (growth.values[0] > fastest) {
        fastest = growth.values[0];
        topic = name;
      }
    });
    if (!call_.visible.has(topic))
      topic.clear();
    auto shown = window_;
    shown.node = node;
    return {{"total_bytes", rounded(trend.total_bytes)},
            {"limit_bytes", rounded(trend.limit_bytes)},
            {"used_bytes", series(shown, subject::node, node_key::disk, 0)},
            {"growth_bytes_per_s", rounded(trend.bytes_per_s)},
            {"full_ms", trend.full_ms ? json(*trend.full_ms) : json{}},
            {"topic", text_or_null(topic)},
            {"topic_bytes_per_s", topic.empty() ? json{} : rounded(fastest)}};
  }

  const report_call& call_;
  const view_query& query_;
  const store& kept_;
  const cluster_watch& tables_;
  window window_;
};

// The history has one lag for all topics of a group, so the caller has to see each of them.
bool may_see_lag(const report_call& call, const lag_book& lags, const std::string& group,
                 const json& lag) {
  const auto is_blank = [&](const char* series) {
    const auto& values = lag.at(series);
    return std::all_of(values.begin(), values.end(),
                       [](const json& each) { return each.is_null() || each == 0; });
  };
  if (call.visible.has_all_topics() || (is_blank("lag_records") && is_blank("lag_seconds")))
    return true;
  const auto watched = lags.last();
  for (const auto& each : *watched)
    if (each.view.group.name == group)
      return each.omitted_partitions == 0 && !each.view.group.partitions.empty() &&
             std::ranges::all_of(each.view.group.partitions,
                                 [&](const auto& at) { return call.visible.has(at.topic); });
  return false;
}

std::string printed(const json& body) {
  return body.dump(-1, ' ', false, json::error_handler_t::replace);
}

} // namespace

result<std::string> view_report(const report_call& call, const store& kept,
                                const cluster_watch& tables, const lag_book& lags,
                                const std::string& notice) {
  const auto query = wire::from_bytes<view_query>(as_bytes(call.query));
  if (!query)
    return tl::unexpected{query.error()};
  const view_writer writer{call, *query, kept, tables};
  const auto key = key_of(query->text);
  switch (query->wanted) {
  case view::cluster: // Without names, the view has no more than the open page of metrics.
    return printed(writer.whole_cluster(notice));
  case view::topic:
    if (!call.visible.has(query->text))
      return fail(errc::not_authorized);
    return printed(writer.both_values(subject::topics, key, "records_per_s", "bytes_per_s"));
  case view::group: {
    if (!call.visible.has_group(query->text))
      return fail(errc::not_authorized);
    const auto lag = writer.both_values(subject::groups, key, "lag_records", "lag_seconds");
    if (!may_see_lag(call, lags, query->text, lag))
      return fail(errc::not_authorized);
    return printed(lag);
  }
  case view::change_log:
  case view::cluster_changes:
    return printed(
        kept.read([&](const auto& all) { return writer.listed_changes(all.changes.all()); }));
  case view::rates:
    return printed(writer.rates());
  }
  return fail(errc::invalid_request);
}

result<std::string> changes_report(const report_call& call, const store& kept) {
  constexpr std::size_t changes_max = 300;
  const bool sees_authors = call.rights.has(cluster::rights::describe_access);
  wire::recent_changes report{kept.now_ms()};
  kept.read([&](const contents& all) {
    const auto& listed = all.changes.all();
    for (auto at = listed.rbegin(); at != listed.rend() && report.changes.size() < changes_max;
         ++at)
      if (at->kind != change_kind::client && may_see(call, *at)) {
        auto& added = report.changes.emplace_back(
            wire::recent_change{at->time_us / 1000, at->text, sees_authors ? at->by : ""});
        (at->scope == change_scope::group ? added.group : added.topic) = at->topic;
      }
  });
  return wire::encode(report);
}

result<std::string> page_report(const report_call& call, const store& kept) {
  if (!call.who.node)
    return fail(errc::not_authorized);
  auto query = wire::from_bytes<page_query>(as_bytes(call.query));
  if (!query)
    return tl::unexpected{query.error()};
  std::vector cursors{cursor_of(query->own, kept.self())};
  cursors.insert(cursors.end(), query->relayed.begin(), query->relayed.end());
  return std::string{as_text(wire::to_bytes(kept.since(cursors, query->until_ms)))};
}

} // namespace lance::actors::history
