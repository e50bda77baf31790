// Exponential backoff with jitter, so that callers that fail together do not retry together. The
// delays depend only on the seed, which keeps simulations reproducible. Not thread-safe.
#pragma once

#include <algorithm>
#include <cstdint>

namespace lance::runtime {

class backoff {
 public:
  /// All delays lie in [first_ns, max_ns]; `max_ns` wins if it is the smaller one. The time of an
  /// injected clock is a good seed: it differs between nodes, and repeats in a simulation.
  constexpr backoff(std::uint64_t first_ns, std::uint64_t max_ns, std::uint64_t seed) noexcept
      : first_ns_(first_ns), max_ns_(max_ns), random_(seed) {}

  /// Counts a failure, and returns the delay before the retry: a step that doubles each time, less
  /// a random part of up to a quarter. `cap_ns` lowers the maximum for this step.
  [[nodiscard]] constexpr std::uint64_t next_ns(std::uint64_t cap_ns = ~std::uint64_t{0}) noexcept {
    ++failures_;
    const auto doubled_ns = step_ns_ > max_ns_ / 2 ? max_ns_ : 2 * step_ns_;
    step_ns_ = std::min({std::max(doubled_ns, first_ns_), max_ns_, cap_ns});
    const auto jitter_ns = std::min(step_ns_ / 4, step_ns_ - std::min(step_ns_, first_ns_));
    return step_ns_ - next_random() % (jitter_ns + 1);
  }

  /// Call this after a success. The next delay is `first_ns` again.
  constexpr void reset() noexcept { step_ns_ = failures_ = 0; }

  /// Returns the number of failures since the last reset().
  [[nodiscard]] constexpr std::uint64_t failures() const noexcept { return failures_; }

 private:
  // A linear congruential generator, whose strong high bits are folded into the weak low ones.
  constexpr std::uint64_t next_random() noexcept {
    random_ = random_ * 6'364'136'223'846'793'005U + 1;
    return random_ ^ (random_ >> 32U);
  }

  std::uint64_t first_ns_;
  std::uint64_t max_ns_;
  std::uint64_t random_;
  std::uint64_t step_ns_ = 0;
  std::uint64_t failures_ = 0;
};

} // namespace lance::runtime
