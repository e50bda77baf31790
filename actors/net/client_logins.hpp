// This class authenticates the clients of one network lane: by a token, SASL or a certificate. It
// keeps the lane's edition of the access book, takes away logins that have ended, delays failed
// ones, and counts the connections of each identity.
//
// The network actor owns the object, and only that actor's thread calls it.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "actors/auth/audit_log.hpp"
#include "actors/auth/sasl_mechanism.hpp"
#include "actors/messages/event_limit.hpp"
#include "actors/net/connection.hpp"
#include "runtime/metrics.hpp"

namespace lance::actors {

class client_table;
class quota_book;
struct delegated_caller;

/// The network actor does these things for the logins of its lane.
class login_host {
 public:
  /// Returns null if the connection has ended.
  virtual connection* find(const reply_address& to) noexcept = 0;
  /// Calls client_logins::end_delays() at this time, or earlier.
  virtual void wake_logins(std::uint64_t at_ns) = 0;
  [[nodiscard]] virtual std::uint64_t wall_ms() = 0;

 protected:
  ~login_host() = default;
};

/// The referenced objects outlive the logins. The pointers may be null, as in network_options.
struct login_surroundings {
  login_host& host;
  const std::vector<std::unique_ptr<connection>>& connections;
  runtime::metric_set& metrics;
  audit_log& audit;
  const access_source* access = nullptr;
  quota_book* quotas = nullptr;
  client_table* clients = nullptr;
  std::uint32_t max_frame_bytes = 0;
};

class client_logins {
 public:
  explicit client_logins(const login_surroundings& with) : with_(with) {}

  /// Returns the newest book. A new edition may change the caller of every connection, and ends the
  /// life of the previous result.
  [[nodiscard]] const access_book& book();
  /// Returns the previous result of book().
  [[nodiscard]] const access_book& last_book() const noexcept { return *book_; }
  /// Tells whether the client may do what every authenticated client may.
  [[nodiscard]] bool knows(const connection& which);
  [[nodiscard]] std::uint32_t payload_limit_of(const connection& which);

  /// Takes the identities of a client from its verified certificate.
  void identify(connection& which, const runtime::tls_session& tls);
  /// Gives a connection of the console the caller for which it acts.
  void act_for(connection& inner, const delegated_caller& delegated);
  /// Answers LWP's Authenticate, at once or after a delay.
  void authenticate(connection& from, byte_view payload);
  /// The next two functions implement those of protocol_host.
  [[nodiscard]] sasl_step take_sasl_step(connection& from, sasl_mechanism& mechanism,
                                         byte_view message);
  void note_failure(connection& from, std::string_view user, std::string_view why);

  /// Makes the connection work again at this time.
  void wake_at(connection& which, std::uint64_t at_ns);
  void end_delays(std::uint64_t now_ns);
  /// Drops logins whose tokens have expired, and closes connections that stay without a login. The
  /// network actor calls it every second.
  void sweep(std::uint64_t now_ns);
  /// The connection no longer counts for the quota of its identity.
  void uncount(connection& of) const;

 private:
  struct delayed_login {
    reply_address from;
    std::uint64_t until_ns = 0;
    std::string refusal{};                ///< If the refusal is empty, the protocol answers itself.
    std::optional<std::string> message{}; ///< The connection's mechanism gets the message again.
  };

  /// Logs the client in, or returns why it is refused although its credentials are right.
  [[nodiscard]] std::optional<std::string_view> log_in(connection& which, client_login login);
  void set_caller(connection& of, caller who);
  /// Returns false if the caller has as many connections as it may. The count is unchanged then.
  [[nodiscard]] bool count(connection& of, const caller& who);
  void drop_login(connection& of);
  void drop_revoked_logins();
  /// Gives the connection the groups and the subject's user that it has under the current book.
  void renew(connection& of);
  void log_in_subject(connection& which, caller who);
  /// Gives a message of LWP's Authenticate to the connection's mechanism, and answers it.
  void continue_sasl(connection& from, std::string message);
  void delay(connection& of, delayed_login what);
  void report_failure(const connection& of, std::string_view user, std::string_view why) const;

  const login_surroundings with_;
  std::shared_ptr<const access_book> book_ = std::make_shared<const access_book>();
  std::vector<delayed_login> delayed_;
  password_check passwords_;
  event_limit quota_lines_;
};

} // namespace lance::actors
