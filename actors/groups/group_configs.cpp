// The part of group_log that reads, validates and stores the settings of groups.
#include "actors/groups/group_log.hpp"
#include "runtime/formats.hpp"
#include "wire/byte_layout.hpp"

namespace lance::actors {

wire::group_config group_log::effective(wire::group_config own) const {
  if (own.session_timeout_ms == 0)
    own.session_timeout_ms = settings_.session_timeout_ms;
  // The node's default, or a concurrent change, may have shortened the session since.
  if (own.heartbeat_interval_ms == 0 || own.heartbeat_interval_ms >= own.session_timeout_ms)
    own.heartbeat_interval_ms =
        consumer_heartbeat_ms(false, settings_.heartbeat_ms, own.session_timeout_ms);
  return own;
}

std::uint32_t group_log::session_timeout_of(std::string_view group) const {
  return effective(table_.config_of(group)).session_timeout_ms;
}

void group_log::configure(const control_request& request) {
  const auto& to = request.from;
  if (runtime::level_of(settings_.formats) < runtime::group_configs_level)
    return host_.refuse(to, errc::unsupported, std::string{wire::group_configs_need_upgrade});
  const auto before = table_.config_of(*wire::group_of(request.payload));
  if (request.code == wire::command::get_group_config)
    return host_.reply(to, wire::command::group_reply,
                       wire::to_bytes(wire::group_config_reply{before, effective(before)}));
  const auto asked = wire::from_bytes<wire::set_group_config_request>(request.payload);
  if (!asked)
    return refuse(to, errc::invalid_request);
  const auto after = with_change(before, asked->change);
  for (const auto& each : wire::known_group_settings)
    if (const auto ms = after.*each.value; ms != 0 && (ms < each.least || ms > each.most))
      return host_.refuse(to, errc::invalid_request, wire::rule_of(each));
  if (const auto ms = effective(after).session_timeout_ms; after.heartbeat_interval_ms >= ms)
    return host_.refuse(to, errc::invalid_request,
                        "consumer.heartbeat.interval.ms must be less than "
                        "consumer.session.timeout.ms, which is " +
                            std::to_string(ms));
  if (before == wire::group_config{} && after != before) {
    if (table_.configs().size() >= cluster::groups_max)
      return host_.refuse(to, errc::throttled,
                          "at most 10,000 consumer groups in each internal log have settings: "
                          "delete those of groups that are no longer used");
    if (!admit(asked->group, cluster::config_memory_bytes, memory_claim::newcomer))
      return host_.refuse(to, errc::throttled, memory_.refusal());
  }
  if (asked->validate_only)
    return host_.reply(to, wire::command::topic_response, as_bytes("{}"));
  append(to, cluster::group_entry{cluster::group_configured{asked->group, asked->change}});
}

} // namespace lance::actors
