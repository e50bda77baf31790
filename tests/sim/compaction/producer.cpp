#include "tests/sim/compaction/producer.hpp"

#include "tests/sim/compaction/payloads.hpp"

namespace lance::sim::compaction {

namespace flag = storage::batch_flag;

void producer::write(node_process& leader) {
  if (world_.one_in(3) && end_transaction(leader))
    return;
  storage::append_request request;
  const bool is_lwp = world_.one_in(4);
  auto batch = make_batch(!is_lwp);
  if (is_lwp) {
    leader.append(request, lwp_payload(batch), batch);
    return;
  }
  request.flags = flag::record_batch;
  if (world_.one_in(4)) {
    request.flags |= flag::transactional | flag::counts_records;
    request.producer_id = batch.producer = world_.random.between(1, 2);
    const auto open = leader.producers().transaction_of(batch.producer);
    request.producer_sequence = storage::sequence_in_transaction(
        open ? open->number : ++transactions_, static_cast<std::uint32_t>(values_));
  }
  const auto codec = world_.one_in(6) ? world_.random.between(1, wire::kafka::codec_last) : 0;
  leader.append(request, kafka_payload(batch, static_cast<wire::kafka::codec>(codec)), batch);
}

bool producer::end_transaction(node_process& leader) {
  const auto open = leader.producers().transactions();
  if (open.empty())
    return false;
  const keyed_batch marker{
      .records = {keyed_record{}}, .producer = open.front().producer, .commits = world_.one_in(2)};
  storage::append_request request;
  request.flags = flag::record_batch | flag::transactional | flag::marker;
  request.producer_id = marker.producer;
  request.producer_sequence =
      storage::sequence_in_transaction(open.front().number, marker.commits ? 1 : 0);
  leader.append(request, kafka_payload(marker, {}), marker);
  return true;
}

keyed_batch producer::make_batch(bool with_tombstones) {
  keyed_batch batch;
  batch.records.resize(world_.random.between(1, 3));
  for (auto& [key, value] : batch.records) {
    if (!world_.one_in(30))
      key = static_cast<char>(1 + world_.random.below(keys_));
    if (!key || !with_tombstones || !world_.one_in(3))
      value =
          std::to_string(++values_).append(world_.one_in(8) ? world_.random.below(400) : 0, '.');
  }
  return batch;
}

} // namespace lance::sim::compaction
