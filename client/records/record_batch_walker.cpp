#include "client/records/record_batch_walker.hpp"

#include <algorithm>
#include <limits>

namespace lance::client {

namespace {

constexpr std::int64_t time_ms_max =
    static_cast<std::int64_t>(std::numeric_limits<std::uint64_t>::max() / ms_in_ns);

// Producers may leave the time out, and say -1 then.
std::optional<std::uint64_t> time_of(const wire::kafka::record& from) noexcept {
  if (from.timestamp < 0 || from.timestamp > time_ms_max)
    return std::nullopt;
  return static_cast<std::uint64_t>(from.timestamp) * ms_in_ns;
}

bool headers_fit(const wire::kafka::record& from) noexcept {
  wire::kafka::header_reader io{from};
  while (io.next()) {
  }
  return io.whole();
}

} // namespace

bool is_placeholder(const wire::fetched_batch& batch) noexcept {
  if (!batch.entry.record_batch || batch.payload.size() < wire::kafka::batch_head_bytes)
    return false;
  const auto head = wire::kafka::read_batch_head(batch.payload.data());
  return head.control || head.records == 0;
}

std::uint32_t readable_records(const wire::fetched_batch& batch) noexcept {
  if (is_placeholder(batch))
    return 0;
  if (!batch.entry.sparse || batch.payload.size() < wire::kafka::batch_head_bytes)
    return batch.entry.record_count;
  return std::min(
      batch.entry.record_count,
      static_cast<std::uint32_t>(wire::kafka::read_batch_head(batch.payload.data()).records));
}

void record_batch_walker::begin(const wire::fetched_batch& batch) {
  entry_ = batch.entry;
  head_ = {};
  reader_.reset();
  walked_ = 0;
  problem_ = open(batch.payload);
}

std::string_view record_batch_walker::open(byte_view payload) {
  // What comes before the length's end is not counted.
  constexpr std::int64_t length_end = 12;
  if (payload.size() < wire::kafka::batch_head_bytes)
    return "it is shorter than its head";
  head_ = wire::kafka::read_batch_head(payload.data());
  if (head_.length + length_end != static_cast<std::int64_t>(payload.size()))
    return "its length is wrong";
  if (head_.checksum != wire::kafka::batch_checksum(payload))
    return "its checksum is wrong";
  if (head_.records < 0)
    return "it has an impossible number of records";
  if (entry_.sparse && std::int64_t{head_.last_offset_delta} >= std::int64_t{entry_.record_count})
    return "it has more offsets than record numbers";
  if (head_.control || head_.records == 0)
    return {};
  const auto records =
      expander_.expand(head_.compression, payload.subspan(wire::kafka::batch_head_bytes),
                       wire::kafka::expanded_bytes_max);
  if (!records && records.error().code == errc::too_large)
    return "its records expand to more than 64 MiB";
  if (!records)
    return "its records cannot be decompressed";
  reader_.emplace(head_, *records);
  return {};
}

byte_offset record_batch_walker::place_of(std::uint32_t index) const noexcept {
  if (entry_.sparse)
    return entry_.offset;
  if (!reader_)
    return byte_offset{entry_.offset.value + entry_.payload_length};
  const auto records = static_cast<std::uint64_t>(head_.records);
  return byte_offset{entry_.offset.value + index * std::uint64_t{entry_.payload_length} / records};
}

result<std::optional<record>> record_batch_walker::broken(std::string_view problem) {
  problem_ = problem;
  return fail(errc::corrupt);
}

std::string record_batch_walker::problem() const {
  auto text = "the record batch at offset " + std::to_string(entry_.offset.value) +
              " is damaged: " + std::string{problem_};
  if (entry_.sparse)
    return text + "; the next one begins at record " +
           std::to_string(entry_.first_record.value + entry_.record_count);
  return text + "; the next one begins at offset " +
         std::to_string(entry_.offset.value + entry_.payload_length);
}

result<std::optional<record>> record_batch_walker::next() {
  if (!problem_.empty())
    return fail(errc::corrupt);
  if (!reader_)
    return std::nullopt;
  const auto found = reader_->next();
  if (!found) {
    if (!reader_->whole())
      return broken("it has other records than its head says");
    reader_.reset();
    return std::nullopt;
  }
  if (!headers_fit(*found))
    return broken("a record has other headers than it says");
  record told;
  told.type = found->key ? record_type::keyed : record_type::value;
  told.key = found->key;
  told.value = found->value.value_or(byte_view{});
  told.tombstone = !found->value;
  told.offset = place_of(walked_);
  // Each offset of the batch counts, whether or not it has a record.
  if (entry_.sparse ||
      std::int64_t{head_.last_offset_delta} + 1 == std::int64_t{entry_.record_count})
    told.number =
        record_number{static_cast<std::uint64_t>(entry_.base_offset(head_.last_offset_delta)) +
                      static_cast<std::uint64_t>(found->offset - head_.base_offset)};
  told.time_ns = entry_.time_ns;
  told.record_time_ns = time_of(*found);
  told.headers = {found->header_count, found->headers};
  ++walked_;
  return told;
}

} // namespace lance::client
