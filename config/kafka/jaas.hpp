// The users of SASL/PLAIN in a broker's JAAS configuration. Errors never quote that text.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "config/listener.hpp"
#include "runtime/result.hpp"

namespace lance::config {

/// Returns why no listener may have this user, as words that follow the name of a setting.
[[nodiscard]] std::optional<std::string> fault_of(const plain_user& user);

/// Returns the options `user_NAME` of PlainLoginModule in the section `LISTENER.KafkaServer`, or
/// else in `KafkaServer`. Rejects a login module that Kafka does not ship. Blocks on the file.
[[nodiscard]] tl::expected<std::vector<plain_user>, std::string>
read_jaas_users(const std::string& path, std::string_view listener);

/// Does the same for the value of a setting `sasl.jaas.config`.
[[nodiscard]] tl::expected<std::vector<plain_user>, std::string>
parse_jaas_users(std::string_view entry);

} // namespace lance::config
