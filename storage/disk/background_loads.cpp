#include "storage/disk/background_loads.hpp"

#include <algorithm>

namespace lance::storage {

namespace {

/// The nodes of the list and of the map take about so much for each page.
constexpr std::size_t page_overhead_bytes = 160;

} // namespace

byte_view background_loads::find(const page_key& key) noexcept {
  const auto found = by_key_.find(key);
  if (found == by_key_.end())
    return {};
  pages_.splice(pages_.end(), pages_, found->second);
  pages_.back().used_tick = ticks_;
  return pages_.back().bytes;
}

error background_loads::load(const page_key& key, std::function<loaded_bytes()> read) {
  if (const auto known = attempts_.find(key); known != attempts_.end()) {
    auto& previous = known->second;
    if (!previous.failure)
      return miss();
    previous.last_tick = ticks_;
    return *previous.failure;
  }
  const auto outcome = std::make_shared<loaded_bytes>();
  const auto keep = [this, key, outcome] {
    if (*outcome) {
      attempts_.erase(key);
      put(key, **outcome);
    } else {
      attempts_[key] = {outcome->error(), ticks_ + unused_ticks};
    }
  };
  if (start([outcome, read = std::move(read)] { *outcome = read(); }, keep))
    attempts_[key] = {};
  return miss();
}

void background_loads::put(page_key key, byte_view bytes) {
  for (; !bytes.empty(); ++key.second) {
    const auto some = bytes.first(std::min(bytes.size(), page_bytes));
    bytes = bytes.subspan(some.size());
    if (!find(key).empty())
      continue;
    by_key_[key] = pages_.insert(pages_.end(), page{key, {some.begin(), some.end()}, ticks_});
    memory_bytes_ += some.size() + page_overhead_bytes;
    while (memory_bytes_ > cache_bytes)
      drop_oldest();
  }
}

bool background_loads::start(std::function<void()> work, std::function<void()> then) {
  const auto idle = std::ranges::find(jobs_, false, &cold_job::busy);
  if (idle != jobs_.end())
    idle->start(&thread_, std::move(work), std::move(then));
  return idle != jobs_.end();
}

error background_loads::miss() noexcept {
  ++misses_;
  return {errc::loading};
}

void background_loads::tick() {
  ++ticks_;
  std::erase_if(attempts_, [this](const auto& each) { return each.second.last_tick < ticks_; });
  while (!pages_.empty() && pages_.front().used_tick + unused_ticks <= ticks_)
    drop_oldest();
}

void background_loads::drop_oldest() {
  ++version_;
  memory_bytes_ -= pages_.front().bytes.size() + page_overhead_bytes;
  by_key_.erase(pages_.front().key);
  pages_.pop_front();
}

} // namespace lance::storage
