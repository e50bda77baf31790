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
    proto_field made;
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
      } else if (part.number == 9) {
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
};

} // namespace

std::vector<const proto_type*> proto_types::add_descriptor(byte_view bytes) {
  return descriptor_reader{*this}.file(bytes);
}

} // namespace lance::client::schemas
