// Keeps a few small blocks of memory for each thread, for objects that every request makes and
// destroys, such as the frames of coroutines. A thread keeps at most 0.5 MiB, and frees it when it
// ends.
//
// Any thread may return a block.
#pragma once

#include <cstddef>

namespace lance::runtime {

/// Works like operator new.
[[nodiscard]] void* take_block(std::size_t bytes);
/// `bytes` is the size that take_block() got.
void return_block(void* block, std::size_t bytes) noexcept;

/// Serves std::allocate_shared() and containers.
template <class T>
struct block_allocator {
  using value_type = T;

  block_allocator() noexcept = default;
  template <class Other>
  block_allocator(const block_allocator<Other>& /*other*/) noexcept {}

  [[nodiscard]] T* allocate(std::size_t count) {
    static_assert(alignof(T) <= alignof(std::max_align_t));
    return static_cast<T*>(take_block(count * sizeof(T)));
  }
  void deallocate(T* block, std::size_t count) noexcept { return_block(block, count * sizeof(T)); }
  friend bool operator==(const block_allocator&, const block_allocator&) = default;
};

} // namespace lance::runtime
