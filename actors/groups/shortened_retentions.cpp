#include "actors/groups/shortened_retentions.hpp"

#include <algorithm>
#include <utility>

#include "wire/retention_rule.hpp"

namespace lance::actors {

namespace {

bool keeps_less(const wire::topic_policy& now, const wire::topic_policy& before) {
  const auto is_lower = [&](std::optional<std::uint64_t> limit, std::optional<std::uint64_t> than) {
    return limit.value_or(0) != 0 &&
           (!wire::has_retention(before.settings) || than.value_or(0) == 0 || limit < than);
  };
  const bool has_stricter_rule = now.max_bytes.value_or(0) != 0 &&
                                 wire::keeps_at_least(before.settings) &&
                                 !wire::keeps_at_least(now.settings);
  return wire::has_retention(now.settings) &&
         (is_lower(now.max_age_secs, before.max_age_secs) ||
          is_lower(now.max_bytes, before.max_bytes) || has_stricter_rule);
}

} // namespace

wire::topic_info shortened_retentions::in_effect(const cluster::topic& row) const {
  auto info = cluster::info_of(row);
  const auto limits = row.policy.limits.value_or(defaults_);
  info.policy.max_age_secs = limits.max_age_secs;
  info.policy.max_bytes = limits.max_bytes;
  return info;
}

void shortened_retentions::completed(const journal_contents& tables) {
  policies_.clear();
  for (const auto& [id, row] : tables.topics.topics())
    policies_.emplace(id, in_effect(row).policy);
}

void shortened_retentions::applied(const journal_contents&, const applied_entry& what,
                                   bool recent) {
  if (!what.topic || what.topic->kind == cluster::change_kind::none)
    return;
  const auto id = what.topic->row.id;
  const std::lock_guard lock{mutex_};
  if (what.topic->kind == cluster::change_kind::deleted) {
    policies_.erase(id);
    pending_.erase(id);
    return;
  }
  auto topic = in_effect(what.topic->row);
  auto before = std::exchange(policies_.try_emplace(id, topic.policy).first->second, topic.policy);
  const auto now_ms = clock_.steady_ns() / ms_in_ns;
  auto until_ms = recent && keeps_less(topic.policy, before) ? now_ms + grace_ms_ : 0;
  if (const auto earlier = pending_.extract(id); earlier && earlier.mapped().until_ms > now_ms) {
    before = earlier.mapped().before;
    until_ms = std::max(until_ms, earlier.mapped().until_ms);
  }
  if (until_ms > now_ms && keeps_less(topic.policy, before))
    pending_[id] = {std::move(topic), std::move(before), now_ms, until_ms};
}

std::vector<shortened_retention> shortened_retentions::pending() {
  const auto now_ms = clock_.steady_ns() / ms_in_ns;
  const std::lock_guard lock{mutex_};
  std::erase_if(pending_, [&](const auto& each) { return each.second.until_ms <= now_ms; });
  std::vector<shortened_retention> all;
  all.reserve(pending_.size());
  for (const auto& [id, each] : pending_)
    all.push_back(each);
  return all;
}

} // namespace lance::actors
