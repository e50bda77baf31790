#include "actors/ops/http_socket.hpp"

#include <array>
#include <cerrno>

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <unistd.h>

namespace lance::actors {

using runtime::tls_session;

std::string host_name_here() {
  std::array<char, 256> name{};
  return ::gethostname(name.data(), name.size() - 1) == 0 ? std::string{name.data()}
                                                          : std::string{};
}

std::optional<bool> http_socket::begins_with_tls() const noexcept {
  std::byte first{};
  if (::recv(descriptor(), &first, 1, MSG_PEEK) < 0 && (errno == EAGAIN || errno == EINTR))
    return std::nullopt;
  return first == runtime::tls_handshake_record;
}

result<> http_socket::accept_tls(std::shared_ptr<const runtime::tls_context> context) {
  auto session = tls_session::accept(std::move(context));
  if (!session)
    return tl::unexpected{session.error()};
  tls_.emplace(*std::move(session));
  const int on = 1; // The last record of an answer must not wait for an acknowledgement.
  ::setsockopt(descriptor(), IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  return {};
}

result<std::string> http_socket::receive() {
  std::array<char, tls_session::record_plain_max> room;
  const auto got = ::recv(descriptor(), room.data(), room.size(), 0);
  if (got < 0 && (errno == EAGAIN || errno == EINTR))
    return std::string{};
  if (got <= 0)
    return fail(errc::closed);
  const std::string_view bytes{room.data(), static_cast<std::size_t>(got)};
  return tls_ ? decrypt(as_bytes(bytes)) : std::string{bytes};
}

result<std::string> http_socket::decrypt(byte_view cipher) {
  std::array<std::byte, tls_session::record_plain_max> room;
  std::string text;
  for (auto got = room.size(); got == room.size();) {
    got = tls_->read(cipher, room);
    text += as_text(byte_view{room}.first(got));
  }
  const auto answered = send({}); // The handshake or an alert may wait.
  if (!answered || tls_->state() == runtime::tls_state::failed ||
      (tls_->state() == runtime::tls_state::ended && text.empty()))
    return fail(errc::closed);
  return text;
}

result<std::size_t> http_socket::send_raw(std::string_view bytes) const noexcept {
  if (bytes.empty())
    return 0;
  const auto taken = ::send(descriptor(), bytes.data(), bytes.size(), MSG_NOSIGNAL | MSG_DONTWAIT);
  if (taken < 0 && (errno == EAGAIN || errno == EINTR))
    return 0;
  if (taken <= 0)
    return fail(errc::closed);
  return static_cast<std::size_t>(taken);
}

result<std::size_t> http_socket::send(std::string_view text) {
  if (!tls_)
    return send_raw(text);
  std::array<std::byte, tls_session::record_plain_max + tls_session::record_overhead_max> room;
  auto left = as_bytes(text);
  while (true) {
    const auto taken = send_raw(ciphertext_);
    if (!taken)
      return taken;
    ciphertext_.erase(0, *taken);
    if (has_unsent() || (left.empty() && !tls_->has_output()))
      break;
    ciphertext_ = as_text(byte_view{room}.first(tls_->write(left, room)));
    if (ciphertext_.empty())
      return fail(errc::closed);
  }
  ciphertext_.shrink_to_fit();
  return text.size() - left.size();
}

void http_socket::end_sending() {
  if (tls_) {
    tls_->end();
    (void)send({}); // The answer has its length, so a client does not depend on the alert.
    ciphertext_.clear();
  }
  ::shutdown(descriptor(), SHUT_WR);
}

} // namespace lance::actors
