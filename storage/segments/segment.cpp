#include "storage/segments/segment.hpp"

#include "runtime/check.hpp"
#include "storage/format/layout.hpp"

namespace lance::storage {

segment::segment(const segment_facts& facts, std::unique_ptr<file> data,
                 std::unique_ptr<active_index> index)
    : facts_(facts), data_(std::move(data)), growing_(std::move(index)), index_(growing_.get()) {}

std::string segment::closed_path(const std::string& directory) const {
  return compacted_path_.empty()
             ? layout::join(directory, layout::closed_name(facts_.id, facts_.last_ns))
             : compacted_path_;
}

// The log's caches do not hold compacted files, so the page cache does.
result<> segment::open(disk& door, const std::string& directory, bool direct) {
  if (is_open())
    return {};
  auto data = door.open(closed_path(directory),
                        {.direct = direct && compacted_path_.empty(), .read_only = true});
  if (!data)
    return tl::unexpected(data.error());
  auto mapped = map_index(door, directory);
  if (!mapped)
    return tl::unexpected(mapped.error());
  data_ = std::move(*data);
  use_mapping(std::move(*mapped));
  return {};
}

result<std::unique_ptr<mapping>> segment::map_index(disk& door,
                                                    const std::string& directory) const {
  auto mapped = door.map(layout::index_beside(closed_path(directory), facts_.id));
  if (!mapped)
    return mapped;
  const auto header = decode_index_header((*mapped)->bytes());
  if (!header || header->first_number != facts_.id.first ||
      (*mapped)->bytes().size() != index_header_bytes + facts_.batches * index_entry_bytes)
    return fail(errc::bad_format);
  return mapped;
}

result<> segment::reload_index(disk& door, const std::string& directory) {
  LANCE_CHECK(growing_ == nullptr);
  times = {}; // the previous index may have been corrupted
  forget_outcomes();
  if (!is_open())
    return {};
  auto mapped = map_index(door, directory);
  if (!mapped)
    return tl::unexpected(mapped.error());
  use_mapping(std::move(*mapped));
  return {};
}

void segment::release() noexcept {
  LANCE_CHECK(growing_ == nullptr);
  data_.reset();
  index_ = nullptr;
  mapped_.reset();
  verified.clear(); // what is opened anew is verified anew
  forget_outcomes();
}

segment_outcomes& segment::make_outcomes() {
  if (outcomes == nullptr)
    outcomes = std::make_unique<segment_outcomes>(facts_.id.first);
  return *outcomes;
}

void segment::forget_outcomes() noexcept {
  outcomes.reset();
  outcomes_end = {};
}

void segment::add(const sealed_batch& batch) {
  LANCE_CHECK(growing_ != nullptr && batch.position == facts_.file_bytes, batch.position,
              facts_.file_bytes);
  growing_->add(entry_of(batch));
  if (batch.header.has(batch_flag::transactional))
    make_outcomes().appended(batch.header);
  if (facts_.batches == 0) {
    facts_.first_offset = batch.header.offset;
    facts_.first_record = batch.header.first_record;
    facts_.first_elapsed_ns = batch.header.key.timestamp_ns();
  }
  ++facts_.batches;
  facts_.file_bytes = batch.file_end();
  facts_.last_ns = batch.header.append_time_ns;
  facts_.last_elapsed_ns = batch.header.key.timestamp_ns();
  facts_.end_offset = batch.header.end_offset();
  facts_.end_record = batch.header.end_record();
}

void segment::drop_index(disk& door, const std::string& directory, std::size_t written,
                         bool keep_recent) {
  LANCE_CHECK(growing_ != nullptr);
  growing_->drop(written, keep_recent);
  if (growing_->dropped() > 0 && paged_ == nullptr) {
    paged_ = std::make_unique<paged_index>(*growing_, door, directory, facts_.id, *data_, true);
    index_ = paged_.get();
  }
  if (paged_ != nullptr && !keep_recent)
    paged_->release_memory();
}

// The view logs no rebuilt page, because a sync that failed in this close may have lost it.
paged_index segment::index_for_closing(disk& door, const std::string& directory) const {
  LANCE_CHECK(growing_ != nullptr);
  return {*growing_, door, directory, facts_.id, *data_, false};
}

std::unique_ptr<active_index> segment::become_closed(std::unique_ptr<mapping> index) {
  LANCE_CHECK(growing_ != nullptr);
  use_mapping(std::move(index));
  paged_.reset();
  return std::move(growing_);
}

void segment::use_mapping(std::unique_ptr<mapping> index) {
  mapped_ = std::move(index);
  closed_ = encoded_index{mapped_->bytes().subspan(index_header_bytes)};
  index_ = &closed_;
}

} // namespace lance::storage
