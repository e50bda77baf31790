// The structs are parts of the report `symptoms`, and tell why a consumer group lags or
// rebalances, so that client/health/group_problems.hpp can choose the remedy from the cause.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "wire/layout.hpp"

namespace lance::wire {

/// A sample describes the keys of the newest records of one partition.
struct key_sample {
  std::uint32_t records = 0;
  std::uint32_t percent = 0; ///< The most frequent key has this share of the records.
  /// The key is quoted text or hexadecimal, and empty unless the caller may read the topic.
  std::string key{};

  [[nodiscard]] bool has_hot_key() const noexcept { return percent >= 50; }
  static void layout(auto& self, auto& io) {
    io("records", self.records);
    io("percent", self.percent);
    io("key", self.key, {.sparse = true});
  }
};

/// The partition has the most lag in a group that lags.
struct slowest_partition {
  std::string topic{};
  std::uint32_t partition = 0;
  std::uint32_t topic_partitions = 0; ///< The group reads so many partitions of the topic.
  bool uneven = false;                ///< At least half of them have little lag in comparison.
  /// The partition has got this share of the topic's bytes since the group began to lag. The value
  /// is missing if nothing was written.
  std::optional<std::uint32_t> write_percent{};
  std::string client_id{}; ///< The consumer with the id reads the partition.
  std::optional<key_sample> keys{};
  static void layout(auto& self, auto& io) {
    io("topic", self.topic);
    io("partition", self.partition);
    io("topic_partitions", self.topic_partitions);
    io("uneven", self.uneven);
    io("write_percent", self.write_percent, {.sparse = true});
    io("client_id", self.client_id, {.sparse = true});
    io("keys", self.keys, {.sparse = true});
  }
};

/// A consumer drops out of its group, joins again, and drops out again.
struct member_loop {
  std::uint32_t departures = 0;
  std::uint64_t age_ms = 0;      ///< The first departure is so old.
  std::uint64_t lifetime_ms = 0; ///< The last member has stayed so long.
  /// The members leave after this max.poll.interval.ms. The value is 0 if their sessions time out.
  std::uint32_t poll_interval_ms = 0;
  static void layout(auto& self, auto& io) {
    io("departures", self.departures);
    io("age_ms", self.age_ms);
    io("lifetime_ms", self.lifetime_ms);
    io("poll_interval_ms", self.poll_interval_ms);
  }
};

} // namespace lance::wire
