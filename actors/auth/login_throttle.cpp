#include "actors/auth/login_throttle.hpp"

#include <algorithm>

#include "cluster/security/credentials.hpp"

namespace lance::actors {

namespace {

constexpr std::string_view further_addresses = "*";

// A longer name belongs to no user either, and would only take memory.
std::string_view throttled_name(std::string_view user) noexcept {
  return user.substr(0, cluster::user_name_bytes_max + 1);
}

} // namespace

std::uint64_t login_throttle::penalty::prolong(std::uint64_t now_ns) noexcept {
  delay_ns = std::clamp(2 * delay_ns, failed_login_delay_ns, delay_max_ns);
  until_ns = now_ns + delay_ns;
  return until_ns;
}

std::uint64_t login_throttle::next_attempt_ns(std::string_view user,
                                              std::string_view address) const {
  const auto name = throttled_name(user);
  const std::scoped_lock lock{guard_};
  for (const auto each : {address, further_addresses})
    if (const auto found = penalties_.find(user_and_address{name, each}); found != penalties_.end())
      return found->second.until_ns;
  const auto unknown = of_unknown_users_.find(user_and_address{name, address});
  return unknown == of_unknown_users_.end() ? 0 : unknown->second.until_ns;
}

std::uint64_t login_throttle::record_failure(std::string_view user, std::string_view address,
                                             std::uint64_t now_ns) {
  const std::scoped_lock lock{guard_};
  forget_old_failures(now_ns);
  user_and_address key{user, address};
  if (penalties_.size() >= pairs_max && !penalties_.contains(key))
    key.second = further_addresses;
  return penalties_[key].prolong(now_ns);
}

std::uint64_t login_throttle::record_unknown_user(std::string_view user, std::string_view address,
                                                  std::uint64_t now_ns) {
  const std::scoped_lock lock{guard_};
  forget_old_failures(now_ns);
  const user_and_address key{throttled_name(user), address};
  if (of_unknown_users_.size() >= pairs_max && !of_unknown_users_.contains(key))
    of_unknown_users_.clear(); // No password is guessed faster for it.
  return of_unknown_users_[key].prolong(now_ns);
}

void login_throttle::forget_old_failures(std::uint64_t now_ns) {
  if (now_ns < next_sweep_ns_)
    return;
  for (auto* table : {&penalties_, &of_unknown_users_})
    std::erase_if(*table,
                  [&](const auto& each) { return now_ns >= each.second.until_ns + memory_ns; });
  next_sweep_ns_ = now_ns + delay_max_ns;
}

} // namespace lance::actors
