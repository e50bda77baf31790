#include "storage/log/block_load.hpp"

#include "runtime/check.hpp"
#include "storage/disk/options.hpp"

namespace lance::storage {

struct block_load::part final : read_request {
  explicit part(block_load& of) noexcept : home(of) {}

  void read_done(result<std::size_t> outcome) override {
    if (!outcome)
      home.outcome_ = outcome;
    else if (*outcome < into.size())
      home.end_ = std::min(home.end_, position + *outcome);
    home.part_ended();
  }

  block_load& home;
};

block_load::block_load(read_request& owner) : owner_(owner) {}
block_load::~block_load() = default;

bool block_load::start(image_line& cache, segment_id segment, std::uint64_t begin,
                       std::uint64_t end) {
  LANCE_CHECK(!is_active() && begin < end, begin, end);
  constexpr auto each = image_cache::block_bytes;
  for (auto position = begin; position < end; position = align_down(position, each) + each) {
    auto spare = cache.take_spare(segment, position);
    if (!spare) {
      blocks_.clear();
      return false;
    }
    blocks_.push_back(*std::move(spare));
  }
  segment_ = segment;
  begin_ = begin;
  next_ = align_down(begin, block_bytes);
  end_ = end;
  return true;
}

std::uint64_t block_load::read(file& from, std::uint64_t most_bytes) {
  const auto bytes = std::min(most_bytes, align_up(end_, block_bytes) - next_);
  std::size_t count = 0;
  for (const auto stop = next_ + bytes; next_ < stop;) {
    const auto some = memory_at(next_, stop);
    auto* const previous = count > 0 ? &parts_[count - 1]->into : nullptr;
    if (previous != nullptr && previous->data() + previous->size() == some.data()) {
      *previous = {previous->data(), previous->size() + some.size()};
    } else {
      if (count == parts_.size())
        parts_.push_back(std::make_unique<part>(*this));
      parts_[count]->position = next_;
      parts_[count++]->into = some;
    }
    next_ += some.size();
  }
  outcome_ = 0;
  under_way_ = count + 1; // A file may complete a read before the next one has begun.
  for (std::size_t i = 0; i < count; ++i)
    from.read(*parts_[i]);
  part_ended();
  return bytes;
}

void block_load::part_ended() {
  if (--under_way_ == 0)
    owner_.read_done(outcome_);
}

void block_load::finish(image_line& cache, std::uint64_t verified_end) {
  auto position = begin_;
  for (std::size_t i = 0; position < verified_end; ++i) {
    const auto some = memory_at(position, verified_end);
    cache.adopt(blocks_[i], segment_, position, some);
    position += some.size();
  }
  blocks_.clear();
}

} // namespace lance::storage
