#include "actors/clients/client_provider.hpp"

#include <algorithm>
#include <initializer_list>
#include <utility>

#include "wire/byte_layout.hpp"

namespace lance::actors {

namespace {

constexpr std::size_t reported_clients_bytes_max = 2 * MiB;

bool any_contains(std::initializer_list<std::string_view> texts, std::string_view query) {
  return std::ranges::any_of(texts, [&](auto text) { return wire::contains_query(text, query); });
}

bool is_visible(const wire::client_error& error, const visible_names& visible) {
  using wire::acl_resource;
  switch (wire::parse_word<acl_resource>(error.resource).value_or(acl_resource::unknown)) {
  case acl_resource::topic:
    return visible.has(error.name);
  case acl_resource::group:
    return visible.has_group(error.name);
  case acl_resource::transactional_id:
    return visible.has_transaction(error.name);
  default: // The message may quote any name.
    return visible.has_all_topics();
  }
}

void hide_names(wire::client_info& client, const visible_names& visible) {
  for (auto* flow : {&client.writes, &client.reads})
    if (std::erase_if(flow->topics, [&](const auto& each) { return !visible.has(each.name); }) > 0)
      flow->more_topics = true;
  if (auto& error = client.last_error; error.times.count > 0 && !is_visible(error, visible))
    error.name = error.message = error.acl = "";
}

bool matches_query(const wire::client_info& client, const wire::client_query& query) {
  const auto& error = client.last_error;
  const auto uses = [&](const auto& is_wanted) {
    return std::ranges::any_of(client.writes.topics, is_wanted, &wire::client_topic::name) ||
           std::ranges::any_of(client.reads.topics, is_wanted, &wire::client_topic::name) ||
           (error.resource == to_text(wire::acl_resource::topic) && is_wanted(error.name));
  };
  if (!query.topics.empty() && !uses([&](const std::string& name) {
        return std::ranges::binary_search(query.topics, name);
      }))
    return false;
  const auto& key = client.key;
  return any_contains(
             {key.client_id, key.address, key.identity, key.library, key.version, error.code},
             query.text) ||
         uses([&](const std::string& name) { return wire::contains_query(name, query.text); });
}

} // namespace

// Names are hidden before the query is applied, so that a search does not reveal them.
result<std::string> report_clients(const client_table& table, const report_call& call) {
  auto query = wire::from_bytes<wire::client_query>(as_bytes(call.query));
  if (!query)
    return tl::unexpected{query.error()};
  std::ranges::sort(query->topics);
  wire::client_report report{.now_ms = table.now_ms(),
                             .own_only = !call.rights.has(cluster::rights::describe_access)};
  const auto window_ms = std::uint64_t{query->troubled_secs} * 1'000;
  const auto since_ms = window_ms == 0 ? 0 : std::max(report.now_ms, window_ms + 1) - window_ms;
  const auto own_identity = call.who.known() ? call.who.name() : std::string{};
  std::size_t bytes = 0;
  const auto take = [&](wire::client_info client) {
    if (report.truncated || (report.own_only && client.key.identity != own_identity))
      return;
    hide_names(client, call.visible);
    if (!matches_query(client, *query))
      return;
    wire::select_topics(client.writes, *query);
    wire::select_topics(client.reads, *query);
    wire::client_rights rights{static_cast<std::uint32_t>(report.clients.size()),
                               std::move(client.groups),
                               report.own_only ? std::string{} : client.last_error.acl};
    bytes += wire::size_in_bytes(client) + wire::size_in_bytes(rights);
    report.truncated = bytes > reported_clients_bytes_max;
    if (report.truncated)
      return;
    report.clients.push_back(std::move(client));
    if (!rights.groups.empty() || !rights.acl.empty())
      report.rights.push_back(std::move(rights));
  };
  if (!query->refusals_only)
    table.for_each_client(take, since_ms, &call.rights.book());
  if (!report.own_only)
    for (auto& each : table.refusals())
      if (each.times.last_ms >= since_ms &&
          any_contains({each.address, each.user, each.client_id, each.reason}, query->text))
        report.refusals.push_back(std::move(each));
  wire::move_to_clock(report, table.wall_ms());
  return std::string{as_text(wire::to_bytes(report))};
}

void provide_clients(report_service& service, const client_table& table) {
  service.provide(std::string{wire::clients_report_kind},
                  [&table](const report_call& call) { return report_clients(table, call); });
}

} // namespace lance::actors
