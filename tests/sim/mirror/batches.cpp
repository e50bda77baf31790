#include "tests/sim/mirror/batches.hpp"

#include <string>

#include "runtime/check.hpp"
#include "wire/kafka/marker_batch.hpp"

namespace lance::sim::mirror {

batch_bytes make_batch(std::uint64_t id, int records, const wire::kafka::batch_head& producer) {
  batch_bytes bytes(wire::kafka::batch_head_bytes);
  const auto value = std::to_string(id);
  for (int delta = 0; delta < records; ++delta)
    wire::kafka::append_plain_record(bytes, delta, as_bytes("key"), as_bytes(value));
  auto head = producer;
  head.records = records;
  head.last_offset_delta = records - 1;
  head.first_timestamp = head.max_timestamp = 1;
  wire::kafka::seal_batch(bytes, head);
  return bytes;
}

batch_bytes make_marker(std::int64_t producer, std::int16_t epoch, bool commit) {
  batch_bytes bytes;
  wire::kafka::append_marker_batch(bytes, {producer, epoch, commit, 0, 1});
  return bytes;
}

batch_bytes thinned(const batch_bytes& batch) {
  auto head = head_of(batch);
  batch_bytes bytes(wire::kafka::batch_head_bytes);
  head.records = head.control ? 0 : 1;
  const auto value = std::to_string(id_of(batch));
  if (!head.control)
    wire::kafka::append_plain_record(bytes, head.last_offset_delta, as_bytes("key"),
                                     as_bytes(value));
  wire::kafka::seal_batch(bytes, head);
  return bytes;
}

batch_bytes placed(batch_bytes batch, std::int64_t offset, std::int32_t leader_epoch) {
  auto head = head_of(batch);
  head.base_offset = offset;
  head.leader_epoch = leader_epoch;
  wire::kafka::seal_batch(batch, head);
  return batch;
}

std::uint64_t id_of(byte_view batch) {
  const auto head = head_of(batch);
  if (head.control || head.is_blank())
    return 0;
  const auto first =
      wire::kafka::record_reader{head, batch.subspan(wire::kafka::batch_head_bytes)}.next();
  LANCE_CHECK(first && first->value, head.base_offset);
  return std::stoull(std::string{as_text(*first->value)});
}

} // namespace lance::sim::mirror
