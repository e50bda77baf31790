// This part of secure_transport is not installed, because it shows runtime's settings of TLS.
#pragma once

#include "client/net/connector.hpp"
#include "runtime/tls.hpp"

namespace lance::client {

/// Does the same as secure_dialer(), and also takes certificates from memory.
[[nodiscard]] dialer tls_dialer(runtime::tls_client_settings settings, dialer plain);

} // namespace lance::client
