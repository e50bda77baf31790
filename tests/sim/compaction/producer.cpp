#include "tests/sim/compaction/producer.hpp"

namespace lance::sim::compaction {

void producer::write(shard_client& leader, const storage::log& log) {
  const auto open = log.producers().transactions();
  if (!open.empty() && (!world_.faults || world_.one_in(3)))
    return leader.produce(log.id(), {{keyed_record{}}, open.front().producer, world_.one_in(2)},
                          wire::kafka::codec::none);
  if (!world_.faults)
    return;
  if (world_.one_in(4))
    return leader.produce(log.id(), make_batch(false), std::nullopt);
  auto batch = make_batch(true);
  if (const auto which = world_.random.below(8); which < 2)
    batch.producer = which < open.size() ? open[which].producer : ++world_.transactions;
  const auto codec = world_.one_in(6) ? world_.random.between(1, wire::kafka::codec_last) : 0;
  leader.produce(log.id(), std::move(batch), static_cast<wire::kafka::codec>(codec));
}

keyed_batch producer::make_batch(bool with_tombstones) {
  keyed_batch batch;
  batch.records.resize(world_.random.between(1, 3));
  for (auto& [key, value] : batch.records) {
    if (!world_.one_in(30))
      key = static_cast<char>(1 + world_.random.below(keys_));
    if (!key || !with_tombstones || !world_.one_in(3))
      value = std::to_string(++values_).append(
          has_long_values_ || world_.one_in(8) ? world_.random.below(1200) : 0, '.');
  }
  return batch;
}

} // namespace lance::sim::compaction
