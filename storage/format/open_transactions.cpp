#include "storage/format/open_transactions.hpp"

#include <algorithm>

namespace lance::storage {

// A transaction that lies within this one is never the oldest, so the list need not keep it.
void open_transactions::end(const ending_transaction& which) {
  open_.erase(which.first.number);
  while (!ending_.empty() && ending_.back().first.number >= which.first.number)
    ending_.pop_back();
  if (ending_.size() == ending_max)
    ending_.pop_front();
  ending_.push_back(which);
}

void open_transactions::settle(batch_number committed_next) {
  while (!ending_.empty() && ending_.front().marker < committed_next)
    ending_.pop_front();
}

std::optional<log_place> open_transactions::oldest(batch_number committed_next) const noexcept {
  const auto ended =
      std::ranges::lower_bound(ending_, committed_next, {}, &ending_transaction::marker);
  if (ended != ending_.end() && (open_.empty() || ended->first.number < open_.begin()->first))
    return ended->first;
  return open_.empty() ? std::nullopt : std::optional{open_.begin()->second.first};
}

std::vector<open_transaction> open_transactions::list() const {
  std::vector<open_transaction> all;
  all.reserve(open_.size());
  for (const auto& [first, each] : open_)
    all.push_back(each);
  return all;
}

} // namespace lance::storage
