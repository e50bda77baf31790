#include "storage/log/commit_write.hpp"

#include <bit>

#include "runtime/check.hpp"
#include "runtime/plant.hpp"
#include "storage/disk/path_checks.hpp"

namespace lance::storage {

void commit_write::start(file& to, const deferred_batches& deferred, const commit_queue& queue,
                         const commit_group& group, bool flushed) {
  group_ = group;
  only_flushes_ = false;
  const auto begin = deferred.empty() ? group.begin : deferred.begin();
  blocks_.begin(align_down(begin, block_bytes));
  if (begin % block_bytes != 0) {
    LANCE_CHECK(last_block_.size() == begin % block_bytes, last_block_.size(), begin);
    blocks_.add(last_block_, nullptr);
  }
  deferred.visit([this](byte_view bytes) { blocks_.add(bytes, nullptr); });
  byte_view last;
  queue.visit(group, [&](byte_view bytes, const runtime::buffer_pool* pool) {
    blocks_.add(bytes, pool);
    last = bytes;
  });
  next_last_block_ = blocks_.finish();
  if (runtime::planted(runtime::plant::block_written_in_place) && !next_last_block_.empty() &&
      last.size() >= next_last_block_.size())
    if (const auto* block = last.last(next_last_block_.size()).data();
        std::bit_cast<std::uintptr_t>(block) % block_bytes == 0) {
      const auto copied = parts.back();
      const auto front = copied.data.first(copied.data.size() - block_bytes);
      parts.pop_back();
      if (!front.empty())
        parts.push_back({copied.position, front, copied.pool});
      parts.push_back({copied.position + front.size(), {block, block_bytes}, nullptr});
    }
  flush = flushed;
  submit(to);
}

void commit_write::start_flush(file& to) {
  group_ = {};
  only_flushes_ = true;
  parts.clear();
  flush = true;
  submit(to);
}

void commit_write::submit(file& to) {
  target_ = &to;
  in_flight_ = true;
  began_ns_ = parts_done_ns_ = flush_began_ns_ = environment_.clock->steady_ns();
  is_written_ = false;
  if (environment_.pulse != nullptr)
    environment_.pulse->begin(pulse_, began_ns_);
  if (environment_.checks != nullptr)
    check_round_ = environment_.checks->awaited_round();
  to.write(*this);
}

void commit_write::parts_written() {
  is_written_ = true;
  parts_done_ns_ = flush_began_ns_ = environment_.clock->steady_ns();
}

void commit_write::parts_flushed() {
  parts_written();
  flush_began_ns_ = began_ns_;
}

void commit_write::written(result<> outcome) {
  if (environment_.checks != nullptr && !environment_.checks->has_ended(check_round_))
    return environment_.checks->after_round([this, outcome] { written(outcome); });
  if (!outcome && !only_flushes() && is_written() &&
      runtime::planted(runtime::plant::retry_after_failed_flush)) {
    parts.clear();
    return target_->write(*this);
  }
  in_flight_ = false;
  if (outcome && !only_flushes()) {
    last_block_.reserve(block_bytes);
    last_block_.assign(next_last_block_.begin(), next_last_block_.end());
  }
  blocks_.release();
  if (environment_.pulse != nullptr)
    environment_.pulse->end(pulse_);
  done_(outcome);
}

void commit_write::release_memory() {
  blocks_.release_memory();
  last_block_ = std::vector<std::byte>(last_block_); // The copy has no spare capacity.
  parts = std::vector<write_part>{};
  scratch.reset();
}

} // namespace lance::storage
