#include "cluster/mirror/group_settings.hpp"

#include <algorithm>

#include "cluster/mirror/return_reading.hpp"
#include "runtime/check.hpp"
#include "runtime/formats.hpp"

namespace lance::cluster::mirror {

call_results<void> copy_group_settings(const std::string& link, std::span<const std::string> groups,
                                       source_cluster& source, target_cluster& target) {
  call_results<void> copied(groups.size());
  if (groups.empty())
    return copied;
  const auto there = source.group_configs(groups);
  if (there.empty())
    return copied;
  const bool can_store = target.tables()->formats >= runtime::group_configs_level;
  const auto here =
      can_store ? target.group_configs(groups) : call_results<wire::group_config>(groups.size());
  LANCE_CHECK(there.size() == groups.size() && here.size() == groups.size());
  std::vector<std::size_t> differing;
  std::vector<wire::mirror_group_change> inspections;
  for (std::size_t at = 0; at < groups.size(); ++at) {
    if (!there[at] || !here[at]) {
      copied[at] = tl::unexpected{there[at] ? here[at].error() : there[at].error()};
    } else if (*there[at] != *here[at]) {
      differing.push_back(at);
      inspections.push_back({groups[at], wire::mirror_group_verb::inspect});
    }
  }
  if (differing.empty())
    return copied;
  // Only the coordinator knows at once that a cut-over or a failover has released a group.
  const auto state = target.change_groups(link, inspections);
  for (const auto at : differing) {
    if (!state)
      copied[at] = tl::unexpected{state.error()};
    else if (std::ranges::contains(state->own, groups[at]))
      continue;
    else if (can_store)
      copied[at] = target.set_group_config(groups[at], *there[at]);
    else
      copied[at] = failed_with(wire::mirror_cause::local_failure,
                               std::string{wire::group_configs_need_upgrade});
  }
  return copied;
}

} // namespace lance::cluster::mirror
