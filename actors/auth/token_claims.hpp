// Turns the claims of a token whose signature is valid into a login. The functions are pure.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include <nlohmann/json_fwd.hpp>

#include "actors/messages/caller.hpp"
#include "config/issuer.hpp"

namespace lance::actors {

struct jwt;

/// A login lasts an hour at most, so that a key which the issuer withdraws ends its logins.
inline constexpr std::uint64_t issuer_login_max_ms = 3'600'000;

struct claims_verdict {
  client_login login{};  ///< A refusal has only the user, if the token names one.
  std::string refusal{}; ///< The sentence is empty if the claims are accepted.
  bool expired = false;
};

/// `all` has the issuers of the node, whose prefixes an issuer without one must not use.
[[nodiscard]] claims_verdict judge_claims(const nlohmann::json& claims,
                                          const config::issuer_section& issuer,
                                          std::span<const config::issuer_section> all,
                                          std::uint64_t wall_ms);

/// Returns why this kind of token cannot log in, or the empty text.
[[nodiscard]] std::string token_type_refusal(const jwt& token,
                                             const config::issuer_section& issuer);

/// In a pattern, `*` stands for any text. No other character is special.
[[nodiscard]] bool matches_pattern(std::string_view pattern, std::string_view text) noexcept;

} // namespace lance::actors
