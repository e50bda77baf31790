// The functions find the schema ids of a record, decode its key and value, and search in them.
//
// A payload names its schema as Confluent's serializers do: it begins with a zero byte and a
// big-endian id of four bytes, or the header `__key_schema_id` or `__value_schema_id` has the byte
// 1 and a GUID of 16 bytes. Apicurio's serializers may put an id of eight bytes into a header such
// as `apicurio.value.globalId`.
#pragma once

#include <optional>
#include <string_view>

#include "client/net/deadline.hpp"
#include "client/net/failure.hpp"
#include "client/records/decoded_record.hpp"
#include "client/records/record_filter.hpp"

namespace lance::client::schemas {

class registry;

struct decoding {
  decoded_record record{};
  /// The registry has failed, and not only one schema or payload. The payload has the error too.
  std::optional<failure> registry_failure{};
};

/// Waits for the registry at most until the deadline. Without a registry, the result has only ids.
[[nodiscard]] decoding decode(const record& one, std::string_view topic, registry* from,
                              deadline until);

/// Tells whether each condition of the filter holds for the bytes or for the JSON. A key that is a
/// JSON string also matches without its quotes.
[[nodiscard]] bool matches(const record_filter& filter, const record& one,
                           const decoded_record& decoded);

/// Returns a record that has views of the JSON in place of the decoded payloads.
[[nodiscard]] record with_json(record one, const decoded_record& decoded);

/// Returns a sentence for the error of the value, or else of the key, or nothing.
[[nodiscard]] std::optional<std::string> error_of(const decoded_record& decoded);
/// Returns a sentence for the warning of the value, or else of the key, or nothing.
[[nodiscard]] std::optional<std::string> warning_of(const decoded_record& decoded);

} // namespace lance::client::schemas
