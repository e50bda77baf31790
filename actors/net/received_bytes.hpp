// What a connection has received and its protocol has not read: the buffers that the kernel filled,
// in their order.
#pragma once

#include <cstdint>
#include <vector>

#include "runtime/buffer_pool.hpp"
#include "runtime/bytes.hpp"

namespace lance::actors {

/// Owned by one connection; one thread.
class received_bytes {
 public:
  received_bytes() { inputs_.reserve(8); }

  void add(runtime::buffer_ref buffer, std::uint32_t size) {
    inputs_.push_back({std::move(buffer), 0, size});
  }
  /// There is no buffer; one may be there without unread bytes.
  [[nodiscard]] bool empty() const noexcept { return first_ == inputs_.size(); }
  [[nodiscard]] std::size_t buffers() const noexcept { return inputs_.size() - first_; }
  /// How many of the buffers belong to the lane's pool.
  [[nodiscard]] std::size_t pooled() const noexcept;
  [[nodiscard]] std::size_t bytes() const noexcept;

  /// The unread bytes of the first buffer, which there is.
  [[nodiscard]] byte_view front() noexcept {
    auto& in = inputs_[first_];
    return {bytes_of(in), in.end - in.begin};
  }
  /// All of them have been read but for the last `left`.
  void read_up_to(std::size_t left) noexcept {
    auto& in = inputs_[first_];
    in.begin = in.end - static_cast<std::uint32_t>(left);
  }
  /// What was read of the first buffer lies here; without a buffer in memory of the connection.
  [[nodiscard]] runtime::buffer_ref& lent() noexcept {
    return empty() ? none_ : inputs_[first_].buffer;
  }
  /// The first buffer is done with.
  void pop();
  void clear() noexcept {
    inputs_.clear();
    first_ = copied_bytes_ = 0;
  }

  /// What is unread moves into memory of the connection, if it is little: there are fewer receive
  /// buffers than connections.
  void keep_apart();
  /// The same for any amount: no receive buffer is held afterwards. The copies are in pieces of at
  /// most small_frame_bytes, and each is freed when it has been read.
  void copy_out();
  /// Unread bytes in receive buffers, and memory that copy_out() has taken.
  [[nodiscard]] std::size_t pooled_bytes() const noexcept;
  [[nodiscard]] std::size_t copied_bytes() const noexcept { return copied_bytes_; }

 private:
  struct input {
    runtime::buffer_ref buffer; ///< empty: the bytes lie in `copy`, or else in kept_
    std::uint32_t begin = 0;
    std::uint32_t end = 0;
    std::vector<std::byte> copy{};
  };
  [[nodiscard]] std::byte* bytes_of(input& in) noexcept {
    return (in.buffer         ? in.buffer.data()
            : in.copy.empty() ? kept_.data()
                              : in.copy.data()) +
           in.begin;
  }

  std::vector<input> inputs_;
  std::size_t first_ = 0;
  std::size_t copied_bytes_ = 0;
  std::vector<std::byte> kept_;
  runtime::buffer_ref none_;
};

} // namespace lance::actors
