// Whether the disk answers: since when the oldest write or flush of any log has been under way. A
// disk that hangs gives no error; all that shows is that nothing comes back.
//
// The logs of a shard share one pulse, on the shard's thread. Any thread may read it.
#pragma once

#include <atomic>
#include <cstdint>
#include <optional>

namespace lance::storage {

class alignas(64) disk_pulse {
 public:
  /// A write or flush under way. Stays where it is from begin() to end().
  class request {
    friend class disk_pulse;
    request* older_ = nullptr;
    request* newer_ = nullptr;
    std::uint64_t began_ns_ = 0;
  };

  void begin(request& one, std::uint64_t now_ns) noexcept {
    one.began_ns_ = now_ns;
    one.newer_ = nullptr;
    one.older_ = newest_;
    (newest_ != nullptr ? newest_->newer_ : oldest_) = &one;
    newest_ = &one;
    publish();
  }
  void end(request& one) noexcept {
    (one.older_ != nullptr ? one.older_->newer_ : oldest_) = one.newer_;
    (one.newer_ != nullptr ? one.newer_->older_ : newest_) = one.older_;
    publish();
  }
  /// Steady time at which the oldest began; none: nothing is under way.
  [[nodiscard]] std::optional<std::uint64_t> waiting_since_ns() const noexcept {
    const auto since_ns = since_ns_.load(std::memory_order_relaxed);
    return since_ns == idle ? std::nullopt : std::optional{since_ns};
  }

 private:
  static constexpr std::uint64_t idle = ~std::uint64_t{0};

  void publish() noexcept {
    since_ns_.store(oldest_ != nullptr ? oldest_->began_ns_ : idle, std::memory_order_relaxed);
  }

  std::atomic<std::uint64_t> since_ns_{idle};
  request* oldest_ = nullptr;
  request* newest_ = nullptr;
};

} // namespace lance::storage
