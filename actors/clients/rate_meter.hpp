// Sums amounts that arrive once a second, and tells their mean of the last 10 to 15 seconds. The
// class is pure; its seconds are those of a steady clock.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>

namespace lance::actors {

class rate_meter {
 public:
  void add(std::uint64_t amount, std::uint32_t now_s) noexcept {
    if (amount == 0)
      return;
    if (total_ == 0)
      first_s_ = last_s_ = now_s;
    const auto passed = std::min(now_s / bucket_s - last_s_ / bucket_s, buckets);
    for (std::uint32_t back = 0; back < passed; ++back)
      sums_[(now_s / bucket_s - back) % buckets] = 0;
    sums_[now_s / bucket_s % buckets] += amount;
    total_ += amount;
    last_s_ = now_s;
  }

  [[nodiscard]] std::uint64_t total() const noexcept { return total_; }

  /// The mean is rounded up, so that a slow client does not look idle.
  [[nodiscard]] std::uint64_t per_second(std::uint32_t now_s) const noexcept {
    const auto end_s = std::max(last_s_ + 1, now_s) - 1; // The current second may still be missing.
    const auto oldest = std::max(end_s / bucket_s, buckets - 1) - (buckets - 1);
    std::uint64_t sum = 0;
    for (auto bucket = oldest; bucket <= last_s_ / bucket_s; ++bucket)
      sum += sums_[bucket % buckets];
    const auto seconds = end_s + 1 - std::max(oldest * bucket_s, first_s_);
    return (sum + seconds - 1) / seconds;
  }

 private:
  static constexpr std::uint32_t bucket_s = 5;
  static constexpr std::uint32_t buckets = 3;

  std::array<std::uint64_t, buckets> sums_{};
  std::uint64_t total_ = 0;
  std::uint32_t first_s_ = 0;
  std::uint32_t last_s_ = 0;
};

} // namespace lance::actors
