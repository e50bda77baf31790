#include "client/cli/output/setting_notice.hpp"

#include "client/admin/groups.hpp"
#include "client/cli/output/losses.hpp"
#include "runtime/shell_word.hpp"
#include "wire/kept_groups.hpp"
#include "wire/producer_expiration.hpp"
#include "wire/setting_effects.hpp"

namespace lance::client::cli {

std::vector<std::string> settings_without_effect(const wire::topic_settings& given,
                                                 const wire::topic_policy& topic) {
  std::vector<std::string> sentences;
  for (const auto& each : given)
    if (const auto why = wire::why_without_effect(each.name, topic);
        !each.value.empty() && !why.empty())
      sentences.push_back(each.name + " has no effect: " + std::string{why});
  return sentences;
}

void tell_of_settings(const context& shared, const wire::topic_info& topic,
                      const wire::topic_settings& given) {
  if (const auto ms = wire::shortened_producer_expiration_ms(given))
    shared.notice(
        "topic '" + topic.name +
        "': while memory for producers is scarce, a batch that is "
        "retried after more than " +
        std::to_string(*ms) +
        " ms may be stored twice; to end "
        "that: " +
        runtime::lnc_command("topic set", topic.name,
                             "--setting " + std::string{wire::producer_expiration_setting} + "="));
  if (topic.settings_hidden) // The effect of a setting depends on the others.
    return;
  for (const auto& each : settings_without_effect(given, topic.policy))
    shared.notice("topic '" + topic.name + "': " + each);
  const auto keeps_all_locally = [&](std::string_view name) {
    return wire::number_in(wire::value_of(topic.policy.settings, name)).value_or(-1) < 0;
  };
  if (wire::is_tiered(given) && wire::has_retention(topic.policy.settings) &&
      keeps_all_locally("local.retention.ms") && keeps_all_locally("local.retention.bytes"))
    shared.notice("topic '" + topic.name +
                  "': tiering frees no disk until you set local.retention.ms or "
                  "local.retention.bytes");
  for (const auto& name : wire::kept_groups(given))
    if (const auto found = groups{impatient(shared)}.describe(name);
        !found && found.error().code == errc::unknown_member)
      shared.notice("topic '" + topic.name + "': group '" + name +
                    "' does not exist, so retention keeps all records until it commits");
}

} // namespace lance::client::cli
