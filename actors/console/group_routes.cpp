// Answers /api/groups and /api/group (docs/api/groups.md).
#include <algorithm>
#include <array>
#include <iterator>
#include <set>

#include "actors/console/group_order.hpp"
#include "actors/console/refresh_time.hpp"
#include "actors/console/route.hpp"
#include "actors/groups/lag_progress.hpp"
#include "client/health/acknowledgements.hpp"
#include "client/health/group_problems.hpp"
#include "client/health/node_problems.hpp"
#include "client/health/survey.hpp"
#include "wire/json_layout.hpp"

namespace lance::actors::console {

namespace {

/// A coordinator or a partition without a leader delays a page by so much.
constexpr std::chrono::milliseconds group_request_wait{2'000};
constexpr std::size_t group_transactions_max = 10;
/// Reading the first unread record counts as much as describing so many partitions.
constexpr std::size_t lag_probe_cost = 20;
constexpr std::size_t held_partitions_max = 20;

client::outcome<std::span<const std::size_t>> group_page(const request& asked,
                                                         const client::outcome<list_order>& order) {
  if (!order)
    return tl::unexpected{order.error()};
  const auto offset = asked.number("offset", 0);
  const auto limit = offset ? asked.number("limit", 100, 1'000) : offset;
  if (!limit)
    return tl::unexpected{limit.error()};
  return order->page(*offset, *limit);
}

json group_outline(const wire::group_symptoms& group, std::uint64_t now_ms) {
  const bool measured = group.lag_records || group.lag_ms > 0;
  return {{"name", group.name},
          {"protocol", group.protocol},
          {"status", wire::to_text(group.status)},
          {"since_ms", is_problem(group.status) ? json(now_ms - group.age_ms) : json{}},
          {"advice", group.advice},
          {"members", group.members},
          {"topics", group.topics},
          {"missed_records", group.missed_records},
          {"lag_records", wire::json_writer::value_of(group.lag_records)},
          {"lag_seconds", measured ? json(static_cast<double>(group.lag_ms) / 1000) : json{}}};
}

void set_members(wire::group_symptoms& group, std::size_t members) {
  using wire::group_health;
  group.members = static_cast<std::uint32_t>(members);
  if (group.status == group_health::reading || group.status == group_health::idle)
    group.status = members > 0 ? group_health::reading : group_health::idle;
}

// The last look at the lag is seconds old, so the coordinators say which groups exist now.
void refresh_groups(client::cluster_symptoms& seen,
                    const std::vector<wire::group_summary>& listed) {
  auto measured = std::exchange(seen.groups, {});
  for (const auto& each : listed) {
    seen.groups.insert(measured.extract(each.name));
    auto& group = seen.groups[each.name];
    group.name = each.name;
    set_members(group, each.members);
  }
}

// Each internal log gets the whole wait. With tens of thousands of groups, all logs together need
// longer than a page waits for one coordinator that does not answer.
client::outcome<std::vector<wire::group_summary>> list_groups_by_log(const request& asked) {
  client::admin server{client::limited(asked.node, group_request_wait)};
  std::vector<wire::group_summary> all;
  for (std::uint32_t log = 0, logs = 1; log < logs; ++log) {
    auto part = server.ask(
        {wire::command::list_groups, wire::encode_list_groups(log), wire::command::topic_response},
        wire::decode_group_list);
    if (!part)
      return tl::unexpected{part.error()};
    logs = part->logs;
    std::ranges::move(part->groups, std::back_inserter(all));
  }
  return all;
}

response answer_groups(const request& asked) {
  client::admin server{asked.node};
  auto seen = client::ask_symptoms(server, {.all_groups = true});
  const auto now_ms = runtime::real_clock{}.wall_ns() / ms_in_ns;
  if (const auto listed = list_groups_by_log(asked))
    refresh_groups(seen, *listed);
  else if (seen.nodes.empty())
    return tl::unexpected{listed.error()};
  else
    seen.notices.push_back("Groups may be missing: " + to_text(listed.error()));
  const auto text = asked.text("q").value_or("");
  const auto topic = asked.text("topic");
  std::vector<const wire::group_symptoms*> chosen;
  for (const auto& [name, group] : seen.groups)
    if (wire::contains_query(name, text) && (!topic || std::ranges::contains(group.topics, *topic)))
      chosen.push_back(&group);
  std::ranges::stable_sort(chosen, {}, [](const auto* each) {
    return std::min(each->status, wire::group_health::reading);
  });
  const auto order = order_groups(asked, chosen);
  const auto page = group_page(asked, order);
  if (!page)
    return tl::unexpected{page.error()};
  auto rows = json::array();
  for (const auto at : *page)
    rows.push_back(order->marked(at, group_outline(*chosen[at], now_ms)));
  return json_answer({{"total", chosen.size()},
                      {"refresh_ms", refresh_ms_for(seen.groups.size())},
                      {"notices", seen.notices},
                      {"outliers", order->outliers()},
                      {"groups", std::move(rows)}});
}

json group_members_json(const wire::group_description& group) {
  std::map<std::string_view, std::map<std::string_view, std::vector<std::uint32_t>>> owned;
  for (const auto& each : group.partitions)
    owned[each.owner][each.topic].push_back(each.partition);
  auto rows = json::array();
  for (const auto& each : group.members) {
    auto assignment = json::array();
    for (const auto& [topic, partitions] : owned[each.name])
      assignment.push_back({{"topic", topic}, {"partitions", partitions}});
    rows.push_back({{"name", each.name},
                    {"client_id", each.client},
                    {"host", each.host},
                    {"static", each.is_static},
                    {"assignment", std::move(assignment)}});
  }
  return rows;
}

client::group_view measure_page(const request& asked,
                                std::span<const wire::group_partition_info> page,
                                std::vector<std::string>& notices) {
  auto servers = client::limited(asked.node, group_request_wait);
  servers.until = servers.until.half();
  client::lag_look logs{servers};
  client::group_view view;
  view.group.partitions.assign(page.begin(), page.end());
  logs.prepare(view.group.partitions);
  bool noticed = false;
  for (const auto& each : page) {
    const auto lag = logs.at(each);
    view.lags.push_back(lag ? std::optional{*lag} : std::nullopt);
    if (!lag && !std::exchange(noticed, true))
      notices.push_back("The lag in " + each.topic + "/" + std::to_string(each.partition) +
                        " is unknown: " + to_text(lag.error()));
  }
  return view;
}

json group_partitions_json(const client::group_view& page) {
  using wire::json_writer;
  auto rows = json::array();
  for (std::size_t i = 0; i < page.lags.size(); ++i) {
    const auto& at = page.group.partitions[i];
    const auto& lag = page.lags[i];
    rows.push_back(
        {{"topic", at.topic},
         {"partition", at.partition},
         {"member", at.owner},
         {"committed", at.committed.has_value()},
         {"next_record", json_writer::value_of(lag ? lag->next_record : at.committed_record)},
         {"lag_records", lag ? json_writer::value_of(lag->records) : json{}},
         {"lag_bytes", lag ? json(lag->bytes) : json{}},
         {"lag_seconds", lag ? json(static_cast<double>(lag->age_ns) / 1e9) : json{}}});
  }
  return rows;
}

// The description and the page are newer than the last look, which matters right after a skip.
void refresh_group(wire::group_symptoms& symptoms, const wire::group_description& group,
                   const client::group_view& page) {
  symptoms.name = group.name;
  symptoms.protocol = protocol_of(group);
  symptoms.topics = topics_of(group);
  if (const auto total = client::total_lag(page);
      total.records && page.lags.size() == group.partitions.size()) {
    symptoms.lag_records = total.records;
    symptoms.lag_ms = total.age_ns / ms_in_ns;
  }
  const auto passed = std::erase_if(symptoms.stuck, [&](const wire::stuck_partition& stuck) {
    return std::ranges::any_of(group.partitions, [&](const auto& at) {
      return at.partition == stuck.partition && at.topic == stuck.topic && at.committed_record &&
             stuck.record && at.committed_record->value > *stuck.record;
    });
  });
  symptoms.stuck_count -= static_cast<std::uint32_t>(passed);
  if (passed > 0 && symptoms.stuck.empty())
    symptoms.status = wire::group_health::reading;
  set_members(symptoms, group.members.size());
}

json stuck_json(const wire::group_symptoms& group, std::uint64_t now_ms) {
  auto rows = json::array();
  for (const auto& each : group.stuck) {
    auto& row = rows.emplace_back(wire::json_writer::value_of(each));
    row.erase("age_ms");
    row["since_ms"] = now_ms - each.age_ms;
  }
  return rows;
}

json gaps_json(const wire::group_description& group) {
  auto rows = json::array();
  for (const auto& each : group.gaps)
    rows.emplace_back(wire::json_writer::value_of(each))["text"] = wire::text_of(each);
  return rows;
}

json events_json(const request& asked, const wire::group_description& group) {
  auto rows = json::array();
  for (auto each : group.events) {
    each.undo = each.undo.empty() ? "" : asked.addressed(each.undo);
    rows.emplace_back(wire::json_writer::value_of(each))["text"] = wire::text_of(each);
  }
  return rows;
}

json rebalances_json(const wire::group_description& group, std::uint64_t now_ms) {
  auto rows = json::array();
  for (auto each = group.recent.rbegin(); each != group.recent.rend(); ++each)
    rows.push_back({{"time_ms", now_ms - each->age_ms},
                    {"generation", each->generation},
                    {"cause", each->cause},
                    {"member", each->member},
                    {"text", rebalance_text(*each)}});
  return rows;
}

json holders_json(const request& asked, const wire::group_description& group,
                  const std::vector<wire::transaction_info>& open, std::uint64_t now_ms) {
  std::set<std::pair<std::string_view, std::uint32_t>> read;
  for (const auto& each : group.partitions)
    read.emplace(each.topic, each.partition);
  auto rows = json::array();
  for (const auto& each : open) {
    std::vector<std::string> held;
    for (const auto& topic : each.topics)
      for (const auto partition : topic.partitions)
        if (held.size() < held_partitions_max && read.contains({topic.name, partition}))
          held.push_back(topic.name + "/" + std::to_string(partition));
    const bool holds_offsets = std::ranges::contains(each.groups, group.name);
    if ((holds_offsets || !held.empty()) && rows.size() < group_transactions_max)
      rows.push_back(
          {{"id", each.id},
           {"state", wire::to_text(each.state)},
           {"since_ms", now_ms - each.age_ms},
           {"timeout_ms", each.timeout_ms},
           {"partitions", held},
           {"holds_offsets", holds_offsets},
           {"command", asked.addressed(client::lnc_line("transaction abort", each.id))}});
  }
  return rows;
}

// The coordinator warns of the group's gaps, and of retention that is about to overtake the group.
std::vector<client::problem> group_warnings(client::admin& server,
                                            const client::cluster_symptoms& seen,
                                            const wire::group_description& group,
                                            std::uint64_t now_ms) {
  std::vector<client::problem> found;
  for (const auto& [node, symptoms] : seen.nodes)
    for (const auto& each : symptoms.warnings)
      if (node == group.coordinator && std::ranges::contains(each.groups, group.name)) {
        auto& made = found.emplace_back(client::warning_problem(each, now_ms));
        client::make_safe_to_paste(made);
        made.id = client::id_of(made);
      }
  if (!found.empty())
    client::mark_acknowledged(
        found, client::ask_acknowledgements(server, found, {group.coordinator}), now_ms);
  return found;
}

response answer_group(const request& asked) {
  const auto name = asked.required("name");
  if (!name)
    return tl::unexpected{name.error()};
  if (!wire::valid_group_name(*name))
    return bad_request("the name of a group is text of 1 to 255 bytes without control characters");
  auto group = client::groups{client::limited(asked.node, group_request_wait)}.describe(*name);
  if (!group)
    return tl::unexpected{group.error()};
  std::ranges::sort(group->partitions, {},
                    [](const auto& at) { return std::tie(at.topic, at.partition); });
  const auto order = order_group_partitions(asked, group->partitions);
  const auto positions = group_page(asked, order);
  if (!positions)
    return tl::unexpected{positions.error()};
  std::vector<wire::group_partition_info> partitions;
  partitions.reserve(positions->size());
  for (const auto at : *positions)
    partitions.push_back(group->partitions[at]);
  const auto now_ms = runtime::real_clock{}.wall_ns() / ms_in_ns;
  client::admin server{asked.node};
  auto seen = client::ask_symptoms(
      server, {.group = *name, .with_keys = asked.serves_records && !asked.hides_payloads},
      {group->coordinator});
  const auto page = measure_page(asked, partitions, seen.notices);
  const auto open = client::ask_long_transactions(asked.node, seen.notices);
  auto& symptoms = seen.groups[*name];
  refresh_group(symptoms, *group, page);
  auto problems = json::array();
  if (auto found = client::group_problem(symptoms, open, now_ms)) {
    for (auto& each : found->commands)
      each.command = asked.addressed(each.command);
    if (found->kind == "group_held")
      symptoms.stuck.clear(); // No record is to blame, so the page must not offer to skip one.
    problems.push_back(wire::json_writer::value_of(*found));
  }
  for (auto& found : group_warnings(server, seen, *group, now_ms)) {
    for (auto& each : found.commands)
      each.command = asked.addressed(each.command);
    problems.push_back(wire::json_writer::value_of(found));
  }
  const bool moving =
      std::ranges::any_of(group->partitions, [](const auto& at) { return at.owner != at.target; });
  auto holders = holders_json(asked, *group, open, now_ms);
  if (!holders.empty())
    seen.notices.emplace_back("The lag does not count the records behind an open transaction.");
  auto rows = group_partitions_json(page);
  for (std::size_t at = 0; at < rows.size(); ++at)
    rows[at] = order->marked((*positions)[at], rows[at]);
  const bool probed_all = sorted_column(asked.text("sort").value_or("")) == "lag_seconds";
  const auto probed = probed_all
                          ? group->partitions.size()
                          : static_cast<std::size_t>(std::ranges::count_if(
                                page.lags, [](const auto& lag) { return lag && lag->bytes > 0; }));
  auto body = group_outline(symptoms, now_ms);
  body.update({{"coordinator", group->coordinator.value},
               {"generation", group->generation},
               {"rebalancing", moving || group->state.ends_with("Rebalance")},
               {"assignor", group->protocol_type.empty() ? wire::to_text(group->strategy)
                                                         : std::string_view{group->protocol}},
               {"members", group_members_json(*group)},
               {"refresh_ms", refresh_ms_for(group->partitions.size() + lag_probe_cost * probed)},
               {"total_partitions", group->partitions.size()},
               {"partitions", std::move(rows)},
               {"outliers", order->outliers()},
               {"missed_records", group->missed_records},
               {"gaps", gaps_json(*group)},
               {"events", events_json(asked, *group)},
               {"stuck", stuck_json(symptoms, now_ms)},
               {"rebalances", rebalances_json(*group, now_ms)},
               {"transactions", std::move(holders)},
               {"problems", std::move(problems)},
               {"notices", seen.notices}});
  return json_answer(std::move(body));
}

} // namespace

std::span<const route> group_routes() {
  static constexpr std::array routes{
      route{"/api/groups", route_kind::overview, answer_groups, std::chrono::seconds{2}},
      route{"/api/group", route_kind::overview, answer_group, std::chrono::seconds{2}}};
  return routes;
}

} // namespace lance::actors::console
