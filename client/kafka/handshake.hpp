// The handshake opens a connection to a Kafka broker: TLS, the versions, SASL, and the id of its
// cluster.
//
// The function blocks. Any thread may call it.
#pragma once

#include <chrono>
#include <memory>
#include <string>

#include "client/kafka/broker_line.hpp"
#include "client/kafka/credentials.hpp"
#include "client/net/connector.hpp"

namespace lance::client::kafka {

struct opened_line {
  std::unique_ptr<broker_line> line{};
  std::string cluster{};
  /// The broker ends the session soon after this time, so later requests need a new connection.
  deadline renew_at = deadline::never();
};

/// `timeout` is the limit of each later request. Errors: not_authenticated, bad_config (the files
/// of TLS), bad_frame, unsupported, and those of the dialer and the network.
[[nodiscard]] outcome<opened_line> open_line(const endpoint& where, const credentials& login,
                                             const dialer& plain, deadline until,
                                             std::chrono::milliseconds timeout);

} // namespace lance::client::kafka
