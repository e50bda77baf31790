#include "cluster/health/finding_ages.hpp"

#include <algorithm>

namespace lance::cluster {

void finding_ages::note(const std::vector<wire::finding>& findings, std::uint64_t now_secs) {
  auto before = std::exchange(since_secs_, {});
  const auto keep = [&](const std::pair<std::string, std::string>& key) {
    since_secs_.insert(before.extract(key));
    since_secs_.try_emplace(key, now_secs);
  };
  for (const auto& each : findings) {
    keep({each.kind, {}});
    for (const auto& concern : each.concerns)
      keep({each.kind, concern});
  }
}

void finding_ages::fill(std::vector<wire::finding>& findings, std::uint64_t now_secs) const {
  for (auto& each : findings) {
    const auto age_of = [&](const std::string& concern) -> std::optional<std::uint64_t> {
      const auto known = since_secs_.find({each.kind, concern});
      return known == since_secs_.end() ? std::nullopt : std::optional{now_secs - known->second};
    };
    for (const auto& concern : each.concerns)
      each.age_secs = std::max(each.age_secs, age_of(concern));
    if (!each.age_secs)
      each.age_secs = age_of({}).value_or(0);
  }
}

} // namespace lance::cluster
