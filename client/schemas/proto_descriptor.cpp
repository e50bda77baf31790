// The reader takes types from a FileDescriptorProto. The numbers are those of descriptor.proto.
#include "client/schemas/proto_types.hpp"
#include "client/schemas/proto_wire.hpp"

namespace lance::client::schemas {

namespace {

class descriptor_reader {
 public:
  explicit descriptor_reader(proto_types& types) : types_(types) {}

  std::vector<const proto_type*> file(byte_view bytes) {
    const std::string package{as_text(last(bytes, 2).bytes)};
    const auto scope = package.empty() ? package : '.' + package;
    read_syntax(bytes);
    std::vector<const proto_type*> messages;
    each(bytes, [&](const wire_field& part) {
      if (part.number == 4)
        messages.push_back(message(part.bytes, scope, 0));
      else if (part.number == 5)
        enumeration(part.bytes, scope);
    });
    return messages;
  }

 private:
  template <class Visit>
  void each(byte_view bytes, const Visit& visit) {
    for (byte_reader from{bytes}; !from.empty();)
      visit(wire_.next(from));
  }

  wire_field last(byte_view bytes, std::uint32_t number) {
    wire_field found;
    each(bytes, [&](const wire_field& part) {
      if (part.number == number)
        found = part;
    });
    return found;
  }

  void read_syntax(byte_view file_bytes) {
    constexpr std::uint64_t edition_2023 = 1000;
    constexpr std::uint64_t edition_2026 = 1002;
    const auto syntax = as_text(last(file_bytes, 12).bytes);
    if (syntax == "editions") {
      const auto edition = last(file_bytes, 14).value;
      if (edition < edition_2023 || edition > edition_2026)
        reject(unknown_edition, std::to_string(edition));
    } else if (!syntax.empty() && syntax != "proto2" && syntax != "proto3") {
      reject(unknown_edition, syntax);
    }
    implicit_presence_ = is_implicit(last(last(file_bytes, 8).bytes, 50).bytes, syntax == "proto3");
  }

  // Reads `field_presence` of a FeatureSet.
  bool is_implicit(byte_view features, bool inherited) {
    const auto presence = last(features, 1).value;
    return presence == 0 ? inherited : presence == 2;
  }

  const proto_type* message(byte_view bytes, const std::string& scope, int depth) {
    check_depth(depth);
    auto& type = types_.add_type(scope, as_text(last(bytes, 1).bytes));
    each(bytes, [&](const wire_field& part) {
      if (part.number == 2)
        field(part.bytes, type);
      else if (part.number == 3)
        type.messages.push_back(message(part.bytes, type.name, depth + 1));
      else if (part.number == 4)
        enumeration(part.bytes, type.name);
      else if (part.number == 7)
        type.is_map_entry = last(part.bytes, 7).value != 0;
    });
    return &type;
  }

  void field(byte_view bytes, proto_type& to) {
    proto_field made{.implicit_presence = implicit_presence_};
    std::uint64_t number = 0;
    each(bytes, [&](const wire_field& part) {
      if (part.number == 1) {
        made.name = as_text(part.bytes);
      } else if (part.number == 3) {
        number = part.value;
      } else if (part.number == 4) {
        made.repeated = part.value == 3;
      } else if (part.number == 5) {
        require(part.value <= static_cast<std::uint64_t>(proto_kind::sint64),
                "a field has an unknown type");
        made.kind = static_cast<proto_kind>(part.value);
      } else if (part.number == 6) {
        made.type_name = as_text(part.bytes);
      } else if (part.number == 8) {
        made.implicit_presence = is_implicit(last(part.bytes, 21).bytes, made.implicit_presence);
      } else if (part.number == 9) { // A field that is `optional` in proto3 has a oneof too.
        made.oneof = part.value + 1;
      }
    });
    if (made.kind == proto_kind::group || made.kind == proto_kind::message ||
        made.kind == proto_kind::enumeration)
      made.kind = proto_kind::named;
    types_.add_field(to, number, std::move(made));
  }

  void enumeration(byte_view bytes, const std::string& scope) {
    auto& type = types_.add_type(scope, as_text(last(bytes, 1).bytes));
    type.is_enum = true;
    each(bytes, [&](const wire_field& part) {
      if (part.number == 2)
        types_.add_symbol(type, static_cast<std::int32_t>(last(part.bytes, 2).value),
                          as_text(last(part.bytes, 1).bytes));
    });
  }

  proto_types& types_;
  wire_reader wire_;
  bool implicit_presence_ = false; ///< The default of the file.
};

} // namespace

std::vector<const proto_type*> proto_types::add_descriptor(byte_view bytes) {
  return descriptor_reader{*this}.file(bytes);
}

} // namespace lance::client::schemas
