#include "wire/kafka/marker_batch.hpp"

#include <algorithm>
#include <array>

#include "runtime/check.hpp"
#include "wire/kafka/codec.hpp"
#include "wire/kafka/record_batch.hpp"

namespace lance::wire::kafka {

void append_marker_batch(std::vector<std::byte>& to, const marker_fields& marker) {
  std::array<std::byte, 4> key{};
  key.back() = marker.commit ? std::byte{1} : std::byte{0};
  std::array<std::byte, 6> value{};
  store_be(value.data() + 2, marker.coordinator_epoch);
  batch_builder batch{to,
                      {.transactional = true,
                       .control = true,
                       .producer = marker.producer,
                       .producer_epoch = marker.epoch}};
  batch.add(marker.time_ms, byte_view{key}, byte_view{value});
  const auto head = batch.finish();
  LANCE_CHECK(head.has_value(), marker.producer);
}

void write_padded_abort(byte_span batch) {
  LANCE_CHECK(fits_padded_abort(batch.size()), batch.size());
  const auto replaced = read_batch_head(batch.data());
  std::ranges::fill(batch, std::byte{0});
  auto rest = batch.subspan(batch_head_bytes);
  // Returns the size of a length that, with the bytes that it counts, takes at least `total` bytes.
  const auto digits_within = [](std::size_t total) {
    std::size_t digits = 1;
    while ((2 * (total - digits)) >> (7 * digits) != 0)
      ++digits;
    return digits;
  };
  const auto put = [&rest](std::size_t number) {
    for (number *= 2; number > 0x7f; number >>= 7U, rest = rest.subspan(1))
      rest.front() = static_cast<std::byte>(number | 0x80U);
    rest.front() = static_cast<std::byte>(number);
    rest = rest.subspan(1);
  };
  put(rest.size() - digits_within(rest.size()));
  constexpr std::size_t key_bytes = 4;
  constexpr std::size_t other_fields = 5; // Attributes, two deltas, key length and header count.
  auto value_field = rest.size() - key_bytes - other_fields;
  // Where the value's length gains a byte, a longer timestamp delta takes that byte instead.
  const bool has_odd_byte = digits_within(value_field) != digits_within(value_field - 1);
  value_field -= has_odd_byte ? 1 : 0;
  put(0);
  put(has_odd_byte ? 64 : 0);
  put(0);
  put(key_bytes);
  rest = rest.subspan(key_bytes);
  put(value_field - digits_within(value_field));
  batch_head head{.base_offset = replaced.last_offset(),
                  .leader_epoch = replaced.leader_epoch,
                  .transactional = true,
                  .control = true,
                  .first_timestamp = replaced.max_timestamp,
                  .max_timestamp = replaced.max_timestamp,
                  .producer = replaced.producer,
                  .producer_epoch = replaced.producer_epoch,
                  .records = 1};
  seal_batch(batch, head);
}

std::optional<bool> marker_commits(byte_view batch) noexcept {
  if (batch.size() < marker_batch_bytes || batch.size() > marker_batch_bytes_max)
    return std::nullopt;
  const auto head = read_batch_head(batch.data());
  if (!head.control || !head.transactional || head.compression != codec::none ||
      head.last_offset_delta != 0)
    return std::nullopt;
  record_reader reader{head, batch.subspan(batch_head_bytes)};
  const auto only = reader.next();
  if (!only || !reader.whole() || !only->key || only->key->size() != sizeof(std::uint32_t))
    return std::nullopt;
  const auto type = load_be<std::uint32_t>(only->key->data());
  return type <= 1 ? std::optional{type == 1} : std::nullopt;
}

} // namespace lance::wire::kafka
