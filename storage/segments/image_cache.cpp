#include "storage/segments/image_cache.hpp"

#include <algorithm>
#include <utility>

#include "runtime/cold_copy.hpp"

namespace lance::storage {

namespace {

// Extents that trim() returns at a time: each takes the kernel about ten microseconds.
constexpr std::size_t trim_step = 64;
// Full, data that was read from disk only once has this part of the cache.
constexpr std::size_t passing_part = 4;
// A block that so many readers have passed is read again and again.
constexpr std::uint32_t passes_to_last = 2;

// Extents that are taken at a time ahead of need: at most so many, and no more than an eighth of
// what there is, so that a small log does with little. The helper has other work, too.
constexpr std::size_t growth_max = 4;
constexpr std::size_t growth_part = 8;
// The first 64 MiB are taken when they are needed.
constexpr std::size_t extents_at_once = 32;
// The helper takes more memory when fewer blocks are free.
constexpr std::size_t enough_free_blocks =
    growth_max * image_cache::extent_bytes / image_cache::block_bytes;
// How many times as long as it took memory the helper takes none: an eighth of a CPU, which
// producers hardly miss. Where memory costs what it should, that is still more than any disk
// writes. Consumers with lag need the memory now: half of a CPU beside producers, and without any
// all they can use.
constexpr int growth_pause = 7;
constexpr int growth_pause_for_readers = 1;

} // namespace

struct image_cache::extent {
  extent(runtime::huge_extent taken, std::shared_ptr<std::atomic<std::uint32_t>> pinned) noexcept
      : memory(std::move(taken)), pinned_blocks(std::move(pinned)) {
    for (std::size_t i = 0; i < blocks.size(); ++i) {
      blocks[i].count.pinned_blocks = pinned_blocks.get();
      blocks[i].home = this;
      blocks[i].data = memory.data() + i * block_bytes;
    }
  }

  runtime::huge_extent memory;
  std::shared_ptr<std::atomic<std::uint32_t>> pinned_blocks;
  std::size_t place = 0; ///< in the cache's list
  std::array<block, extent_bytes / block_bytes> blocks;
};

void image_cache::range::join(const range& other) noexcept {
  begin = std::min(begin, other.begin);
  end = std::max(end, other.end);
}

void image_cache::block::add(range more, byte_view bytes) noexcept {
  runtime::copy_cold(data + more.begin, bytes);
  auto& [one, other] = known;
  auto& into = more.touches(one)                                  ? one
               : more.touches(other) || one.size() > other.size() ? other
                                                                  : one;
  if (more.touches(into))
    into.join(more);
  else
    into = more; // in the place of what was less
  if (one.touches(other)) {
    one.join(other);
    other = {};
  }
}

void image_cache::queue::push(block& one) noexcept {
  one.in = this;
  one.older = newest;
  one.newer = nullptr;
  (newest != nullptr ? newest->newer : oldest) = &one;
  newest = &one;
  ++blocks;
}

void image_cache::queue::remove(block& one) noexcept {
  (one.older != nullptr ? one.older->newer : oldest) = one.newer;
  (one.newer != nullptr ? one.newer->older : newest) = one.older;
  one.in = nullptr;
  --blocks;
}

image_cache::image_cache(runtime::job_runner* helper)
    : helper_(helper), pinned_blocks_(std::make_shared<std::atomic<std::uint32_t>>(0)) {}

// The helper has ended, or has nothing of ours.
image_cache::~image_cache() = default;

bool image_cache::trim() {
  // What is free lies at the end of the queue; its front belongs to the extent that is being
  // filled.
  for (std::size_t i = 0; i < trim_step && extents_.size() > extents_max_; ++i) {
    const bool unused = free_.blocks >= extent_bytes / block_bytes;
    if (unused)
      release(*free_.newest->home);
    else
      release(lasting_.blocks + passing_.blocks > 0 ? *next_to_drop().home : *extents_.back());
  }
  return extents_.size() > extents_max_;
}

void image_cache::share(cache_memory& with, std::uint64_t now_ns) {
  if (std::exchange(found_reader_, false) || reader_ns_ == 0)
    reader_ns_ = now_ns;
  keeps_replays_ = with.keeps_replays();
  set_bound(now_ns - reader_ns_ < unused_cache_ns ? with.bound() : 0);
  trim();
  const auto before = std::exchange(shown_bytes_, held_bytes());
  with.changed(before, shown_bytes_);
}

image_cache::block* image_cache::take(bool may_grow) {
  may_grow = may_grow || extents_.size() < extents_at_once;
  const bool at_once = helper_ == nullptr || extents_.size() < extents_at_once;
  reclaim();
  if (free_.blocks == 0 && may_grow && at_once)
    grow();
  // The helper's memory is meant for data that is worth growth. If data that is read once used it
  // up, each single block of the other kind would order several extents, and one consumer's replay
  // would grow the cache without end. For such data the cache is therefore full a little earlier.
  if (!may_grow && !at_once && extents_.size() < extents_max_ &&
      free_.blocks <= 2 * enough_free_blocks && lasting_.blocks + passing_.blocks > 0)
    drop(next_to_drop());
  while (free_.blocks == 0) {
    if (lasting_.blocks + passing_.blocks == 0)
      return nullptr;
    drop(next_to_drop());
  }
  auto& one = *free_.oldest;
  free_.remove(one);
  if (may_grow)
    grow_ahead();
  return &one;
}

// A slow reader must not hold up the blocks behind its own, so these move to the back.
void image_cache::reclaim() noexcept {
  constexpr std::size_t blocks_per_call = 4;
  for (auto left = std::min(pinned_.blocks, blocks_per_call); left > 0; --left)
    free(*pinned_.oldest);
}

bool image_cache::may_pin() const noexcept {
  const auto extents = std::min(extents_max_, std::max(extents_.size(), extents_at_once));
  return pinned_bytes() < extents * extent_bytes / 2;
}

runtime::memory_pin image_cache::pin(block& one) const noexcept {
  return runtime::memory_pin{{extents_[one.home->place], &one.count}};
}

// So that there is some when it is needed.
void image_cache::grow_ahead() {
  const auto wanted = std::min({extents_.size() / growth_part, growth_max,
                                extents_max_ - std::min(extents_max_, extents_.size())});
  using clock = std::chrono::steady_clock;
  if (helper_ == nullptr || growth_.busy() || free_.blocks >= enough_free_blocks || wanted == 0 ||
      clock::now() < next_growth_)
    return;
  struct growth {
    std::vector<runtime::huge_extent> extents;
    clock::duration took{};
  };
  const auto made = std::make_shared<growth>();
  made->extents.reserve(wanted);
  growth_.start(
      helper_,
      [made, wanted] {
        const auto began = clock::now();
        for (std::size_t i = 0; i < wanted; ++i)
          if (auto taken = runtime::huge_extent::take())
            made->extents.push_back(std::move(taken));
        made->took = clock::now() - began;
      },
      [this, made] {
        for (auto& each : made->extents)
          add(std::move(each));
        const bool read = std::exchange(read_, false);
        const bool written = std::exchange(written_, false);
        const int pause = !read ? growth_pause : written ? growth_pause_for_readers : 0;
        next_growth_ = clock::now() + pause * made->took;
      });
}

bool image_cache::grow() {
  if (extents_.size() >= extents_max_)
    return false;
  auto taken = runtime::huge_extent::take();
  if (!taken)
    return false;
  add(std::move(taken));
  return true;
}

void image_cache::add(runtime::huge_extent taken) {
  auto& made = *extents_.emplace_back(std::make_shared<extent>(std::move(taken), pinned_blocks_));
  made.place = extents_.size() - 1;
  for (auto& each : made.blocks)
    free_.push(each);
}

void image_cache::drop(block& one) {
  one.line->forget(one);
  free(one);
}

void image_cache::free(block& one) noexcept {
  one.in->remove(one);
  one.line = nullptr;
  (one.count.is_pinned() ? pinned_ : free_).push(one);
}

// Pins keep the extent's addresses, but only the memory of their own blocks.
void image_cache::release(extent& one) {
  const bool pinned =
      std::ranges::any_of(one.blocks, [](const block& each) { return each.count.is_pinned(); });
  for (auto& each : one.blocks) {
    if (each.line != nullptr)
      drop(each);
    each.in->remove(each);
    if (pinned && !each.count.is_pinned())
      one.memory.discard(static_cast<std::size_t>(each.data - one.memory.data()), block_bytes);
  }
  const auto place = one.place;
  std::swap(extents_[place], extents_.back());
  extents_[place]->place = place;
  extents_.pop_back();
}

image_cache::block& image_cache::next_to_drop() noexcept {
  for (;;) {
    const auto share = extents_.size() * (extent_bytes / block_bytes) / passing_part;
    if (lasting_.blocks > 0 && passing_.blocks <= share)
      return *lasting_.oldest;
    auto& one = *passing_.oldest;
    if (one.passes < passes_to_last)
      return one;
    passing_.remove(one);
    one.passes = 0;
    lasting_.push(one);
  }
}

image_cache::block* image_line::block_at(segment_id segment, std::uint64_t index) noexcept {
  if (recent_ == segments_.end() || recent_->first != segment.first)
    recent_ = segments_.find(segment.first);
  if (recent_ == segments_.end() || index >= recent_->second.at.size())
    return nullptr;
  return recent_->second.at[index];
}

void image_line::put(segment_id segment, std::uint64_t position, byte_view bytes,
                     image_source from) {
  if (!keeps() || segment.first <= dropped_)
    return;
  if (from == image_source::disk)
    home_->read_bytes_ += bytes.size();
  else if (home_->read_bytes_ < image_cache::read_bytes_to_keep)
    return;
  else
    home_->written_ = true;
  while (!bytes.empty()) {
    const auto index = position / image_cache::block_bytes;
    const auto begin = static_cast<std::uint32_t>(position % image_cache::block_bytes);
    const auto some = std::min<std::uint64_t>(image_cache::block_bytes - begin, bytes.size());
    auto* one = block_at(segment, index);
    if (one == nullptr) {
      const bool may_grow = from == image_source::written || read_again(segment, position);
      one = home_->take(may_grow); // which may drop one of ours
      if (one == nullptr)
        return;
      attach(*one, segment, index, from);
    }
    one->add({begin, begin + static_cast<std::uint32_t>(some)}, bytes.first(some));
    position += some;
    bytes = bytes.subspan(some);
  }
}

void image_line::put_streamed(segment_id segment, std::uint64_t position, byte_view bytes) {
  if (home_ != nullptr && !home_->keeps_replays_)
    home_->read_bytes_ += bytes.size();
  else
    put(segment, position, bytes, image_source::disk);
}

void image_line::attach(image_cache::block& one, segment_id segment, std::uint64_t index,
                        image_source from) {
  auto& blocks = segments_[segment.first];
  if (blocks.at.size() <= index)
    blocks.at.resize(index + 1);
  blocks.at[index] = &one;
  ++blocks.count;
  one.line = this;
  one.segment = segment.first;
  one.index = static_cast<std::uint32_t>(index);
  one.known = {};
  one.passes = 0;
  (from == image_source::written ? home_->lasting_ : home_->passing_).push(one);
}

bool image_line::pin(segment_id segment, std::uint64_t position, byte_view bytes,
                     std::vector<runtime::memory_pin>& pins) {
  auto* const one = block_at(segment, position / image_cache::block_bytes);
  if (one == nullptr || bytes.data() != one->data + position % image_cache::block_bytes)
    return false;
  if (!pins.empty() && pins.back().holds(one->count))
    return true;
  if (!one->count.is_pinned() && !home_->may_pin())
    return false;
  pins.push_back(home_->pin(*one));
  return true;
}

std::optional<image_line::spare_block> image_line::take_spare(segment_id segment,
                                                              std::uint64_t position) {
  if (!keeps() || segment.first <= dropped_ || !home_->may_pin())
    return std::nullopt;
  const bool is_missing = block_at(segment, position / image_cache::block_bytes) == nullptr;
  auto* const one = home_->take(is_missing && read_again(segment, position));
  if (one == nullptr)
    return std::nullopt;
  home_->pinned_.push(*one);
  return spare_block{{one->data, image_cache::block_bytes}, one, home_->pin(*one)};
}

void image_line::adopt(const spare_block& spare, segment_id segment, std::uint64_t position,
                       byte_view bytes) {
  const auto index = position / image_cache::block_bytes;
  auto& one = *spare.block;
  if (one.in == nullptr || segment.first <= dropped_ || block_at(segment, index) != nullptr)
    return put(segment, position, bytes, image_source::disk);
  home_->read_bytes_ += bytes.size();
  one.in->remove(one);
  attach(one, segment, index, image_source::disk);
  const auto begin = static_cast<std::uint32_t>(position % image_cache::block_bytes);
  one.known.front() = {begin, begin + static_cast<std::uint32_t>(bytes.size())};
}

bool image_line::read_again(segment_id segment, std::uint64_t position) {
  if (!home_->keeps_replays_ || position % image_cache::block_bytes != 0)
    return false;
  const auto index = position / image_cache::block_bytes;
  auto& known = read_[segment.first];
  if (known.size() <= index)
    known.resize(index + 1);
  const bool before = known[index];
  known[index] = true;
  return before;
}

byte_view image_line::find(segment_id segment, std::uint64_t position) noexcept {
  if (home_ != nullptr)
    home_->found_reader_ = home_->read_ = true;
  auto* const one = block_at(segment, position / image_cache::block_bytes);
  const auto begin = position % image_cache::block_bytes;
  if (one == nullptr)
    return {};
  for (const auto& known : one->known)
    if (begin >= known.begin && begin < known.end) {
      one->passes += begin == known.begin ? 1 : 0;
      return {one->data + begin, known.end - begin};
    }
  return {};
}

void image_line::forget(const image_cache::block& one) {
  const auto found = segments_.find(one.segment);
  found->second.at[one.index] = nullptr;
  if (--found->second.count > 0)
    return;
  if (recent_ == found)
    recent_ = segments_.end();
  segments_.erase(found);
}

void image_line::free(const segment_blocks& blocks) noexcept {
  for (auto* one : blocks.at)
    if (one != nullptr)
      home_->free(*one);
}

void image_line::drop(segment_id gone) {
  dropped_ = std::max(dropped_, gone.first);
  read_.erase(gone.first);
  const auto found = segments_.find(gone.first);
  if (found == segments_.end())
    return;
  free(found->second);
  segments_.erase(found);
  recent_ = segments_.end();
}

void image_line::clear() {
  for (const auto& [first, blocks] : segments_)
    free(blocks);
  segments_.clear();
  read_.clear();
  recent_ = segments_.end();
  dropped_ = {};
}

} // namespace lance::storage
