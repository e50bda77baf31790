// `lnc login` saves the tokens of a context in logins/NAME.json beside the file of contexts, with
// the mode 0600. Older versions of lnc can therefore still read the contexts. Each function blocks,
// and several processes may call them at once.
#pragma once

#include <optional>
#include <string>

#include "client/cli/servers/issuer_client.hpp"
#include "client/net/token_source.hpp"

namespace lance::client::cli {

struct saved_login {
  std::string servers{}; ///< The tokens go only to the servers for which the person logged in.
  issuer_client issuer{};
  issued_token token{}; ///< The token that the cluster accepts.
  std::string refresh_token{};
  bool uses_id_token = false;
  std::string refresh_scopes{}; ///< Some issuers renew an ID token only if these include openid.
};

[[nodiscard]] bool has_saved_login(const std::string& context_name);
[[nodiscard]] outcome<> save_login(const std::string& context_name, const saved_login& login);

/// Deletes the login, and asks the issuer to revoke its refresh token. If the token may still be
/// valid, the result is a sentence that says why.
[[nodiscard]] outcome<std::optional<std::string>> end_saved_login(const std::string& context_name);

/// Returns a source that refreshes and saves the tokens after half of their lifetime. While the
/// issuer is away, the source gives the previous token until its end.
[[nodiscard]] token_function token_of_saved_login(std::string context_name, std::string servers);

} // namespace lance::client::cli
