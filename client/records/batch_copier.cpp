#include "client/records/batch_copier.hpp"

#include <algorithm>
#include <limits>

#include "client/records/record.hpp"
#include "wire/kafka/lwp_records.hpp"
#include "wire/kafka/record_batch.hpp"

namespace lance::client {

namespace {

/// A record batch counts its offsets in a signed number of 32 bits.
constexpr std::uint64_t batch_numbers_max = std::numeric_limits<std::int32_t>::max();

} // namespace

void batch_copier::begin(const wire::fetched_batch& batch, std::uint64_t gap,
                         std::uint64_t payload_limit) {
  batch_ = batch;
  gap_ = gap;
  payload_limit_ = payload_limit == 0 ? wire::payload_bytes_max : payload_limit;
}

std::optional<copied_batch> batch_copier::next() {
  using wire::payload_format;
  if (!batch_)
    return std::nullopt;
  const auto entry = batch_->entry;
  copied_batch copy{entry.record_batch ? payload_format::record_batch : payload_format::plain,
                    entry.record_count, batch_->payload};
  if (gap_ > 0 || entry.sparse)
    copy.format = payload_format::sparse_batch;
  if (gap_ > 0) {
    const auto payload =
        gap_ + entry.record_count <= batch_numbers_max ? as_record_batch() : std::nullopt;
    if (!payload)
      return fill_gap();
    copy.payload = *payload;
    copy.records += static_cast<std::uint32_t>(gap_);
  }
  batch_.reset();
  return copy;
}

std::optional<byte_view> batch_copier::as_record_batch() {
  const auto& [entry, payload] = *batch_;
  if (entry.record_batch)
    return payload;
  if (entry.record_count == 0 || count_records(payload) != entry.record_count)
    return std::nullopt;
  made_.clear();
  wire::kafka::append_record_batch(made_, entry, payload);
  return made_.size() <= payload_limit_ ? std::optional<byte_view>{made_} : std::nullopt;
}

copied_batch batch_copier::fill_gap() {
  const auto numbers = static_cast<std::uint32_t>(std::min(gap_, batch_numbers_max));
  gap_ -= numbers;
  made_.assign(wire::kafka::batch_head_bytes, std::byte{0});
  wire::kafka::batch_head head{.last_offset_delta = static_cast<std::int32_t>(numbers - 1)};
  wire::kafka::seal_batch(made_, head);
  return {wire::payload_format::sparse_batch, numbers, made_};
}

} // namespace lance::client
