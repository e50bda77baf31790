// The memory that the read caches of all shards may take together: a share of what would be free
// without them. So it sinks as soon as other programs, or this one, need more.
//
// Shared by all shards; any thread.
#pragma once

#include <atomic>
#include <cstdint>

namespace lance::storage {

class cache_memory {
 public:
  /// `share`: from 0, for no caches, to 1. A negative one stands for a half, without replays.
  cache_memory(double share, std::uint32_t shards) noexcept
      : share_(share < 0 ? 0.5 : share), shards_(shards), keeps_replays_(share >= 0) {}

  /// Returns whether the caches also grow for data that is read from disk a second time.
  [[nodiscard]] bool keeps_replays() const noexcept { return keeps_replays_; }

  /// So much is free now. From time to time.
  void set_free(std::uint64_t bytes) noexcept {
    const auto all = static_cast<double>(bytes + held());
    bound_.store(static_cast<std::uint64_t>(share_ * all) / shards_, std::memory_order_relaxed);
  }
  /// For the cache of one shard.
  [[nodiscard]] std::uint64_t bound() const noexcept {
    return bound_.load(std::memory_order_relaxed);
  }
  /// A shard's cache took memory, or gave some back.
  void changed(std::uint64_t before, std::uint64_t now) noexcept {
    held_.fetch_add(now - before, std::memory_order_relaxed);
  }
  [[nodiscard]] std::uint64_t held() const noexcept {
    return held_.load(std::memory_order_relaxed);
  }

 private:
  const double share_;
  const std::uint32_t shards_;
  const bool keeps_replays_;
  std::atomic<std::uint64_t> bound_{0};
  std::atomic<std::uint64_t> held_{0};
};

} // namespace lance::storage
