// The part of group_log that lets consumer groups expire (cluster/groups/group_expiry.hpp).
#include <algorithm>

#include "actors/groups/group_log.hpp"
#include "runtime/log.hpp"
#include "runtime/released_formats.hpp"

namespace lance::actors {

bool group_log::stores_marks() const noexcept {
  return runtime::level_of(settings_.formats) >= runtime::group_expiry_level;
}

double group_log::saturation() const noexcept {
  return std::max(table_.fill(), settings_.memory == nullptr ? 0.0 : settings_.memory->fill());
}

// The table does not show a member that is joining, or a transaction's offsets on their way.
// A group that a mirror copies is in use at the source.
bool group_log::is_wanted(const std::string& group) const {
  if (gate_.is_followed(group, table_.origin_of(group), now_ns_))
    return true;
  const auto led = led_.find(group);
  return (led != led_.end() && (!led->second.joining.empty() || !led->second.consumers.empty())) ||
         classic_.has_members(group) || conversions_.contains(group) ||
         transactional_.is_writing(group);
}

// No expiry is planned while one of these entries is under way. Otherwise a group could be chosen
// by its old mark, lose that mark to a commit, get a new one, and then be removed.
void group_log::write_expiry(const cluster::group_entry& entry) {
  ++expiry_entries_;
  journal_.append(encode(entry), [this, charge = charge_](const auto&) {
    if (charge == charge_)
      --expiry_entries_;
  });
}

void group_log::expire_groups() {
  if (!stores_marks() || expiry_entries_ > 0)
    return;
  auto names = expiry_.expired(policy_, saturation() >= runtime::share_warning, now_ns_,
                               [this](const std::string& name) { return is_wanted(name); });
  std::erase_if(names, [&](const auto& name) { return !classic_.release(name); });
  for (const auto& name : names)
    led_.erase(name);
  if (!names.empty())
    write_expiry(removal_of(std::move(names), wire::group_event_kind::expired));
  for (const auto& each : expiry_.plan_marks(policy_, now_ns_))
    write_expiry(each);
}

// Most throw-away groups commit once. Their marks are written with that commit, so that they count
// even if the node stops before it looks at its groups again.
std::optional<cluster::groups_idle> group_log::mark_after(const cluster::group_entry& entry) const {
  const auto* commit = std::get_if<cluster::group_offsets_kept>(&entry);
  if (commit == nullptr || policy_.retention_s == 0 || !stores_marks())
    return std::nullopt;
  const auto* group = table_.find(commit->group);
  if (group == nullptr || !group->offsets.empty() || !group->is_idle())
    return std::nullopt;
  return expiry_.mark({commit->group}, policy_, now_ns_);
}

// The entry passes over groups that were used after it was planned.
void group_log::log_expiry(std::span<const std::string> groups) const {
  for (const auto& name : groups)
    if (table_.find(name) == nullptr)
      runtime::log(runtime::log_level::info, "group_expired",
                   {{"group", name}, {"retention_s", policy_.retention_s}});
}

} // namespace lance::actors
