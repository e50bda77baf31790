#include "storage/remote/segment_metadata.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <cstdio>

#include "runtime/plant.hpp"
#include "storage/format/index_file.hpp"
#include "storage/format/layout.hpp"

namespace lance::storage::remote {

namespace {

// Consumes a number and its separator. Callers format the result again and compare it with the
// input, which detects malformed numbers.
void take_key_number(std::string_view& text, auto& number, int base = 10) {
  const auto* end = std::from_chars(text.data(), text.data() + text.size(), number, base).ptr;
  text.remove_prefix(std::min(text.size(), static_cast<std::size_t>(end - text.data()) + 1));
}

} // namespace

void segment_metadata::add(batch_number number, const index_entry& entry) noexcept {
  if (facts.batches == 0) {
    facts.id = {number, entry.append_time_ns};
    facts.first_elapsed_ns = entry.key.timestamp_ns();
    facts.first_offset = entry.offset;
    facts.first_record = entry.first_record;
    first_term = entry.in_term;
  }
  ++facts.batches;
  facts.file_bytes += entry.file_end() - entry.position;
  facts.last_ns = entry.append_time_ns;
  facts.last_elapsed_ns = entry.key.timestamp_ns();
  facts.end_offset = entry.end_offset();
  facts.end_record = entry.end_record();
  last_term = entry.in_term;
  last_crc = entry.header_crc;
  times.continue_with({entry, {}});
}

bool well_formed(const segment_metadata& metadata) noexcept {
  const auto& facts = metadata.facts;
  const auto greatest = std::max(
      {facts.id.first.value, facts.batches, facts.end_offset.value, facts.end_record.value});
  if (greatest >= std::uint64_t{1} << 63U || facts.id.first.value == 0 || facts.batches == 0 ||
      facts.end_offset < facts.first_offset || facts.end_record < facts.first_record)
    return false;
  return metadata.is_gap() || (facts.file_bytes <= max_segment_bytes &&
                               facts.batches <= facts.file_bytes / batch_header_bytes &&
                               metadata.chunk_bytes >= chunk_bytes_min);
}

result<segment_metadata> read_segment_metadata(disk& files, const std::string& directory,
                                               log_id log, const segment_facts& facts,
                                               std::uint32_t chunk_bytes) {
  const auto mapped = files.map(layout::join(directory, layout::index_name(facts.id)));
  if (!mapped)
    return mapped.error().system == ENOENT ? fail(errc::corrupt) : tl::unexpected(mapped.error());
  const encoded_index index{believable_entries((*mapped)->bytes(), log, facts.id)};
  segment_metadata metadata{.chunk_bytes = chunk_bytes};
  for (std::size_t at = 0; at < index.size(); ++at)
    metadata.add(batch_number{facts.id.first.value + at}, index.entry(at));
  if ((*mapped)->failed())
    return fail(errc::io_failed, EIO);
  return metadata.facts == facts ? result<segment_metadata>{metadata} : fail(errc::corrupt);
}

segment_key key_of(log_id log, const segment_metadata& metadata) noexcept {
  const bool plain = runtime::planted(runtime::plant::remote_key_without_checksum);
  return {log, metadata.facts.id.first, metadata.facts.end_number(), plain ? 0 : metadata.last_crc};
}

std::string folder_of_log(log_id log) {
  return std::string{logs_folder} + layout::number_text(log.value) + '/';
}

std::string text_of(const segment_key& key) {
  std::array<char, 9> crc{};
  (void)std::snprintf(crc.data(), crc.size(), "%08x", key.last_crc);
  return folder_of_log(key.log) + layout::number_text(key.first.value) + '-' +
         layout::number_text(key.end.value) + '-' + crc.data();
}

std::optional<log_id> log_of_folder(std::string_view text) {
  auto rest = text.substr(std::min(text.size(), logs_folder.size()));
  log_id log;
  take_key_number(rest, log.value);
  return text.starts_with(folder_of_log(log)) ? std::optional{log} : std::nullopt;
}

std::optional<segment_key> parse_segment_key(std::string_view text) {
  auto rest = text.substr(std::min(text.size(), logs_folder.size()));
  segment_key key;
  take_key_number(rest, key.log.value);
  take_key_number(rest, key.first.value);
  take_key_number(rest, key.end.value);
  take_key_number(rest, key.last_crc, 16);
  const bool valid = key.first.value > 0 && key.first < key.end && text_of(key) == text;
  return valid ? std::optional{key} : std::nullopt;
}

} // namespace lance::storage::remote
