// Counts the users of a resource. One thread takes permits. Any thread may drop them, also after
// the pool has ended, and the copies of one permit count once.
#pragma once

#include <cstddef>
#include <memory>

#include "runtime/block_cache.hpp"

namespace lance::runtime {

using permit = std::shared_ptr<const void>;

class permit_pool {
 public:
  /// Returns null if `limit` or more permits are in use.
  [[nodiscard]] permit take(std::size_t limit) const {
    if (in_use() >= limit)
      return nullptr;
    return std::allocate_shared<permit>(block_allocator<permit>{}, count_);
  }
  [[nodiscard]] std::size_t in_use() const noexcept {
    return static_cast<std::size_t>(count_.use_count() - 1);
  }

 private:
  permit count_ = std::make_shared<char>();
};

} // namespace lance::runtime
