#include "client/cli/servers/policy_difference.hpp"

#include <cstdint>
#include <optional>
#include <string_view>

#include "client/records/units.hpp"
#include "wire/retention_rule.hpp"
#include "wire/topic_settings.hpp"

namespace lance::client::cli {

namespace {

constexpr std::string_view cleanup_policy_name = "cleanup.policy";

void list_difference(std::string& to, std::string_view name, std::string_view of_copy,
                     std::string_view of_original) {
  const auto or_unset = [](std::string_view value) {
    return value.empty() ? std::string_view{"not set"} : value;
  };
  if (!to.empty())
    to += "; ";
  to.append(name).append(" is ").append(or_unset(of_copy));
  to.append(" instead of ").append(or_unset(of_original));
}

// Returns the limit that the copy has to get, if any. The limit 0 means none.
std::optional<std::uint64_t> compare_limits(policy_difference& to, std::string_view name,
                                            std::optional<std::uint64_t> original,
                                            std::optional<std::uint64_t> copy,
                                            std::string (*show_limit)(std::uint64_t)) {
  const auto wanted = original.value_or(0);
  if (copy ? *copy == wanted : !original)
    return std::nullopt;
  const auto text_of = [show_limit](std::optional<std::uint64_t> limit) {
    if (!limit)
      return std::string{};
    return *limit == 0 ? std::string{"unlimited"} : show_limit(*limit);
  };
  const bool keeps_more = copy && wanted != 0 && (*copy == 0 || *copy > wanted);
  list_difference(keeps_more ? to.kept : to.changed, name, text_of(copy), text_of(original));
  if (keeps_more)
    return std::nullopt;
  return wanted;
}

// These settings repeat or qualify the policy's limits, and are compared with them.
bool repeats_a_limit(std::string_view name) noexcept {
  return name == wire::retention_ms_setting || name == wire::retention_bytes_setting ||
         name == wire::retention_rule_setting;
}

void compare_settings(policy_difference& to, const wire::topic_settings& original,
                      const wire::topic_settings& copy) {
  for (const auto& each : original) {
    const auto present = wire::value_of(copy, each.name);
    if (present == each.value || repeats_a_limit(each.name))
      continue;
    wire::set(to.change.settings, each.name, each.value);
    list_difference(to.changed, each.name, present, each.value);
  }
  for (const auto& each : copy) {
    if (!wire::value_of(original, each.name).empty() || repeats_a_limit(each.name))
      continue;
    const bool removed = each.name == cleanup_policy_name;
    if (removed)
      wire::set(to.change.settings, each.name, {});
    list_difference(removed ? to.changed : to.kept, each.name, each.value, {});
  }
}

// The copy gets the rule that keeps more. A new size has to repeat it, or would be an upper limit.
void compare_retention_rules(policy_difference& to, const wire::topic_settings& original,
                             const wire::topic_settings& copy) {
  constexpr auto name = wire::retention_rule_setting;
  const bool wanted = wire::keeps_at_least(original);
  const bool present = wire::keeps_at_least(copy);
  if (wanted != present)
    list_difference(wanted ? to.changed : to.kept, name, wire::value_of(copy, name),
                    wire::value_of(original, name));
  if (present ? to.change.max_bytes.has_value() : wanted)
    wire::set(to.change.settings, name, wire::at_least_rule);
}

} // namespace

std::string policy_difference::all() const {
  return changed.empty() || kept.empty() ? changed + kept : changed + "; " + kept;
}

policy_difference compare_policies(const wire::topic_policy& original,
                                   const wire::topic_policy& copy) {
  policy_difference found;
  compare_settings(found, original.settings, copy.settings);
  found.change.max_age_secs =
      compare_limits(found, "max-age", original.max_age_secs, copy.max_age_secs, &show_seconds);
  found.change.max_bytes =
      compare_limits(found, "max-bytes", original.max_bytes, copy.max_bytes, &show_bytes);
  compare_retention_rules(found, original.settings, copy.settings);
  const bool wanted = original.compact.value_or(false);
  const bool differs = wanted != copy.compact.value_or(false);
  if (differs)
    list_difference(found.changed, "compaction", wanted ? "off" : "on", wanted ? "on" : "off");
  // A new cleanup.policy alone would switch compaction on, although the original kept everything.
  if (differs || wire::is_compacted(found.change.settings))
    found.change.compact = wanted;
  return found;
}

} // namespace lance::client::cli
