#include "actors/groups/lag_book.hpp"

#include <functional>
#include <optional>
#include <set>
#include <string_view>
#include <utility>

#include "actors/ops/gauge_lines.hpp"

namespace lance::actors {

namespace {

void for_each_group(std::string& text, const lag_book::groups& groups, std::string_view name,
                    std::string_view help,
                    const std::function<std::optional<double>(const watched_group&)>& value) {
  append_gauge_head(text, name, help);
  for (const auto& each : groups)
    if (const auto number = value(each))
      append_sample(text, name, "group=" + label_value(each.view.group.name), *number);
}

void for_each_partition(
    std::string& text, const lag_book::groups& groups, std::string_view name, std::string_view help,
    const std::function<std::optional<double>(const client::group_lag&)>& value) {
  append_gauge_head(text, name, help);
  for (const auto& watched : groups) {
    const auto& each = watched.view;
    for (std::size_t i = 0; i < each.lags.size(); ++i) {
      const auto lag = each.lags[i] ? value(*each.lags[i]) : std::nullopt;
      if (!lag)
        continue;
      const auto& at = each.group.partitions[i];
      append_sample(text, name,
                    "group=" + label_value(each.group.name) + ",topic=" + label_value(at.topic) +
                        ",partition=" + label_value(std::to_string(at.partition)),
                    *lag);
    }
  }
}

std::optional<double> lag_records(const client::group_lag& lag) {
  return lag.records ? std::optional{static_cast<double>(*lag.records)} : std::nullopt;
}

double lag_seconds(const client::group_lag& lag) {
  return static_cast<double>(lag.age_ns) / static_cast<double>(s_in_ns);
}

} // namespace

void lag_book::keep(groups seen, std::vector<wire::warning> warnings) {
  auto fresh = std::make_shared<const groups>(std::move(seen));
  const std::lock_guard lock{mutex_};
  last_ = std::move(fresh);
  warnings_ = std::move(warnings);
}

std::vector<wire::warning> lag_book::warnings() const {
  const std::lock_guard lock{mutex_};
  return warnings_;
}

std::vector<bool> left_partitions(const wire::group_description& group) {
  std::vector<bool> left(group.partitions.size());
  if (group.members.empty() || group.state.ends_with("Rebalance"))
    return left;
  std::set<std::string_view> subscribed;
  for (const auto& member : group.members)
    subscribed.insert(member.topics.begin(), member.topics.end());
  for (std::size_t i = 0; i < left.size(); ++i)
    left[i] = group.partitions[i].target.empty() && !subscribed.contains(group.partitions[i].topic);
  return left;
}

std::shared_ptr<const lag_book::groups> lag_book::last() const {
  const std::lock_guard lock{mutex_};
  return last_;
}

std::string lag_metrics(const lag_book::groups& groups) {
  std::string text;
  for_each_group(text, groups, "lance_consumer_group_members", "Members of a consumer group.",
                 [](const auto& each) { return static_cast<double>(each.members); });
  for_each_group(text, groups, "lance_consumer_group_generation",
                 "Number of rebalances of a consumer group.",
                 [](const auto& each) { return static_cast<double>(each.view.group.generation); });
  for_each_group(text, groups, "lance_consumer_group_total_lag_records",
                 "Records of all its partitions that a consumer group has not committed.",
                 [](const auto& each) { return lag_records(each.total); });
  for_each_group(text, groups, "lance_consumer_group_max_lag_seconds",
                 "Age of the oldest record of all its partitions that a consumer group has not "
                 "committed.",
                 [](const auto& each) { return lag_seconds(each.total); });
  for_each_group(text, groups, "lance_consumer_group_omitted_partitions",
                 "Partitions of a consumer group that have no series of their own, because the "
                 "page has reached its size limit.",
                 [](const auto& each) { return static_cast<double>(each.omitted_partitions); });
  for_each_group(text, groups, "lance_consumer_group_missed_records",
                 "Records in the gaps of a consumer group, of all causes.",
                 [](const auto& each) { return static_cast<double>(each.gaps.missed_records); });
  for_each_group(
      text, groups, "lance_consumer_group_last_gap_timestamp_seconds",
      "Unix time at which a consumer group has last missed records without a reset, or 0.",
      [](const auto& each) { return static_cast<double>(each.gaps.newest_ms) / 1000; });
  for_each_group(text, groups, "lance_consumer_group_retention_left_seconds",
                 "Time until retention overtakes a consumer group, or -1 if that is not in sight.",
                 [](const auto& each) {
                   return each.retention_left_s ? static_cast<double>(*each.retention_left_s)
                                                : -1.0;
                 });
  for_each_partition(text, groups, "lance_consumer_group_lag_bytes",
                     "Bytes of a partition that a consumer group has not committed.",
                     [](const auto& lag) { return std::optional{static_cast<double>(lag.bytes)}; });
  for_each_partition(text, groups, "lance_consumer_group_lag_records",
                     "Records of a partition that a consumer group has not committed.",
                     lag_records);
  for_each_partition(text, groups, "lance_consumer_group_lag_seconds",
                     "Age of the oldest record that a consumer group has not committed.",
                     lag_seconds);
  return text;
}

std::string lag_json(const lag_book::groups& groups) {
  std::string text;
  for (const auto& each : groups) {
    text += text.empty() ? "" : ",";
    text += client::json_of(each.view);
    text.pop_back(); // the line's end
    if (each.omitted_partitions > 0)
      text.insert(text.size() - 1,
                  ",\"omitted_partitions\":" + std::to_string(each.omitted_partitions) +
                      ",\"total_lag_records\":" +
                      (each.total.records ? std::to_string(*each.total.records) : "null"));
  }
  return "{\"groups\":[" + text + "]}";
}

} // namespace lance::actors
