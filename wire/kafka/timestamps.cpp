#include "wire/kafka/timestamps.hpp"

#include <algorithm>
#include <array>
#include <limits>

#include "wire/checksum.hpp"

namespace lance::wire::kafka {

namespace {

using head_bytes = std::array<std::byte, batch_head_bytes>;

// Calls `visit(in_batch, in_copy)` for each part of the head, which may lie in several pieces.
template <class Visit>
void for_each_head_part(std::span<const byte_view> pieces, head_bytes& copy, Visit visit) noexcept {
  byte_span left{copy};
  for (auto piece = pieces.begin(); piece != pieces.end() && !left.empty(); ++piece) {
    const auto bytes = std::min(piece->size(), left.size());
    visit(piece->first(bytes), left.first(bytes));
    left = left.subspan(bytes);
  }
}

std::uint32_t checked_part_sum(const head_bytes& head) noexcept {
  return castagnoli(byte_view{head}.subspan(checked_from_byte));
}

} // namespace

judged<> check_timestamps(const timestamp_rules& rules, std::int64_t oldest_ms,
                          std::int64_t newest_ms, std::int64_t now_ms) noexcept {
  const auto refuse = [](std::string_view why) {
    return tl::unexpected{refusal{error_code::invalid_timestamp, why}};
  };
  if (newest_ms > now_ms && newest_ms - now_ms > rules.after_max_ms)
    return refuse("a record's timestamp is further ahead of the broker's clock than the topic's "
                  "message.timestamp.after.max.ms allows (default: one hour)");
  const bool has_limit = rules.before_max_ms != std::numeric_limits<std::int64_t>::max();
  if (has_limit && oldest_ms != -1 && oldest_ms < now_ms - rules.before_max_ms)
    return refuse("a record's timestamp is older than the topic's "
                  "message.timestamp.before.max.ms allows");
  return {};
}

std::uint32_t set_log_append_time(std::span<const byte_view> pieces, batch_head& head,
                                  std::int64_t now_ms) noexcept {
  std::uint64_t batch_bytes = 0;
  for (const auto piece : pieces)
    batch_bytes += piece.size();
  head_bytes bytes{};
  for_each_head_part(pieces, bytes, [](byte_view in_batch, byte_span in_copy) {
    std::ranges::copy(in_batch, in_copy.begin());
  });
  const auto sum_before = checked_part_sum(bytes);
  head.append_time = true;
  head.max_timestamp = now_ms;
  write_batch_head(bytes.data(), head);
  // A CRC is linear: the sum of the batch changes by the change of the head's sum, shifted over the
  // records. So the records need not be read again.
  constexpr auto kind = checksum_kind::castagnoli;
  head.checksum ^=
      combine(kind, sum_before ^ checked_part_sum(bytes), 0, batch_bytes - batch_head_bytes);
  write_batch_head(bytes.data(), head);
  for_each_head_part(pieces, bytes, [](byte_view in_batch, byte_span in_copy) {
    std::ranges::copy(in_copy, const_cast<std::byte*>(in_batch.data()));
  });
  return combine(kind, castagnoli(byte_view{bytes}.first(checked_from_byte)), head.checksum,
                 batch_bytes - checked_from_byte);
}

} // namespace lance::wire::kafka
