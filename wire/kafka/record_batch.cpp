#include "wire/kafka/record_batch.hpp"

#include <algorithm>
#include <array>
#include <limits>

#include "wire/checksum.hpp"
#include "wire/kafka/codec.hpp"
#include "wire/kafka/marker_batch.hpp"

namespace lance::wire::kafka {

namespace {

constexpr std::size_t length_end_byte =
    12; // what lies before the length's end is not in the length
constexpr std::size_t version_byte = 16;

constexpr unsigned codec_bits = 7;
constexpr unsigned append_time_bit = 8;
constexpr unsigned transactional_bit = 16;
constexpr unsigned control_bit = 32;

tl::unexpected<refusal> refuse(error_code code, std::string_view why) {
  return tl::unexpected<refusal>{refusal{code, why}};
}

// --- numbers of variable length, in which small negative ones are short, too ---------------------

void put_number(std::vector<std::byte>& to, std::int64_t value) {
  auto bits = (static_cast<std::uint64_t>(value) << 1U) ^ static_cast<std::uint64_t>(value >> 63);
  for (; bits > 0x7f; bits >>= 7U)
    to.push_back(static_cast<std::byte>(bits | 0x80U));
  to.push_back(static_cast<std::byte>(bits));
}

// Reads from the front of bytes, and remembers when they did not suffice.
class number_reader {
 public:
  explicit number_reader(byte_view from) noexcept : rest_(from) {}

  std::int64_t number() noexcept {
    std::uint64_t bits = 0;
    for (unsigned shift = 0; shift < 64; shift += 7) {
      if (rest_.empty())
        break;
      const auto next = std::to_integer<std::uint64_t>(rest_.front());
      rest_ = rest_.subspan(1);
      bits |= (next & 0x7fU) << shift;
      if ((next & 0x80U) == 0)
        return static_cast<std::int64_t>(bits >> 1U) ^ -static_cast<std::int64_t>(bits & 1U);
    }
    fail();
    return 0;
  }
  byte_view bytes(std::int64_t count) noexcept {
    if (count < 0 || static_cast<std::uint64_t>(count) > rest_.size()) {
      fail();
      return {};
    }
    const auto some = rest_.first(static_cast<std::size_t>(count));
    rest_ = rest_.subspan(some.size());
    return some;
  }
  /// A length of -1 means that there is nothing, which is not the same as nothing in it.
  std::optional<byte_view> optional_bytes() noexcept {
    const auto length = number();
    return length == -1 ? std::nullopt : std::optional{bytes(length)};
  }
  [[nodiscard]] byte_view rest() const noexcept { return rest_; }
  [[nodiscard]] bool good() const noexcept { return good_; }

 private:
  void fail() noexcept {
    good_ = false;
    rest_ = {};
  }

  byte_view rest_;
  bool good_ = true;
};

void put_optional(std::vector<std::byte>& to, const std::optional<byte_view>& value) {
  put_number(to, value ? static_cast<std::int64_t>(value->size()) : -1);
  if (value)
    to.insert(to.end(), value->begin(), value->end());
}

// Returns false unless the records are those that the head counts. With the reader inlined, the
// compiler builds no record in memory.
[[gnu::flatten]] bool collect_facts(const batch_head& head, record_facts& facts) noexcept {
  auto found = facts;
  record_reader walk{head, facts.records};
  while (const auto each = walk.next()) {
    found.max_timestamp = std::max(found.max_timestamp, each->timestamp);
    if (each->timestamp != -1 &&
        (found.min_timestamp == -1 || each->timestamp < found.min_timestamp))
      found.min_timestamp = each->timestamp;
    found.keyless = found.keyless || !each->key;
  }
  facts = found;
  return walk.whole();
}

} // namespace

batch_head read_batch_head(const std::byte* from) noexcept {
  const auto attributes = load_be<std::uint16_t>(from + checked_from_byte);
  return {.base_offset = load_be<std::int64_t>(from),
          .length = load_be<std::int32_t>(from + 8),
          .leader_epoch = load_be<std::int32_t>(from + 12),
          .checksum = load_be<std::uint32_t>(from + 17),
          .compression = static_cast<codec>(attributes & codec_bits),
          .append_time = (attributes & append_time_bit) != 0,
          .transactional = (attributes & transactional_bit) != 0,
          .control = (attributes & control_bit) != 0,
          .last_offset_delta = load_be<std::int32_t>(from + 23),
          .first_timestamp = load_be<std::int64_t>(from + 27),
          .max_timestamp = load_be<std::int64_t>(from + 35),
          .producer = load_be<std::int64_t>(from + 43),
          .producer_epoch = load_be<std::int16_t>(from + 51),
          .first_sequence = load_be<std::int32_t>(from + 53),
          .records = load_be<std::int32_t>(from + 57)};
}

void write_batch_head(std::byte* to, const batch_head& head) noexcept {
  const auto attributes =
      static_cast<unsigned>(head.compression) | (head.append_time ? append_time_bit : 0U) |
      (head.transactional ? transactional_bit : 0U) | (head.control ? control_bit : 0U);
  store_be(to, head.base_offset);
  store_be(to + 8, head.length);
  store_be(to + 12, head.leader_epoch);
  store_be(to + version_byte, batch_version);
  store_be(to + 17, head.checksum);
  store_be(to + checked_from_byte, static_cast<std::uint16_t>(attributes));
  store_be(to + 23, head.last_offset_delta);
  store_be(to + 27, head.first_timestamp);
  store_be(to + 35, head.max_timestamp);
  store_be(to + 43, head.producer);
  store_be(to + 51, head.producer_epoch);
  store_be(to + 53, head.first_sequence);
  store_be(to + 57, head.records);
}

judged<batch_head> judge_batch_head(byte_view payload, std::size_t payload_bytes) {
  // Older message formats have their version in the same place.
  if (payload.size() > version_byte &&
      load_be<std::int8_t>(payload.data() + version_byte) != batch_version)
    return refuse(
        error_code::unsupported_for_message_format,
        "the records have a format of before Kafka 0.11; only record batches of version 2 "
        "are taken");
  if (payload.size() < batch_head_bytes)
    return refuse(error_code::corrupt_message, "the record batch is shorter than its head");
  const auto head = read_batch_head(payload.data());
  const auto length = std::int64_t{head.length} + std::int64_t{length_end_byte};
  if (length < static_cast<std::int64_t>(batch_head_bytes) ||
      length > static_cast<std::int64_t>(payload_bytes))
    return refuse(error_code::corrupt_message,
                  "the length in the record batch is not that of its bytes");
  if (length < static_cast<std::int64_t>(payload_bytes))
    return refuse(error_code::invalid_record, "a partition takes one record batch in a request");
  if (head.control)
    return refuse(error_code::invalid_record, "clients may not write control records");
  if (head.compression > codec::zstd)
    return refuse(error_code::unsupported_compression_type,
                  "the records are compressed by an unknown codec");
  if (head.last_offset_delta < 0 || head.records < 1 ||
      std::int64_t{head.last_offset_delta} + 1 != head.records)
    return refuse(error_code::invalid_record,
                  "the record batch counts other records than it has offsets for");
  if (head.producer >= 0 && (head.producer_epoch < 0 || head.first_sequence < 0))
    return refuse(error_code::invalid_record,
                  "the record batch of an idempotent producer has no epoch or no sequence");
  if (head.producer < 0 && head.transactional)
    return refuse(error_code::invalid_record, "a transactional record batch needs a producer id");
  return head;
}

std::optional<batch_head> placeholder_head(byte_view payload) noexcept {
  if (payload.size() < batch_head_bytes ||
      load_be<std::int8_t>(payload.data() + version_byte) != batch_version)
    return std::nullopt;
  const auto head = read_batch_head(payload.data());
  if (head.length != static_cast<std::int64_t>(payload.size() - length_end_byte))
    return std::nullopt;
  if (head.control)
    return marker_commits(payload).has_value() ? std::optional{head} : std::nullopt;
  const auto is_zero = [](std::byte each) { return each == std::byte{0}; };
  const bool blank = head.is_blank() && head.compression == codec::none &&
                     head.last_offset_delta >= 0 &&
                     head.last_offset_delta < std::numeric_limits<std::int32_t>::max() &&
                     std::ranges::all_of(payload.subspan(batch_head_bytes), is_zero);
  return blank ? std::optional{head} : std::nullopt;
}

judged<batch_head> judge_sparse_head(byte_view payload) {
  if (payload.size() < batch_head_bytes)
    return judge_batch_head(payload, payload.size());
  // All other rules are those of a producer's batch with as many offsets as records.
  auto head = read_batch_head(payload.data());
  std::array<std::byte, batch_head_bytes> dense{};
  std::ranges::copy(payload.first(dense.size()), dense.begin());
  if (head.records > 0 && head.has_gaps() &&
      head.last_offset_delta < std::numeric_limits<std::int32_t>::max())
    store_be(dense.data() + 23, head.records - 1);
  return judge_batch_head(dense, payload.size()).map([&](const batch_head&) { return head; });
}

void seal_batch(byte_span batch, batch_head& head) noexcept {
  head.length = static_cast<std::int32_t>(batch.size() - length_end_byte);
  write_batch_head(batch.data(), head);
  head.checksum = batch_checksum(batch);
  write_batch_head(batch.data(), head);
}

std::uint32_t batch_checksum(byte_view payload) noexcept {
  return castagnoli(payload.subspan(checked_from_byte));
}

std::optional<record_header> header_reader::next() noexcept {
  if (!good_ || left_ <= 0)
    return std::nullopt;
  number_reader io{rest_};
  record_header found;
  found.key = as_text(io.bytes(io.number()));
  found.value = io.optional_bytes();
  good_ = io.good();
  rest_ = io.rest();
  --left_;
  return good_ ? std::optional{found} : std::nullopt;
}

std::vector<record_header> headers_of(const record& from) {
  std::vector<record_header> headers;
  header_reader io{from};
  while (const auto each = io.next())
    headers.push_back(*each);
  return io.whole() ? headers : std::vector<record_header>{};
}

std::optional<record> record_reader::next() noexcept {
  if (!good_ || rest_.empty() || read_ == head_.records)
    return std::nullopt;
  number_reader frame{rest_};
  const auto length = frame.number();
  number_reader io{frame.bytes(length)};
  (void)io.bytes(1); // attributes, which are not in use yet
  record found;
  // Sums of what a client sent may not fit; what comes out of it is as wrong as what went in.
  found.timestamp = static_cast<std::int64_t>(static_cast<std::uint64_t>(head_.first_timestamp) +
                                              static_cast<std::uint64_t>(io.number()));
  if (head_.append_time)
    found.timestamp = head_.max_timestamp;
  const auto delta = io.number();
  found.key = io.optional_bytes();
  found.value = io.optional_bytes();
  const auto count = io.number();
  found.headers = io.rest();
  // The remaining records need an offset each.
  const auto delta_max = std::int64_t{head_.last_offset_delta} - head_.records + read_ + 1;
  good_ = frame.good() && io.good() && delta > delta_ && delta <= delta_max && count >= 0 &&
          static_cast<std::uint64_t>(count) <= found.headers.size() / 2;
  if (!good_)
    return std::nullopt;
  found.header_count = static_cast<std::int32_t>(count);
  found.offset = static_cast<std::int64_t>(static_cast<std::uint64_t>(head_.base_offset) +
                                           static_cast<std::uint64_t>(delta));
  delta_ = delta;
  rest_ = frame.rest();
  ++read_;
  return found;
}

judged<record_facts> judge_records(const batch_head& head, byte_view payload, expander& with) {
  const auto records =
      with.expand(head.compression, payload.subspan(batch_head_bytes), expanded_bytes_max);
  if (!records && records.error().code == errc::too_large)
    return refuse(error_code::message_too_large, "the records expand to more than 64 MiB");
  if (!records)
    return refuse(error_code::corrupt_message, "the records cannot be decompressed");
  record_facts facts;
  facts.records = *records;
  facts.concatenated = with.was_concatenated();
  if (!collect_facts(head, facts))
    return refuse(error_code::invalid_record,
                  "the record batch has other records than its head says");
  return facts;
}

void append_plain_record(std::vector<std::byte>& to, std::int64_t offset_delta,
                         const std::optional<byte_view>& key, byte_view value) {
  const auto begin = std::ssize(to);
  to.insert(to.end(), 2, std::byte{0}); // The attributes and the timestamp delta are 0.
  put_number(to, offset_delta);
  put_optional(to, key);
  put_number(to, std::ssize(value));
  // The record's length is known now, and moves in front. It includes the count of headers.
  const auto front_end = std::ssize(to);
  put_number(to, front_end - begin + std::ssize(value) + 1);
  std::rotate(to.begin() + begin, to.begin() + front_end, to.end());
  to.insert(to.end(), value.begin(), value.end());
  put_number(to, 0);
}

batch_builder::batch_builder(std::vector<std::byte>& to, const batch_head& first)
    : to_(to), begin_(to.size()), head_(first) {
  head_.records = 0;
  to_.resize(begin_ + batch_head_bytes);
}

void batch_builder::add(std::int64_t timestamp, const std::optional<byte_view>& key,
                        const std::optional<byte_view>& value,
                        const std::vector<record_header>& headers) {
  std::vector<std::byte> encoded;
  for (const auto& each : headers) {
    put_optional(encoded, as_bytes(each.key));
    put_optional(encoded, each.value);
  }
  add(timestamp, key, value, headers.size(), encoded);
}

void batch_builder::add(std::int64_t timestamp, const std::optional<byte_view>& key,
                        const std::optional<byte_view>& value, std::size_t header_count,
                        byte_view encoded_headers) {
  if (head_.records == 0 && !head_.append_time)
    head_.first_timestamp = head_.max_timestamp = timestamp;
  head_.max_timestamp = std::max(head_.max_timestamp, timestamp);
  std::vector<std::byte> body{std::byte{0}};
  put_number(body, timestamp - head_.first_timestamp);
  put_number(body, head_.records);
  put_optional(body, key);
  put_optional(body, value);
  put_number(body, static_cast<std::int64_t>(header_count));
  body.insert(body.end(), encoded_headers.begin(), encoded_headers.end());
  put_number(to_, static_cast<std::int64_t>(body.size()));
  to_.insert(to_.end(), body.begin(), body.end());
  ++head_.records;
}

result<batch_head> batch_builder::finish(codec with) {
  const auto records = byte_view{to_}.subspan(begin_ + batch_head_bytes);
  if (with != codec::none) {
    const auto packed = compress(with, records);
    if (!packed)
      return tl::unexpected{packed.error()};
    if (packed->size() < records.size()) {
      std::copy_n(packed->data(), packed->size(), to_.data() + begin_ + batch_head_bytes);
      to_.resize(begin_ + batch_head_bytes + packed->size());
      head_.compression = with;
    }
  }
  head_.last_offset_delta = head_.records - 1;
  seal_batch(byte_span{to_}.subspan(begin_), head_);
  return head_;
}

} // namespace lance::wire::kafka
