#include "storage/remote/trailer.hpp"

#include <algorithm>

#include "storage/format/batch_checker.hpp"
#include "wire/byte_layout.hpp"

namespace lance::storage {

namespace {

constexpr std::uint64_t trailer_outcomes_per_byte = 4;
constexpr std::uint64_t piece_facts_bytes = wire::fixed_bytes<piece_facts>;

struct trailer_head {
  log_id log{};
  std::uint64_t history = 0;
  remote_row row{};
  std::optional<std::uint32_t> previous_crc{};
  bool has_lost = false;
  std::uint32_t pieces = 0;

  static constexpr void layout(auto& self, auto& io) {
    io.mark({"LNCOBJ\0\1", 8});
    io.all(self.log, self.history, self.row);
    io.with_flag(self.previous_crc);
    io.all(self.has_lost, self.pieces);
  }
};

constexpr std::uint64_t parts_needed(std::uint64_t whole, std::uint64_t part) noexcept {
  return whole / part + (whole % part == 0 ? 0 : 1);
}

// The trailer has room for one piece in each stretch, although a long batch may leave some empty.
std::uint64_t piece_slots(const remote_row& row) noexcept {
  return parts_needed(row.facts.file_bytes, row.piece_bytes);
}

std::uint64_t trailer_bytes_without_slots(std::uint64_t batches) noexcept {
  return wire::fixed_bytes<trailer_head> + parts_needed(batches, trailer_outcomes_per_byte) +
         wire::checksum_bytes;
}

// Returns whether the pieces lie end to end, and make up the segment.
bool pieces_fill_segment(const segment_trailer& trailer) noexcept {
  const auto& whole = trailer.row.facts;
  auto place = begin_place(whole);
  std::uint64_t position = 0;
  auto crc = chain_seed(trailer.log, whole.id.first);
  for (const auto& each : trailer.pieces) {
    const auto bytes = each.facts.file_bytes;
    if (!well_formed({.facts = each.facts}) || bytes == 0 ||
        bytes > trailer.row.piece_bytes + batch_header_bytes + max_payload_bytes ||
        begin_place(each.facts) != place || each.position != position || each.previous_crc != crc)
      return false;
    place = end_place(each.facts);
    position += bytes;
    crc = each.last_crc;
  }
  return place == end_place(whole) && position == whole.file_bytes && crc == trailer.row.last_crc;
}

std::size_t pieces_before(const std::vector<piece_facts>& pieces, auto is_before) noexcept {
  return static_cast<std::size_t>(
      std::ranges::partition_point(pieces, is_before, &piece_facts::facts) - pieces.begin());
}

} // namespace

batch_outcome segment_trailer::outcome_of(batch_number batch) const noexcept {
  const auto at = batch.value - row.facts.id.first.value;
  if (at / trailer_outcomes_per_byte >= outcomes.size())
    return batch_outcome::committed;
  const unsigned bits = outcomes[at / trailer_outcomes_per_byte];
  return static_cast<batch_outcome>((bits >> (at % trailer_outcomes_per_byte * 2)) & 3U);
}

void segment_trailer::set_outcome(batch_number batch, batch_outcome outcome) {
  if (outcome == batch_outcome::committed)
    return;
  const auto at = batch.value - row.facts.id.first.value;
  outcomes.resize(std::max<std::size_t>(outcomes.size(), at / trailer_outcomes_per_byte + 1));
  outcomes[at / trailer_outcomes_per_byte] |= static_cast<std::uint8_t>(
      static_cast<unsigned>(outcome) << (at % trailer_outcomes_per_byte * 2));
}

std::size_t segment_trailer::piece_with(batch_number number) const noexcept {
  return pieces_before(pieces, [=](const auto& facts) { return facts.end_number() <= number; });
}

std::size_t segment_trailer::piece_with(byte_offset offset) const noexcept {
  return pieces_before(pieces, [=](const auto& facts) { return facts.end_offset <= offset; });
}

std::size_t segment_trailer::piece_with(record_number record) const noexcept {
  return pieces_before(pieces, [=](const auto& facts) { return facts.end_record <= record; });
}

object_range trailer_range(const remote_row& row) noexcept {
  return {row.facts.file_bytes,
          trailer_bytes_without_slots(row.facts.batches) + piece_slots(row) * piece_facts_bytes};
}

std::uint64_t object_bytes(const remote_row& row) noexcept {
  return row.facts.file_bytes + trailer_range(row).bytes;
}

// Each stretch of the segment adds one slot, so the size of the object says how many there are.
std::optional<object_range> trailer_range(const segment_key& key, std::uint64_t size,
                                          std::uint32_t piece_bytes) noexcept {
  remote_row row{.piece_bytes = piece_bytes};
  row.facts.id.first = key.first;
  row.facts.batches = key.end.value - key.first.value;
  const auto rest = size - std::min(size, trailer_bytes_without_slots(row.facts.batches));
  const auto slots = parts_needed(rest, piece_bytes + piece_facts_bytes);
  row.facts.file_bytes = rest - std::min(rest, slots * piece_facts_bytes);
  const bool fits = !row.is_gap() && well_formed(row) && object_bytes(row) == size;
  return fits ? std::optional{trailer_range(row)} : std::nullopt;
}

std::vector<std::byte> encode(const segment_trailer& trailer) {
  const auto& row = trailer.row;
  LANCE_CHECK(trailer.pieces.size() <= piece_slots(row), trailer.pieces.size());
  auto bytes = wire::to_bytes(trailer_head{trailer.log, trailer.history, row, trailer.previous_crc,
                                           trailer.has_lost,
                                           static_cast<std::uint32_t>(trailer.pieces.size())});
  for (const auto& each : trailer.pieces)
    wire::append_bytes(bytes, each);
  bytes.resize(wire::fixed_bytes<trailer_head> + piece_slots(row) * piece_facts_bytes);
  const auto outcomes = std::as_bytes(std::span{trailer.outcomes});
  bytes.insert(bytes.end(), outcomes.begin(), outcomes.end());
  bytes.resize(trailer_range(row).bytes - wire::checksum_bytes);
  wire::append_bytes(bytes, wire::castagnoli(bytes));
  return bytes;
}

result<segment_trailer> decode_trailer(byte_view bytes, const segment_key& key) {
  const auto content = wire::without_sum(bytes).value_or(byte_view{});
  wire::byte_reader io{content};
  trailer_head head;
  io(head);
  const auto& row = head.row;
  if (!io.good() || row.is_gap() || !well_formed(row) || key_of(head.log, row) != key ||
      trailer_range(row).bytes != bytes.size() || head.pieces > piece_slots(row))
    return fail(errc::corrupt);
  segment_trailer trailer{head.log, head.history, row, head.previous_crc, head.has_lost};
  trailer.pieces.resize(head.pieces);
  io.elements(trailer.pieces);
  io.gap((piece_slots(row) - head.pieces) * piece_facts_bytes);
  if (!io.good() || !pieces_fill_segment(trailer))
    return fail(errc::corrupt);
  auto outcomes = as_text(content.last(parts_needed(row.facts.batches, trailer_outcomes_per_byte)));
  outcomes = outcomes.substr(0, outcomes.find_last_not_of('\0') + 1);
  trailer.outcomes.assign(outcomes.begin(), outcomes.end());
  return trailer;
}

result<std::vector<std::byte>> index_of_piece(const segment_trailer& trailer, std::size_t piece,
                                              byte_view bytes) {
  const auto& [facts, position, previous_crc, last_crc, times] = trailer.pieces[piece];
  if (bytes.size() != facts.file_bytes)
    return fail(errc::corrupt);
  const auto& whole = trailer.row.facts;
  batch_checker checker{trailer.log, whole.id, position + facts.file_bytes};
  if (piece > 0) { // An empty batch stands for the last one of the previous piece.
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

} // namespace lance::storage
