// The client speaks OAuth with an identity provider: discovery, the device flow (RFC 8628), refresh
// and revocation (RFC 7009). Each call blocks. A refusal is errc::not_authenticated, and an issuer
// that is away gives a retriable failure. No failure holds a token.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <string>

#include "client/net/failure.hpp"
#include "wire/issuer_list.hpp"

namespace lance::client::cli {

struct issuer_addresses {
  std::string device_authorization{};
  std::string token{};
  std::string revocation{}; ///< The address is empty if the issuer revokes no tokens.
};

/// The times are milliseconds since the Unix epoch.
struct issued_token {
  std::string text{}; ///< Empty if the issuer gave no such token, or one that is not a JWT.
  std::uint64_t refresh_at_ms = 0;
  std::uint64_t end_ms = 0;
};

struct issued_tokens {
  issued_token access{};
  issued_token id{};
  std::string refresh{}; ///< The text is empty if the issuer gave no refresh token.
};

struct issuer_client {
  /// The function shows the person the page to open, and the code to enter or compare there.
  using device_prompt = std::function<void(const std::string& page, const std::string& code)>;

  std::string client_id{};
  std::string client_secret{};
  std::string ca_file{}; ///< The certificates of this file replace those of the system.
  issuer_addresses addresses{};

  /// Sets `addresses`.
  [[nodiscard]] outcome<> discover(const std::string& url);
  /// Waits until the person has decided, or the code has expired.
  [[nodiscard]] outcome<issued_tokens> log_in(const wire::sign_on_issuer& issuer,
                                              const device_prompt& prompt) const;
  /// Empty `scopes` leave the choice to the issuer.
  [[nodiscard]] outcome<issued_tokens> refresh(const std::string& refresh_token,
                                               const std::string& scopes) const;
  [[nodiscard]] outcome<> revoke(const std::string& refresh_token) const;
};

} // namespace lance::client::cli
