#include "storage/segments/open_segments.hpp"

#include <algorithm>

namespace lance::storage {

void open_segments::used(const std::shared_ptr<segment>& one, std::uint64_t now_ns) {
  std::erase_if(open_, [&](const auto& each) { return each.which.lock() == one; });
  // Not this one, which its user is about to read: it is no part of the list yet.
  if (open_.size() >= most_)
    let_go(most_ - std::min<std::size_t>(most_, 1), ~std::uint64_t{0});
  open_.push_back({one, now_ns});
}

void open_segments::forget(const segment& one) {
  std::erase_if(open_, [&](const auto& each) { return each.which.lock().get() == &one; });
}

void open_segments::let_go(std::size_t keep, std::uint64_t before_ns) {
  auto excess = open_.size() - std::min(open_.size(), keep);
  std::erase_if(open_, [&](const auto& each) {
    const auto one = each.which.lock();
    if (one == nullptr || !(one->is_open() || one->is_opening())) {
      excess -= excess > 0 ? 1 : 0;
      return true;
    }
    if (excess == 0 || each.used_ns >= before_ns || one.use_count() > 2) // the log's, and ours
      return false;
    if (one->is_opening() && before_ns == ~std::uint64_t{0}) // Its reader is about to return.
      return false;
    one->release();
    --excess;
    return true;
  });
}

} // namespace lance::storage
