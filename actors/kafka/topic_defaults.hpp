// The key kafka.topic_settings: settings that a new topic stores unless its creator names them. The
// functions are pure.
#pragma once

#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace lance::actors::kafka {

/// Splits "NAME=VALUE; NAME=VALUE". The results point into `text`.
[[nodiscard]] std::vector<std::pair<std::string_view, std::string_view>>
split_topic_defaults(std::string_view text);

/// Returns why no topic can have these settings, or an empty text.
[[nodiscard]] std::string flaw_of_topic_defaults(std::string_view text);

} // namespace lance::actors::kafka
