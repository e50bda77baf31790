#include "tests/sim/compaction/replica_reads.hpp"

#include <algorithm>

#include "tests/sim/compaction/payloads.hpp"

namespace lance::sim::compaction {

record_number deleted_before(const cluster::replica_log& known, const storage::log& log) {
  const auto deleted = log.producers().deleted().newest_below(known.committed_end);
  return deleted ? deleted->before : record_number{};
}

std::optional<fetch_reply> replica_reads::fetch(std::uint64_t position, std::uint64_t batches) {
  storage::log_place committed{log_.durable_next(), log_.durable_end(), log_.durable_records()};
  if (known_.committed_end < committed.number) {
    const auto first = log_.find_number(known_.committed_end);
    if (!first)
      return std::nullopt;
    committed = {first->number, first->entry.offset, first->entry.first_record};
  }
  fetch_reply reply;
  reply.stable_end = log_.stable_end(committed).record.value;
  reply.next = std::max({position, log_.first_record().value, deleted_before(known_, log_).value});
  if (const auto* list = log_.compacted(); list != nullptr) {
    reply.clean_end = list->clean_end;
    reply.mapped_end = list->mapped_end;
    reply.removed_tombstones_end = list->removed_tombstones_end;
  }
  return read(reply, reply.stable_end, batches) ? std::optional{std::move(reply)} : std::nullopt;
}

std::vector<std::uint64_t> replica_reads::check_part() {
  world_.require(log_.first_number() <= ledger_.retention_start(),
                 "the start has moved without retention", log_.first_record().value);
  fetch_reply all;
  all.next = log_.first_record().value;
  if (const auto* list = log_.compacted();
      list != nullptr && read(all, list->border.record.value, ~std::uint64_t{0}))
    ledger_.check_part(*list, all.records);
  return std::move(all.records);
}

bool replica_reads::read(fetch_reply& reply, std::uint64_t end, std::uint64_t batches) {
  for (; batches > 0 && reply.next < end; --batches)
    if (const auto done = read_batch(reply, end); !done) {
      world_.require(disk_.dead() || done.error().code == errc::log_opening,
                     "a read fails with " + describe_error(done.error()), reply.next);
      return false;
    }
  return true;
}

result<> replica_reads::read_batch(fetch_reply& reply, std::uint64_t end) {
  const auto found = log_.find_record(record_number{reply.next});
  if (found && storage::is_compacted(found->entry.key))
    return read_compacted(*found, reply);
  if (!found && found.error().code != errc::offset_out_of_range)
    return tl::unexpected(found.error());
  if (const auto* list = log_.compacted();
      list != nullptr && reply.next < list->border.record.value) {
    reply.next = std::min(end, list->border.record.value);
    reply.lacks_records = true;
    return {};
  }
  const auto aborted = found ? log_.is_aborted(*found) : tl::unexpected(found.error());
  // The helper thread may have met an I/O error while it rebuilt a file of outcomes.
  if (found && !aborted && aborted.error().code == errc::io_failed)
    return fail(errc::log_opening);
  if (!aborted)
    return tl::unexpected(aborted.error());
  for (; reply.next < found->entry.end_record().value; ++reply.next)
    if (!*aborted && ledger_.check_record(reply.next, ledger_.record(reply.next)))
      reply.records.push_back(reply.next);
  return {};
}

result<> replica_reads::read_compacted(const storage::located_batch& batch, fetch_reply& reply) {
  const auto file = log_.compacted_file_of(batch);
  if (!file)
    return tl::unexpected(file.error());
  std::vector<std::byte> payload(batch.entry.payload_length);
  const auto got = (*file)->data().read_now(batch.entry.payload_position(), payload);
  const auto records = got ? records_in(batch.entry, payload) : tl::unexpected(got.error());
  if (!records)
    return tl::unexpected(records.error());
  const auto from = reply.next;
  for (const auto& [number, record] : *records) {
    if (number < from || !ledger_.check_record(number, record))
      continue;
    reply.lacks_records = reply.lacks_records || number > reply.next;
    reply.records.push_back(number);
    reply.next = number + 1;
  }
  return reply.next > from ? result<>{} : fail(errc::corrupt);
}

} // namespace lance::sim::compaction
