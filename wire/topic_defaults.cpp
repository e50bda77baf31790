#include "wire/topic_defaults.hpp"

#include <algorithm>
#include <cstdint>
#include <limits>

#include "wire/control_json.hpp"
#include "wire/known_settings.hpp"

namespace lance::wire {

namespace {

constexpr std::string_view cleanup_setting = "cleanup.policy";

// Each item of a cleanup policy removes records, so the items that both have keep more.
std::string_view common_cleanup(std::string_view first, std::string_view second) noexcept {
  const auto items = [](std::string_view policy) {
    const bool deletes = policy.empty() || policy.find("delete") != std::string_view::npos;
    return (deletes ? 1U : 0U) | (policy.find("compact") != std::string_view::npos ? 2U : 0U);
  };
  const auto common = items(first) & items(second);
  if (common == items(first))
    return first;
  return common == items(second) ? second : empty_list;
}

// A negative limit is none. CreateTime keeps the producer's timestamp, which the other type loses.
double rank_of_value(std::string_view name, std::string_view value) noexcept {
  if (name == "message.timestamp.type")
    return value == "LogAppendTime" ? 0 : 1;
  const auto* const known = find_setting(name);
  const auto number = real_in(value.empty() && known != nullptr ? known->default_value : value);
  return number && *number >= 0 ? *number : std::numeric_limits<double>::infinity();
}

} // namespace

bool is_inheritable(std::string_view name) noexcept {
  return std::ranges::count(inheritable_settings, name) > 0;
}

std::vector<std::string> inherited_names(const topic_settings& stored) {
  auto bits =
      static_cast<std::uint64_t>(number_in(value_of(stored, inherited_setting)).value_or(0));
  std::vector<std::string> names;
  for (const auto name : inheritable_settings) {
    if ((bits & 1U) != 0)
      names.emplace_back(name);
    bits >>= 1U;
  }
  return names;
}

std::string inherited_mark(const std::vector<std::string>& names) {
  std::uint64_t bits = 0;
  for (std::size_t bit = 0; bit < inheritable_settings.size(); ++bit)
    if (std::ranges::count(names, inheritable_settings.at(bit)) > 0)
      bits |= std::uint64_t{1} << bit;
  return bits == 0 ? std::string{} : std::to_string(bits);
}

bool names_setting(const topic_policy& change, std::string_view name) noexcept {
  return std::ranges::count(change.settings, name, &topic_setting::name) > 0 ||
         (name == retention_ms_setting && change.max_age_secs.has_value()) ||
         (name == retention_bytes_setting && change.max_bytes.has_value()) ||
         (name == cleanup_setting && change.compact.has_value());
}

bool asks_to_inherit(const topic_policy& change) noexcept {
  return std::ranges::any_of(change.settings, [](const topic_setting& each) {
    return each.value == inherit_value && is_inheritable(each.name);
  });
}

void inherit_unnamed(topic_policy& creation) {
  // The server would add `delete` because of an inherited limit, and keys would then expire.
  if (creation.compact.value_or(false) && value_of(creation.settings, cleanup_setting).empty()) {
    const bool limited =
        creation.max_age_secs.value_or(0) != 0 || creation.max_bytes.value_or(0) != 0;
    set(creation.settings, cleanup_setting, limited ? "compact,delete" : "compact");
  }
  for (const auto name : inheritable_settings)
    if (!names_setting(creation, name))
      set(creation.settings, name, inherit_value);
}

void set_default(topic_policy& change, std::string_view name, std::string_view value) {
  if (name == retention_ms_setting)
    change.max_age_secs = retention_limit_of(name, value).value_or(0);
  else if (name == retention_bytes_setting)
    change.max_bytes = retention_limit_of(name, value).value_or(0);
  // The default age has whole seconds, so the policy's limit says it all.
  set(change.settings, name, name == retention_ms_setting ? std::string_view{} : value);
}

void fill_defaults(topic_policy& change, const topic_settings& defaults) {
  for (const auto name : inheritable_settings)
    if (value_of(change.settings, name) == inherit_value)
      set_default(change, name, value_of(defaults, name));
}

std::string_view value_keeping_more(std::string_view name, std::string_view first,
                                    std::string_view second) noexcept {
  if (name == cleanup_setting)
    return common_cleanup(first, second);
  return rank_of_value(name, second) > rank_of_value(name, first) ? second : first;
}

} // namespace lance::wire
