// A key or value that names a schema of a registry has this form once it is decoded.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

namespace lance::client {

struct decoded_payload {
  std::string schema_id{};   ///< The id is a decimal number or a GUID.
  std::string_view format{}; ///< The format is avro, protobuf or json, or empty if not known.
  std::string json{};        ///< The text is empty if the payload was not decoded.
  std::string error{};       ///< The error is empty after success, and without a registry.
};

struct decoded_record {
  std::optional<decoded_payload> key{};
  std::optional<decoded_payload> value{};

  [[nodiscard]] std::size_t text_bytes() const noexcept {
    return (key ? key->json.size() + key->error.size() : 0) +
           (value ? value->json.size() + value->error.size() : 0);
  }
};

} // namespace lance::client
