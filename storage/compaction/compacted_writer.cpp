#include "storage/compaction/compacted_writer.hpp"

#include <algorithm>
#include <cstring>

#include "runtime/check.hpp"
#include "runtime/copy_bytes.hpp"
#include "storage/format/index.hpp"

namespace lance::storage {

compacted_writer::compacted_writer(disk& files, std::string directory, log_id log,
                                   const compacted_facts& facts, block_buffer& buffer)
    : disk_(files), directory_(std::move(directory)), log_(log), facts_(facts), buffer_(buffer) {
  facts_.stored = {};
  facts_.stored.id.first = facts.covers.id.first;
  previous_.header_crc = chain_seed(log, facts.covers.id.first);
}

// Files that cannot be deleted now are in no list, so the next opening of the log deletes them.
compacted_writer::~compacted_writer() {
  if (data_ != nullptr)
    (void)remove_compacted_file(disk_, directory_, facts_);
}

result<> compacted_writer::add(const batch_image& batch) {
  auto& stored = facts_.stored;
  const bool is_first = stored.batches == 0;
  sealed_batch placed{batch.header, stored.id, stored.file_bytes};
  auto& header = placed.header;
  LANCE_CHECK(header.payload_length == batch.payload.size(), header.payload_length);
  mark_compacted(header, header.original_length());
  header.log = log_;
  header.number = stored.end_number();
  header.flags = static_cast<std::uint16_t>(is_first ? header.flags | batch_flag::starts_segment
                                                     : header.flags & ~batch_flag::starts_segment);
  if (placed.file_end() > max_segment_bytes)
    return fail(errc::too_large);
  if (!is_first && (!may_follow(previous_, header) || header.in_term < previous_.in_term))
    return fail(errc::bad_format);

  if (written_ > buffer_begin_)
    std::memmove(buffer_.data(), buffer_.data() + (written_ - buffer_begin_), buffered_bytes());
  buffer_begin_ = written_;
  buffer_.reserve(buffered_bytes() + header.image_bytes(), buffered_bytes());
  auto* const image = buffer_.data() + buffered_bytes();
  encode(header, previous_.header_crc, image);
  runtime::copy_bytes(batch.payload, image + batch_header_bytes);
  previous_ = header;

  if (is_first) {
    stored.id.first_ns = header.append_time_ns;
    stored.first_elapsed_ns = header.key.timestamp_ns();
    stored.first_offset = header.offset;
    stored.first_record = header.first_record;
    entries_.resize(index_header_bytes);
    encode(header_of(placed), entries_.data());
  }
  entries_.resize(entries_.size() + index_entry_bytes);
  encode(entry_of(placed), &entries_[entries_.size() - index_entry_bytes]);
  ++stored.batches;
  stored.file_bytes = facts_.covers.file_bytes = placed.file_end();
  stored.last_ns = header.append_time_ns;
  stored.last_elapsed_ns = header.key.timestamp_ns();
  stored.end_offset = header.original_end();
  stored.end_record = header.end_record();
  return {};
}

result<> compacted_writer::create() {
  // The log's directory must not be made again if another program has moved it.
  if (!disk_.exists(directory_))
    return fail(errc::io_failed, ENOENT);
  if (const auto made = disk_.make_directories(compacted_directory(directory_)); !made)
    return made;
  while (disk_.exists(compacted_path(directory_, facts_)) ||
         disk_.exists(compacted_index_path(directory_, facts_)))
    ++facts_.id;
  auto data = disk_.open(compacted_path(directory_, facts_), {.create = true, .direct = true});
  if (!data)
    return tl::unexpected(data.error());
  data_ = std::move(*data);
  auto index = disk_.open(compacted_index_path(directory_, facts_), {.create = true});
  if (!index)
    return tl::unexpected(index.error());
  index_ = std::move(*index);
  return {};
}

result<> compacted_writer::write_blocks(std::size_t bytes) {
  auto done = data_ == nullptr ? create() : result<>{};
  if (done && bytes > 0)
    done = data_->write_now(
        written_, {buffer_.data() + (written_ - buffer_begin_), align_up(bytes, block_bytes)});
  if (done && !entries_.empty())
    done = index_->write_now(index_written_, entries_);
  written_ += bytes;
  index_written_ += entries_.size();
  entries_.clear();
  return done;
}

result<std::size_t> compacted_writer::write(std::size_t bytes) {
  const std::size_t complete = align_down(std::min(bytes, buffered_bytes()), block_bytes);
  return write_blocks(complete).map([complete] { return complete; });
}

result<> compacted_writer::finish() {
  const auto size = facts_.stored.file_bytes;
  LANCE_CHECK(size > 0);
  std::memset(buffer_.data() + (size - buffer_begin_), 0, align_up(size, block_bytes) - size);
  auto done = write_blocks(buffered_bytes());
  if (done)
    done = data_->truncate(size);
  if (done)
    done = data_->sync();
  if (done)
    done = index_->sync();
  if (done)
    done = disk_.sync_directory(compacted_directory(directory_));
  if (done)
    data_.reset();
  return done;
}

} // namespace lance::storage
