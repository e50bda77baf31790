// The types of a Protobuf schema come from .proto text or from descriptors, and keep only what a
// decoder needs. All functions throw `malformed`.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "client/schemas/bounds.hpp"
#include "runtime/bytes.hpp"

namespace lance::client::schemas {

/// The numbers are those of FieldDescriptorProto.Type. `named` is a message or an enum.
enum class proto_kind : std::uint8_t {
  named,
  float64,
  float32,
  int64,
  uint64,
  int32,
  fixed64,
  fixed32,
  boolean,
  string,
  group,
  message,
  bytes,
  uint32,
  enumeration,
  sfixed32,
  sfixed64,
  sint32,
  sint64
};

/// A later edition may change the encoding of a type, so its schemas are rejected.
inline constexpr std::string_view unknown_edition =
    "the syntax or edition is none of proto2, proto3, 2023, 2024 and 2026:";

struct proto_type;

struct proto_field {
  std::string name{};
  proto_kind kind = proto_kind::named;
  bool repeated = false;
  /// The default value of a singular field is not written, unless the field is a message.
  bool implicit_presence = false;
  std::uint64_t oneof = 0; ///< The fields of one oneof share a number above 0.
  std::string type_name{};
  const proto_type* type = nullptr; ///< The pointer stays null if no file defines `type_name`.
};

struct proto_type {
  std::string name{}; ///< The name is the full one, with a dot in front.
  bool is_enum = false;
  bool is_map_entry = false;
  std::map<std::uint64_t, proto_field> fields{};
  /// The numbers of the fields whose absence means their default value, or an empty list or map.
  std::vector<std::uint64_t> without_presence{};
  std::map<std::int32_t, std::string> symbols{};
  std::vector<const proto_type*> messages{}; ///< Message indexes count these nested messages.
  /// The member counts the maps before this nested message in .proto text. Their types are not in
  /// `messages`, and a serializer may have counted any number of them.
  std::size_t maps_before = 0;
};

class proto_types {
 public:
  /// Names that no file of this object defines are looked up in `fallback`, which outlives it.
  explicit proto_types(const proto_types* fallback = nullptr) : fallback_(fallback) {}

  /// Adds a file, as .proto text or as a FileDescriptorProto. Returns its top-level messages.
  std::vector<const proto_type*> add_text(std::string_view text);
  std::vector<const proto_type*> add_descriptor(byte_view bytes);
  /// Finds the type and the presence of each field, after the last file.
  void link();

  proto_type& add_type(const std::string& scope, std::string_view name);
  void add_field(proto_type& to, std::uint64_t number, proto_field field);
  void add_symbol(proto_type& to, std::int32_t number, std::string_view name);

  /// Returns null for an unknown name.
  [[nodiscard]] const proto_type* find(std::string_view full_name) const;
  [[nodiscard]] std::size_t memory_bytes() const noexcept { return budget_.bytes(); }

 private:
  void link_field(const proto_type& in, proto_field& field) const;

  const proto_types* fallback_;
  std::deque<proto_type> types_;
  std::map<std::string_view, const proto_type*> by_name_;
  schema_budget budget_;
};

} // namespace lance::client::schemas
