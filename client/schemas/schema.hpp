// A schema turns the records that were written with it into JSON (README.md). Schemas and records
// may be hostile: every function returns an error instead of exceeding its bounds of memory and
// time. A schema never changes, and any thread may use it.
#pragma once

#include <memory>
#include <span>
#include <string>
#include <string_view>

#include "runtime/bytes.hpp"
#include "runtime/result.hpp"
#include "runtime/types.hpp"

namespace lance::client::schemas {

class json_writer;

/// A payload has these parts behind its schema id.
struct encoded_payload {
  byte_view body{};
  /// Protobuf's message indexes are here if the id was in a header, and otherwise lead the body.
  byte_view indexes{};
  bool id_in_header = false;
};

class schema {
 public:
  virtual ~schema() = default;

  /// `type` is the registry's AVRO, PROTOBUF or JSON. The last text is the schema itself, and each
  /// text follows those that it references.
  [[nodiscard]] static tl::expected<std::shared_ptr<const schema>, std::string>
  parse(std::string_view type, std::span<const std::string> texts);

  /// Returns one line of JSON, or the reason why the payload does not fit the schema.
  [[nodiscard]] tl::expected<std::string, std::string>
  decode(const encoded_payload& from, std::size_t json_bytes_max = 16 * MiB) const;
  [[nodiscard]] virtual std::string_view format() const noexcept = 0;
  [[nodiscard]] virtual std::size_t memory_bytes() const noexcept = 0;

 private:
  /// Throws `malformed`.
  virtual void write(const encoded_payload& from, json_writer& to) const = 0;
};

} // namespace lance::client::schemas
