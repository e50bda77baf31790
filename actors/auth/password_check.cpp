#include "actors/auth/password_check.hpp"

#include <algorithm>

namespace lance::actors {

password_check::verdict password_check::verify(const cluster::token_row& user,
                                               std::string_view password, std::uint64_t now_ns) {
  const auto hash_with = [&](const runtime::scram_password& keys) {
    return runtime::hmac_sha_256(as_bytes(keys.stored), password);
  };
  if (std::ranges::any_of(user.passwords,
                          [&](const auto& each) { return right_.contains(hash_with(each)); }))
    return verdict::right;
  if (now_ns < next_turn_ns_)
    return verdict::later;
  next_turn_ns_ = now_ns;
  for (const auto& each : user.passwords) {
    next_turn_ns_ += each.iterations * round_ns;
    if (runtime::is_client_key(each, as_bytes(runtime::client_key(each, as_bytes(password))))) {
      if (right_.size() == remembered_max)
        right_.clear();
      right_.insert(hash_with(each));
      return verdict::right;
    }
  }
  return verdict::wrong;
}

} // namespace lance::actors
