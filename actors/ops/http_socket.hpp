// A connected socket of an HTTP port, with or without TLS. No call blocks. One thread at a time
// uses a socket.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "runtime/descriptor.hpp"
#include "runtime/tls.hpp"

namespace lance::actors {

/// Returns the host name of this machine, or an empty text if the system does not tell it.
[[nodiscard]] std::string host_name_here();

class http_socket {
 public:
  explicit http_socket(int descriptor) noexcept : descriptor_(descriptor) {}

  [[nodiscard]] int descriptor() const noexcept { return descriptor_.get(); }
  [[nodiscard]] bool open() const noexcept { return static_cast<bool>(descriptor_); }
  void close() noexcept { descriptor_ = {}; }

  /// Tells whether the next unread byte begins a TLS handshake. The result is empty while no byte
  /// has arrived on an open connection.
  [[nodiscard]] std::optional<bool> begins_with_tls() const noexcept;
  [[nodiscard]] result<> accept_tls(std::shared_ptr<const runtime::tls_context> context);
  [[nodiscard]] const std::optional<runtime::tls_session>& tls() const noexcept { return tls_; }

  /// Returns the plaintext of one read, which may be empty. Fails if the connection has ended.
  [[nodiscard]] result<std::string> receive();
  /// Returns how many bytes were taken. An empty text sends what has_unsent() reports.
  [[nodiscard]] result<std::size_t> send(std::string_view text);
  /// Tells whether ciphertext waits for room in the socket.
  [[nodiscard]] bool has_unsent() const noexcept { return !ciphertext_.empty(); }
  /// Tells the peer that no more bytes follow.
  void end_sending();

 private:
  [[nodiscard]] result<std::size_t> send_raw(std::string_view bytes) const noexcept;
  [[nodiscard]] result<std::string> decrypt(byte_view cipher);

  runtime::descriptor descriptor_;
  std::optional<runtime::tls_session> tls_;
  std::string ciphertext_; ///< The text holds one record at most.
};

} // namespace lance::actors
