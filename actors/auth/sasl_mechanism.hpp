// A SASL mechanism reads the messages of one login, and decides what follows each. The mechanism
// knows no connection and no protocol: net/client_logins.hpp carries its decisions out.
//
// One thread uses a mechanism, and no step blocks. The caller passes the time.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "actors/auth/access_book.hpp"
#include "actors/auth/password_check.hpp"
#include "runtime/bytes.hpp"
#include "runtime/result.hpp"

namespace lance::actors {

/// The node compares the reason of a failed login with these texts, to count and list it by kind.
namespace login_failure {
inline constexpr std::string_view wrong_credentials = "Invalid token";
inline constexpr std::string_view expired = "Token expired";
inline constexpr std::string_view too_many_connections =
    "THROTTLED: this identity has reached its maximum number of connections";
} // namespace login_failure

enum class sasl_outcome : std::uint8_t {
  challenge, ///< The client gets `text`, and sends another message.
  accepted,  ///< The client gets `text`, and has `login` from now on.
  refused,   ///< The client gets `text` as an error, not before `until_ns`.
  wait,      ///< The mechanism wants the same message again at `until_ns`.
  retry,     ///< The node cannot decide yet, so the client has to try again later.
};

struct sasl_step {
  sasl_outcome outcome = sasl_outcome::refused;
  std::string text{};
  client_login login{}; ///< A refusal has only the user that the client has claimed.
  std::string reason{}; ///< The operator reads this reason of a refusal.
  std::uint64_t until_ns = 0;

  /// Returns a refusal that tells the client and the operator the same.
  [[nodiscard]] static sasl_step refusal(std::string_view user, std::string_view why) {
    return {
        .text = std::string{why}, .login = {.user = std::string{user}}, .reason = std::string{why}};
  }
  /// Returns a refusal that does not tell the client whether the user or the password is wrong.
  [[nodiscard]] static sasl_step wrong_password(std::string_view user,
                                                std::uint64_t not_before_ns = 0) {
    auto step = refusal(user, login_failure::wrong_credentials);
    step.text = "authentication failed: wrong user or password";
    step.until_ns = not_before_ns;
    return step;
  }
};

/// The context is valid for one step.
struct sasl_context {
  const access_book& book;
  login_throttle& throttle;
  password_check& passwords;
  std::string_view address;
  std::uint64_t now_ns = 0;
  std::uint64_t wall_ms = 0;
  std::span<const cluster::token_row> listener_users{};
  bool prefers_listener_users = false; ///< SCRAM does, too, because it stands in for PLAIN.
  std::optional<runtime::scram_hash> only_hash{}; ///< only_scram_hash() of the listener.

  /// Returns the user that the client's listener defines under this name, or null.
  [[nodiscard]] const cluster::token_row* listener_user(std::string_view name) const noexcept;
  /// Returns the one hash whose password counts for this user, or nothing if each counts.
  [[nodiscard]] std::optional<runtime::scram_hash>
  only_hash_of(const cluster::token_row& user) const noexcept;
  /// Returns the login of a user of the book or of the listener.
  [[nodiscard]] client_login login_of(const cluster::token_row& user) const;
};

class sasl_mechanism {
 public:
  virtual ~sasl_mechanism() = default;

  /// The login is over after each outcome but `challenge` and `wait`.
  [[nodiscard]] virtual sasl_step step(byte_view message, const sasl_context& with) = 0;
};

inline constexpr std::string_view plain_mechanism_name = "PLAIN";

/// Returns the mechanisms that a listener offers by default. One that shows a secret needs TLS.
[[nodiscard]] std::vector<std::string_view> sasl_mechanism_names(bool encrypted);
/// Returns the hash if exactly one of SCRAM's two is offered. Kafka's tools change the password of
/// one hash, so a user's password for the other may be outdated, and must not log in.
[[nodiscard]] std::optional<runtime::scram_hash>
only_scram_hash(std::span<const std::string_view> offered);
/// Errors: unsupported (the name is not offered), io_failed (no random numbers).
[[nodiscard]] result<std::unique_ptr<sasl_mechanism>>
make_sasl_mechanism(std::string_view name, std::span<const std::string_view> offered);

} // namespace lance::actors
