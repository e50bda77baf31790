#include "wire/kafka/scattered_records.hpp"

#include <algorithm>

namespace lance::wire::kafka {

namespace {

// After a read beyond the end, all numbers are 0 and failed() is true.
class scattered_reader {
 public:
  explicit scattered_reader(std::span<const byte_view> buffers) noexcept : later_(buffers) {
    for (const auto each : buffers)
      later_bytes_ += each.size();
  }

  std::int64_t number() noexcept {
    std::uint64_t bits = 0;
    for (unsigned shift = 0; shift < 64 && (!current_.empty() || next_buffer()); shift += 7) {
      const auto digit = std::to_integer<std::uint64_t>(current_.front());
      current_ = current_.subspan(1);
      bits |= (digit & 0x7fU) << shift;
      if ((digit & 0x80U) == 0)
        return static_cast<std::int64_t>(bits >> 1U) ^ -static_cast<std::int64_t>(bits & 1U);
    }
    failed_ = true;
    return 0;
  }

  // A negative count fails, as a very large one does.
  void skip(std::int64_t count) noexcept {
    auto bytes = static_cast<std::uint64_t>(count);
    while (bytes > current_.size()) {
      bytes -= current_.size();
      if (!next_buffer())
        return;
    }
    current_ = current_.subspan(bytes);
  }

  // Returns false for a null.
  bool skip_field() noexcept {
    const auto length = number();
    if (length != -1)
      skip(length);
    return length != -1;
  }

  [[nodiscard]] std::int64_t remaining() const noexcept {
    return static_cast<std::int64_t>(current_.size() + later_bytes_);
  }
  [[nodiscard]] bool failed() const noexcept { return failed_; }

 private:
  bool next_buffer() noexcept {
    for (current_ = {}; current_.empty() && !later_.empty(); later_ = later_.subspan(1))
      current_ = later_.front();
    later_bytes_ -= current_.size();
    failed_ = failed_ || current_.empty();
    return !current_.empty();
  }

  byte_view current_;
  std::span<const byte_view> later_;
  std::size_t later_bytes_ = 0;
  bool failed_ = false;
};

} // namespace

[[gnu::flatten]] std::optional<record_facts>
validate_scattered_records(const batch_head& head, std::span<const byte_view> batch) noexcept {
  scattered_reader io{batch};
  io.skip(batch_head_bytes);
  record_facts facts;
  std::int64_t previous_delta = -1;
  for (std::int32_t later = head.records; later-- > 0;) {
    const auto length = io.number();
    if (length < 0 || length > io.remaining())
      return std::nullopt;
    const auto after_record = io.remaining() - length;
    io.skip(1); // The attributes are not in use.
    const auto own_time =
        static_cast<std::uint64_t>(head.first_timestamp) + static_cast<std::uint64_t>(io.number());
    const auto delta = io.number();
    facts.keyless = !io.skip_field() || facts.keyless;
    io.skip_field();
    const auto headers = io.number();
    const auto header_bytes = io.remaining() - after_record;
    io.skip(header_bytes);
    if (io.failed() || delta <= previous_delta ||
        delta > std::int64_t{head.last_offset_delta} - later || headers < 0 ||
        headers > header_bytes / 2)
      return std::nullopt;
    previous_delta = delta;
    const auto time = head.append_time ? head.max_timestamp : static_cast<std::int64_t>(own_time);
    facts.max_timestamp = std::max(facts.max_timestamp, time);
    if (time != -1 && (facts.min_timestamp == -1 || time < facts.min_timestamp))
      facts.min_timestamp = time;
  }
  return io.remaining() == 0 ? std::optional{facts} : std::nullopt;
}

} // namespace lance::wire::kafka
