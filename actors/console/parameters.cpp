#include "actors/console/parameters.hpp"

#include <algorithm>

#include "client/admin/admin.hpp"

namespace lance::actors::console {

std::optional<std::string> parameters::text(std::string_view name) {
  read_.insert(name);
  if (const auto found = asked_.body.find(name);
      found != asked_.body.end() && found->is_structured()) {
    reject(name, "a single value");
    return std::nullopt;
  }
  return asked_.text(name);
}

std::string parameters::required(std::string_view name) {
  auto given = text(name).value_or("");
  if (given.empty())
    reject(name, "given");
  return given;
}

std::string parameters::topic(std::string_view name) {
  auto given = required(name);
  if (given != client::default_topic && !wire::valid_topic_name(given))
    reject(name, "a topic name: " + std::string{wire::topic_name_rule});
  return given;
}

std::optional<std::uint64_t> parameters::number(std::string_view name, std::uint64_t least,
                                                std::uint64_t most) {
  if (!text(name))
    return std::nullopt;
  if (const auto value = asked_.number(name, {}, most); value && *value >= least)
    return *value;
  reject(name, "a whole number from " + std::to_string(least) + " to " + std::to_string(most));
  return std::nullopt;
}

std::uint64_t parameters::required_number(std::string_view name, std::uint64_t most) {
  return required(name).empty() ? 0 : number(name, 0, most).value_or(0);
}

std::optional<bool> parameters::flag(std::string_view name) {
  const auto parse = [](std::string_view word) {
    return word == "true" || word == "false" ? std::optional{word == "true"} : std::nullopt;
  };
  return parsed(name, parse, "true or false");
}

json parameters::member(std::string_view name, json::value_t type) {
  read_.insert(name);
  json empty(type);
  const auto found = asked_.body.find(name);
  if (!asked_.query.contains(name) && (found == asked_.body.end() || found->is_null()))
    return empty;
  if (found != asked_.body.end() && found->type() == type &&
      std::none_of(found->begin(), found->end(),
                   [](const json& each) { return each.is_structured(); }))
    return *found;
  reject(name, std::string{"an "} + empty.type_name() + " of single values");
  return empty;
}

void parameters::reject(std::string_view name, std::string_view expected) {
  if (error_.empty())
    error_.append("the parameter '").append(name).append("' must be ").append(expected);
}

std::optional<tl::unexpected<client::failure>> parameters::error() const {
  if (!error_.empty())
    return bad_request(error_);
  for (const auto& each : asked_.body.items())
    if (!read_.contains(each.key()))
      return bad_request("the parameter '" + each.key() + "' is unknown");
  for (const auto& [name, value] : asked_.query)
    if (!read_.contains(name))
      return bad_request("the parameter '" + name + "' is unknown");
  return std::nullopt;
}

} // namespace lance::actors::console
