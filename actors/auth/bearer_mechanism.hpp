// SASL OAUTHBEARER (RFC 7628). A refusal is an error with its reason, as for the other mechanisms.
// The RFC's challenge with `invalid_token` would hide the reason from the user.
#pragma once

#include <optional>

#include "actors/auth/sasl_mechanism.hpp"

namespace lance::actors {

inline constexpr std::string_view bearer_mechanism_name = "OAUTHBEARER";

/// The views point into the message.
struct bearer_message {
  std::string_view acts_as{}; ///< The client may name the user that it wants to be.
  std::string_view token{};
};

/// Parses the client's first message, and ignores its extensions.
[[nodiscard]] std::optional<bearer_message> parse_bearer_message(std::string_view text) noexcept;

class bearer_mechanism final : public sasl_mechanism {
 public:
  /// LWP's message is the token alone.
  enum class framing : std::uint8_t { sasl, bare };

  explicit bearer_mechanism(framing kind) : framing_(kind) {}

  [[nodiscard]] sasl_step step(byte_view message, const sasl_context& with) override;

 private:
  framing framing_;
  std::optional<std::uint64_t> began_ns_;
};

} // namespace lance::actors
