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

result<> segment::open(disk& door, const std::string& directory, bool direct,
                       background_loads* loads) {
  if (mapped_ != nullptr && !index_replaced_ && mapped_->needs_new_mapping())
    replace_index();
  if (!is_open() || index_replaced_)
    if (const auto opened = open_files(door, directory, direct, loads); !opened)
      return opened;
  use_loads(loads);
  index_->retry();
  return {};
}

// The log's caches do not hold compacted files, so the page cache does.
result<> segment::open_files(disk& door, const std::string& directory, bool direct,
                             background_loads* loads) {
  const open_options how{.direct = direct && compacted_path_.empty(), .read_only = true};
  const auto work = [&door, how, path = closed_path(directory), facts = facts_,
                     has_data = data_ != nullptr]() -> result<opened_files> {
    auto data = has_data ? std::unique_ptr<file>{} : door.open(path, how);
    if (!data)
      return tl::unexpected(data.error());
    auto index = door.map(layout::index_beside(path, facts.id));
    if (!index)
      return tl::unexpected(index.error());
    const auto header = decode_index_header((*index)->bytes());
    if (!header || header->first_number != facts.id.first ||
        (*index)->bytes().size() != index_header_bytes + facts.batches * index_entry_bytes)
      return fail(errc::bad_format);
    return opened_files{std::move(*data), std::move(*index)};
  };
  auto opened = opening_.take(loads, work);
  if (!opened)
    return tl::unexpected(opened.error());
  if (data_ == nullptr)
    data_ = std::move(opened->data);
  if (std::exchange(index_replaced_, false))
    page_source_ = 0;
  use_mapping(std::move(opened->index));
  return {};
}

void segment::replace_index() noexcept {
  LANCE_CHECK(growing_ == nullptr);
  times = {}; // the previous index may have been corrupted
  run_failed = false;
  forget_outcomes();
  opening_.reset();
  index_replaced_ = true;
}

void segment::release() noexcept {
  LANCE_CHECK(growing_ == nullptr);
  opening_.reset();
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
                         bool keep_recent, background_loads* loads) {
  LANCE_CHECK(growing_ != nullptr);
  growing_->drop(written, keep_recent);
  if (growing_->dropped() > 0 && paged_ == nullptr) {
    paged_ = std::make_unique<paged_index>(*growing_, door, directory, facts_.id, data_, true);
    index_ = paged_.get();
    use_loads(loads);
  }
  if (paged_ != nullptr && !keep_recent)
    paged_->release_memory();
}

// The view logs no rebuilt page, because a sync that failed in this close may have lost it.
paged_index segment::index_for_closing(disk& door, const std::string& directory) const {
  LANCE_CHECK(growing_ != nullptr);
  return {*growing_, door, directory, facts_.id, data_, false};
}

std::unique_ptr<active_index> segment::become_closed(std::unique_ptr<mapping> index,
                                                     background_loads* loads) {
  LANCE_CHECK(growing_ != nullptr);
  use_mapping(std::move(index));
  paged_.reset();
  use_loads(loads);
  if (loads != nullptr)
    mapped_->take_pages(*growing_);
  return std::move(growing_);
}

void segment::use_mapping(std::unique_ptr<mapping> index) {
  mapped_ = std::make_unique<mapped_index>(std::move(index));
  index_ = mapped_.get();
}

void segment::use_loads(background_loads* loads) noexcept {
  auto* const index = paged_ != nullptr ? static_cast<loaded_index*>(paged_.get()) : mapped_.get();
  if (loads == nullptr || index == nullptr || index->has_loads())
    return;
  if (page_source_ == 0)
    page_source_ = loads->new_source();
  index->use(*loads, page_source_);
}

} // namespace lance::storage
