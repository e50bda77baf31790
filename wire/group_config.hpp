// The settings of a consumer group, and the payloads of GetGroupConfig (6D) and SetGroupConfig
// (6E). Plain values; any thread.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>

#include "wire/layout.hpp"

namespace lance::wire {

/// The settings apply to members of Kafka's consumer protocol. 0 means the default.
struct group_config {
  std::uint32_t session_timeout_ms = 0;
  std::uint32_t heartbeat_interval_ms = 0;
  static void layout(auto& self, auto& io) {
    io.all(self.session_timeout_ms, self.heartbeat_interval_ms);
  }
  friend bool operator==(const group_config&, const group_config&) = default;
};

/// In a change, this value leaves a setting as it is.
inline constexpr std::uint32_t group_setting_unchanged = 0xffff'ffff;

inline constexpr std::string_view group_configs_need_upgrade =
    "settings of consumer groups need the new formats: finish the upgrade first (lnc cluster "
    "upgrade --finish)";

struct group_setting {
  std::string_view name;
  std::uint32_t group_config::*value;
  std::uint32_t least;
  std::uint32_t most;
};
/// The bounds are those of the node's own keys.
inline constexpr std::array known_group_settings{
    group_setting{"consumer.heartbeat.interval.ms", &group_config::heartbeat_interval_ms, 100,
                  1'800'000},
    group_setting{"consumer.session.timeout.ms", &group_config::session_timeout_ms, 1'000,
                  1'800'000}};

[[nodiscard]] inline std::string rule_of(const group_setting& setting) {
  return std::string{setting.name} + " must be a number from " + std::to_string(setting.least) +
         " to " + std::to_string(setting.most);
}

[[nodiscard]] constexpr group_config with_change(group_config config, const group_config& change) {
  for (const auto& each : known_group_settings)
    if (change.*each.value != group_setting_unchanged)
      config.*each.value = change.*each.value;
  return config;
}

struct set_group_config_request {
  std::string group{};
  group_config change{};
  bool validate_only = false;
  static void layout(auto& self, auto& io) { io.all(self.group, self.change, self.validate_only); }
};

/// GroupReply (4F) answers GetGroupConfig with it.
struct group_config_reply {
  group_config own{};
  group_config effective{}; ///< with the coordinator's defaults
  static void layout(auto& self, auto& io) { io.all(self.own, self.effective); }
};

} // namespace lance::wire
