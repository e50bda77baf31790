// The class predicts when retention overtakes one consumer group. Its input is the used part of the
// retention: 0 if the group has read everything, 1 if its next record may be deleted.
//
// The class is a plain value.
#pragma once

#include <cstdint>
#include <optional>

namespace lance::actors {

class retention_forecast {
 public:
  /// A group that has used less gets no forecast: a nightly job is meant to fall behind.
  static constexpr double used_min = 0.5;
  static constexpr std::uint64_t horizon_s = 2 * 86'400;
  /// The trend covers between one and two such windows.
  static constexpr std::uint64_t window_ms = 600'000;

  /// Returns the seconds that are left, if the used part has been growing for `patience_ms`.
  [[nodiscard]] std::optional<std::uint64_t> look(double used, std::uint64_t now_ms,
                                                  std::uint64_t patience_ms);

 private:
  struct point {
    double used = 0;
    std::uint64_t time_ms = 0;
  };
  std::optional<point> older_;
  point newer_;
};

} // namespace lance::actors
