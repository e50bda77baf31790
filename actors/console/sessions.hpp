// Logs users in and out, and tells who has sent a request. Any thread may call the class.
#pragma once

#include <functional>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "actors/auth/access_book.hpp"
#include "actors/console/session_cookie.hpp"
#include "runtime/clock.hpp"

namespace lance::actors::console {

/// A session is named by the second in which it expires, and the hash of its cookie.
using session_id = std::pair<std::uint64_t, runtime::secret_hash>;
[[nodiscard]] session_id id_of(const session_cookie& cookie);

struct login_refusal {
  int status = 401;
  std::string reason;
  std::uint64_t not_before_ns = 0; ///< The client hears of the refusal at this time.
};
template <class T>
using login_result = tl::expected<T, login_refusal>;

enum class login_fault : std::uint8_t {
  unknown_token,
  expired_token,
  unknown_user,
  wrong_password
};

class sessions {
 public:
  /// The node remembers so many logouts. Beyond them, the oldest sessions of all users end early.
  static constexpr std::size_t remembered_max = 10'000;

  using fault_listener =
      std::function<void(login_fault, std::string_view user, std::string_view address)>;

  /// The console shares `throttle` with SASL, so a second protocol gives no further guesses.
  /// `only_hash` is the only_scram_hash() of all listeners together.
  sessions(const runtime::clock& time, login_throttle& throttle, std::uint64_t lifetime_s,
           fault_listener on_fault, std::optional<runtime::scram_hash> only_hash = {})
      : time_(time), throttle_(throttle), lifetime_s_(lifetime_s), on_fault_(std::move(on_fault)),
        only_hash_(only_hash) {}

  /// Returns the name of a token.
  [[nodiscard]] login_result<std::string>
  check_token(const access_book& book, std::string_view token, std::string_view address) const;
  /// Without `user` the password is a token. The function computes for milliseconds, and only one
  /// thread at a time may call it, or the guesses of one moment would all pass the throttle.
  [[nodiscard]] login_result<session_cookie> log_in(const access_book& book, std::string user,
                                                    std::string_view password,
                                                    std::string_view address);
  [[nodiscard]] login_result<session_cookie>
  resume(const access_book& book, std::string_view cookie_text, std::string_view address);
  void end(const session_id& session);

 private:
  [[nodiscard]] std::uint64_t now_s() const { return time_.wall_ns() / s_in_ns; }
  [[nodiscard]] login_result<void> may_guess(std::string_view user, std::string_view address) const;
  /// The delay of the refusal counts from `began_ns`, so the time that the check of a password
  /// takes does not tell that its user exists.
  [[nodiscard]] tl::unexpected<login_refusal>
  refuse(login_fault why, std::string_view user, std::string_view address,
         std::optional<std::uint64_t> began_ns = std::nullopt) const;
  /// Returns the expiry of a session that had to be forgotten, or 0. The caller holds the mutex.
  std::uint64_t remember(std::set<session_id>& in, const session_id& session) const;

  const runtime::clock& time_;
  login_throttle& throttle_;
  const std::uint64_t lifetime_s_;
  const fault_listener on_fault_;
  const std::optional<runtime::scram_hash> only_hash_;
  std::mutex guard_;
  std::set<session_id> verified_;
  std::set<session_id> ended_;
  std::uint64_t ended_through_s_ = 0; ///< All sessions that expire by this second have ended.
};

} // namespace lance::actors::console
