// An issuer is an identity provider whose tokens the node accepts. Each table [[auth.issuer]] of
// the file names one. docs/oauth.md explains the keys.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace lance::config {

struct issuer_section {
  std::string url{};
  std::vector<std::string> audience{}; ///< A token needs one of these.
  std::string prefix{};                ///< The prefix stands before the names of users and groups.
  /// Each of these claims must match one of its patterns.
  std::map<std::string, std::vector<std::string>> require{};
  std::string audience_claim = "aud";
  std::vector<std::string> user_claim{"sub"}; ///< The first claim that a token has names its user.
  std::string groups_claim{};
  std::string groups_separator{}; ///< Each of these characters divides a claim that is one text.
  std::string missing_groups{};   ///< "deny", "empty", or empty for the cluster's default.
  std::vector<std::string> users_without_groups{}; ///< Patterns of names without the prefix.
  std::vector<std::string> token_types{}; ///< Accepted values of the header typ; empty for any.
  std::string bound_tokens = "accept";    ///< "accept" or "refuse" tokens with the claim cnf.

  std::string jwks_url{};
  std::string jwks_file{};
  std::string jwks_token_file{};
  std::string ca{};
  std::uint64_t refresh_s = 3600;

  // The console and lnc use these members for single sign-on. Clients get them without a login.
  std::string client_id{};
  std::string public_client_secret{};
  std::string device_client_id{}; ///< The client of lnc, if it differs from the console's.
  std::string public_device_client_secret{};
  std::string title{};
  std::string scopes = "openid";
  std::map<std::string, std::string> parameters{};

  friend bool operator==(const issuer_section&, const issuer_section&) = default;
};

/// Returns the issuer as a table of TOML. No value of an issuer is confidential.
[[nodiscard]] std::string issuer_toml(const issuer_section& issuer);

} // namespace lance::config
