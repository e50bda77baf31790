// Adds warnings to each look at the lag: that a consumer group has missed records, and that it is
// going to, by retention or by an offset beyond the end. docs/gaps.md has the rules. One owner.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "actors/groups/lag_book.hpp"
#include "actors/groups/lag_gaps.hpp"
#include "actors/groups/retention_forecast.hpp"

namespace lance::actors {

class lag_retention {
 public:
  /// Topics without limits of their own have `defaults`.
  explicit lag_retention(const wire::retention& defaults) noexcept : defaults_(defaults) {}

  /// The call follows lag_progress::look(). It blocks, because it asks for the topics' retention
  /// while some group lags.
  void look(lag_book::groups& groups, client::admin& server, std::uint64_t now_ms);
  /// The key of `found` is the name of a group.
  void add_beyond_end(lag_book::groups& groups,
                      const std::map<std::string, lag_gaps::offset_beyond_end>& found,
                      std::uint64_t now_ms);

 private:
  struct trend {
    retention_forecast forecast{};
    std::uint64_t warned_since_ms = 0;
  };
  wire::retention defaults_;
  std::map<std::string, trend> trends_; ///< Only groups that lag have a trend.
  std::map<std::string, std::uint64_t> beyond_since_ms_;
};

} // namespace lance::actors
