#include "client/kafka/handshake.hpp"

#include <algorithm>

#include "runtime/scram.hpp"
#include "runtime/secret.hpp"
#include "wire/kafka/error_names.hpp"
#include "wire/kafka/messages.hpp"

namespace lance::client::kafka {

namespace {

/// A broker that has not proved anything yet cannot make the node take more memory than this size.
constexpr std::size_t handshake_bytes_max = 1 * MiB;
constexpr std::size_t handshake_elements_max = 10'000;
constexpr std::int64_t session_ms_max = 86'400'000;

class handshake {
 public:
  handshake(broker_line& line, deadline until) : line_(line), until_(until) {}

  // Every broker serves version 0 of ApiVersions, and the later ones add nothing that is used here.
  outcome<> learn_versions() {
    const auto key = wire::kafka::api_versions_request::api.key;
    line_.set_versions({{key, {0, 0}}});
    const auto answer =
        ask<wire::kafka::api_versions_response>(wire::kafka::api_versions_request{});
    if (!answer)
      return with_hint(answer.error(), "is this a Kafka port, and does it need TLS?");
    if (answer->error_code != 0)
      return refused(errc::unsupported, "ApiVersions", answer->error_code);
    api_versions served;
    for (const auto& each : answer->api_keys)
      served[each.api_key] = {each.min_version, each.max_version};
    line_.set_versions(std::move(served));
    return {};
  }

  outcome<> log_in(const credentials& login) {
    if (login.mechanism == sasl_mechanism::none)
      return {};
    const auto answer = ask<wire::kafka::sasl_handshake_response>(
        wire::kafka::sasl_handshake_request{name_of(login.mechanism)}, 1);
    if (!answer)
      return tl::unexpected{answer.error()};
    if (answer->error_code != 0)
      return refused(errc::not_authenticated, "the mechanism of the credentials",
                     answer->error_code);
    if (login.mechanism != sasl_mechanism::plain)
      return log_in_by_scram(login);
    const auto accepted = authenticate('\0' + login.user + '\0' + login.password);
    return accepted ? outcome<>{} : tl::unexpected{accepted.error()};
  }

  outcome<std::string> cluster_id() {
    const auto answer = ask<wire::kafka::metadata_response>(
        wire::kafka::metadata_request{.allow_auto_topic_creation = false}, 4);
    if (!answer)
      return with_hint(answer.error(), "does this port need SASL or a client certificate?");
    return std::string{answer->cluster_id.value_or("")};
  }

  [[nodiscard]] deadline renew_at() const noexcept { return renew_at_; }

 private:
  // The response views `last_`, so it is valid until the next request.
  template <class Response, class Request>
  outcome<Response> ask(Request request, std::int16_t oldest = Request::api.oldest) {
    last_ = exchange_of(std::move(request));
    last_->api.oldest = oldest;
    last_->bytes_max = handshake_bytes_max;
    line_.complete(last_, until_);
    return response_of<Response>(*last_, handshake_elements_max);
  }

  // The broker's own message is left out of a failure, because it may quote the credentials.
  outcome<std::string> authenticate(const std::string& message) {
    const auto answer = ask<wire::kafka::sasl_authenticate_response>(
        wire::kafka::sasl_authenticate_request{as_bytes(message)});
    if (!answer)
      return tl::unexpected{answer.error()};
    if (answer->error_code != 0)
      return refused(errc::not_authenticated, "the user or the password", answer->error_code);
    if (answer->session_lifetime_ms > 0)
      renew_at_ = deadline::after(
          std::chrono::milliseconds{std::min(answer->session_lifetime_ms, session_ms_max) * 3 / 4});
    return std::string{as_text(answer->auth_bytes)};
  }

  outcome<> log_in_by_scram(const credentials& login) {
    const auto node = to_text(line_.where());
    auto nonce = runtime::make_secret();
    if (!nonce)
      return refuse(errc::io_failed, "the system's random number generator failed", node);
    runtime::scram_client scram{login.user, *std::move(nonce)};
    const auto challenge = authenticate(scram.first_message());
    if (!challenge)
      return tl::unexpected{challenge.error()};
    const auto hash = login.mechanism == sasl_mechanism::scram_sha_256
                          ? runtime::scram_hash::sha_256
                          : runtime::scram_hash::sha_512;
    const auto proof = scram.answer(hash, *challenge, as_bytes(login.password));
    if (!proof)
      return refuse(errc::not_authenticated, "the broker sent no valid challenge of SCRAM", node);
    const auto verdict = authenticate(*proof);
    if (!verdict)
      return tl::unexpected{verdict.error()};
    if (!scram.trusts(*verdict))
      return refuse(errc::not_authenticated, "the broker has not proved that it knows the user",
                    node);
    return {};
  }

  [[nodiscard]] tl::unexpected<failure> refused(errc code, const std::string& what,
                                                std::int16_t error_code) const {
    return refuse(code, "the broker refused " + what + ": " + wire::kafka::error_name(error_code),
                  to_text(line_.where()));
  }

  // A broker closes the connection without a word when the client lacks TLS or SASL.
  static tl::unexpected<failure> with_hint(failure why, const std::string& hint) {
    if (why.code == errc::closed || why.code == errc::bad_frame)
      why.sentence += "; " + hint;
    return tl::unexpected{std::move(why)};
  }

  broker_line& line_;
  deadline until_;
  deadline renew_at_ = deadline::never();
  std::shared_ptr<exchange> last_;
};

} // namespace

outcome<opened_line> open_line(const endpoint& where, const credentials& login, const dialer& plain,
                               deadline until, std::chrono::milliseconds timeout) {
  auto stream = dialer_for(login, plain)(where, until);
  if (!stream)
    return tl::unexpected{stream.error()};
  auto line = std::make_unique<broker_line>(std::move(*stream), where, timeout);
  handshake steps{*line, until};
  auto cluster = steps.learn_versions().and_then([&] { return steps.log_in(login); }).and_then([&] {
    return steps.cluster_id();
  });
  if (!cluster)
    return tl::unexpected{cluster.error()};
  return opened_line{std::move(line), std::move(*cluster), steps.renew_at()};
}

} // namespace lance::client::kafka
