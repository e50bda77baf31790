#include "actors/groups/lag_tally.hpp"

#include <algorithm>
#include <utility>

namespace lance::actors {

namespace {

bool spend_budget(std::size_t& left, std::size_t bytes) noexcept {
  const bool fits = bytes <= left;
  left -= fits ? bytes : 0;
  return fits;
}

template <class Item>
void keep_first(std::vector<Item>& items, std::size_t count) {
  items.resize(count);
  items.shrink_to_fit();
}

client::group_lag subscribed_lag(const client::group_view& view) {
  const auto left = left_partitions(view.group);
  if (!std::ranges::contains(left, true))
    return client::total_lag(view);
  client::group_view subscribed;
  for (std::size_t i = 0; i < left.size(); ++i)
    if (!left[i])
      subscribed.lags.push_back(view.lags[i]);
  return client::total_lag(subscribed);
}

} // namespace

void lag_tally::add(lag_slice slice) {
  auto described = std::move(slice.groups);
  for (auto& each : described) {
    auto& one = groups_.emplace_back();
    auto& group = one.view.group;
    group = std::move(each.description);
    one.gaps = std::move(each.gaps);
    one.habits = std::move(each.habits);
    one.first_widths = std::move(each.first_widths);
    const auto listed = group.partitions.size();
    const auto listed_bytes = memory_of(group);
    add_unread(one.view, each.topics, slice);
    one.view.lags.reserve(group.partitions.size());
    for (const auto& partition : group.partitions)
      one.view.lags.push_back(lag_of_(partition));
    client::use_exact_offsets(one.view);
    one.total = subscribed_lag(one.view);
    one.members = group.members.size();

    auto kept = group.partitions.size();
    if (!spend_budget(detail_bytes_left_, listed_bytes)) {
      kept = 0;
      keep_first(group.members, 0);
      keep_first(group.recent, 0);
    } else if (!spend_budget(unread_bytes_left_, memory_of(group) - listed_bytes)) {
      kept = listed;
    }
    one.omitted_partitions = group.partitions.size() - kept;
    keep_first(group.partitions, kept);
    keep_first(one.view.lags, kept);
  }
}

void lag_tally::add_unread(client::group_view& view, const std::vector<topic_id>& topics,
                           const lag_slice& slice) const {
  auto& partitions = view.group.partitions;
  std::vector<log_id> listed;
  listed.reserve(partitions.size());
  for (const auto& each : partitions)
    listed.push_back(each.log);
  std::ranges::sort(listed);
  for (const auto id : topics) {
    const auto& topic = slice.topics.at(id);
    for (std::uint32_t partition = 0; partition < topic.logs.size(); ++partition)
      if (!std::ranges::binary_search(listed, topic.logs[partition]))
        partitions.push_back({topic.name, partition, topic.logs[partition]});
  }
}

} // namespace lance::actors
