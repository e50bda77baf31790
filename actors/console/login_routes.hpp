// The HTTP side of logins: finds the caller of a request, and answers /api/session, /api/login and
// /api/logout. Any thread may call the class.
#pragma once

#include <memory>
#include <optional>

#include "actors/console/provenance.hpp"
#include "actors/console/route.hpp"
#include "actors/console/sessions.hpp"
#include "actors/console/surroundings.hpp"
#include "actors/messages/caller.hpp"

namespace lance::actors::console {

/// A request is judged by one edition of the access book from its start to its end.
struct visitor {
  provenance from;
  std::shared_ptr<const access_book> book;
  std::string cookie_path;
  caller who = {};
  std::optional<session_cookie> session = {};
};

/// Returns the addresses at which the page gets tokens for single sign-on.
[[nodiscard]] std::vector<std::string> token_endpoints(const access_book& book);

class failed_logins;

class login_routes {
 public:
  explicit login_routes(const surroundings& with);

  /// Sets `who` and `session`. With authentication a request without an identity is refused.
  [[nodiscard]] login_result<void> identify(const http_message& asked, visitor& client);
  [[nodiscard]] http_answer describe(const visitor& client) const;
  /// The function computes for milliseconds, and one thread at a time calls it.
  [[nodiscard]] login_result<http_answer> log_in(const request& asked, visitor client);
  /// Ends the session on all nodes that answer through `node`, which has the node's rights. Blocks.
  [[nodiscard]] http_answer log_out(const visitor& client, const client::connection_options& node);

 private:
  [[nodiscard]] login_result<std::string> token_name(const http_message& asked, visitor& client);
  /// Returns false if the request has no token of an issuer.
  [[nodiscard]] login_result<bool> identify_by_issuer(const http_message& asked, visitor& client);

  const surroundings& with_;
  const std::shared_ptr<failed_logins> failures_;
  const std::shared_ptr<sessions> sessions_; ///< The report service keeps the sessions, too.
};

} // namespace lance::actors::console
