#include "actors/auth/login_throttle.hpp"

#include <algorithm>

namespace lance::actors {

namespace {

constexpr std::string_view further_addresses = "*";

} // namespace

std::uint64_t login_throttle::next_attempt_ns(std::string_view user,
                                              std::string_view address) const {
  const std::scoped_lock lock{guard_};
  for (const auto each : {address, further_addresses})
    if (const auto found = penalties_.find(user_and_address{user, each}); found != penalties_.end())
      return found->second.until_ns;
  return 0;
}

std::uint64_t login_throttle::record_failure(std::string_view user, std::string_view address,
                                             std::uint64_t now_ns) {
  const std::scoped_lock lock{guard_};
  if (now_ns >= next_sweep_ns_) {
    std::erase_if(penalties_,
                  [&](const auto& each) { return now_ns >= each.second.until_ns + memory_ns; });
    next_sweep_ns_ = now_ns + delay_max_ns;
  }
  user_and_address key{user, address};
  if (penalties_.size() >= pairs_max && !penalties_.contains(key))
    key.second = further_addresses;
  auto& [delay_ns, until_ns] = penalties_[key];
  delay_ns = std::clamp(2 * delay_ns, failed_login_delay_ns, delay_max_ns);
  until_ns = now_ns + delay_ns;
  return until_ns;
}

} // namespace lance::actors
