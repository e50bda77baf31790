// The target has the formats of a remote part: an object with its trailer and pieces, the list, the
// rows that a leader sends, and keys. The first byte chooses one.
#include "storage/remote/manifest.hpp"
#include "storage/remote/trailer.hpp"
#include "tests/fuzz/memory_disk.hpp"
#include "tests/fuzz/target.hpp"
#include "wire/byte_layout.hpp"

namespace lance::fuzz {

const std::uint64_t allocated_bytes_max = 16 * MiB;

namespace {

constexpr log_id fuzzed_log{7};

// The input has the length of the segment in two bytes, the segment, and the trailer.
std::size_t segment_bytes_of(byte_view object) {
  return object.size() < 2
             ? object.size()
             : std::min<std::size_t>(load_le<std::uint16_t>(object.data()) + 2U, object.size());
}

void check_object(byte_view input) {
  const auto bytes = copy_of(input.subspan(segment_bytes_of(input)));
  constexpr std::size_t row_position = 20;
  const auto row = wire::from_fixed<storage::remote::segment_metadata>(
      byte_view{bytes}.subspan(std::min(row_position, bytes.size())));
  const auto key =
      storage::remote::key_of(fuzzed_log, row.value_or(storage::remote::segment_metadata{}));
  const auto trailer = storage::remote::decode_trailer(bytes, key);
  if (!trailer)
    return;
  LANCE_CHECK(same(storage::remote::encode(*trailer), bytes));
  const auto range = storage::remote::trailer_range(key, storage::remote::object_bytes(*row),
                                                    trailer->metadata.chunk_bytes);
  LANCE_CHECK(range && range->bytes == bytes.size());
  const auto segment = input.first(segment_bytes_of(input)).subspan(2);
  for (std::size_t at = 0; at < trailer->chunks.size(); ++at) {
    const auto& chunk = trailer->chunks[at];
    LANCE_CHECK(trailer->chunk_with(chunk.facts.id.first) == at, at);
    if (chunk.position + chunk.facts.file_bytes > segment.size())
      return;
    const auto index = storage::remote::index_of_chunk(
        *trailer, at, copy_of(segment.subspan(chunk.position, chunk.facts.file_bytes)));
    LANCE_CHECK(!index || index->size() == storage::index_header_bytes +
                                               chunk.facts.batches * storage::index_entry_bytes);
  }
}

void check_list(byte_view input) {
  memory_disk files;
  files.files[storage::remote::manifest_path("log")] = copy_of(input);
  const auto salvaged = storage::remote::manifest::salvage(files, "log", fuzzed_log);
  LANCE_CHECK(salvaged.has_value());
  auto list = storage::remote::manifest::open(files, "log", fuzzed_log);
  LANCE_CHECK(list || !salvaged->complete);
  if (!list)
    return;
  (void)list->summary();
  const auto timed = [](const storage::greatest_times& times) { return times.reach(1, {}); };
  const auto found = list->find_times(list->first(), timed);
  LANCE_CHECK(found || !salvaged->complete);
  const auto sent = storage::remote::read_sent_entries(files, "log", fuzzed_log, batch_number{},
                                                       batch_number{~std::uint64_t{0}}, 8 * KiB);
  LANCE_CHECK(sent || !salvaged->complete);
}

void put_sum(byte_span bytes) {
  if (bytes.size() < wire::checksum_bytes)
    return;
  const auto summed = bytes.first(bytes.size() - wire::checksum_bytes);
  store_le(bytes.data() + summed.size(), wire::castagnoli(summed));
}

void repair_sums(byte_span input) {
  if (input.empty())
    return;
  const auto kind = std::to_integer<unsigned>(input[0]) % 4;
  auto rest = input.subspan(1);
  if (kind == 0 || kind == 2)
    put_sum(kind == 0 ? rest.subspan(segment_bytes_of(rest)) : rest);
  for (std::size_t size = 64; kind == 1 && rest.size() >= size; size = 200) {
    put_sum(rest.first(size));
    rest = rest.subspan(size);
  }
}

} // namespace

void one_input(byte_view input) {
  decisions front{input};
  const auto kind = front.byte() % 4;
  const auto rest = front.rest();
  if (kind == 0)
    check_object(rest);
  if (kind == 1)
    check_list(rest);
  if (const auto entries =
          kind == 2 ? storage::remote::decode_sent_entries(rest) : fail(errc::corrupt))
    LANCE_CHECK(!entries->empty() &&
                entries->front().facts.id.first < entries->back().facts.end_number());
  if (const auto key = kind == 3 ? storage::remote::parse_segment_key(as_text(rest)) : std::nullopt)
    LANCE_CHECK(storage::remote::log_of_folder(as_text(rest)) == key->log && key->first < key->end);
}

} // namespace lance::fuzz

extern "C" std::size_t LLVMFuzzerCustomMutator(std::uint8_t* data, std::size_t size,
                                               std::size_t size_max, unsigned seed) {
  return lance::fuzz::mutate_and_repair(data, size, size_max, seed, lance::fuzz::repair_sums);
}
