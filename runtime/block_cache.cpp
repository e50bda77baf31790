#include "runtime/block_cache.hpp"

#include <array>
#include <new>

namespace lance::runtime {

namespace {

constexpr std::size_t block_step_bytes = 128;
#ifdef __SANITIZE_ADDRESS__
constexpr std::size_t cached_block_bytes_max = 0; // The sanitizer must see each use after a free.
#else
constexpr std::size_t cached_block_bytes_max = 2048;
#endif
constexpr std::size_t cached_blocks_max = 24; // The number applies to each size.

struct block_stack {
  std::array<void*, cached_blocks_max> blocks;
  std::size_t size;
};

// The two variables have no destructors, because other destructors may still return blocks.
thread_local std::array<block_stack, cached_block_bytes_max / block_step_bytes + 1> block_stacks{};
thread_local bool block_stacks_closed = false;

struct block_stacks_closer {
  ~block_stacks_closer() {
    block_stacks_closed = true;
    for (auto& stack : block_stacks)
      while (stack.size > 0)
        ::operator delete(stack.blocks[--stack.size]);
  }
};

} // namespace

void* take_block(std::size_t bytes) {
  if (bytes > cached_block_bytes_max)
    return ::operator new(bytes);
  const auto steps = (bytes + block_step_bytes - 1) / block_step_bytes;
  auto& stack = block_stacks[steps];
  return stack.size > 0 ? stack.blocks[--stack.size] : ::operator new(steps* block_step_bytes);
}

void return_block(void* block, std::size_t bytes) noexcept {
  if (bytes > cached_block_bytes_max || block_stacks_closed)
    return ::operator delete(block);
  thread_local const block_stacks_closer closer;
  auto& stack = block_stacks[(bytes + block_step_bytes - 1) / block_step_bytes];
  if (stack.size == cached_blocks_max)
    return ::operator delete(block);
  stack.blocks[stack.size++] = block;
}

} // namespace lance::runtime
