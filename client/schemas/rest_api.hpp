// The functions build the paths of a registry's REST API, and read its JSON.
#pragma once

#include <string>
#include <string_view>

#include <nlohmann/json.hpp>

#include "client/records/text.hpp"

namespace lance::client::schemas {

/// Encodes a segment of a path, or a value of a query. A subject named `..` is encoded too, so that
/// it stays one segment.
[[nodiscard]] inline std::string url_encoded(std::string_view text) {
  std::string encoded;
  const bool only_dots = text.find_first_not_of('.') == std::string_view::npos;
  for (const char each : text) {
    if ((each >= 'a' && each <= 'z') || (each >= 'A' && each <= 'Z') ||
        (each >= '0' && each <= '9') || each == '-' || each == '_' || (each == '.' && !only_dots)) {
      encoded += each;
    } else {
      encoded += '%';
      append_hex(encoded, as_bytes({&each, 1}));
    }
  }
  return encoded;
}

/// Returns null unless the node is an object, and this member is a string.
[[nodiscard]] inline const std::string* text_member(const nlohmann::json& node, const char* name) {
  const auto found = node.find(name);
  return found != node.end() ? found->get_ptr<const std::string*>() : nullptr;
}

} // namespace lance::client::schemas
