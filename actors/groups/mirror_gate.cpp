#include "actors/groups/mirror_gate.hpp"

#include "actors/messages/mirror_view.hpp"
#include "cluster/mirror/group_gate.hpp"

namespace lance::actors {

// A node that has just started may not know the link yet, but the log has the group's origin.
bool mirror_gate::is_followed(std::string_view group, const cluster::group_origin& origin,
                              std::uint64_t now_ns) const {
  if (!origin.is_copy())
    return false;
  const auto& view = topics_.mirrors();
  return topics_.lease().status(now_ns) != tables_status::current ||
         (view != nullptr && cluster::mirror::holds_group(view->table(), group));
}

bool mirror_gate::awaits_source(std::string_view group, const cluster::group_origin& origin,
                                cluster::mirror::group_access access, std::uint64_t now_ns) {
  const auto& view = topics_.mirrors();
  const bool only_reads = access == cluster::mirror::group_access::fetch_offsets;
  if (view == nullptr ||
      !cluster::mirror::group_awaits_source(view->table(), group, origin, access))
    return (!only_reads || origin.lowered) && is_followed(group, origin, now_ns);
  if (only_reads)
    return true;
  if (const auto known = wanted_.find(group); known != wanted_.end())
    known->second = now_ns;
  else if (wanted_.size() < wanted_max)
    wanted_.emplace(group, now_ns);
  return true;
}

bool mirror_gate::awaits_recopy(std::string_view group) {
  if (view_ != topics_.mirrors()) {
    view_ = topics_.mirrors();
    saved_.clear();
    if (const auto* saved = view_ == nullptr ? nullptr : view_->table().saved_offsets())
      for (const auto& each : *saved)
        if (cluster::mirror::awaits_restore(view_->table(), each))
          saved_.insert(each.group);
  }
  return saved_.contains(group);
}

std::vector<std::string> mirror_gate::wanted(std::string_view link, std::uint64_t now_ns) {
  std::erase_if(wanted_, [&](const auto& each) { return now_ns > each.second + wanted_ns; });
  std::vector<std::string> names;
  if (const auto& view = topics_.mirrors())
    for (const auto& [group, at_ns] : wanted_)
      if (const auto* its = view->table().link_of_group(group); its != nullptr && its->name == link)
        names.push_back(group);
  return names;
}

} // namespace lance::actors
