#include "actors/console/sessions.hpp"

#include <algorithm>

namespace lance::actors::console {

namespace {

/// No node grants a longer session (console.session_s), even if its clock is an hour ahead.
constexpr std::uint64_t session_s_max = 25 * 3600;

tl::unexpected<login_refusal> login_refused(int status, std::string reason,
                                            std::uint64_t not_before_ns = 0) {
  return tl::unexpected{login_refusal{status, std::move(reason), not_before_ns}};
}

tl::unexpected<login_refusal> tokens_not_loaded() {
  return login_refused(
      503, "this node has not loaded the cluster's users yet; try again, or open another node");
}

tl::unexpected<login_refusal> session_ended() {
  return login_refused(401, "the login has ended: log in again");
}

} // namespace

session_id id_of(const session_cookie& cookie) {
  return {cookie.expires_s, runtime::hash_secret(as_bytes(cookie.text()))};
}

tl::unexpected<login_refusal> sessions::refuse(login_fault why, std::string_view user,
                                               std::string_view address,
                                               std::optional<std::uint64_t> began_ns) const {
  on_fault_(why, user, address);
  const auto now_ns = began_ns.value_or(time_.steady_ns());
  if (why == login_fault::unknown_token || why == login_fault::expired_token)
    return login_refused(
        401, why == login_fault::unknown_token ? "unknown token" : "the token has expired",
        now_ns + failed_login_delay_ns);
  return login_refused(401, "wrong user or password",
                       why == login_fault::unknown_user
                           ? throttle_.record_unknown_user(user, address, now_ns)
                           : throttle_.record_failure(user, address, now_ns));
}

login_result<void> sessions::may_guess(std::string_view user, std::string_view address) const {
  const auto next_ns = throttle_.next_attempt_ns(user, address);
  if (next_ns > time_.steady_ns())
    return login_refused(429, "a login of this user from this address has just failed; try again",
                         next_ns);
  return {};
}

login_result<std::string> sessions::check_token(const access_book& book, std::string_view token,
                                                std::string_view address) const {
  std::string name;
  const auto verdict = book.tokens.judge(as_bytes(token), now_s(), name);
  if (verdict == cluster::token_verdict::known)
    return name;
  if (verdict == cluster::token_verdict::expired)
    return refuse(login_fault::expired_token, name, address);
  return book.complete ? refuse(login_fault::unknown_token, {}, address) : tokens_not_loaded();
}

login_result<session_cookie> sessions::log_in(const access_book& book, std::string user,
                                              std::string_view password, std::string_view address) {
  if (user.empty()) {
    const auto name = check_token(book, password, address);
    if (!name)
      return tl::unexpected{name.error()};
    user = *name;
  } else if (const auto turn = may_guess(user, address); !turn) {
    return tl::unexpected{turn.error()};
  }
  const auto* row = book.tokens.find(user);
  if (row == nullptr)
    return book.complete ? refuse(login_fault::unknown_user, user, address) : tokens_not_loaded();
  const auto began_ns = time_.steady_ns();
  const auto secret = session_secret(*row, password, only_hash_);
  if (!secret)
    return refuse(login_fault::wrong_password, user, address, began_ns);
  if (row->expired(now_s()))
    return refuse(login_fault::expired_token, user, address);
  if (secret->size() > session_secret_bytes_max)
    return login_refused(400, "the token is too long for a cookie: make one with lnc token create");
  const auto nonce = runtime::make_secret();
  if (!nonce)
    return login_refused(503,
                         "the system gives no random numbers: " + describe_error(nonce.error()));
  session_cookie cookie{user, now_s() + lifetime_s_, *nonce};
  if (row->expires_s != 0)
    cookie.expires_s = std::min(cookie.expires_s, row->expires_s);
  cookie.sign(*row, *secret);
  const std::scoped_lock lock{guard_};
  remember(verified_, id_of(cookie));
  return cookie;
}

login_result<session_cookie> sessions::resume(const access_book& book, std::string_view cookie_text,
                                              std::string_view address) {
  const auto cookie = session_cookie::parse(cookie_text);
  if (!cookie || cookie->expires_s <= now_s() || cookie->expires_s > now_s() + session_s_max)
    return session_ended();
  const auto* row = book.tokens.find(cookie->name);
  if (row == nullptr)
    return book.complete ? session_ended() : tokens_not_loaded();
  const auto id = id_of(*cookie);
  const std::scoped_lock lock{guard_};
  if (row->expired(now_s()) || !cookie->has_edition_of(*row) || ended_.contains(id) ||
      cookie->expires_s <= ended_through_s_)
    return session_ended();
  // A client can build a cookie from a guessed password, so a new cookie is throttled like a login.
  const bool guess = !row->passwords.empty() && !verified_.contains(id);
  if (guess)
    if (const auto turn = may_guess(row->name, address); !turn)
      return tl::unexpected{turn.error()};
  if (!cookie->proves(*row))
    return guess ? refuse(login_fault::wrong_password, row->name, address) : session_ended();
  if (guess)
    remember(verified_, id);
  return *cookie;
}

void sessions::end(const session_id& session) {
  const std::scoped_lock lock{guard_};
  // The limit keeps later logins working, whatever expiry the forgotten cookie has claimed.
  const auto forgotten_s = std::min(remember(ended_, session), now_s() + lifetime_s_);
  ended_through_s_ = std::max(ended_through_s_, forgotten_s);
}

std::uint64_t sessions::remember(std::set<session_id>& in, const session_id& session) const {
  in.erase(in.begin(), in.lower_bound({now_s(), {}}));
  in.insert(session);
  return in.size() > remembered_max ? in.extract(in.begin()).value().first : 0;
}

} // namespace lance::actors::console
