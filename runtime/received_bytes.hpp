// Bytes from another node. Long ones have their own vector. Short ones may stay in the buffer into
// which the socket has put many of them.
#pragma once

#include <memory>
#include <utility>
#include <vector>

#include "runtime/spare_vectors.hpp"

namespace lance::runtime {

class received_bytes {
 public:
  received_bytes() = default;
  received_bytes(std::vector<std::byte> own) noexcept : own_(std::move(own)) {}
  received_bytes(byte_view part, std::shared_ptr<const void> buffer) noexcept
      : part_(part), buffer_(std::move(buffer)) {}

  [[nodiscard]] byte_view view() const noexcept { return buffer_ != nullptr ? part_ : own_; }
  [[nodiscard]] std::size_t size() const noexcept { return view().size(); }
  [[nodiscard]] bool empty() const noexcept { return view().empty(); }

  /// Copies the bytes out of a shared buffer, and returns the own vector.
  std::vector<std::byte>& detach() {
    if (buffer_ != nullptr)
      own_.assign(part_.begin(), part_.end());
    buffer_.reset();
    return own_;
  }
  void release() {
    return_spare_vector(std::exchange(own_, {}));
    buffer_.reset();
  }

 private:
  std::vector<std::byte> own_;
  byte_view part_;
  std::shared_ptr<const void> buffer_;
};

} // namespace lance::runtime
