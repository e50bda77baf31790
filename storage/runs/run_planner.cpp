#include "storage/runs/run_planner.hpp"

#include <algorithm>

#include "wire/kafka/marker_batch.hpp"

namespace lance::storage {

namespace {

// A tee or a restore stores an aborted batch as a blank one, which the index does not show. The run
// then has a marker of the same length in its place.
bool keeps_its_length(const index_entry& entry) noexcept {
  return entry.record_batch && !entry.sparse &&
         wire::kafka::fits_padded_abort(entry.payload_length);
}

} // namespace

result<planned_run> plan_run(log& from, const std::shared_ptr<segment>& in, batch_number first,
                             const run_limits& limits) {
  const auto& facts = in->facts();
  planned_run planned{{.log = from.id(), .in = in, .first = first, .end = first}};
  auto& run = planned.run;
  const auto end = std::min(limits.end, facts.end_number());
  planned.blocked = in->run_failed || from.damage().has_any(facts.id.first, facts.end_number());
  if (planned.blocked || first >= end)
    return planned;
  const auto& index = in->index();
  const auto entry_at = [&](std::uint64_t number) {
    return index.entry(number - facts.id.first.value);
  };
  index.retry();
  index.expect_scan(limits.payload_bytes * facts.batches / facts.file_bytes);
  while (first.value + 1 < end.value && entry_at(first.value).control)
    ++first.value;
  run.first = run.end = first;
  run.previous_crc = first == facts.id.first
                         ? limits.chunk_crc.value_or(chain_seed(from.id(), first))
                         : entry_at(first.value - 1).header_crc;
  const auto front = entry_at(first.value);
  run.file_begin = run.file_end = front.position;
  run.first_record = run.end_record = front.first_record;
  run.in_term = front.in_term;
  if (index.failed())
    return tl::unexpected{index.failure()};
  const auto file_limit = std::min(from.written_end(*in),
                                   align_down(run.file_begin, block_bytes) + limits.buffer_bytes);
  for (; run.end < end; ++run.end.value) {
    const located_batch batch{run.end, entry_at(run.end.value)};
    const auto& entry = batch.entry;
    if (!entry.record_batch && index.failed())
      return tl::unexpected{index.failure()};
    if (entry.control || entry.in_term != run.in_term || entry.file_end() > file_limit ||
        (run.payload_bytes + entry.payload_length > limits.payload_bytes &&
         !(limits.whole_first && run.end == first)))
      break;
    planned.blocked = !keeps_its_length(entry) || entry.position != run.file_end ||
                      entry.first_record != run.end_record;
    if (entry.transactional && !limits.includes_aborted && !planned.blocked) {
      const auto aborted = from.is_aborted(batch);
      if (!aborted)
        return tl::unexpected{aborted.error()};
      planned.blocked = *aborted;
    }
    if (planned.blocked)
      break;
    run.file_end = entry.file_end();
    run.end_record = entry.end_record();
    run.payload_bytes += entry.payload_length;
    run.transactional += entry.transactional && !entry.marker ? 1U : 0U;
  }
  return planned;
}

} // namespace lance::storage
