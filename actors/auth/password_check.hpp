// Verifies the passwords that clients show with SASL PLAIN. The cluster stores only keys for SCRAM,
// and deriving them from a password takes milliseconds on a network lane. So the check pauses
// between derivations, and remembers the passwords that were right.
//
// One thread uses the check. The caller passes the time.
#pragma once

#include <cstdint>
#include <set>

#include "cluster/security/credentials.hpp"

namespace lance::actors {

class password_check {
 public:
  /// Each round of a derivation takes this much of the lane's time, the pause after it included.
  static constexpr std::uint64_t round_ns = 2'000;
  static constexpr std::size_t remembered_max = 10'000;

  enum class verdict : std::uint8_t { right, wrong, later };

  /// After the verdict `later`, the caller asks again at next_turn_ns().
  [[nodiscard]] verdict verify(const cluster::token_row& user, std::string_view password,
                               std::uint64_t now_ns);
  [[nodiscard]] std::uint64_t next_turn_ns() const noexcept { return next_turn_ns_; }

 private:
  /// Each hash is keyed with the stored key, so a changed password matches none of them.
  std::set<runtime::secret_hash> right_;
  std::uint64_t next_turn_ns_ = 0;
};

} // namespace lance::actors
