// A cache lends its memory to replies instead of copying it. The cache neither changes nor reuses a
// block while a pin holds it.
//
// Only the cache's thread makes pins, and any thread may drop them.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <utility>
#include <vector>

#include "runtime/bytes.hpp"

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

/// Lists the holes in the buffers of a reply, and the lent bytes that stand for them.
struct lent_memory {
  /// The head of each batch is always copied, because the sender changes it.
  static constexpr std::size_t head_bytes = 64;

  struct stretch {
    const std::byte* hole = nullptr; ///< A copy of the bytes would begin here.
    byte_view bytes;
  };
  struct mark {
    std::size_t stretches = 0;
    std::size_t pins = 0;
  };

  [[nodiscard]] mark end() const noexcept { return {stretches.size(), pins.size()}; }
  /// Returns all that was lent since end() gave this mark.
  void cut(mark at) noexcept {
    stretches.resize(at.stretches);
    while (pins.size() > at.pins)
      pins.pop_back();
  }

  std::vector<stretch> stretches; ///< The stretches have the order of the reply.
  std::vector<memory_pin> pins;
};

} // namespace lance::runtime
