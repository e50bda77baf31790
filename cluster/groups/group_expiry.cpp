#include "cluster/groups/group_expiry.hpp"

#include <algorithm>
#include <utility>

namespace lance::cluster {

namespace {

/// A consumer that assigns its partitions itself loses its mark with each commit, so marks are
/// written at most this often.
constexpr std::uint64_t idle_marks_every_s = 60;
/// A change of the coordinator loses at most this much of the log's age.
constexpr std::uint64_t log_age_saved_every_s = 600;

// A short retention has shorter intervals, so that they delay the expiry by only a part of it.
std::uint64_t expiry_interval_s(const expiry_policy& policy, std::uint64_t longest_s) noexcept {
  return std::clamp<std::uint64_t>(policy.retention_s / 10, 1, longest_s);
}

} // namespace

void group_expiry::take_charge(std::uint64_t now_ns) noexcept {
  first_age_s_ = table_.age_s();
  charge_ns_ = now_ns;
  marks_due_ns_ = now_ns;
}

std::uint64_t group_expiry::age_s(std::uint64_t now_ns) const noexcept {
  return first_age_s_ + (now_ns - std::min(now_ns, charge_ns_)) / s_in_ns;
}

groups_idle group_expiry::mark(std::vector<std::string> groups, const expiry_policy& policy,
                               std::uint64_t now_ns) const {
  return {{age_s(now_ns), policy.wall_s}, policy.new_cluster, std::move(groups)};
}

std::vector<groups_idle> group_expiry::plan_marks(const expiry_policy& policy,
                                                  std::uint64_t now_ns) {
  std::vector<groups_idle> entries;
  bool any_marked = false;
  if (policy.retention_s > 0 && now_ns >= marks_due_ns_) {
    marks_due_ns_ = now_ns + expiry_interval_s(policy, idle_marks_every_s) * s_in_ns;
    for (const auto& [name, group] : table_.groups()) {
      any_marked = any_marked || group.idle_since.has_value();
      if (group.idle_since || !group.is_idle())
        continue;
      if (entries.empty() || entries.back().groups.size() == entry_groups_max)
        entries.push_back(mark({}, policy, now_ns));
      entries.back().groups.push_back(name);
    }
  }
  const bool saves_age =
      any_marked &&
      age_s(now_ns) >= table_.age_s() + expiry_interval_s(policy, log_age_saved_every_s);
  if (entries.empty() && (saves_age || (policy.new_cluster && !table_.is_of_new_cluster())))
    entries.push_back(mark({}, policy, now_ns));
  return entries;
}

std::vector<std::string>
group_expiry::expired(const expiry_policy& policy, bool short_of_room, std::uint64_t now_ns,
                      const std::function<bool(const std::string&)>& is_kept) const {
  std::vector<std::string> names;
  if (policy.retention_s == 0)
    return names;
  const auto has_ended = [&](std::uint64_t since_s, std::uint64_t now_s) {
    return now_s > since_s && now_s - since_s > policy.retention_s;
  };
  for (const auto& [name, group] : table_.groups()) {
    const auto& since = group.idle_since;
    if (since &&
        (has_ended(since->age_s, age_s(now_ns)) ||
         (short_of_room && has_ended(since->wall_s, policy.wall_s))) &&
        !(is_kept && is_kept(name)))
      names.push_back(name);
    if (names.size() == entry_groups_max)
      break;
  }
  return names;
}

} // namespace lance::cluster
