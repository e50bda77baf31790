// Who is at the other end of a connection, as far as it has been shown.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "wire/identity.hpp"

namespace lance::actors {

enum class login_origin : std::uint8_t {
  stored,      ///< A file or the cluster has the token or user, and may revoke it.
  certificate, ///< The user is the subject of a certificate.
  issuer,      ///< An identity provider vouches for the user.
  configured,  ///< A listener's JAAS file defines the user.
};

/// Describes a token that does not clearly tell its groups.
struct unclear_groups {
  std::string issuer_prefix{};
  /// The issuer has the setting `missing_groups`. Otherwise the cluster's default decides.
  bool is_configured = false;
  /// The parts of one text that may be a list. Without parts, the claim is missing.
  std::vector<std::string> parts{};
  friend bool operator==(const unclear_groups&, const unclear_groups&) = default;
};

/// A login is replaced and dropped as a whole. Its names are plain ones, not identities.
struct client_login {
  std::string user{};
  std::vector<std::string> groups{};
  /// The login ends at this time of the wall clock. With 0 it has no end of its own.
  std::uint64_t end_ms = 0;
  login_origin origin = login_origin::stored;
  std::optional<unclear_groups> unclear{};
  friend bool operator==(const client_login&, const client_login&) = default;
};

/// A node's own connections have this identity. The identity of each client begins with their kind.
inline constexpr const char* node_identity_name = "this node";

struct caller {
  /// The names of a certificate come first, then groups, and the user last. A stranger has none.
  /// access_book::with_login() derives user and groups from `login`.
  std::vector<std::string> identities;
  bool node = false;     ///< this process itself: it may do everything, within no quota
  std::string address{}; ///< The client's numeric address is empty where it is not known.
  /// Only the client's own node has the login. Other nodes get the identities.
  std::optional<client_login> login{};
  /// The console acts for this caller. If its login ends, it is not Kafka's User:ANONYMOUS.
  bool by_http = false;
  bool by_sasl_listener = false;

  [[nodiscard]] bool known() const noexcept { return !identities.empty(); }
  /// Such a caller has no right, whatever the ACLs for User:ANONYMOUS and auth.write_only say.
  [[nodiscard]] bool must_log_in() const noexcept { return by_sasl_listener && !known(); }
  /// Returns the identities without groups, for quotas and for the log.
  [[nodiscard]] std::string name() const {
    std::string text;
    for (const auto& each : identities)
      if (!wire::is_group_identity(each))
        text += (text.empty() ? "" : " ") + each;
    return text.empty() ? "anonymous" : text;
  }
};

} // namespace lance::actors
