// JSON of what the tool was given or found: paths and names need not be UTF-8. Pure; any thread.
#pragma once

#include <string>

#include "client/cli/input/units.hpp"

namespace lance::client::cli {

/// Of a value of the JSON library: compact. Bytes that are not UTF-8 get a mark in their place.
template <class Json>
[[nodiscard]] std::string json_text(const Json& value) {
  return printable_json(value.dump(-1, ' ', false, Json::error_handler_t::replace));
}

} // namespace lance::client::cli
