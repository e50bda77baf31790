// Collects the outcomes of forwarded batches for the next report. The class is not thread-safe, so
// its owner locks it. Times are steady.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "wire/mirror_calls.hpp"

namespace lance::actors::mirror {

class forwarding_log {
 public:
  void stored(const std::string& topic, const wire::forwarded_range& range);
  /// The source may have stored so many records, at unknown offsets.
  void unknown(const std::string& topic, std::uint32_t partition, std::int64_t records) {
    topics_[topic].unknown[partition] += records;
  }
  /// Records a failure whose cause the batch's producer does not see.
  void failed(const std::string& topic, wire::mirror_error why, std::uint64_t now_ns);
  /// Returns the ranges since the last call, and the errors that last longer than an election.
  [[nodiscard]] std::vector<wire::mirror_forwarding> take(std::uint64_t now_ns);
  /// Keeps the ranges of a report that has failed for the next one.
  void put_back(const std::vector<wire::mirror_forwarding>& taken);
  [[nodiscard]] std::uint64_t failures() const noexcept { return failures_; }

 private:
  struct topic_outcomes {
    std::map<std::uint32_t, std::vector<wire::forwarded_range>> ranges{};
    std::map<std::uint32_t, std::int64_t> unknown{};
    wire::mirror_error error{};
    std::uint64_t first_failed_ns = 0;
    std::uint64_t last_failed_ns = 0;
  };
  static void add(topic_outcomes& to, const wire::forwarded_range& range);

  std::map<std::string, topic_outcomes> topics_;
  std::uint64_t failures_ = 0;
};

} // namespace lance::actors::mirror
