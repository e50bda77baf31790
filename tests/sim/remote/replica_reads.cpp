// This part of hosted_replica reads as a committed consumer does through the shard. The ledger
// judges each record that it gets, and each one that it passes over.
#include <algorithm>

#include "runtime/plant.hpp"
#include "storage/log/remote_part.hpp"
#include "tests/sim/compaction/payloads.hpp"
#include "tests/sim/compaction/replica_reads.hpp"
#include "tests/sim/remote/site.hpp"

namespace lance::sim::remote {

std::optional<storage::log_place> hosted_replica::read(std::uint64_t& position) {
  if (readable() == nullptr)
    return std::nullopt;
  auto& log = *replica_->log();
  const auto& known = replica_->core().log();
  storage::log_place committed{log.durable_next(), log.durable_end(), log.durable_records()};
  if (known.committed_end < committed.number) {
    const auto first = log.find_number(known.committed_end);
    if (!first)
      return std::nullopt;
    committed = {first->number, first->entry.offset, first->entry.first_record};
  }
  const auto end = log.stable_end(committed);
  const auto first = compaction::deleted_before(known, log);
  if (log.remote() != nullptr)
    log.remote()->hide_before(first);
  node_.failures_.forget_old(world_.loop.now_ns());
  for (auto batches = world_.faults ? 4 : 100; batches > 0; --batches) {
    const auto from = log.readable_from(std::max(record_number{position}, first)).value;
    ledger_.check_skipped(std::exchange(position, from), from);
    if (position >= end.record.value)
      return end;
    const auto done = read_batch(position, end.record.value);
    if (done)
      continue;
    if (done.error().code == errc::not_here)
      wait_for_piece(position);
    else
      world_.require(disk_.dead() || done.error().code == errc::log_opening,
                     "a read fails with " + describe_error(done.error()), position);
    break;
  }
  return std::nullopt;
}

// The consumer seeks behind an object that the store has lost, as its operator would let it.
void hosted_replica::wait_for_piece(std::uint64_t& position) {
  const auto wanted = replica_->log()->remote()->missing();
  const auto refusal = node_.failures_.refusal(wanted.key());
  node_.loads_.wish(wanted);
  if (runtime::planted(runtime::plant::remote_parked_holds_buffer))
    node_.has_reply_buffer_ = false;
  if (!refusal)
    return;
  world_.count(counted::refused_read);
  world_.require(refusal != errc::offset_out_of_range,
                 "a fault of the store is told as out of range at record", position);
  if (node_.site_.store.is_excused(text_of(wanted.key()), node_.site_.id))
    position = wanted.row.facts.end_record.value;
}

result<> hosted_replica::read_batch(std::uint64_t& position, std::uint64_t end) {
  auto& log = *replica_->log();
  const auto pass_to = [&](std::uint64_t next) {
    next = std::max(next, position);
    ledger_.check_skipped(std::exchange(position, next), next);
    return result<>{};
  };
  const auto found = log.find_record(record_number{position});
  const bool is_compacted = found && storage::is_compacted(found->entry.key);
  if (!found && found.error().code != errc::offset_out_of_range)
    return tl::unexpected{found.error()};
  if (const auto* list = log.compacted();
      !is_compacted && list != nullptr && position < list->border.record.value)
    return pass_to(std::min(end, list->border.record.value));
  const auto aborted = !found         ? tl::unexpected{found.error()}
                       : is_compacted ? result<bool>{false}
                                      : log.is_aborted(*found);
  if (!aborted)
    return tl::unexpected{aborted.error()};
  const auto& entry = found->entry;
  const auto file = file_of(*found);
  if (*aborted || entry.marker)
    return pass_to(entry.end_record().value);
  std::vector<std::byte> payload(entry.payload_length);
  const auto records =
      file.and_then([&](const auto& in) {
            return in->data().read_now(entry.payload_position(), payload);
          })
          .and_then([&](std::size_t) { return compaction::records_in(entry, payload); });
  if (!records)
    return tl::unexpected{records.error()};
  for (const auto& [number, record] : *records) {
    if (number < position || record.is_marker())
      continue;
    (void)pass_to(number);
    ledger_.check_read(position++, record);
  }
  return pass_to(entry.end_record().value);
}

result<std::shared_ptr<storage::segment>>
hosted_replica::file_of(const storage::located_batch& batch) {
  auto& log = *replica_->log();
  if (storage::is_compacted(batch.entry.key))
    return log.compacted_file_of(batch);
  if (log.remote() == nullptr || batch.number >= log.border()) {
    world_.require(node_.has_reply_buffer_,
                   "a local read lacks the reply buffer that a parked one holds, at batch",
                   batch.number.value);
    return log.segment_of(batch.number);
  }
  const auto piece = log.remote()->open_piece(batch);
  if (!piece)
    return tl::unexpected{piece.error()};
  world_.count(counted::remote_read);
  (*piece)->note_read(batch.entry.end_offset());
  for (const auto& each : log.remote()->wishes_ahead(batch.entry.offset, batch.entry.end_offset()))
    node_.loads_.wish(each);
  return storage::pinned_piece::as_segment(*piece);
}

} // namespace lance::sim::remote
