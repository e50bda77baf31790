#include "client/schemas/proto_types.hpp"

#include <algorithm>

namespace lance::client::schemas {

// A later file replaces a type of the same name.
proto_type& proto_types::add_type(const std::string& scope, std::string_view name) {
  auto& type = types_.emplace_back(proto_type{scope + '.' + std::string{name}});
  budget_.charge(type.name);
  // The function link() searches each enclosing scope for each field.
  require(std::ranges::count(type.name, '.') <= 32, "a full name has more than 32 parts");
  by_name_[type.name] = &type;
  return type;
}

void proto_types::add_field(proto_type& to, std::uint64_t number, proto_field field) {
  budget_.charge(field.name + field.type_name);
  if (number == 0 || number >= (1U << 29) || to.fields.contains(number))
    reject("the number is out of range or used twice in the field", field.name);
  to.fields.emplace(number, std::move(field));
}

void proto_types::add_symbol(proto_type& to, std::int32_t number, std::string_view name) {
  budget_.charge(name);
  to.symbols.emplace(number, name); // The first of several aliases stays.
}

const proto_type* proto_types::find(std::string_view full_name) const {
  const auto found = by_name_.find(full_name);
  if (found != by_name_.end())
    return found->second;
  return fallback_ != nullptr ? fallback_->find(full_name) : nullptr;
}

void proto_types::link() {
  for (auto& type : types_)
    for (auto& [number, field] : type.fields) {
      if (!field.type_name.empty())
        link_field(type, field);
      const bool has_default = field.kind != proto_kind::message && field.kind != proto_kind::named;
      if (field.repeated || (field.implicit_presence && field.oneof == 0 && has_default))
        type.without_presence.push_back(number);
    }
}

void proto_types::link_field(const proto_type& in, proto_field& field) const {
  if (field.type_name.starts_with('.')) {
    field.type = find(field.type_name);
  } else {
    for (auto scope = in.name;; scope.resize(scope.rfind('.'))) {
      field.type = find(scope + '.' + field.type_name);
      if (field.type != nullptr || scope.empty())
        break;
    }
  }
  if (field.type != nullptr)
    field.kind = field.type->is_enum ? proto_kind::enumeration : proto_kind::message;
}

} // namespace lance::client::schemas
