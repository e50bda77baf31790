#include "storage/recovery/wal_reader.hpp"

#include <algorithm>
#include <array>
#include <map>
#include <optional>

#include "runtime/plant.hpp"
#include "wire/checksum.hpp"

namespace lance::storage {

using runtime::plant;
using runtime::planted;

namespace {

class wal_reading {
 public:
  wal_reading(file& data, const wal_head& head) noexcept : data_(data), head_(head) {}

  result<wal_content> run() {
    if (const auto scanned = scan(); !scanned)
      return tl::unexpected(scanned.error());
    auto position = start_;
    for (bool intact = true; intact && position < start_ + head_.ring_bytes;) {
      const auto taken = take_write(position);
      if (!taken)
        return tl::unexpected(taken.error());
      intact = *taken;
    }
    wal_content content;
    content.corrupted =
        malformed_ || (position < flushed_ && !planted(plant::wal_corruption_ignored));
    for (auto& [log, each] : logs_)
      if (!each.run.bytes.empty())
        content.runs.push_back(std::move(each));
    return content;
  }

 private:
  // What a header says was true when its write began, whether or not that write ended. So the
  // greatest start and the greatest flushed position of all headers hold.
  result<> scan() {
    bytes_.resize(std::min(head_.ring_bytes, 1 * MiB));
    for (auto at = block_bytes; at < block_bytes + head_.ring_bytes; at += bytes_.size()) {
      const auto next = data_.next_data(at); // The first lap leaves much of the ring unwritten.
      if (!next)
        return tl::unexpected(next.error());
      at = std::max(at, align_down(*next, block_bytes));
      const auto got = data_.read_now(at, bytes_);
      if (!got)
        return tl::unexpected(got.error());
      if (*got == 0)
        break;
      for (std::size_t block = 0; block < *got; block += block_bytes) {
        const auto header =
            decode_wal_write(byte_view{bytes_}.first(*got).subspan(block), head_.salt);
        if (!header || head_.file_position(header->position) != at + block)
          continue;
        start_ = std::max(start_, header->start);
        flushed_ = std::max(flushed_, header->flushed);
      }
    }
    return {};
  }

  // Returns false if the file ends before the bytes do.
  result<bool> read(std::uint64_t position, std::uint64_t length) {
    bytes_.resize(length);
    for (byte_span rest{bytes_}; !rest.empty();) {
      const auto some =
          std::min<std::uint64_t>(rest.size(), head_.ring_bytes - position % head_.ring_bytes);
      const auto got = data_.read_now(head_.file_position(position), rest.first(some));
      if (!got)
        return tl::unexpected(got.error());
      if (*got < some)
        return false;
      position += some;
      rest = rest.subspan(some);
    }
    return true;
  }

  // Takes the records of the write at `position`, and moves behind it. Returns false if no intact
  // write of this lap is there.
  result<bool> take_write(std::uint64_t& position) {
    if (const auto got = read(position, wal_write_header_bytes); !got || !*got)
      return got;
    const auto header = decode_wal_write(bytes_, head_.salt);
    if (!header || header->record_bytes > head_.ring_bytes ||
        (header->position != position && !planted(plant::old_lap_believed)))
      return false;
    if (const auto got = read(position + wal_write_header_bytes, header->record_bytes);
        !got || !*got)
      return got;
    if (wire::castagnoli(bytes_) != header->record_crc)
      return false;
    for (byte_view rest{bytes_}; !rest.empty() && !malformed_;) {
      const auto record = decode_wal_record(rest);
      malformed_ = !record || !take(*record, rest.subspan(wal_record_header_bytes, record->length));
      if (record)
        rest = rest.subspan(wal_record_header_bytes + record->length);
    }
    position += header->end() - header->position;
    return !malformed_;
  }

  bool take(const wal_record_header& record, byte_view content) {
    if (record.kind == wal_record_kind::closed) {
      if (!planted(plant::closed_ignored))
        logs_.erase(record.log);
      return true;
    }
    if (record.kind == wal_record_kind::segment) {
      auto segment = decode_wal_segment(content);
      if (!segment)
        return false;
      auto& known = logs_[record.log];
      if (known.run.segment != segment->id || known.directory != segment->directory)
        known = {std::move(segment->directory), {record.log, segment->id, 0, {}}};
      return true;
    }
    // A log holds the write that names its segment. So batches without that record are flushed.
    const auto known = logs_.find(record.log);
    if (known == logs_.end())
      return true;
    auto& run = known->second.run;
    if (run.end() != record.file_position) {
      run.position = record.file_position;
      run.bytes.clear();
    }
    run.bytes.insert(run.bytes.end(), content.begin(), content.end());
    return true;
  }

  file& data_;
  const wal_head head_;
  std::uint64_t start_ = 0;
  std::uint64_t flushed_ = 0;
  bool malformed_ = false; // An intact write has records that no build writes.
  std::vector<std::byte> bytes_;
  std::map<log_id, logged_run> logs_;
};

} // namespace

result<wal_content> read_wal(file& data) {
  std::array<std::byte, wal_head_bytes> bytes{};
  const auto got = data.read_now(0, bytes);
  if (!got)
    return tl::unexpected(got.error());
  const auto size = data.size();
  if (!size)
    return tl::unexpected(size.error());
  const auto head = decode_wal_head(byte_view{bytes}.first(*got));
  // The file had its whole size before it got its name.
  if (!head || *size < block_bytes || head->ring_bytes > *size - block_bytes)
    return wal_content{{}, true};
  return wal_reading{data, *head}.run();
}

} // namespace lance::storage
