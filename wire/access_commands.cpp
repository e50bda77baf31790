#include "wire/access_commands.hpp"

#include "wire/json_layout.hpp"

namespace lance::wire {

std::string encode(const acl_query& query) {
  return to_json(query);
}

result<acl_query> decode_acl_query(byte_view payload) {
  return request_from_json<acl_query>(payload);
}

std::string encode(const password_query& query) {
  return to_json(query);
}

result<password_query> decode_password_query(byte_view payload) {
  return request_from_json<password_query>(payload);
}

std::string encode(const export_query& query) {
  return to_json(query);
}

result<export_query> decode_export_query(byte_view payload) {
  return request_from_json<export_query>(payload);
}

std::string encode(const exported_users& page) {
  return to_json(page);
}

result<exported_users> decode_exported_users(byte_view payload) {
  return reply_from_json<exported_users>(payload);
}

std::string encode(const access_description& description) {
  return to_json(description);
}

result<access_description> decode_access_description(byte_view payload) {
  return reply_from_json<access_description>(payload);
}

// --- 59 ChangeAccess ---------------------------------------------------------------------------

namespace {

/// The one member of the object says what changes: one name for each alternative.
constexpr std::array<const char*, std::variant_size_v<access_change>> change_names{
    "add_token", "revoke_token", "allow",    "deny",        "withdraw",
    "quota",     "password",     "add_acls", "remove_acls", "missing_groups"};

/// What that member has: an object, or a name alone.
template <class Change>
auto& value_in(Change& change) {
  if constexpr (laid_out<Change>)
    return change;
  else if constexpr (requires { change.name; })
    return change.name;
  else
    return change.identity;
}

} // namespace

std::string encode(const access_change& change) {
  json_writer io;
  std::visit([&](const auto& each) { io(change_names[change.index()], value_in(each)); }, change);
  return dump(io.written());
}

result<access_change> decode_change_access(byte_view payload) {
  const auto object = parse_request(payload);
  if (!object)
    return tl::unexpected{object.error()};
  const auto* named =
      std::ranges::find_if(change_names, [&](const char* name) { return object->contains(name); });
  if (named == change_names.end())
    return fail(errc::invalid_request);
  access_change change;
  emplace_at(change, static_cast<std::size_t>(named - change_names.begin()));
  json_reader io{*object, request_rules}; // any second member is unknown to it
  std::visit(
      [&](auto& each) {
        io(*named, value_in(each), {.required = true, .bytes_max = access_text_bytes_max});
      },
      change);
  if (!io.good())
    return fail(errc::invalid_request);
  return change;
}

} // namespace lance::wire
