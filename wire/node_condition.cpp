#include "wire/node_condition.hpp"

#include <algorithm>

#include "wire/group_commands.hpp"
#include "wire/json_layout.hpp"

namespace lance::wire {

namespace {

bool showable(const std::string& text) {
  return std::ranges::all_of(text, [](char c) { return c > ' ' && c <= '~'; });
}

} // namespace

std::string encode(const node_condition& condition) {
  return to_json(condition);
}

result<node_condition> decode_node_condition(byte_view body) {
  auto condition = request_from_json<node_condition>(body, report_rules);
  if (condition && !(showable(condition->version) && showable(condition->commit)))
    return fail(errc::invalid_request);
  if (condition && condition->transaction && !valid_group_name(condition->transaction->id))
    return fail(errc::invalid_request);
  if (condition && !std::ranges::all_of(condition->listeners, [](const auto& each) {
        return showable(each.name) && showable(each.address);
      }))
    return fail(errc::invalid_request);
  return condition;
}

} // namespace lance::wire
