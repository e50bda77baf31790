#include "actors/net/long_reply.hpp"

namespace lance::actors {

void long_reply::refill(bool zero_copy) {
  auto& [runs, others, taken, sends_run] = *stream_;
  pieces_.clear();
  next_ = 0;
  if (std::exchange(sends_run, false))
    runs.pop();
  if (runs.has_ended()) {
    add(others.subspan(taken));
    return stream_.reset();
  }
  const auto* const run = runs.front();
  if (run == nullptr)
    return;
  add(others.subspan(taken, runs.views_before_front() - taken));
  taken = runs.views_before_front();
  sends_run = !zero_copy || pieces_.empty();
  if (!sends_run)
    return;
  for (auto rest : *run->slices)
    for (; !rest.empty(); rest = rest.subspan(pieces_.back().size()))
      pieces_.push_back(rest.first(std::min(rest.size(), send_bytes_max)));
}

std::shared_ptr<const void> long_reply::lasting_owner() const {
  const auto* const run = stream_ && stream_->sends_run ? stream_->window.front() : nullptr;
  return run != nullptr && run->has_own_permit ? run->owner : nullptr;
}

} // namespace lance::actors
