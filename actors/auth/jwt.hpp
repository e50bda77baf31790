// Takes a signed JSON Web Token apart (RFC 7519, in the compact form of RFC 7515). Nothing in the
// result can be believed before signing_keys has verified it. The functions are pure.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include <nlohmann/json.hpp>

#include "runtime/result.hpp"

namespace lance::actors {

/// A token with 200 groups has 12 KB. The limit leaves room in a frame of 64 KiB.
inline constexpr std::size_t jwt_bytes_max = std::size_t{60} * 1024;

struct jwt {
  std::string algorithm{};
  std::string type{};
  std::string key_id{};           ///< The header may name no key.
  std::string_view signed_text{}; ///< The view points into the token.
  std::string signature{};
  nlohmann::json claims = nlohmann::json::object();
};

/// The error is a sentence for the client, and holds no part of the token.
[[nodiscard]] tl::expected<jwt, std::string> parse_jwt(std::string_view token);

/// Accepts only the one encoding that each value has: no padding, and no stray bits at the end.
[[nodiscard]] std::optional<std::string> decode_base64url(std::string_view text);

/// Returns the empty text unless `object` is an object with such a text.
[[nodiscard]] std::string text_member(const nlohmann::json& object, const char* name);

/// Returns text from a token or an issuer in a form for messages: short, printable and in quotes.
[[nodiscard]] std::string quoted_claim(std::string_view text);

} // namespace lance::actors
