#include "storage/log/commit_queue.hpp"

#include "runtime/check.hpp"

namespace lance::storage {

void commit_queue::push(sealed_run& run) {
  auto at = run.begin;
  for (auto& chunk : run.chunks) {
    LANCE_CHECK(chunk.file_begin == at, chunk.file_begin, at);
    at = chunk.file_end();
    if (!extend_newest(chunks_, run.segment, chunk))
      chunks_.push({run.segment, std::move(chunk)});
  }
  LANCE_CHECK(at == run.end, at, run.end);
  for (const auto& batch : run.batches) {
    LANCE_CHECK(batches_.empty() ||
                    batches_.back().header.number.value + 1 == batch.header.number.value,
                batch.header.number.value);
    bytes_ += batch.header.image_bytes();
    batches_.push(batch);
  }
  run.clear();
}

commit_group commit_queue::next(std::uint64_t group_bytes) const noexcept {
  LANCE_CHECK(!empty());
  const auto& first = batches_.front();
  commit_group group{first.segment, first.header.has(batch_flag::starts_segment), 1, first.position,
                     first.file_end()};
  while (group.batches < batches_.size()) {
    const auto& more = batches_[group.batches];
    if (more.segment != group.segment || more.file_end() - group.begin > group_bytes)
      break;
    LANCE_CHECK(more.position == group.end, more.position, group.end);
    group.end = more.file_end();
    ++group.batches;
  }
  return group;
}

bool commit_queue::holds_control_batch(const commit_group& group) const noexcept {
  for (std::size_t i = 0; i < group.batches; ++i)
    if (batches_[i].header.has(batch_flag::control))
      return true;
  return false;
}

void commit_queue::clear() {
  batches_.clear();
  chunks_.clear();
  bytes_ = 0;
}

} // namespace lance::storage
