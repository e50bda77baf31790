#include "actors/console/group_order.hpp"

#include <algorithm>

#include "client/consumer/lag_look.hpp"
#include "client/health/survey.hpp"

namespace lance::actors::console {

namespace {

/// A partition without a leader delays the order by so much, and then comes last.
constexpr std::chrono::milliseconds group_order_wait{1'000};

std::uint64_t unread_between(std::uint64_t first, std::uint64_t committed, std::uint64_t end) {
  return end - std::min(end, std::max(first, committed));
}

void add_lag_estimates(const client::connection_options& servers,
                       const std::vector<wire::group_partition_info>& partitions,
                       std::vector<json>& rows) {
  std::vector<log_id> logs;
  logs.reserve(partitions.size());
  for (const auto& each : partitions)
    logs.push_back(each.log);
  const auto extents = client::admin{servers}.extents(logs);
  for (std::size_t at = 0; extents && at < partitions.size(); ++at) {
    const auto& extent = (*extents)[at];
    const auto& one = partitions[at];
    if (!extent)
      continue;
    const auto& [first, last] = *extent;
    rows[at]["lag_bytes"] = unread_between(
        first.offset.value, one.committed.value_or(first.offset).value, last.offset.value);
    if (one.committed_record || !one.committed)
      rows[at]["lag_records"] = unread_between(
          first.first_record.value, one.committed_record.value_or(first.first_record).value,
          last.first_record.value);
  }
}

} // namespace

client::outcome<list_order> order_groups(const request& asked,
                                         const std::vector<const wire::group_symptoms*>& groups) {
  const auto lag_records = [&](std::size_t at) {
    const auto& lag = groups[at]->lag_records;
    return lag ? list_cell{static_cast<double>(*lag)} : list_cell{};
  };
  const auto lag_seconds = [&](std::size_t at) {
    const auto& group = *groups[at];
    return group.lag_records || group.lag_ms > 0
               ? list_cell{static_cast<double>(group.lag_ms) / 1000}
               : list_cell{};
  };
  return list_order::of(
      asked.text("sort").value_or(""), groups.size(),
      {{"name", [&](std::size_t at) { return groups[at]->name; }},
       {"status", [&](std::size_t at) { return static_cast<double>(groups[at]->status); }},
       {"members", [&](std::size_t at) { return static_cast<double>(groups[at]->members); }},
       {"lag_records", lag_records, outlier_count},
       {"lag_seconds", lag_seconds, outlier_seconds}});
}

client::outcome<list_order>
order_group_partitions(const request& asked,
                       const std::vector<wire::group_partition_info>& partitions) {
  const auto sort = asked.text("sort").value_or("");
  auto servers = client::limited(asked.node, group_order_wait);
  servers.until = servers.until.half();
  std::vector<json> rows(partitions.size(), json::object());
  if (partitions.size() > 1)
    add_lag_estimates(servers, partitions, rows);
  if (sorted_column(sort) == "lag_seconds") {
    client::lag_look logs{servers};
    logs.prepare(partitions);
    for (std::size_t at = 0; at < partitions.size(); ++at) {
      if (servers.until.passed())
        return client::refuse(errc::timed_out, "the lag in time could not be measured in all "
                                               "partitions: sort by the lag in records");
      if (const auto lag = logs.at(partitions[at]))
        rows[at]["lag_seconds"] = static_cast<double>(lag->age_ns) / 1e9;
    }
  }
  return list_order::of(sort, partitions.size(),
                        {{"partition", [](std::size_t at) { return static_cast<double>(at); }},
                         {"member", [&](std::size_t at) { return partitions[at].owner; }},
                         member_column(rows, "lag_records", outlier_count),
                         member_column(rows, "lag_bytes", outlier_bytes),
                         member_column(rows, "lag_seconds", outlier_seconds)});
}

} // namespace lance::actors::console
