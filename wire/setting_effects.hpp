// Says what the broker does for a topic: which value a setting has while it is not set, and
// whether setting it has an effect. Kafka's clients, `lnc` and the console all ask here.
//
// The functions are pure, so any thread may call them.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "runtime/types.hpp"
#include "wire/control_json.hpp"
#include "wire/known_settings.hpp"
#include "wire/remote_settings.hpp"

namespace lance::wire {

/// The configuration of a node decides some settings of all its topics.
struct node_settings {
  std::uint64_t max_frame_bytes = 16 * MiB;
  std::uint64_t segment_bytes = 128 * MiB;
  bool preallocates = true;
  /// The two limits hold for topics without any of their own, and 0 stands for no limit.
  std::uint64_t max_age_secs = 0;
  std::uint64_t max_bytes = 0;
  remote_node remote{};
};

/// Returns the policy with the node's limits of age and size, if it has none of its own.
[[nodiscard]] topic_policy with_limits_of(const node_settings& node, topic_policy policy);

/// Returns the value that describes a topic without this setting, where that is not the default of
/// the table, and else an empty text. The policy holds the two settings of retention itself.
[[nodiscard]] std::string implied_value(const known_setting& setting, const topic_policy& policy,
                                        const node_settings& node = {});

/// Returns why the setting has no effect on a topic with this policy, or an empty text if it has.
/// Clients do not know whether the nodes have `copy_all`, so the text says where that matters.
[[nodiscard]] std::string_view why_without_effect(std::string_view name, const topic_policy& policy,
                                                  bool copy_all = false) noexcept;

} // namespace lance::wire
