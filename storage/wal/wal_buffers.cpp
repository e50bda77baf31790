#include "storage/wal/wal_buffers.hpp"

#include <algorithm>
#include <cstring>

#include "runtime/check.hpp"

namespace lance::storage {

void wal_buffers::append(byte_view bytes) {
  const std::uint64_t each = pool_.buffer_bytes();
  while (!bytes.empty()) {
    const auto used = end_ % each;
    if (used == 0 || buffers_.empty()) {
      if (buffers_.size() == pool_.count())
        release_oldest();
      const auto& taken = buffers_.push(pool_.take());
      LANCE_CHECK(taken, buffers_.size());
    }
    const auto some = std::min<std::uint64_t>(bytes.size(), each - used);
    std::memcpy(buffers_.back().data() + used, bytes.data(), some);
    end_ += some;
    bytes = bytes.subspan(some);
  }
}

byte_span wal_buffers::bytes(std::uint64_t from, std::uint64_t to) const noexcept {
  LANCE_CHECK(begin_ <= from && from < to && to <= end_, from, begin_);
  const std::uint64_t each = pool_.buffer_bytes();
  const auto skipped = from % each;
  return {buffers_[from / each - begin_ / each].data() + skipped,
          std::min(to - from, each - skipped)};
}

void wal_buffers::release_before(std::uint64_t position) {
  const std::uint64_t each = pool_.buffer_bytes();
  while (!buffers_.empty() && (position >= end_ || begin_ / each < position / each))
    release_oldest();
}

void wal_buffers::release_oldest() {
  const std::uint64_t each = pool_.buffer_bytes();
  buffers_.pop();
  begin_ = std::min(end_, (begin_ / each + 1) * each);
}

} // namespace lance::storage
