// Settings of topics and nodes as Kafka's tools name them. Retention is part of a topic's policy;
// the others are in wire/topic_settings.hpp. Pure; any thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "wire/control_json.hpp"
#include "wire/kafka/record_batch.hpp"

namespace lance::actors::kafka {

/// Puts a setting into the policy; without a value it gets its default. Errors: invalid_config, and
/// why.
[[nodiscard]] wire::kafka::judged<> take_setting(std::string_view name,
                                                 const std::optional<std::string_view>& value,
                                                 wire::topic_policy& to);

/// As Kafka numbers them in its responses.
enum class setting_source : std::int8_t { topic = 1, broker = 4, default_value = 5 };

struct setting {
  std::string_view name;
  std::string value;
  wire::setting_type type{};
  setting_source source = setting_source::default_value;
};
/// All of a topic's, in the order of their names.
[[nodiscard]] std::vector<setting> settings_of(const wire::topic_policy& policy);

struct broker_facts {
  std::uint32_t num_partitions = 1;
  std::uint64_t retention_s = 0;
  bool auto_create = true;
  std::uint32_t nodes = 1;
  std::string address{}; ///< that clients reach it at
};
[[nodiscard]] std::vector<setting> settings_of(const broker_facts& broker);

} // namespace lance::actors::kafka
