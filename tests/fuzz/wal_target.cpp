// The file of a write-ahead log. The target frames the input as intact writes, so that mutations
// reach the records, and then flips one bit. The input has:
//
//   3 bytes   the block of the first write, and the write and the byte of the flipped bit
//   repeated  flags (1: earlier writes are flushed, 2: the start moves here), a length, records
//
// The input is also read as a whole file, and as each of the file's parts.
#include <algorithm>

#include "storage/recovery/wal_reader.hpp"
#include "tests/fuzz/target.hpp"
#include "tests/storage/wal_image.hpp"

namespace lance::fuzz {

const std::uint64_t allocated_bytes_max = 4 * MiB;

namespace {

using storage::block_bytes;

constexpr std::uint64_t ring_blocks = 8;

storage::wal_content read_checked(storage::testing::memory_file& data) {
  auto content = storage::read_wal(data);
  LANCE_CHECK(content.has_value());
  std::uint64_t bytes = 0;
  for (std::size_t i = 0; i < content->runs.size(); ++i) {
    const auto& each = content->runs[i];
    LANCE_CHECK(i == 0 || content->runs[i - 1].run.log < each.run.log, i);
    LANCE_CHECK(!each.run.bytes.empty() && !each.directory.empty(), i);
    LANCE_CHECK(!each.directory.starts_with('/') && !each.directory.starts_with("../") &&
                    each.directory.find("/../") == std::string::npos,
                i);
    bytes += each.run.bytes.size();
  }
  LANCE_CHECK(bytes <= data.bytes.size(), bytes);
  return std::move(*content);
}

bool same_run(const storage::logged_run& a, const storage::logged_run& b) {
  return a.directory == b.directory && same(storage::encode(a.run), storage::encode(b.run));
}

} // namespace

void one_input(byte_view input) {
  storage::testing::memory_file raw;
  raw.bytes = copy_of(input);
  (void)read_checked(raw);
  (void)storage::decode_wal_write(input,
                                  input.size() < 8 ? 0 : load_le<std::uint64_t>(input.data()));
  (void)storage::decode_wal_record(input);
  (void)storage::decode_wal_segment(input);

  decisions from{input};
  storage::testing::wal_image image{ring_blocks};
  const std::uint64_t first = from.byte() * block_bytes;
  const std::uint64_t flipped_block = first + from.byte() % ring_blocks * block_bytes;
  const std::uint64_t flipped_byte = from.byte();
  image.start = image.flushed = image.end = first;
  while (!from.rest().empty() && image.end < first + ring_blocks * block_bytes) {
    const auto flags = from.byte();
    if ((flags & 1) != 0)
      image.flushed = image.end;
    if ((flags & 2) != 0)
      image.start = image.end;
    image.add(from.bytes(from.byte()));
    image.write();
  }
  const auto before = read_checked(image.data);
  image.flip(flipped_block + flipped_byte);
  const auto after = read_checked(image.data);
  if (flipped_block < image.flushed && !after.corrupted)
    LANCE_CHECK(std::ranges::equal(before.runs, after.runs, same_run), flipped_block);
}

} // namespace lance::fuzz
