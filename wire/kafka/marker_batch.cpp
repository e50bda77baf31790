#include "wire/kafka/marker_batch.hpp"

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
