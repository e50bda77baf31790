// The list of a compacted part encodes to the bytes that it was read from, and stays valid under
// retention. A batch that is rewritten has exactly the chosen records, with their numbers and keys.
//
// The first byte of an input chooses a list without its checksum, a record batch or an LWP payload.
#include "storage/compaction/batch_records.hpp"
#include "storage/compaction/compacted_list.hpp"
#include "tests/fuzz/target.hpp"
#include "wire/byte_layout.hpp"

namespace lance::fuzz {

namespace {

constexpr std::size_t expanded_limit = 1 * MiB;

void list(byte_view content) {
  auto summed = copy_of(content);
  wire::append_bytes(summed, wire::castagnoli(content));
  const auto file = copy_of(summed);
  auto read = storage::decode_compacted_list(file);
  if (!read)
    return;
  LANCE_CHECK(same(encode(*read), file), file.size());
  LANCE_CHECK(read->aged_clean_end(0, {}) <= read->clean_end, read->clean_end.value);
  if (!read->files.empty())
    read->drop_before(end_place(read->files.front().covers));
  LANCE_CHECK(storage::decode_compacted_list(encode(*read)).has_value(), read->files.size());
}

// Returns no record if the batch is malformed.
std::vector<storage::hashed_record> read_all(storage::batch_records& records,
                                             const storage::batch_image& batch) {
  const storage::key_map keys;
  std::vector<storage::hashed_record> all;
  if (!records.open(batch))
    return all;
  for (auto some = records.next(keys); !some.empty(); some = records.next(keys))
    all.insert(all.end(), some.begin(), some.end());
  if (!records.intact())
    all.clear();
  return all;
}

// A short input can make the expander allocate the product's limit of 64 MiB, which the campaign
// forbids. The target `kafka` checks that the expander keeps the limit that it is given.
bool expands_beyond_limit(byte_view batch) {
  using wire::kafka::batch_head_bytes;
  if (batch.size() < batch_head_bytes)
    return false;
  const auto codec = wire::kafka::read_batch_head(batch.data()).compression;
  wire::kafka::expander expander;
  const auto expanded = expander.expand(codec, batch.subspan(batch_head_bytes), expanded_limit);
  return !expanded && expanded.error().code == errc::too_large;
}

void rewrite(bool is_record_batch, decisions& chosen) {
  storage::batch_image batch;
  batch.header.flags = is_record_batch ? storage::batch_flag::record_batch : 0;
  batch.header.record_count = chosen.byte();
  const unsigned pattern = chosen.byte();
  batch.payload = chosen.rest();
  if (is_record_batch && expands_beyond_limit(batch.payload))
    return;
  storage::batch_records records{{1, 2}};
  std::vector<bool> kept;
  std::vector<storage::hashed_record> expected;
  for (const auto& each : read_all(records, batch)) {
    kept.push_back(((pattern >> (kept.size() % 8)) & 1U) != 0);
    if (kept.back())
      expected.push_back(each);
  }
  if (expected.empty() || expected.size() == kept.size())
    return;
  const auto sparse = records.rewrite(kept, storage::max_payload_bytes).value();
  LANCE_CHECK(sparse.header.record_count == expected.back().number.value + 1, expected.size());
  LANCE_CHECK(read_all(records, sparse) == expected, expected.size());
}

} // namespace

// An LZ4 frame can ask for blocks of 4 MiB, for which the expander and the library keep buffers.
const std::uint64_t allocated_bytes_max = 32 * MiB;

void one_input(byte_view input) {
  decisions chosen{input};
  const auto kind = chosen.byte() % 3;
  if (kind == 0)
    list(chosen.rest());
  else
    rewrite(kind == 1, chosen);
}

} // namespace lance::fuzz
