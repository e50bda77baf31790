// A transaction names its partitions by their logs. The index finds the topic and the partition of
// a log. It is built on the first use after a change of the topics, so a node without transactions
// pays nothing. The class is plain, and has one owner.
#pragma once

#include <cstdint>
#include <optional>
#include <unordered_map>

#include "actors/messages/topic_directory.hpp"

namespace lance::actors {

class partition_index {
 public:
  /// The directory outlives the index.
  explicit partition_index(const topic_directory& topics) : topics_(topics) {}

  /// The owner calls this after each change of the directory.
  void invalidate() noexcept { is_built_ = false; }
  [[nodiscard]] std::optional<cluster::topic_partition> find(log_id log);
  [[nodiscard]] const topic_directory& topics() const noexcept { return topics_; }

 private:
  const topic_directory& topics_;
  std::unordered_map<std::uint32_t, cluster::topic_partition> by_log_;
  bool is_built_ = false;
};

} // namespace lance::actors
