// The buffer is memory for direct I/O outside of the lanes' pools. It has one owner.
#pragma once

#include <bit>
#include <cstring>
#include <memory>
#include <new>

#include "runtime/bytes.hpp"
#include "storage/disk/options.hpp"

namespace lance::storage {

class block_buffer {
 public:
  [[nodiscard]] std::byte* data() const noexcept { return memory_.get(); }

  /// Makes room for `bytes` and the rest of their last block. The first `kept` bytes stay.
  void reserve(std::size_t bytes, std::size_t kept) {
    if (bytes <= capacity_)
      return;
    capacity_ = std::bit_ceil(align_up(bytes, block_bytes));
    aligned_bytes larger{static_cast<std::byte*>(::operator new(capacity_, alignment))};
    if (kept > 0)
      std::memcpy(larger.get(), data(), kept);
    memory_ = std::move(larger);
  }

 private:
  static constexpr std::align_val_t alignment{block_bytes};
  struct deleter {
    void operator()(std::byte* memory) const noexcept { ::operator delete(memory, alignment); }
  };
  using aligned_bytes = std::unique_ptr<std::byte, deleter>;

  aligned_bytes memory_;
  std::size_t capacity_ = 0;
};

} // namespace lance::storage
