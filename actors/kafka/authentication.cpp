// This part of session carries the messages of SASL between a client and its mechanism.
#include <algorithm>
#include <utility>

#include "actors/kafka/session.hpp"

namespace lance::actors::kafka {

using namespace wire::kafka;

task<> session::wait_until(std::uint64_t at_ns) {
  if (connection_.now_ns() >= at_ns)
    co_return;
  host_.wake_at(connection_, at_ns);
  waits_for_time_ = true;
  while (connection_.now_ns() < at_ns)
    co_await input_.event();
  waits_for_time_ = false;
}

std::uint32_t session::login_bytes_max() const noexcept {
  return mechanism_ != nullptr ? std::max(stranger_frame_bytes, connection_.client.payload_limit)
                               : stranger_frame_bytes;
}

// A client without KIP-368 loses its connection here when its login ends, and connects again. The
// node first answers its earlier requests, and does not list the client as refused.
task<> session::end_unless_login() {
  if (head_.key == sasl_handshake_request::api.key ||
      head_.key == sasl_authenticate_request::api.key)
    co_return;
  while (!connection_.replies().empty())
    co_await input_.again();
  // A producer with acks=0 never learns of the dropped request, so the operator has to.
  if (head_.key == produce_request::api.key) {
    const auto id_bytes =
        co_await input_.length(head_.version >= api_->flexible, sizeof(std::int16_t));
    if (id_bytes < 0) { // A transactional producer always waits for acknowledgements.
      const auto acks = co_await input_.bytes(sizeof(std::int16_t));
      if (wire::kafka::load_be<std::int16_t>(acks.data()) == 0)
        co_await end("records with acks=0 were lost, because the login has expired: use acks=1, or "
                     "a client that re-authenticates (KIP-368)");
    }
  }
  connection_.close();
  co_await input_.event(); // A closed connection has no further event.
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
  const auto step = co_await log_in(body_);
  if (step.outcome == sasl_outcome::refused)
    co_await end(step.text);
  raw_authentication_ = step.outcome == sasl_outcome::challenge;
  std::vector<std::byte> frame(length_bytes);
  store_be(frame.data(), static_cast<std::uint32_t>(step.text.size()));
  std::ranges::copy(as_bytes(step.text), std::back_inserter(frame));
  send(std::move(frame));
}

// Clients give up after a failed login, and connect again after a closed connection. So a node
// closes the connection if it cannot decide yet, or if the user has too many connections.
task<sasl_step> session::log_in(byte_view message) {
  auto step = host_.take_sasl_step(connection_, *mechanism_, message);
  while (step.outcome == sasl_outcome::wait) {
    co_await wait_until(step.until_ns);
    step = host_.take_sasl_step(connection_, *mechanism_, message);
  }
  if (step.outcome != sasl_outcome::challenge)
    mechanism_.reset();
  if (step.outcome == sasl_outcome::retry || step.reason == login_failure::too_many_connections) {
    if (step.text.empty())
      step.text = "the cluster's users are being loaded; the client connects again";
    co_await end(step.text);
  }
  if (step.outcome == sasl_outcome::refused) {
    const auto until_ns = std::max(step.until_ns, connection_.request_ns() + failed_login_delay_ns);
    co_await wait_until(until_ns);
  }
  co_return step;
}

task<sasl_handshake_response> session::choose_mechanism(const sasl_handshake_request& request) {
  sasl_handshake_response answer;
  const auto& listener = *connection_.client.listener;
  answer.mechanisms = listener.offered_mechanisms(connection_.client.encrypted);
  auto made = make_sasl_mechanism(request.mechanism, answer.mechanisms);
  raw_authentication_ = made && head_.version == 0;
  mechanism_.reset();
  if (made) {
    mechanism_ = std::move(*made);
  } else if (made.error().code == errc::unsupported) {
    answer.error_code =
        number_of(answer.mechanisms.empty() ? error_code::illegal_sasl_state
                                            : error_code::unsupported_sasl_mechanism);
    host_.note_failed_login(connection_, {},
                            listener.mechanism_refusal(connection_.client.encrypted));
  } else {
    answer.error_code = number_of(error_code::unknown_server_error);
  }
  co_return answer;
}

task<sasl_authenticate_response> session::authenticate(const sasl_authenticate_request& request) {
  sasl_authenticate_response answer;
  if (mechanism_ == nullptr) {
    const auto& client = connection_.client;
    auto plain = make_sasl_mechanism(plain_mechanism_name,
                                     client.listener->offered_mechanisms(client.encrypted));
    if (!plain) {
      answer.error_code = number_of(error_code::illegal_sasl_state);
      answer.error_message = keep(client.listener->login == listener_login::optional
                                      ? "PLAIN is served over TLS only"
                                      : client.listener->mechanism_refusal(client.encrypted));
      host_.note_failed_login(connection_, {}, *answer.error_message);
      co_return answer;
    }
    mechanism_ = std::move(*plain);
  }
  auto step = co_await log_in(request.auth_bytes);
  const auto text = keep(std::move(step.text));
  if (step.outcome == sasl_outcome::refused) {
    answer.error_code = number_of(error_code::sasl_authentication_failed);
    answer.error_message = text;
    parting_ = true;
  } else {
    answer.auth_bytes = as_bytes(text);
    const auto ends_ns = connection_.client.login_ends_ns;
    if (step.outcome == sasl_outcome::accepted && ends_ns != client_notes::never_ends_ns)
      answer.session_lifetime_ms = std::max<std::int64_t>(
          static_cast<std::int64_t>((ends_ns - std::min(ends_ns, connection_.now_ns())) / ms_in_ns),
          1);
  }
  co_return answer;
}

} // namespace lance::actors::kafka
