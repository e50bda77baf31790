#include "cluster/metadata/cluster_search.hpp"

#include <algorithm>
#include <utility>

namespace lance::cluster {

namespace {

/// Nodes that miss another one call it within this time.
constexpr unsigned seconds_to_be_missed = 3;
/// Nodes that start together need less to meet.
constexpr unsigned ticks_to_meet_all = 3;
/// DNS caches can hide two new nodes from each other for half of this time.
constexpr unsigned ticks_to_meet_founders = 60;
constexpr unsigned ticks_until_overdue = 5;
constexpr unsigned ticks_between_reports = 60;

} // namespace

cluster_search::cluster_search(const node_row& self, std::span<const node_id> expected)
    : self_(self.id), own_(self.uuid), only_self_(expected.size() == 1),
      formation_(self.id, self.uuid, expected) {}

void cluster_search::tick() noexcept {
  ++ticks_;
  ticks_since_found_ += formation_.outcome() ? 1 : 0;
}

void cluster_search::met(const node_row& other, const uuid& its_cluster, std::uint32_t formats) {
  formation_.met(other.id, other.uuid, its_cluster, formats);
}

bool cluster_search::missed_by(const node_row& other) {
  formation_.expect(other.id);
  return missed_by_.insert_or_assign(other.id, other).second;
}

std::optional<found_cluster> cluster_search::found() const {
  if (is_alone())
    return ticks_ > seconds_to_be_missed ? std::optional{found_cluster{own_, {self_}}}
                                         : std::nullopt;
  // Afterwards this node accepts only the callers that it knows, and the controller must be one.
  if (!missed_by_.empty() && ticks_ <= seconds_to_be_missed)
    return std::nullopt;
  const auto cluster = formation_.outcome();
  // A node that got its cluster after it greeted this one has probably formed it with this one. A
  // founder that took itself for a newcomer would never learn that it votes.
  const auto new_members = formation_.new_members_met();
  const bool patient =
      new_members == formation_.members_met() ||
      ticks_since_found_ < (new_members > 0 ? ticks_to_meet_founders : ticks_to_meet_all);
  auto founders = cluster ? formation_.founders(patient) : std::nullopt;
  return founders ? std::optional{found_cluster{*cluster, std::move(*founders)}} : std::nullopt;
}

std::vector<node_row> cluster_search::nodes(std::vector<node_row> accepted) const {
  for (const auto& [id, row] : missed_by_)
    if (std::ranges::find(accepted, id, &node_row::id) == accepted.end())
      accepted.push_back(row);
  std::ranges::sort(accepted, {}, &node_row::id);
  return accepted;
}

bool cluster_search::is_overdue() const noexcept {
  return ticks_ % ticks_between_reports == ticks_until_overdue;
}

} // namespace lance::cluster
