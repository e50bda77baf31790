// The names that no topic can have. All other names that begin with `__` are free, as in Kafka.
//
// The functions are pure, so any thread may call them.
#pragma once

#include <string_view>

namespace lance::wire {

/// The directories of the broker's own logs lie beside those of topics.
[[nodiscard]] constexpr bool is_internal_log_name(std::string_view name) noexcept {
  return name == "__meta" || name == "__groups";
}

/// Kafka's internal topics are reserved too. A tool that reads one of them would have it created
/// automatically, and would conclude from the empty topic that there are no offsets.
[[nodiscard]] constexpr bool is_reserved_topic_name(std::string_view name) noexcept {
  return is_internal_log_name(name) || name == "__cluster_metadata" ||
         name == "__consumer_offsets" || name == "__share_group_state" ||
         name == "__transaction_state";
}

} // namespace lance::wire
