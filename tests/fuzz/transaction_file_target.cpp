// A log's file `producers` and a segment's file of outcomes read the same after they are written
// again. The stable end passes no open transaction, and a known outcome never changes.
//
// An input is a file without its checksum, which the target adds.
#include "storage/format/producer_table.hpp"
#include "storage/format/segment_outcomes.hpp"
#include "tests/fuzz/target.hpp"
#include "wire/byte_layout.hpp"

namespace lance::fuzz {

namespace {

void producers(byte_view file) {
  const auto read = storage::decode_producers(file);
  if (!read)
    return;
  const auto again = storage::decode_producers(encode_producers(read->log, read->end, read->table));
  LANCE_CHECK(again && again->table == read->table, file.size());
  LANCE_CHECK(again->table.ending_transactions() == read->table.ending_transactions(), file.size());
  const auto stable = read->table.stable_end({read->end, {}, {}});
  for (const auto& each : read->table.transactions())
    LANCE_CHECK(stable.number <= each.first.number, stable.number.value, each.first.number.value);
}

void outcomes(byte_view file) {
  storage::outcomes_extent extent;
  const auto read = storage::segment_outcomes::decode(file, extent);
  if (!read)
    return;
  LANCE_CHECK(same(read->encode(extent), file), file.size());
  auto continued = *read;
  continued.continue_with(*read);
  for (std::uint64_t at = 0; at < 256; ++at) {
    const batch_number batch{extent.first.value + at};
    const auto before = read->outcome_of(batch);
    LANCE_CHECK(before == storage::batch_outcome::open || continued.outcome_of(batch) == before,
                at);
  }
}

} // namespace

const std::uint64_t allocated_bytes_max = 8 * MiB;

void one_input(byte_view input) {
  auto summed = copy_of(input);
  wire::append_bytes(summed, wire::castagnoli(input));
  const auto file = copy_of(summed);
  producers(file);
  outcomes(file);
}

} // namespace lance::fuzz
