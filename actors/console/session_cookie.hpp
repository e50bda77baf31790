// The cookie of a login, which every node can verify without a shared key or a table of sessions.
//
//   NAME~EXPIRES~NONCE~EDITION~PROOF
//
// The proof is built like SCRAM's (RFC 5802). Nodes store only the hash of a secret: of a token, or
// of the ClientKey of a password. The proof is that secret, masked with HMACs of the other fields
// under the stored hash. A node takes the mask off and compares the hash. So a stolen cookie
// neither reveals the secret nor can be prolonged, and a stolen token file or backup yields no
// cookie.
//
// The functions are pure, and any thread may call them.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "cluster/security/credentials.hpp"

namespace lance::actors::console {

/// Browsers keep cookies of 4,096 bytes, and the proof takes two digits for each byte.
inline constexpr std::size_t session_secret_bytes_max = 1'900;

struct session_cookie {
  std::string name; ///< The name is that of a token or a user.
  std::uint64_t expires_s = 0;
  std::string nonce;
  std::string edition = {}; ///< The edition changes with the password, and is no secret.
  std::string proof = {};

  [[nodiscard]] static std::optional<session_cookie> parse(std::string_view text);
  [[nodiscard]] std::string text() const;

  /// Sets `edition` and `proof`.
  void sign(const cluster::token_row& row, std::string_view secret);
  /// Tells whether the cookie claims to be made with the current password, without verifying it.
  [[nodiscard]] bool has_edition_of(const cluster::token_row& row) const;
  [[nodiscard]] bool proves(const cluster::token_row& row) const;
};

/// Returns the secret for sign() if `password` is the user's password or the token itself. The
/// function computes for milliseconds. With `only_hash` the passwords of other hashes do not count.
[[nodiscard]] std::optional<std::string>
session_secret(const cluster::token_row& row, std::string_view password,
               std::optional<runtime::scram_hash> only_hash = {});

} // namespace lance::actors::console
