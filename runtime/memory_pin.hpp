// A cache lends its memory to replies instead of copying it. The cache neither changes nor reuses a
// block while a pin holds it.
//
// Only the cache's thread makes pins, and any thread may drop them.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <utility>

namespace lance::runtime {

/// Counts the pins of one block.
struct pin_count {
  std::atomic<std::uint32_t> pins{0};
  std::atomic<std::uint32_t>* pinned_blocks = nullptr; ///< All blocks of a cache share this sum.

  /// After a false result the cache may write into the block.
  [[nodiscard]] bool is_pinned() const noexcept { return pins.load(std::memory_order_acquire) > 0; }
};

class memory_pin {
 public:
  /// The pointer shares the ownership of the block's memory, so the pin may outlive the cache.
  explicit memory_pin(std::shared_ptr<pin_count> count) noexcept : count_(std::move(count)) {
    if (count_->pins.fetch_add(1, std::memory_order_relaxed) == 0)
      count_->pinned_blocks->fetch_add(1, std::memory_order_relaxed);
  }
  memory_pin(memory_pin&&) noexcept = default;
  memory_pin& operator=(memory_pin&& other) noexcept {
    std::swap(count_, other.count_);
    return *this;
  }
  memory_pin(const memory_pin&) = delete;
  memory_pin& operator=(const memory_pin&) = delete;
  ~memory_pin() {
    if (count_ != nullptr && count_->pins.fetch_sub(1, std::memory_order_release) == 1)
      count_->pinned_blocks->fetch_sub(1, std::memory_order_relaxed);
  }

  [[nodiscard]] bool holds(const pin_count& count) const noexcept { return count_.get() == &count; }

 private:
  std::shared_ptr<pin_count> count_;
};

} // namespace lance::runtime
