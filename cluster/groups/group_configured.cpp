// The part of group_table that keeps the settings of groups.
#include "cluster/groups/group_configured.hpp"

#include "cluster/groups/group_table.hpp"

namespace lance::cluster {

wire::group_config group_table::config_of(std::string_view group) const noexcept {
  const auto at = configs_.find(group);
  return at == configs_.end() ? wire::group_config{} : at->second;
}

result<> group_table::change(const group_configured& entry) {
  const auto config = with_change(config_of(entry.group), entry.change);
  if (config == wire::group_config{})
    configs_.erase(entry.group);
  else
    configs_[entry.group] = config;
  return {};
}

} // namespace lance::cluster
