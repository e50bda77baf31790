#include "actors/groups/lag_spread.hpp"

#include <algorithm>

namespace lance::actors {

void lag_spread::look(const client::group_view& view, bool behind) {
  if (!behind)
    return first_ends_.clear();
  for (std::size_t i = 0; i < view.lags.size(); ++i)
    if (view.lags[i])
      first_ends_.try_emplace(view.group.partitions[i].log, view.lags[i]->end);
}

std::optional<wire::slowest_partition> lag_spread::slowest(const client::group_view& view) const {
  const auto bytes_of_lag = [](const auto& lag) { return lag ? lag->bytes : 0; };
  const auto worst = std::ranges::max_element(view.lags, {}, bytes_of_lag);
  if (worst == view.lags.end() || bytes_of_lag(*worst) == 0)
    return std::nullopt;
  const auto& partitions = view.group.partitions;
  const auto& at = partitions[static_cast<std::size_t>(worst - view.lags.begin())];
  wire::slowest_partition found{.topic = at.topic, .partition = at.partition};
  std::uint32_t crowded = 0;
  std::uint64_t written = 0;
  std::uint64_t written_here = 0;
  for (std::size_t i = 0; i < view.lags.size(); ++i) {
    const auto& lag = view.lags[i];
    if (!lag || partitions[i].topic != at.topic)
      continue;
    ++found.topic_partitions;
    crowded += lag->bytes * 4 >= (*worst)->bytes ? 1 : 0;
    const auto first = first_ends_.find(partitions[i].log);
    if (first == first_ends_.end() || lag->end < first->second)
      continue;
    written += lag->end.value - first->second.value;
    if (partitions[i].log == at.log)
      written_here = lag->end.value - first->second.value;
  }
  found.uneven = crowded * 2 <= found.topic_partitions;
  if (written > 0)
    found.write_percent = static_cast<std::uint32_t>(written_here * 100 / written);
  const auto& members = view.group.members;
  if (const auto owner = std::ranges::find(members, at.owner, &wire::group_member_info::name);
      owner != members.end())
    found.client_id = owner->client.empty() ? owner->name : owner->client;
  return found;
}

} // namespace lance::actors
