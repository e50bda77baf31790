#include "storage/segments/retention_grace.hpp"

#include <algorithm>

namespace lance::storage {

namespace {

// 0 is no limit.
bool is_shorter(std::uint64_t limit, std::uint64_t than) noexcept {
  return limit != 0 && (than == 0 || limit < than);
}

std::uint64_t longer_of(std::uint64_t a, std::uint64_t b) noexcept {
  return a == 0 || b == 0 ? 0 : std::max(a, b);
}

} // namespace

bool shortens(const retention_policy& before, const retention_policy& after) noexcept {
  const bool has_stricter_rule = after.max_bytes != 0 && before.keeps_size &&
                                 (!after.keeps_size || after.step_bytes < before.step_bytes);
  return has_stricter_rule || is_shorter(after.max_age_ns, before.max_age_ns) ||
         is_shorter(after.max_bytes, before.max_bytes);
}

void retention_grace::set(const retention_policy& wanted, std::uint64_t now_ns) noexcept {
  if (shortens(wanted_, wanted)) {
    kept_by_ = in_force(now_ns);
    until_ns_ = now_ns + grace_ns_;
  }
  wanted_ = wanted;
}

retention_policy retention_grace::in_force(std::uint64_t now_ns) const noexcept {
  if (now_ns >= until_ns_)
    return wanted_;
  return {longer_of(kept_by_.max_age_ns, wanted_.max_age_ns),
          longer_of(kept_by_.max_bytes, wanted_.max_bytes),
          kept_by_.keeps_size || wanted_.keeps_size,
          std::max(kept_by_.step_bytes, wanted_.step_bytes)};
}

} // namespace lance::storage
