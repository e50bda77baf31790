// The retention rule of a topic says what its size limits mean. With `at-least` they are lower
// bounds, as retention.bytes and local.retention.bytes are in Kafka. With `at-most`, or without a
// rule, they are upper limits.
//
// The functions are pure, so any thread may call them.
#pragma once

#include <cstdint>
#include <string_view>

#include "wire/topic_settings.hpp"

namespace lance::wire {

struct topic_policy;

/// DescribeConfigs returns this setting only on request, so tools do not copy it to Kafka.
inline constexpr std::string_view retention_rule_setting = "lance.retention.rule";
inline constexpr std::string_view at_least_rule = "at-least";
inline constexpr std::string_view at_most_rule = "at-most";
/// A request with this value keeps the topic's rule, or else takes the cluster's default. The value
/// is never stored.
inline constexpr std::string_view automatic_rule = "auto";

[[nodiscard]] bool keeps_at_least(const topic_settings& all) noexcept;
/// Returns whether a change sets or removes the rule.
[[nodiscard]] bool names_retention_rule(const topic_settings& changes) noexcept;
/// Returns whether retention.bytes or local.retention.bytes is set to a positive size.
[[nodiscard]] bool has_kafka_size_limit(const topic_settings& all) noexcept;
/// Returns the topic's own segment.bytes, but at least 1 MiB. Returns 0 if it is not set.
[[nodiscard]] std::uint64_t own_segment_bytes(const topic_settings& all) noexcept;
/// Returns whether this SetTopic request turns a lower bound into an upper limit. A size without a
/// rule does so, because `max_bytes` is an upper limit in LWP.
[[nodiscard]] bool ends_at_least_rule(const topic_settings& current,
                                      const topic_policy& change) noexcept;

} // namespace lance::wire
