// A regular expression with which members of Kafka's consumer protocol subscribe, and the topics
// whose whole name matches it. The syntax is RE2's, as in Kafka.
//
// A client chooses the expression, and some are slow. So the topics are examined in steps of a few
// milliseconds, and the result of the last complete pass stays valid meanwhile.
//
// One owner.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "actors/messages/topic_directory.hpp"

namespace lance::actors {

class topic_pattern {
 public:
  static constexpr std::size_t text_bytes_max = 32 * KiB;
  static constexpr std::chrono::milliseconds step_time{5};

  /// Returns why the text is no valid pattern, or nothing.
  [[nodiscard]] static std::optional<std::string> fault_of(std::string_view text);

  /// `text` has no fault.
  explicit topic_pattern(std::string text) : text_(std::move(text)) {}

  /// Continues a pass over the topics, or begins one unless the result is of this `version` of the
  /// directory. Versions count from 1. A step examines at least one topic.
  void advance(const topic_directory& topics, std::uint64_t version,
               std::chrono::nanoseconds time = step_time);

  [[nodiscard]] const std::string& text() const noexcept { return text_; }
  /// The version at which the last complete pass began. 0: no pass is complete.
  [[nodiscard]] std::uint64_t version() const noexcept { return version_; }
  /// The result of that pass, ascending.
  [[nodiscard]] const std::vector<topic_id>& matches() const noexcept { return matches_; }
  [[nodiscard]] std::size_t memory_bytes() const noexcept;

 private:
  struct pass {
    std::uint64_t version = 0;
    std::string last_name{};
    std::vector<topic_id> matches{};
  };

  std::string text_;
  std::uint64_t version_ = 0;
  std::vector<topic_id> matches_;
  std::optional<pass> pass_;
};

} // namespace lance::actors
