#include "wire/node_condition.hpp"

#include <algorithm>

#include "wire/group_commands.hpp"
#include "wire/json_layout.hpp"
#include "wire/known_settings.hpp"
#include "wire/topic_defaults.hpp"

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
  // Defaults that this build cannot store count as not told, so that topics keep their values.
  if (condition && std::ranges::any_of(condition->topic_defaults, [](const auto& each) {
        return is_inheritable(each.name) && !flaw_of(each.name, each.value).empty();
      }))
    condition->topic_defaults.clear();
  return condition;
}

} // namespace lance::wire
