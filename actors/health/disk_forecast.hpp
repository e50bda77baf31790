// The forecast says when a disk is full, by its growth since a moment of the last hour. An outage
// of the bucket changes the growth at once, so a line through the whole hour would come too late.
// The class is pure, for one thread at a time.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>

namespace lance::actors {

class disk_forecast {
 public:
  static constexpr std::uint64_t kept_ms = 3'600'000;

  /// `room_bytes` can still be written until the node rejects producers.
  void sample(std::uint64_t now_ms, std::uint64_t room_bytes);
  /// Extends the growth of the last `window_ms`. Returns nothing if the disk has not grown in that
  /// time, or if the samples cover only seconds of it.
  [[nodiscard]] std::optional<std::uint64_t>
  secs_left(std::uint64_t now_ms, std::uint64_t room_bytes, std::uint64_t window_ms) const;

 private:
  struct reading {
    std::uint64_t at_ms = 0;
    std::uint64_t room_bytes = 0;
  };
  std::deque<reading> readings_;
};

} // namespace lance::actors
