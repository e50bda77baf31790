#include "actors/console/session_cookie.hpp"

#include <algorithm>
#include <array>
#include <charconv>

#include "wire/identity.hpp"

namespace lance::actors::console {

namespace {

constexpr std::string_view cookie_digits = "0123456789abcdef";

std::string claims_of(const session_cookie& cookie) {
  return wire::escaped_name(cookie.name, "~\",;\\") + '~' + std::to_string(cookie.expires_s) + '~' +
         cookie.nonce + '~' + cookie.edition + '~';
}

// Only the salts are hashed, which SCRAM tells every client.
std::string password_edition(const cluster::token_row& row) {
  std::string salts;
  for (const auto& each : row.passwords)
    salts += each.salt;
  return runtime::to_hex(runtime::hash_secret(as_bytes(salts))).substr(0, 8);
}

bool is_secret_of(const cluster::token_row& row, std::string_view secret) {
  if (row.passwords.empty())
    return runtime::same_secret(runtime::hash_secret(as_bytes(secret)), row.hash);
  return std::ranges::any_of(row.passwords, [&](const auto& each) {
    return runtime::is_client_key(each, as_bytes(secret));
  });
}

/// Turns a secret into its proof, and a proof into its secret.
std::string masked_secret(const session_cookie& cookie, const cluster::token_row& row,
                          std::string bytes) {
  std::string key{as_text(row.hash)};
  for (const auto& each : row.passwords)
    key += each.stored;
  const auto about = "lance console session~" + claims_of(cookie);
  runtime::secret_hash mask{};
  for (std::size_t at = 0; at < bytes.size(); ++at) {
    if (at % mask.size() == 0)
      mask = runtime::hmac_sha_256(as_bytes(key), about + std::to_string(at));
    bytes[at] = static_cast<char>(static_cast<std::byte>(bytes[at]) ^ mask[at % mask.size()]);
  }
  return bytes;
}

} // namespace

std::optional<session_cookie> session_cookie::parse(std::string_view text) {
  auto left = text;
  std::array<std::string, 4> claims;
  for (auto& each : claims) {
    each = left.substr(0, left.find('~'));
    left.remove_prefix(std::min(each.size() + 1, left.size()));
  }
  session_cookie cookie{wire::unescaped_name(claims[0]), 0, claims[2], claims[3]};
  std::from_chars(claims[1].data(), claims[1].data() + claims[1].size(), cookie.expires_s);
  for (; left.size() >= 2; left.remove_prefix(2))
    cookie.proof +=
        static_cast<char>(cookie_digits.find(left[0]) * 16 + cookie_digits.find(left[1]));
  // A session has one spelling, so a cookie that was logged out cannot return in another one.
  if (cookie.proof.size() > session_secret_bytes_max || cookie.text() != text)
    return std::nullopt;
  return cookie;
}

std::string session_cookie::text() const {
  auto all = claims_of(*this);
  for (const char c : proof) {
    all += cookie_digits[static_cast<unsigned char>(c) / 16];
    all += cookie_digits[static_cast<unsigned char>(c) % 16];
  }
  return all;
}

void session_cookie::sign(const cluster::token_row& row, std::string_view secret) {
  edition = password_edition(row);
  proof = masked_secret(*this, row, std::string{secret});
}

bool session_cookie::has_edition_of(const cluster::token_row& row) const {
  return edition == password_edition(row);
}

bool session_cookie::proves(const cluster::token_row& row) const {
  return is_secret_of(row, masked_secret(*this, row, proof));
}

std::optional<std::string> session_secret(const cluster::token_row& row, std::string_view password,
                                          std::optional<runtime::scram_hash> only_hash) {
  if (row.passwords.empty() && is_secret_of(row, password))
    return std::string{password};
  for (const auto& each : row.passwords)
    if (each.hash == only_hash.value_or(each.hash))
      if (auto key = runtime::client_key(each, as_bytes(password)); is_secret_of(row, key))
        return key;
  return std::nullopt;
}

} // namespace lance::actors::console
