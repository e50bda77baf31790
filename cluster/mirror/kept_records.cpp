#include "cluster/mirror/kept_records.hpp"

#include <algorithm>
#include <limits>
#include <set>

namespace lance::cluster::mirror {

std::int64_t kept_records::first_kept(const mirror_tables& tables, const source_partition& at,
                                      target_cluster& target) {
  constexpr std::uint64_t lookup_interval_ns = 10 * s_in_ns;
  const auto& topic = tables.topics.find(at.topic)->second;
  if (!topic.kept_groups.empty() && target.steady_ns() >= due_ns_) {
    std::vector<std::string> names;
    std::set<std::string> groups;
    for (const auto& [name, each] : tables.topics)
      if (!each.kept_groups.empty()) {
        names.push_back(name);
        groups.insert(each.kept_groups.begin(), each.kept_groups.end());
      }
    offsets_.clear();
    if (const auto found =
            target.offsets_of_groups(std::vector<std::string>{groups.begin(), groups.end()}, names))
      for (const auto& each : *found)
        offsets_[{tables.topics.find(each.topic)->second.id, each.partition, each.group}] =
            each.offset;
    due_ns_ = target.steady_ns() + lookup_interval_ns;
  }
  auto first = std::numeric_limits<std::int64_t>::max();
  for (const auto& group : topic.kept_groups) {
    const auto known = offsets_.find({topic.id, at.partition, group});
    first = std::min(first, known == offsets_.end() ? 0 : known->second);
  }
  return first;
}

} // namespace lance::cluster::mirror
