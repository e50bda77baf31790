// Translates between the settings that Kafka's clients send and read, and a topic's policy.
//
// The functions are pure, so any thread may call them.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "config/listener.hpp"
#include "wire/control_json.hpp"
#include "wire/kafka/error_code.hpp"
#include "wire/known_settings.hpp"
#include "wire/move_throttles.hpp"
#include "wire/setting_effects.hpp"

namespace lance::actors::kafka {

/// Kafka's clients branch on the code, and show the message to their users.
struct topic_error {
  wire::kafka::error_code code{};
  std::string message{};
};
template <class T = void>
using topic_outcome = tl::expected<T, topic_error>;

/// The operations are numbered as in IncrementalAlterConfigs.
enum class config_operation : std::int8_t { set, remove, append, subtract };

/// Collects the settings of one request for one topic, as the members of CreateTopicX or SetTopic.
class settings_change {
 public:
  /// `current` are the settings that the topic has, and must outlive this object. `retention_s` is
  /// the node's default retention, and `formats` the format level in use.
  settings_change(const wire::topic_settings& current, std::uint64_t retention_s,
                  std::uint32_t formats)
      : current_(current), retention_s_(retention_s), formats_(formats) {}

  /// From now on, these settings become inherited when they are removed.
  void inherit_removed(std::vector<std::string> names) { inheritable_ = std::move(names); }
  /// Gives every setting its default, before AlterConfigs sets those that it names.
  void remove_all();
  /// An error leaves the change as it was.
  [[nodiscard]] topic_outcome<> apply(config_operation operation, std::string_view name,
                                      const std::optional<std::string_view>& value);
  /// Returns the members that change, unless the resulting settings contradict each other.
  [[nodiscard]] topic_outcome<wire::topic_policy> finish() const;

 private:
  void remove(std::string_view name);
  [[nodiscard]] topic_outcome<> set(const wire::known_setting& setting, std::string_view value);

  const wire::topic_settings& current_;
  std::uint64_t retention_s_;
  std::uint32_t formats_;
  std::size_t named_bytes_ = 0; ///< The request has so many bytes of settings so far.
  wire::topic_policy members_;
  std::vector<std::string> inheritable_;
};

/// The sources are numbered as in Kafka's responses.
enum class setting_source : std::int8_t {
  topic = 1,
  dynamic_broker = 2,
  dynamic_default = 3,
  broker = 4,
  default_value = 5,
  group = 8,
};

struct setting {
  std::string_view name;
  std::string value;
  wire::setting_type type{};
  setting_source source = setting_source::default_value;
};
/// Returns all settings of a topic in the order of their names. `retention_s` is the node's
/// default. A value that follows from the policy or the node has the source `broker`, which tools
/// neither copy to another cluster nor try to remove.
[[nodiscard]] std::vector<setting> settings_of(const wire::topic_policy& policy,
                                               std::uint64_t retention_s,
                                               const wire::node_settings& node = {});

/// Corrects the sources of `all` for a topic that inherits these settings. Where the node
/// `has_defaults`, a retention that is not inherited is the topic's own, whatever its value.
void set_inherited_sources(std::vector<setting>& all, const std::vector<std::string>& inherited,
                           bool has_defaults);

struct broker_facts {
  std::uint32_t num_partitions = 1;
  std::uint64_t retention_s = 0;
  bool auto_create = true;
  std::uint32_t nodes = 1;
  std::string address{};               ///< Clients reach the node at this address.
  std::uint64_t group_retention_s = 0; ///< With 0, consumer groups never expire.
  bool has_bucket = false;
  std::string listener{config::default_listener_name}; ///< The listener of `address`.
};
[[nodiscard]] std::vector<setting> settings_of(const broker_facts& broker);

/// Returns the throttles that hold for a node, or without a node the defaults of all nodes.
[[nodiscard]] std::vector<setting> throttle_settings_of(const wire::throttle_table& table,
                                                        std::optional<node_id> node);
/// Adds one setting of a request for a broker to the change. Only throttles can be changed.
[[nodiscard]] topic_outcome<> change_throttle(wire::throttle_change& change,
                                              config_operation operation, std::string_view name,
                                              const std::optional<std::string_view>& value);

} // namespace lance::actors::kafka
