// The functions split Protobuf's wire format into fields, and throw `malformed`.
#pragma once

#include <cstdint>

#include "client/schemas/byte_reader.hpp"

namespace lance::client::schemas {

enum class wire_type : std::uint8_t { varint, fixed64, sized, group, group_end, fixed32 };

struct wire_field {
  std::uint32_t number = 0;
  wire_type type = wire_type::varint;
  std::uint64_t value = 0;
  byte_view bytes{}; ///< Sized fields and groups have their content here.
};

/// One reader serves one record or descriptor, and bounds the number of its fields. A decoder keeps
/// the fields of a message in memory, and reads the content of a group once for each level.
class wire_reader {
 public:
  wire_field next(byte_reader& from) {
    const auto field = read(from, 0);
    require(field.type != wire_type::group_end, "a group ends that has not begun");
    return field;
  }

  /// Reads a number of the given type, which has no tag of its own in a packed field.
  static std::uint64_t number(byte_reader& from, wire_type type) {
    if (type == wire_type::varint)
      return from.varint();
    return type == wire_type::fixed32 ? from.fixed<std::uint32_t>() : from.fixed<std::uint64_t>();
  }

 private:
  wire_field read(byte_reader& from, int depth) {
    check_depth(depth);
    require(++fields_ <= 500'000, "the message has more than 500,000 fields");
    const auto tag = from.varint();
    require(tag >= 8 && tag >> 32 == 0 && (tag & 7) <= 5, "a field has an invalid tag");
    wire_field field{static_cast<std::uint32_t>(tag >> 3), static_cast<wire_type>(tag & 7)};
    if (field.type == wire_type::sized) {
      field.bytes = from.bytes(from.varint());
    } else if (field.type == wire_type::group) {
      const auto content = from.rest();
      wire_field inner;
      while (inner.type != wire_type::group_end) {
        field.bytes = content.first(content.size() - from.rest().size());
        inner = read(from, depth + 1);
      }
      require(inner.number == field.number, "a group ends with the number of another");
    } else if (field.type != wire_type::group_end) {
      field.value = number(from, field.type);
    }
    return field;
  }

  std::size_t fields_ = 0;
};

} // namespace lance::client::schemas
