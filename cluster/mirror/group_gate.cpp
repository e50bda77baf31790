#include "cluster/mirror/group_gate.hpp"

#include <algorithm>

#include "runtime/plant.hpp"

namespace lance::cluster::mirror {

bool awaits_restore(const mirrors& table, const wire::mirror_offset& saved) {
  const auto row = table.topics().find(saved.topic);
  if (row == table.topics().end())
    return false;
  const auto step = row->second->step;
  return step == wire::mirror_step::saving || step == wire::mirror_step::replacing ||
         step == wire::mirror_step::restoring;
}

bool holds_group(const mirrors& table, std::string_view group) {
  const auto* link = table.link_of_group(group);
  if (link == nullptr)
    return false;
  const auto stage = table.stage_of(link->name);
  return stage.has_following || !stage.has_failed_over;
}

bool group_awaits_source(const mirrors& table, std::string_view group, const group_origin& origin,
                         group_access access) {
  if (origin.own || (access == group_access::fetch_offsets && !origin.lowered))
    return false;
  return holds_group(table, group);
}

bool group_waits(const mirrors& table, std::string_view group, const group_origin& origin,
                 group_access access) {
  if (group_awaits_source(table, group, origin, access))
    return true;
  const auto* saved = table.saved_offsets();
  return saved != nullptr && std::ranges::any_of(*saved, [&](const wire::mirror_offset& each) {
           return each.group == group && awaits_restore(table, each);
         });
}

bool apply_group_change(group_origin& origin, const wire::mirror_group_change& change) noexcept {
  switch (change.verb) {
  case wire::mirror_group_verb::inspect:
    return false;
  case wire::mirror_group_verb::copy:
    if (origin.own)
      return runtime::planted(runtime::plant::mirror_copy_after_own);
    origin = {.lowered = change.lowered, .empty_at_source = change.empty_at_source, .copied = true};
    return true;
  case wire::mirror_group_verb::release:
    if (origin.own ||
        (change.source_away && origin.copied && (origin.lowered || !origin.empty_at_source)))
      return false;
    break;
  case wire::mirror_group_verb::restore:
    break;
  }
  origin.own = true;
  origin.lowered = false;
  return true;
}

} // namespace lance::cluster::mirror
