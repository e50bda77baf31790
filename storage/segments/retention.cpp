#include "storage/segments/retention.hpp"

#include <algorithm>
#include <limits>

#include "runtime/plant.hpp"

namespace lance::storage {

using runtime::plant;
using runtime::planted;

retention_policy retention_of(std::uint64_t max_age_s, std::uint64_t max_bytes) noexcept {
  const bool beyond = max_age_s > std::numeric_limits<std::uint64_t>::max() / s_in_ns;
  return {beyond ? 0 : max_age_s * s_in_ns, max_bytes};
}

std::uint64_t age_or_seen(const moment& then, std::uint64_t seen_ns, const moment& now) noexcept {
  return age_ns(then, now).value_or(now.elapsed_ns - std::min(seen_ns, now.elapsed_ns));
}

bool expires_by_size(const retention_policy& policy, const segment_facts& segment,
                     suffix_size whole, suffix_size later) noexcept {
  if (policy.max_bytes == 0)
    return false;
  if (!policy.keeps_size)
    return segment.file_bytes + later.file_bytes > policy.max_bytes;
  return later.record_bytes() >= policy.max_bytes &&
         whole.record_bytes() - policy.max_bytes >= policy.step_bytes;
}

retention_plan plan_retention(std::span<const aging_segment> segments, std::size_t closed,
                              bool last_is_active, const retention_policy& policy,
                              batch_number committed_end, const moment& now) noexcept {
  const auto too_old = [&](std::uint64_t age) {
    return !planted(plant::age_never_met) && policy.max_age_ns != 0 && age >= policy.max_age_ns;
  };
  // Of its last batch, which is older than whatever follows.
  const auto age_of = [&](std::size_t at) {
    const auto& [facts, seen] = segments[at];
    const auto own = age_or_seen(facts.last_moment(), seen.last_ns, now);
    if (age_ns(facts.last_moment(), now) || at + 1 == segments.size() ||
        segments[at + 1].facts.batches == 0)
      return own;
    return std::max(own, age_ns(segments[at + 1].facts.first_moment(), now).value_or(0));
  };
  const auto offset_bytes = [](const segment_facts& facts) {
    return facts.end_offset.value - facts.first_offset.value;
  };
  suffix_size whole;
  for (const auto& each : segments) {
    whole.file_bytes += each.facts.file_bytes;
    whole.offset_bytes += offset_bytes(each.facts);
  }
  auto later = whole;

  retention_plan plan;
  if (planted(plant::durable_end_passed))
    closed = segments.size();
  for (; plan.drop < closed; ++plan.drop) {
    const auto& facts = segments[plan.drop].facts;
    later.file_bytes -= facts.file_bytes;
    later.offset_bytes -= offset_bytes(facts);
    if (facts.end_number() > committed_end ||
        (!too_old(age_of(plan.drop)) && !expires_by_size(policy, facts, whole, later)))
      break;
  }
  // Control batches alone hold no records: a new segment would begin with another one.
  const auto holds_records = [](const segment_facts& facts) {
    return facts.end_offset > facts.first_offset;
  };
  if (last_is_active && holds_records(segments.back().facts)) {
    // Its first batch decides about the age: a log that gets a little now and then would keep its
    // oldest batches for as long as a segment takes to fill.
    const auto& [active, seen] = segments.back();
    plan.end_active = too_old(age_or_seen(active.first_moment(), seen.first_ns, now)) ||
                      expires_by_size(policy, active, whole, {});
  }
  return plan;
}

} // namespace lance::storage
