// The part of session that authenticates a client by SASL, with PLAIN or SCRAM.
#include <algorithm>
#include <utility>

#include "actors/kafka/session.hpp"
#include "wire/control.hpp"

namespace lance::actors::kafka {

using namespace wire::kafka;

namespace {

// Mechanisms.
constexpr std::string_view plain = "PLAIN";
constexpr std::string_view scram_sha_256 = "SCRAM-SHA-256";
constexpr std::string_view scram_sha_512 = "SCRAM-SHA-512";

/// Of the token a PLAIN client sends as password; its name is the user.
struct credentials {
  std::string_view user;
  std::string_view token;
};

// An identity to act for, which may be empty, the user and the password, with a zero between them
// (RFC 4616).
std::optional<credentials> read_plain(byte_view bytes) noexcept {
  const auto text = as_text(bytes);
  const auto first = text.find('\0');
  const auto second = first == std::string_view::npos ? first : text.find('\0', first + 1);
  if (second == std::string_view::npos)
    return std::nullopt;
  return credentials{text.substr(first + 1, second - first - 1), text.substr(second + 1)};
}

} // namespace

session::login_step session::refuse_login(std::string_view user, std::string_view why) {
  host_.note_failed_login(connection_, user, why);
  return {.refusal = why};
}

task<> session::wait_until(std::uint64_t at_ns) {
  if (connection_.now_ns() >= at_ns)
    co_return;
  host_.wake_at(connection_, at_ns);
  waits_for_time_ = true;
  while (connection_.now_ns() < at_ns)
    co_await input_.event();
  waits_for_time_ = false;
}

task<session::login_step> session::check_plain(byte_view message) {
  const auto shown = read_plain(message);
  if (!shown)
    co_return refuse_login({}, "the credentials are not those of the PLAIN mechanism");
  const auto identity = "token:" + std::string{shown->user};
  connection_.client.claimed_user = shown->user.substr(0, wire::group_name_bytes_max);
  const auto reply = co_await ask(wire::command::authenticate, bytes_of(shown->token));
  if (!reply && reply.error().code == errc::forward_failed)
    co_return login_step{.retry = true};
  const auto judged = reply ? wire::decode_authenticate_reply(*reply) : fail(errc::invalid_request);
  if (!judged || !judged->accepted)
    co_return login_step{
        .refusal = "authentication failed: the password is a token of LANCE, the user its name"};
  const auto& who = connection_.client.who;
  if (who != nullptr && std::ranges::find(who->identities, identity) == who->identities.end())
    co_return refuse_login({}, "authentication failed: the token has another name than the user");
  co_return login_step{};
}

// After a handshake of version 0 the client sends what the mechanism wants, and nothing around it.
task<> session::authenticate_raw() {
  const auto bytes = input_.left();
  if (bytes > stranger_frame_bytes)
    co_await end("the credentials are too long");
  const auto shown = co_await input_.bytes(bytes);
  body_.assign(shown.begin(), shown.end());
  while (!connection_.replies().empty())
    co_await input_.again();
  connection_.begin_request(connection_.now_ns());
  connection_.replies().open({.kind = reply_kind::body, .began_ns = connection_.request_ns()});
  const auto judged = co_await log_in(body_);
  if (judged.refusal)
    co_await end(*judged.refusal);
  raw_authentication_ = !judged.over;
  std::vector<std::byte> frame(length_bytes);
  store_be(frame.data(), static_cast<std::uint32_t>(judged.answer.size()));
  std::ranges::copy(as_bytes(judged.answer), std::back_inserter(frame));
  send(std::move(frame));
}

// Clients give up after a failed login, and connect again after a closed connection. So a node
// that does not know the cluster's users yet closes the connection.
task<session::login_step> session::log_in(byte_view message) {
  login_step judged;
  if (!scram_)
    judged = co_await check_plain(message);
  else if (scram_->token.empty())
    judged = challenge(as_text(message));
  else
    judged = co_await check_proof(as_text(message));
  if (judged.retry)
    co_await end("the cluster's tokens are being loaded; the client connects again");
  if (judged.refusal)
    co_await wait_until(connection_.request_ns() + failed_login_delay_ns);
  co_return judged;
}

task<session::login_step> session::check_proof(std::string_view message) {
  auto login = *std::exchange(scram_, std::nullopt);
  auto& throttle = *host_.logins(); // The challenge has found the user, so authentication is on.
  const auto& address = connection_.client.stranger.address;
  // Another connection may fail while this one waits, and so prolong the wait.
  while (throttle.next_attempt_ns(login.token, address) > connection_.now_ns())
    co_await wait_until(throttle.next_attempt_ns(login.token, address));
  auto proof = login.exchange.finish(message);
  const auto row = host_.token(login.token); // it may have been revoked or changed meanwhile
  const bool good = proof && row && row->password(login.exchange.hash()) == login.password;
  login_step judged;
  judged.refusal =
      host_.log_in(connection_, login.token,
                   good ? cluster::token_verdict::known : cluster::token_verdict::unknown);
  if (!good)
    co_await wait_until(throttle.record_failure(login.token, address, connection_.now_ns()));
  else if (!judged.refusal)
    judged.answer = *std::move(proof);
  co_return judged;
}

session::login_step session::challenge(std::string_view message) {
  const auto user = scram_->exchange.begin(message);
  if (!user || user->empty())
    return refuse_login({}, "the message is not the first one of SCRAM");
  const auto row = host_.token(*user);
  if (!row)
    switch (row.error().code) {
    case errc::unsupported:
      return refuse_login(*user, "authentication is disabled on this server");
    case errc::forward_failed:
      return {.retry = true};
    case errc::not_authenticated:
      return {.refusal = host_.log_in(connection_, *user, cluster::token_verdict::expired)};
    default:
      return {.refusal = host_.log_in(connection_, *user, cluster::token_verdict::unknown)};
    }
  const auto password = row->password(scram_->exchange.hash());
  if (!password && !row->passwords.empty())
    return {.refusal = host_.log_in(connection_, *user, cluster::token_verdict::unknown)};
  if (!password)
    return refuse_login(*user, "this token is older than SCRAM in LANCE: revoke it and create it "
                               "again (lnc token), or use PLAIN over TLS");
  scram_->token = *user;
  scram_->password = *password;
  return {.answer = scram_->exchange.challenge(*password), .over = false};
}

// A token in clear text is everybody's on the way.
task<sasl_handshake_response> session::choose_mechanism(const sasl_handshake_request& request) {
  sasl_handshake_response answer;
  answer.mechanisms = {scram_sha_256, scram_sha_512};
  if (connection_.client.encrypted)
    answer.mechanisms.push_back(plain);
  scram_.reset();
  raw_authentication_ = false;
  if (std::ranges::find(answer.mechanisms, request.mechanism) == answer.mechanisms.end()) {
    answer.error_code = number_of(error_code::unsupported_sasl_mechanism);
    host_.note_failed_login(connection_, {},
                            "the mechanism is not SCRAM-SHA-256, SCRAM-SHA-512, or PLAIN over TLS");
    co_return answer;
  }
  if (request.mechanism != plain) {
    auto chance = runtime::make_secret();
    if (!chance) {
      answer.error_code = number_of(error_code::unknown_server_error);
      co_return answer;
    }
    const auto hash = request.mechanism == scram_sha_256 ? runtime::scram_hash::sha_256
                                                         : runtime::scram_hash::sha_512;
    scram_.emplace(scram_login{.exchange = {hash, *std::move(chance)}});
  }
  raw_authentication_ = head_.version == 0;
  co_return answer;
}

task<sasl_authenticate_response> session::authenticate(const sasl_authenticate_request& request) {
  sasl_authenticate_response answer;
  if (!connection_.client.encrypted && !scram_) {
    answer.error_code = number_of(error_code::illegal_sasl_state);
    answer.error_message = refuse_login({}, "PLAIN is served over TLS only").refusal;
    co_return answer;
  }
  auto judged = co_await log_in(request.auth_bytes);
  if (judged.refusal) {
    answer.error_code = number_of(error_code::sasl_authentication_failed);
    answer.error_message = judged.refusal;
    parting_ = true;
  }
  answer.auth_bytes = as_bytes(keep(std::move(judged.answer)));
  co_return answer;
}

} // namespace lance::actors::kafka
