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
  const auto password = text.substr(second + 1);
  if (!with.book.enabled)
    return sasl_step::refusal(user, "authentication is disabled on this server");
  const auto* row = with.listener_user(user);
  if (row == nullptr)
    row = with.book.tokens.find(user);
  if (row == nullptr)
    return with.book.complete ? sasl_step::wrong_password(user)
                              : sasl_step{.outcome = sasl_outcome::retry};
  if (row->passwords.empty()) { // A token cannot be guessed, so it needs no throttle.
    if (!runtime::same_secret(runtime::hash_secret(as_bytes(password)), row->hash))
      return sasl_step::wrong_password(user);
  } else if (const auto turn_ns = with.throttle.next_attempt_ns(user, with.address);
             turn_ns > with.now_ns) {
    return {.outcome = sasl_outcome::wait, .until_ns = turn_ns};
  } else {
    auto known = *row;
    if (const auto hash = with.only_hash_of(*row))
      std::erase_if(known.passwords, [&](const auto& each) { return each.hash != *hash; });
    const auto verdict = with.passwords.verify(known, password, with.now_ns);
    if (verdict == password_check::verdict::later)
      return {.outcome = sasl_outcome::wait, .until_ns = with.passwords.next_turn_ns()};
    if (verdict == password_check::verdict::wrong)
      return sasl_step::wrong_password(
          user, with.throttle.record_failure(user, with.address, with.now_ns));
  }
  if (row->expired(with.wall_ms / 1000))
    return sasl_step::refusal(user, login_failure::expired);
  return {.outcome = sasl_outcome::accepted, .login = with.login_of(*row)};
}

} // namespace lance::actors
