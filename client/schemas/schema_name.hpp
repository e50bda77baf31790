// A record names its schema by an id. The id alone is not enough to find the schema: Apicurio has
// two series of ids, and Confluent's registry has one series in each context.
#pragma once

#include <compare>
#include <cstdint>
#include <string>
#include <string_view>

namespace lance::client::schemas {

enum class id_kind : std::uint8_t { confluent, guid, apicurio_global, apicurio_content };

struct schema_name {
  std::string id{}; ///< A decimal number or a GUID.
  id_kind kind = id_kind::confluent;
  std::string subject{}; ///< TOPIC-key or TOPIC-value, for `id_kind::confluent`.
  /// The type for schema::parse as a literal, if Apicurio's headers tell it.
  std::string_view type{};

  [[nodiscard]] bool is_apicurio() const noexcept {
    return kind == id_kind::apicurio_global || kind == id_kind::apicurio_content;
  }
  friend std::strong_ordering operator<=>(const schema_name&, const schema_name&) = default;
};

} // namespace lance::client::schemas
