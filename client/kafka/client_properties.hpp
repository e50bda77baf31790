// Translates the client.properties of Java's clients and of librdkafka into credentials. An error
// names a line and a known key, but never a value. Any thread may call the function.
#pragma once

#include <functional>
#include <string>
#include <string_view>

#include "client/kafka/credentials.hpp"
#include "runtime/result.hpp"

namespace lance::client::kafka {

/// Returns the bytes of the file that a key `ssl.*.location` names.
using store_loader = std::function<result<std::string>(const std::string& path)>;

/// Rejects a security setting that it cannot honour, and ignores other settings. `brokers` and
/// `server_name` mean the same as in TOML. `bootstrap.servers` is no substitute for `brokers`,
/// because a cluster advertises other addresses than these. Errors: bad_config.
[[nodiscard]] outcome<credentials> parse_client_properties(std::string_view text,
                                                           const store_loader& load);

} // namespace lance::client::kafka
