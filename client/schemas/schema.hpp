// A schema turns the records that were written with it into JSON (README.md). Schemas and records
// may be hostile: every function returns an error instead of exceeding its bounds of memory and
// time. A schema never changes, and any thread may use it.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>

#include "client/records/decoded_record.hpp"
#include "runtime/bytes.hpp"
#include "runtime/result.hpp"
#include "runtime/types.hpp"

namespace lance::client::schemas {

class json_writer;

enum class id_place : std::uint8_t { payload, confluent_header, apicurio_header };

/// A payload has these parts behind its schema id.
struct encoded_payload {
  byte_view body{};
  id_place id_in = id_place::payload;
  /// Protobuf's message indexes from Confluent's header, or the message's name from Apicurio's.
  byte_view message{};
};

class schema {
 public:
  virtual ~schema() = default;

  /// `type` is the registry's AVRO, PROTOBUF or JSON. The last text is the schema itself, and each
  /// text follows those that it references.
  [[nodiscard]] static tl::expected<std::shared_ptr<const schema>, std::string>
  parse(std::string_view type, std::span<const std::string> texts);

  /// Returns one line of JSON with its type and warnings, or the error why the payload does not fit
  /// the schema. The result lacks `schema_id`.
  [[nodiscard]] decoded_payload decode(const encoded_payload& from,
                                       std::size_t json_bytes_max = 16 * MiB) const;
  [[nodiscard]] virtual std::string_view format() const noexcept = 0;
  [[nodiscard]] virtual std::size_t memory_bytes() const noexcept = 0;

 private:
  /// Notes in `about` what the JSON does not say. Throws `malformed`.
  virtual void write(const encoded_payload& from, json_writer& to,
                     decoded_payload& about) const = 0;
};

} // namespace lance::client::schemas
