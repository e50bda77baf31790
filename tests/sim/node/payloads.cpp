#include "tests/sim/node/payloads.hpp"

#include "wire/kafka/lwp_records.hpp"
#include "wire/kafka/marker_batch.hpp"
#include "wire/kafka/record_batch.hpp"

namespace lance::sim {

namespace kafka = wire::kafka;

std::vector<std::byte> lwp_payload(const keyed_batch& batch) {
  constexpr std::uint8_t plain_type = 0x01;
  constexpr std::uint8_t keyed_type = 0x10;
  std::vector<std::byte> payload;
  for (const auto& [key, value] : batch.records) {
    auto content = key ? std::string{'\1', '\0', *key} : std::string{};
    wire::append_record(payload, as_bytes(content.append(value.value())),
                        key ? keyed_type : plain_type);
  }
  return payload;
}

std::vector<std::byte> kafka_payload(const keyed_batch& batch, kafka::codec with) {
  std::vector<std::byte> payload;
  if (batch.records.front().is_marker()) {
    kafka::append_marker_batch(
        payload, {.producer = static_cast<std::int64_t>(batch.producer), .commit = batch.commits});
    return payload;
  }
  kafka::batch_builder builder{payload, {}};
  for (const auto& [key, value] : batch.records)
    builder.add(0, key ? std::optional{as_bytes(std::string_view{&*key, 1})} : std::nullopt,
                value ? std::optional{as_bytes(*value)} : std::nullopt);
  auto head = builder.finish().value();
  if (with == kafka::codec::none)
    return payload;
  const auto packed =
      kafka::compress(with, byte_view{payload}.subspan(kafka::batch_head_bytes)).value();
  payload.resize(kafka::batch_head_bytes);
  payload.insert(payload.end(), packed.begin(), packed.end());
  head.compression = with;
  kafka::seal_batch(payload, head);
  return payload;
}

result<std::map<std::uint64_t, keyed_record>> records_in(const wire::batch_entry& entry,
                                                         byte_view payload) {
  static kafka::expander expander; // The contexts of the codecs are too costly for each batch.
  std::vector<std::byte> converted;
  if (!entry.record_batch) {
    wire::batch_entry lwp;
    lwp.record_count = entry.record_count;
    kafka::append_record_batch(converted, lwp, payload);
    payload = converted;
  }
  if (payload.size() < kafka::batch_head_bytes)
    return fail(errc::bad_format);
  auto head = kafka::read_batch_head(payload.data());
  head.base_offset = static_cast<std::int64_t>(entry.first_record.value + entry.record_count) - 1 -
                     head.last_offset_delta;
  const auto plain =
      expander.expand(head.compression, payload.subspan(kafka::batch_head_bytes), MiB);
  if (!plain || head.checksum != kafka::batch_checksum(payload))
    return fail(errc::bad_format);
  std::map<std::uint64_t, keyed_record> records;
  if (head.records == 0)
    return records;
  kafka::record_reader reader{head, *plain};
  while (const auto each = reader.next()) {
    auto& record = records[static_cast<std::uint64_t>(each->offset)];
    if (each->key && !head.control)
      record.key = as_text(*each->key).at(0);
    if (each->value && !head.control)
      record.value = as_text(*each->value);
  }
  if (!reader.whole())
    return fail(errc::bad_format);
  return records;
}

} // namespace lance::sim
