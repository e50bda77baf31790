#include "storage/segments/tail_cache.hpp"

#include <utility>

namespace lance::storage {

tail_line::tail_line(tail_cache& home) noexcept : home_(home), images_(home.images_) {}

tail_line::~tail_line() {
  clear();
}

void tail_line::clear() {
  // Without entries it is not in the list, and a log that never ran may end on another thread.
  for (std::size_t i = 0; !entries_.empty() && i < home_.order_.size(); ++i)
    if (home_.order_[i] == this)
      home_.order_[i] = nullptr;
  while (!entries_.empty())
    home_.let_go(entries_.pop().chunk.buffer);
  images_.clear();
}

void tail_line::add(segment_id segment, image_chunk chunk) {
  if (bypassed_)
    return;
  home_.used_ = true;
  if (extend_newest(entries_, segment, chunk))
    return;
  if (chunk.buffer.size() > home_.budget_bytes_)
    return hand_over(segment, chunk);
  home_.hold(chunk.buffer);
  entries_.push({segment, std::move(chunk)});
  home_.order_.push(this);
  home_.shrink_to(home_.budget_bytes_);
  // Tiny chunks would take more memory for their entries than they take of the buffers.
  while (home_.order_.size() > home_.budget_bytes_ / KiB)
    home_.drop_oldest();
}

byte_view tail_line::find(segment_id segment, std::uint64_t position) noexcept {
  home_.used_ = true;
  const auto found = find_bytes(entries_, segment, position);
  return found.empty() ? images_.find(segment, position) : found;
}

void tail_line::drop_oldest() {
  constexpr std::size_t kept_entries = 64; // An empty line keeps memory for so many entries.
  const auto oldest = entries_.pop();
  if (entries_.empty() && entries_.capacity() > kept_entries)
    entries_ = {};
  home_.let_go(oldest.chunk.buffer);
  hand_over(oldest.segment, oldest.chunk);
}

void tail_line::hand_over(segment_id segment, const image_chunk& chunk) {
  images_.put(segment, chunk.file_begin, chunk.bytes(), image_source::written);
}

std::uint32_t& tail_cache::chunks_in(const runtime::buffer_ref& buffer) {
  for (auto& each : pools_)
    if (each.pool == buffer.home() && buffer.index() < each.chunks.size())
      return each.chunks[buffer.index()];
  pools_.push_back({buffer.home(), std::vector<std::uint32_t>(buffer.home()->count())});
  return pools_.back().chunks[buffer.index()];
}

void tail_cache::hold(const runtime::buffer_ref& buffer) {
  if (chunks_in(buffer)++ == 0)
    held_bytes_ += buffer.size();
}

void tail_cache::let_go(const runtime::buffer_ref& buffer) {
  if (--chunks_in(buffer) == 0)
    held_bytes_ -= buffer.size();
}

void tail_cache::drop_oldest() {
  if (auto* line = order_.pop(); line != nullptr)
    line->drop_oldest();
}

void tail_cache::shrink_to(std::uint64_t bytes) {
  while (held_bytes_ > bytes)
    drop_oldest();
}

bool tail_cache::release_unused(std::uint64_t now_ns) {
  if (std::exchange(used_, false))
    used_ns_ = now_ns;
  if (now_ns - used_ns_ < unused_cache_ns || held_bytes_ == 0)
    return false;
  shrink_to(0);
  return true;
}

} // namespace lance::storage
