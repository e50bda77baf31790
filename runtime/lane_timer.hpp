// A deadline on a lane. Its owner calls lane::forget() before it destroys the timer.
#pragma once

#include <cstdint>

namespace lance::runtime {

class lane_timer {
 public:
  virtual void expired(std::uint64_t now_ns) = 0;
  std::uint64_t deadline_ns = 0; ///< Set by the lane; 0 while the timer is not armed.

 protected:
  ~lane_timer() = default;
};

} // namespace lance::runtime
