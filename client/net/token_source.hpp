// A token source gives each new connection its token, so that a program outlives tokens that
// expire, such as those of an identity provider or of a Kubernetes service account.
#pragma once

#include <chrono>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "client/net/failure.hpp"

namespace lance::client {

/// Returns the current token. Several threads may call the function at once, and it may block. The
/// client calls it again later after a retriable failure.
using token_function = std::function<outcome<std::string>()>;

/// Returns the first line of the file that is no comment. Errors: bad_config. Blocks.
[[nodiscard]] outcome<std::string> read_token_file(const std::string& path);

/// Returns a source that reads the file for each connection. While the file has no token, as in the
/// middle of its replacement, the source gives the previous one. A pipe is read only once.
[[nodiscard]] token_function token_from_file(std::string path);

/// Returns for how long a connection uses its login with this token: half of the time until a JWT's
/// `exp`, from a second to half an hour. Other tokens have no such limit.
[[nodiscard]] std::optional<std::chrono::milliseconds>
time_until_next_login(std::string_view token, std::chrono::milliseconds unix_time);

} // namespace lance::client
