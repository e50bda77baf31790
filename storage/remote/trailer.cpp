#include "storage/remote/trailer.hpp"

#include <algorithm>

#include "storage/format/batch_checker.hpp"
#include "wire/byte_layout.hpp"

namespace lance::storage::remote {

namespace {

constexpr std::uint64_t trailer_outcomes_per_byte = 4;
constexpr std::uint64_t chunk_info_bytes = wire::fixed_bytes<chunk_info>;

struct trailer_head {
  log_id log{};
  std::uint64_t epoch = 0;
  segment_metadata metadata{};
  std::optional<std::uint32_t> previous_crc{};
  bool has_lost = false;
  std::uint32_t chunks = 0;

  static constexpr void layout(auto& self, auto& io) {
    io.mark({"LNCOBJ\0\1", 8});
    io.all(self.log, self.epoch, self.metadata);
    io.with_flag(self.previous_crc);
    io.all(self.has_lost, self.chunks);
  }
};

constexpr std::uint64_t parts_needed(std::uint64_t whole, std::uint64_t part) noexcept {
  return whole / part + (whole % part == 0 ? 0 : 1);
}

// The trailer reserves one slot per window, although a large batch may leave some unused.
std::uint64_t chunk_slots(const segment_metadata& metadata) noexcept {
  return parts_needed(metadata.facts.file_bytes, metadata.chunk_bytes);
}

std::uint64_t trailer_bytes_without_slots(std::uint64_t batches) noexcept {
  return wire::fixed_bytes<trailer_head> + parts_needed(batches, trailer_outcomes_per_byte) +
         wire::checksum_bytes;
}

// Returns whether the chunks are contiguous and cover the segment.
bool chunks_fill_segment(const segment_trailer& trailer) noexcept {
  const auto& whole = trailer.metadata.facts;
  auto place = begin_place(whole);
  std::uint64_t position = 0;
  auto crc = chain_seed(trailer.log, whole.id.first);
  for (const auto& each : trailer.chunks) {
    const auto bytes = each.facts.file_bytes;
    if (!well_formed({.facts = each.facts}) || bytes == 0 ||
        bytes > trailer.metadata.chunk_bytes + batch_header_bytes + max_payload_bytes ||
        begin_place(each.facts) != place || each.position != position || each.previous_crc != crc)
      return false;
    place = end_place(each.facts);
    position += bytes;
    crc = each.last_crc;
  }
  return place == end_place(whole) && position == whole.file_bytes &&
         crc == trailer.metadata.last_crc;
}

std::size_t chunks_before(const std::vector<chunk_info>& chunks, auto is_before) noexcept {
  return static_cast<std::size_t>(
      std::ranges::partition_point(chunks, is_before, &chunk_info::facts) - chunks.begin());
}

} // namespace

batch_outcome segment_trailer::outcome_of(batch_number batch) const noexcept {
  const auto at = batch.value - metadata.facts.id.first.value;
  if (at / trailer_outcomes_per_byte >= outcomes.size())
    return batch_outcome::committed;
  const unsigned bits = outcomes[at / trailer_outcomes_per_byte];
  return static_cast<batch_outcome>((bits >> (at % trailer_outcomes_per_byte * 2)) & 3U);
}

void segment_trailer::set_outcome(batch_number batch, batch_outcome outcome) {
  if (outcome == batch_outcome::committed)
    return;
  const auto at = batch.value - metadata.facts.id.first.value;
  outcomes.resize(std::max<std::size_t>(outcomes.size(), at / trailer_outcomes_per_byte + 1));
  outcomes[at / trailer_outcomes_per_byte] |= static_cast<std::uint8_t>(
      static_cast<unsigned>(outcome) << (at % trailer_outcomes_per_byte * 2));
}

std::size_t segment_trailer::chunk_with(batch_number number) const noexcept {
  return chunks_before(chunks, [=](const auto& facts) { return facts.end_number() <= number; });
}

std::size_t segment_trailer::chunk_with(byte_offset offset) const noexcept {
  return chunks_before(chunks, [=](const auto& facts) { return facts.end_offset <= offset; });
}

std::size_t segment_trailer::chunk_with(record_number record) const noexcept {
  return chunks_before(chunks, [=](const auto& facts) { return facts.end_record <= record; });
}

object_range trailer_range(const segment_metadata& metadata) noexcept {
  return {metadata.facts.file_bytes, trailer_bytes_without_slots(metadata.facts.batches) +
                                         chunk_slots(metadata) * chunk_info_bytes};
}

std::uint64_t object_bytes(const segment_metadata& metadata) noexcept {
  return metadata.facts.file_bytes + trailer_range(metadata).bytes;
}

// Each window of the segment adds one slot, so the object size determines the slot count.
std::optional<object_range> trailer_range(const segment_key& key, std::uint64_t size,
                                          std::uint32_t chunk_bytes) noexcept {
  segment_metadata metadata{.chunk_bytes = chunk_bytes};
  metadata.facts.id.first = key.first;
  metadata.facts.batches = key.end.value - key.first.value;
  const auto rest = size - std::min(size, trailer_bytes_without_slots(metadata.facts.batches));
  const auto slots = parts_needed(rest, chunk_bytes + chunk_info_bytes);
  metadata.facts.file_bytes = rest - std::min(rest, slots * chunk_info_bytes);
  const bool fits = !metadata.is_gap() && well_formed(metadata) && object_bytes(metadata) == size;
  return fits ? std::optional{trailer_range(metadata)} : std::nullopt;
}

std::vector<std::byte> encode(const segment_trailer& trailer) {
  const auto& metadata = trailer.metadata;
  LANCE_CHECK(trailer.chunks.size() <= chunk_slots(metadata), trailer.chunks.size());
  auto bytes = wire::to_bytes(trailer_head{trailer.log, trailer.epoch, metadata,
                                           trailer.previous_crc, trailer.has_lost,
                                           static_cast<std::uint32_t>(trailer.chunks.size())});
  for (const auto& each : trailer.chunks)
    wire::append_bytes(bytes, each);
  bytes.resize(wire::fixed_bytes<trailer_head> + chunk_slots(metadata) * chunk_info_bytes);
  const auto outcomes = std::as_bytes(std::span{trailer.outcomes});
  bytes.insert(bytes.end(), outcomes.begin(), outcomes.end());
  bytes.resize(trailer_range(metadata).bytes - wire::checksum_bytes);
  wire::append_bytes(bytes, wire::castagnoli(bytes));
  return bytes;
}

result<segment_trailer> decode_trailer(byte_view bytes, const segment_key& key) {
  const auto content = wire::without_sum(bytes).value_or(byte_view{});
  wire::byte_reader io{content};
  trailer_head head;
  io(head);
  const auto& metadata = head.metadata;
  if (!io.good() || metadata.is_gap() || !well_formed(metadata) ||
      key_of(head.log, metadata) != key || trailer_range(metadata).bytes != bytes.size() ||
      head.chunks > chunk_slots(metadata))
    return fail(errc::corrupt);
  segment_trailer trailer{head.log, head.epoch, metadata, head.previous_crc, head.has_lost};
  trailer.chunks.resize(head.chunks);
  io.elements(trailer.chunks);
  io.gap((chunk_slots(metadata) - head.chunks) * chunk_info_bytes);
  if (!io.good() || !chunks_fill_segment(trailer))
    return fail(errc::corrupt);
  auto outcomes =
      as_text(content.last(parts_needed(metadata.facts.batches, trailer_outcomes_per_byte)));
  outcomes = outcomes.substr(0, outcomes.find_last_not_of('\0') + 1);
  trailer.outcomes.assign(outcomes.begin(), outcomes.end());
  return trailer;
}

result<std::vector<std::byte>> index_of_chunk(const segment_trailer& trailer, std::size_t chunk,
                                              byte_view bytes) {
  const auto& [facts, position, previous_crc, last_crc, times] = trailer.chunks[chunk];
  if (bytes.size() != facts.file_bytes)
    return fail(errc::corrupt);
  const auto& whole = trailer.metadata.facts;
  batch_checker checker{trailer.log, whole.id, position + facts.file_bytes};
  if (chunk > 0) { // An empty batch stands for the last one of the previous chunk.
    index_entry previous;
    previous.position = position - static_cast<std::uint32_t>(batch_header_bytes);
    previous.offset = facts.first_offset;
    previous.first_record = facts.first_record;
    previous.header_crc = previous_crc;
    checker.skip_to_after(facts.id.first.value - whole.id.first.value - 1, previous);
  }
  auto index = derive_index(checker, bytes, position);
  if (!index || checker.within_batch() || checker.number() != facts.end_number())
    return fail(errc::corrupt);
  const encoded_index entries{byte_view{*index}.subspan(index_header_bytes)};
  const auto first = entries.entry(0);
  const auto last = entries.entry(entries.size() - 1);
  const bool fits = first.offset == facts.first_offset &&
                    first.first_record == facts.first_record && last.header_crc == last_crc &&
                    last.end_offset() == facts.end_offset && last.end_record() == facts.end_record;
  return fits ? std::move(index) : fail(errc::corrupt);
}

} // namespace lance::storage::remote
