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

// Nothing: the token is good, and has the name that the client gave.
task<std::optional<std::string_view>> session::check(byte_view bytes) {
  const auto shown = read_plain(bytes);
  if (!shown)
    co_return "the credentials are not those of the PLAIN mechanism";
  const auto user = std::string{shown->user};
  const auto reply = co_await ask(wire::command::authenticate, bytes_of(shown->token));
  const auto judged = reply ? wire::decode_authenticate_reply(*reply) : fail(errc::invalid_request);
  if (!judged || !judged->accepted)
    co_return "authentication failed: the password is a token of LANCE, the user its name";
  const auto& who = connection_.client.who;
  const bool named = who == nullptr ||
                     std::ranges::find(who->identities, "token:" + user) != who->identities.end();
  if (!named)
    co_return "authentication failed: the token has another name than the user";
  co_return std::nullopt;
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

task<session::login_step> session::log_in(byte_view message) {
  login_step judged;
  if (scram_)
    judged = continue_scram(as_text(message));
  else
    judged.refusal = co_await check(message);
  co_return judged;
}

session::login_step session::continue_scram(std::string_view message) {
  if (scram_->token.empty())
    return challenge(message);
  const auto login = *std::exchange(scram_, std::nullopt);
  auto exchange = login.exchange;
  auto proof = exchange.finish(message);
  const auto row = host_.token(login.token); // it may have been revoked or changed meanwhile
  const bool good = proof && row && row->password(exchange.hash()) == login.password;
  const auto refusal =
      host_.log_in(connection_, login.token,
                   good ? cluster::token_verdict::known : cluster::token_verdict::unknown);
  return refusal ? login_step{.refusal = refusal} : login_step{.answer = *std::move(proof)};
}

session::login_step session::challenge(std::string_view message) {
  const auto user = scram_->exchange.begin(message);
  if (!user || user->empty())
    return {.refusal = "the message is not the first one of SCRAM"};
  const auto row = host_.token(*user);
  if (!row)
    switch (row.error().code) {
    case errc::unsupported:
      return {.refusal = "authentication is disabled on this server"};
    case errc::forward_failed:
      return {.refusal = "the cluster's tokens are being loaded; try again"};
    case errc::not_authenticated:
      return {.refusal = host_.log_in(connection_, *user, cluster::token_verdict::expired)};
    default:
      return {.refusal = host_.log_in(connection_, *user, cluster::token_verdict::unknown)};
    }
  const auto password = row->password(scram_->exchange.hash());
  if (!password && !row->passwords.empty())
    return {.refusal = host_.log_in(connection_, *user, cluster::token_verdict::unknown)};
  if (!password)
    return {.refusal =
                "this token is older than SCRAM in LANCE: revoke it and create it again (lnc "
                "token), or use PLAIN over TLS"};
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
    answer.error_message = "PLAIN is served over TLS only";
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
