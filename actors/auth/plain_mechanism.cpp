#include "actors/auth/plain_mechanism.hpp"

namespace lance::actors {

// The message has an identity to act for, which may be empty, the user and the password, with a
// zero between them.
sasl_step plain_mechanism::step(byte_view message, const sasl_context& with) {
  const auto text = as_text(message);
  const auto first = text.find('\0');
  const auto second = first == std::string_view::npos ? first : text.find('\0', first + 1);
  if (second == std::string_view::npos)
    return sasl_step::refusal({}, "the credentials are not those of the PLAIN mechanism");
  const auto user = text.substr(first + 1, second - first - 1);
  const auto password = as_bytes(text.substr(second + 1));
  const auto refuse = [&](std::string_view why) {
    auto refusal = sasl_step::refusal(user, why);
    refusal.text = "authentication failed: the password is a token of LANCE, the user its name";
    return refusal;
  };
  if (!with.book.enabled)
    return refuse("Authentication is disabled on this server");
  std::string name;
  const auto verdict = with.book.tokens.judge(password, with.wall_ms / 1000, name);
  if (verdict == cluster::token_verdict::unknown)
    return with.book.complete ? refuse(login_failure::wrong_credentials)
                              : sasl_step{.outcome = sasl_outcome::retry};
  if (verdict == cluster::token_verdict::expired)
    return refuse(login_failure::expired);
  if (name != user)
    return sasl_step::refusal(user,
                              "authentication failed: the token has another name than the user");
  return {.outcome = sasl_outcome::accepted, .login = {.user = name}};
}

} // namespace lance::actors
