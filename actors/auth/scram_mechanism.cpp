#include "actors/auth/scram_mechanism.hpp"

namespace lance::actors {

namespace {

// A name may have one password in the cluster and another in JAAS, which Kafka uses only for PLAIN.
const cluster::token_row* scram_user(const sasl_context& with, std::string_view name) {
  if (const auto* own = with.listener_user(name); own != nullptr && with.prefers_listener_users)
    return own;
  const auto* stored = with.book.tokens.find(name);
  return stored != nullptr || !with.book.complete ? stored : with.listener_user(name);
}

} // namespace

sasl_step scram_mechanism::step(byte_view message, const sasl_context& with) {
  return password_ ? check_proof(as_text(message), with) : challenge(as_text(message), with);
}

sasl_step scram_mechanism::challenge(std::string_view message, const sasl_context& with) {
  const auto user = exchange_.begin(message);
  if (!user || user->empty())
    return sasl_step::refusal({}, "the message is not the first one of SCRAM");
  user_ = *user;
  if (!with.book.enabled)
    return sasl_step::refusal(user_, "authentication is disabled on this server");
  const auto* row = scram_user(with, user_);
  if (row == nullptr && !with.book.complete)
    return {.outcome = sasl_outcome::retry};
  if (row == nullptr)
    return sasl_step::wrong_password(user_);
  if (row->expired(with.wall_ms / 1000))
    return sasl_step::refusal(user_, login_failure::expired);
  if (chooses_hash_ && !row->passwords.empty())
    exchange_.set_hash(with.only_hash_of(*row).value_or(row->passwords.front().hash));
  const std::string name{runtime::mechanism_name(exchange_.hash())};
  password_ = row->password(exchange_.hash());
  if (!password_ && !row->passwords.empty()) {
    auto refusal = sasl_step::wrong_password(user_);
    refusal.text = "authentication failed: the user has no password for " + name + "; use " +
                   std::string{runtime::mechanism_name(row->passwords.front().hash)};
    return refusal;
  }
  if (!password_)
    return sasl_step::refusal(user_,
                              "this token is older than SCRAM in LANCE: revoke it and create it "
                              "again (lnc token), or use PLAIN over TLS");
  return {.outcome = sasl_outcome::challenge,
          .text = (chooses_hash_ ? name + " " : "") + exchange_.challenge(*password_)};
}

sasl_step scram_mechanism::check_proof(std::string_view message, const sasl_context& with) {
  // Another connection may fail while this one waits, and so prolong the wait.
  if (const auto turn_ns = with.throttle.next_attempt_ns(user_, with.address);
      turn_ns > with.now_ns)
    return {.outcome = sasl_outcome::wait, .until_ns = turn_ns};
  auto proof = exchange_.finish(message);
  const auto* row = scram_user(with, user_); // The user may have been revoked or changed.
  if (proof && row != nullptr && !row->expired(with.wall_ms / 1000) &&
      row->password(exchange_.hash()) == password_)
    return {
        .outcome = sasl_outcome::accepted, .text = *std::move(proof), .login = with.login_of(*row)};
  return sasl_step::wrong_password(user_,
                                   with.throttle.record_failure(user_, with.address, with.now_ns));
}

} // namespace lance::actors
