#include "actors/auth/jwt.hpp"

#include <algorithm>
#include <cstdint>
#include <utility>

namespace lance::actors {

namespace {

// The parser and the destructor of JSON values do not recurse, but copies do. So no code copies a
// value of a token, whose depth the client chooses.
std::optional<nlohmann::json> jwt_object(std::string_view encoded) {
  const auto text = decode_base64url(encoded);
  if (!text)
    return std::nullopt;
  auto value = nlohmann::json::parse(*text, nullptr, false);
  if (!value.is_object())
    return std::nullopt;
  return std::optional<nlohmann::json>{std::in_place, std::move(value)};
}

} // namespace

std::optional<std::string> decode_base64url(std::string_view text) {
  constexpr std::string_view digits =
      "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
  std::string bytes;
  std::uint32_t pending = 0;
  unsigned bits = 0;
  for (const char each : text) {
    const auto digit = digits.find(each);
    if (digit == std::string_view::npos)
      return std::nullopt;
    pending = pending << 6U | static_cast<std::uint32_t>(digit);
    bits += 6;
    if (bits >= 8) {
      bits -= 8;
      bytes += static_cast<char>(pending >> bits);
      pending &= (1U << bits) - 1;
    }
  }
  if (bits == 6 || pending != 0)
    return std::nullopt;
  return bytes;
}

std::string text_member(const nlohmann::json& object, const char* name) {
  const auto found = object.find(name);
  return found != object.end() && found->is_string() ? found->get<std::string>() : std::string{};
}

std::string quoted_claim(std::string_view text) {
  constexpr std::size_t shown_bytes_max = 120;
  std::string shown{text.substr(0, shown_bytes_max)};
  std::ranges::replace_if(
      shown, [](char each) { return each < ' ' || each > '~'; }, '?');
  return '\'' + shown + (text.size() > shown_bytes_max ? "...'" : "'");
}

tl::expected<jwt, std::string> parse_jwt(std::string_view token) {
  const auto reject = [](const char* why) { return tl::unexpected{std::string{why}}; };
  if (token.size() > jwt_bytes_max)
    return reject("the token is longer than 60 KiB: let the issuer put fewer claims into it");
  if (std::ranges::count(token, '.') != 2)
    return reject("the token is no signed JWT: opaque and encrypted tokens cannot be checked");
  const auto first = token.find('.');
  const auto last = token.rfind('.');
  const auto header = jwt_object(token.substr(0, first));
  auto claims = jwt_object(token.substr(first + 1, last - first - 1));
  auto signature = decode_base64url(token.substr(last + 1));
  if (!header || !claims || !signature)
    return reject(
        "the token is malformed: a JWT has two JSON objects and a signature in base64url");
  if (header->contains("crit"))
    return reject("the token's header demands extensions (crit), and the node knows none");
  jwt parsed;
  parsed.algorithm = text_member(*header, "alg");
  if (parsed.algorithm == "none" || signature->empty())
    return reject("the token is unsigned");
  parsed.type = text_member(*header, "typ");
  parsed.key_id = text_member(*header, "kid");
  parsed.signed_text = token.substr(0, last);
  parsed.signature = std::move(*signature);
  parsed.claims = std::move(*claims);
  return parsed;
}

} // namespace lance::actors
