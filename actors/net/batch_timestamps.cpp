#include "actors/net/batch_timestamps.hpp"

#include <algorithm>

#include "runtime/released_formats.hpp"
#include "wire/kafka/timestamps.hpp"

namespace lance::actors {

wire::kafka::judged<std::int64_t> apply_timestamp_rules(wire::timestamp_rules rules,
                                                        const runtime::formats_in_use* formats,
                                                        std::span<const byte_view> pieces,
                                                        record_batch_judge::judged_batch& batch) {
  if (batch.head.append_time)
    return tl::unexpected{
        wire::kafka::refusal{wire::kafka::error_code::invalid_timestamp,
                             "a producer may not say that the broker set the records' times"}};
  if (rules.log_append_time) {
    batch.payload_crc = wire::kafka::set_log_append_time(pieces, batch.head, batch.now_ms);
    return batch.now_ms;
  }
  // The previous version's lookups by time would miss records that lie further ahead.
  constexpr auto default_ms = wire::timestamp_rules{}.after_max_ms;
  if (rules.after_max_ms > default_ms && runtime::level_of(formats) < runtime::topic_settings_level)
    rules.after_max_ms = default_ms;
  const auto accepted =
      wire::kafka::check_timestamps(rules, batch.oldest_ms, batch.head.max_timestamp, batch.now_ms);
  if (!accepted)
    return tl::unexpected{accepted.error()};
  return -1;
}

std::vector<std::int32_t> records_out_of_time(const wire::timestamp_rules& rules,
                                              const record_batch_judge::judged_batch& batch,
                                              std::size_t count_max) {
  std::vector<std::int32_t> positions;
  std::vector<std::byte> joined;
  wire::kafka::record_reader reader{batch.head, batch.join_records(joined)};
  for (std::int32_t at = 0; const auto record = reader.next(); ++at)
    if (positions.size() < count_max &&
        !wire::kafka::check_timestamps(rules, record->timestamp, record->timestamp, batch.now_ms))
      positions.push_back(at);
  return positions;
}

bool accepts_copied_timestamps(const topic_directory& topics, log_id log,
                               const record_batch_judge::judged_batch& batch) {
  const auto accepts = [&](const wire::timestamp_rules& rules) {
    return wire::kafka::check_timestamps(rules, -1, batch.head.max_timestamp, batch.now_ms)
        .has_value();
  };
  // The log's topic is searched only for the rare batch that the default limit refuses.
  return accepts({}) || std::ranges::any_of(topics.names(), [&](const auto& named) {
           const auto& topic = *topics.find(named.second);
           return accepts(topic.rules.timestamps) && std::ranges::contains(topic.logs, log);
         });
}

} // namespace lance::actors
