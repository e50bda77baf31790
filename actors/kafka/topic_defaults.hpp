// Reads a node's defaults of topics (wire/topic_defaults.hpp) from the keys kafka.retention_s and
// kafka.topic_settings. The function is pure.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "runtime/result.hpp"
#include "wire/topic_settings.hpp"

namespace lance::actors::kafka {

/// `text` has the form "NAME=VALUE; NAME=VALUE". The error says why these cannot be defaults.
[[nodiscard]] tl::expected<wire::topic_settings, std::string>
read_topic_defaults(std::uint64_t retention_s, std::string_view text);

} // namespace lance::actors::kafka
