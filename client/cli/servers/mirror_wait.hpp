// This code decides when `lnc mirror status --wait` and the operations on mirrors have ended. The
// code only judges answers, so any thread may use it.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "wire/mirror_commands.hpp"

namespace lance::client::cli {

/// Returns whether the row is in the state to which the verb leads, with no step left.
[[nodiscard]] bool has_mirror_goal(wire::mirror_verb verb, const wire::mirror_topic& row) noexcept;

/// Returns a sentence for each promise of docs/mirrors.md that the links and topics do not keep
/// now.
[[nodiscard]] std::vector<std::string> broken_promises(const wire::mirror_list& list,
                                                       const std::vector<std::string>& patterns);

/// The wait ends when all is here that the sources had at its beginning. All times are those of the
/// cluster, so the clock of `lnc` does not matter.
class mirror_catch_up {
 public:
  /// Without patterns, the wait is for all topics. With `checks` it also lasts until the links have
  /// compared the rights and groups that they do not copy.
  mirror_catch_up(std::int64_t began_ms, std::vector<std::string> patterns, bool checks = false)
      : began_ms_(began_ms), patterns_(std::move(patterns)), checks_(checks) {}

  [[nodiscard]] bool selects(const wire::mirror_topic& row) const noexcept;
  /// Returns the first thing that is not here yet, or an empty text. The list has all topics of its
  /// links.
  [[nodiscard]] std::string pending(const wire::mirror_list& list);

 private:
  std::int64_t began_ms_;
  std::vector<std::string> patterns_;
  bool checks_;
  /// Offsets of groups are lowered to the ends of the logs. So only a round that begins after the
  /// records have arrived, which they had at this time, copies the true offsets.
  std::optional<std::int64_t> records_ms_;
};

} // namespace lance::client::cli
