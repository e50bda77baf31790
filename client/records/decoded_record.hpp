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
  std::string type{};        ///< Full name of the Protobuf message, or of the named Avro type.
  /// A JSON object with the selected type of Avro unions inside the payload, by their JSON Pointer.
  /// The text is empty if no union needs a name.
  std::string branches{};
  std::size_t unknown_fields = 0; ///< Protobuf fields that the JSON lacks.
  std::string warning{};          ///< The reasons why the JSON may be wrong or incomplete.

  void warn(std::string_view reason) { warning.append(warning.empty() ? "" : "; ").append(reason); }
  [[nodiscard]] std::size_t text_bytes() const noexcept {
    return json.size() + error.size() + type.size() + branches.size() + warning.size();
  }
};

struct decoded_record {
  std::optional<decoded_payload> key{};
  std::optional<decoded_payload> value{};

  [[nodiscard]] std::size_t text_bytes() const noexcept {
    return (key ? key->text_bytes() : 0) + (value ? value->text_bytes() : 0);
  }
};

} // namespace lance::client
