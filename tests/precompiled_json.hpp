// This header is a part of precompiled headers only: tests/precompiled_headers.cmake. The compiler
// instantiates the templates that the function uses once, and not in each unit that handles JSON.
#pragma once

#include <cstdint>
#include <nlohmann/json.hpp>
#include <string>
#include <string_view>

namespace lance::precompiled {

template <class Json>
std::string use_json(const std::string& text) {
  Json value = Json::parse(text);
  value["view"] = Json::parse(std::string_view{text});
  value["list"].push_back({{"text", text}, {"number", value.template get<std::uint64_t>()}});
  return value == Json::array() ? value.dump() : value.template get<std::string>();
}

inline std::string use_both_kinds_of_json(const std::string& text) {
  return use_json<nlohmann::json>(text) + use_json<nlohmann::ordered_json>(text);
}

} // namespace lance::precompiled
