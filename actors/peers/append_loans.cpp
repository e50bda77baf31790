#include "actors/peers/append_loans.hpp"

#include <algorithm>
#include <bit>

#include "runtime/check.hpp"

namespace lance::actors {

void append_loans::use(const runtime::buffer_pool& pool, const storage::options& chosen) {
  pool_ = &pool;
  // The largest batch may begin and end within a buffer, and the arena fills another one.
  const auto needed =
      (chosen.tail_cache_bytes + chosen.payload_bytes_max) / pool.buffer_bytes() + 3;
  const std::uint64_t count = pool.count();
  buffers_max_ = std::min(count / 4, count - std::min(count, needed));
  loans_.resize(count);
}

std::shared_ptr<const void> append_loans::lend(byte_view bytes) {
  if (pool_ == nullptr || bytes.size() < bytes_min)
    return nullptr;
  const auto offset = std::bit_cast<std::uintptr_t>(bytes.data()) -
                      std::bit_cast<std::uintptr_t>(pool_->memory().data());
  const auto index = offset / pool_->buffer_bytes();
  if (index >= loans_.size())
    return nullptr;
  LANCE_CHECK(offset + bytes.size() <= (index + 1) * pool_->buffer_bytes(), offset, bytes.size());
  auto loan = loans_[index].lock();
  if (auto permit = loan == nullptr ? permits_.take(buffers_max_) : nullptr) {
    loan = std::make_shared<std::pair<runtime::permit, runtime::buffer_ref>>(std::move(permit),
                                                                             pool_->share(index));
    loans_[index] = loan;
  }
  return loan;
}

} // namespace lance::actors
