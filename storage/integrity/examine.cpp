#include "storage/integrity/examine.hpp"

#include <algorithm>
#include <array>

#include "storage/disk/gap_file.hpp"
#include "storage/format/batch_walk.hpp"
#include "storage/format/index_file.hpp"
#include "storage/format/layout.hpp"
#include "storage/format/recycled.hpp"

namespace lance::storage {

namespace {

// Log and segment by the first header. False: the file has the name of another segment.
bool introduce(examined_segment& found, const batch_header& first) {
  found.log = first.log;
  found.segment = {first.number, first.append_time_ns};
  const auto name = layout::parse(layout::last_part(found.path));
  if (layout::is_compacted_name(found.path)) {
    found.closed = true;
    return is_compacted(first.key);
  }
  found.closed = name.kind == layout::file_kind::closed_segment;
  return (name.kind != layout::file_kind::active_segment && !found.closed) ||
         name.segment == found.segment;
}

void damage(examined_segment& found, std::string problem) {
  found.state = segment_state::damaged;
  found.problem = std::move(problem);
}

std::string at_batch(const examined_segment& found) {
  return "batch " + std::to_string(found.end_number().value) + " at byte " +
         std::to_string(found.batch_bytes);
}

result<void> walk(examined_segment& found, file& data) {
  batch_walk batches{data, found.log, found.segment, true};
  while (true) {
    const auto next = batches.next();
    if (!next)
      return tl::unexpected{next.error()};
    if (!*next)
      break;
    found.batches.push_back(**next);
  }
  found.batch_bytes = batches.position();
  return {};
}

// Sets the state of the index; returns how many batches it has.
std::size_t compare_index(examined_segment& found, const index_loader& load) {
  const auto file = load(found.index_path());
  if (!file) {
    found.index = index_state::missing;
    return 0;
  }
  found.index = judge_index(file->bytes(), found);
  return believable_entries(file->bytes(), found.log, found.segment).size() / index_entry_bytes;
}

// The first byte at or after `from` that is not zero; the file's size when there is none. Zeros are
// written ahead of a log's end, so a place that holds data may hold nothing.
result<std::uint64_t> first_byte(file& data, std::uint64_t from) {
  constexpr std::size_t piece_bytes = 256 * KiB;
  std::vector<std::byte> piece(piece_bytes);
  for (auto at = from;;) {
    const auto next = data.next_data(at);
    if (!next)
      return next;
    const auto got = data.read_now(*next, piece);
    if (!got)
      return tl::unexpected{got.error()};
    const auto end = piece.begin() + static_cast<std::ptrdiff_t>(*got);
    const auto found =
        std::find_if(piece.begin(), end, [](auto one) { return one != std::byte{}; });
    at = *next + static_cast<std::uint64_t>(found - piece.begin());
    if (found != end || *got == 0)
      return at;
  }
}

// What lies behind the last intact batch: zeros, the rest of a torn write, or a corrupted batch.
result<void> judge_end(examined_segment& found, file& data, std::size_t indexed) {
  if (indexed > found.batches.size()) {
    damage(found, at_batch(found) + " is corrupted, and was durable");
    return {};
  }
  if (found.closed) {
    const auto last_ns = layout::parse(layout::last_part(found.path)).last_ns;
    if (found.batch_bytes != found.file_bytes)
      damage(found, at_batch(found) + " is corrupted");
    else if (!layout::is_compacted_name(found.path) &&
             found.batches.back().header.append_time_ns != last_ns)
      damage(found, "the last batch does not match the file name");
    return {};
  }
  const auto rest = first_byte(data, found.batch_bytes);
  if (!rest)
    return tl::unexpected{rest.error()};
  const auto mark = storage::find_mark(data, found.log);
  if (!mark)
    return tl::unexpected{mark.error()};
  if (*mark && **mark >= found.batch_bytes) { // a recycled file: older batches do not count
    const batch_number next{found.segment.first.value + found.batches.size()};
    const auto newer = storage::end_of_newer(data, found.batch_bytes, **mark, found.log, next);
    if (!newer)
      return tl::unexpected{newer.error()};
    if (*newer == found.batch_bytes)
      return {};
  }
  if (*rest < found.file_bytes) {
    found.state = segment_state::torn;
    found.problem = "incomplete batch from byte " + std::to_string(*rest) + " on";
  }
  return {};
}

result<void> judge(examined_segment& found, file& data, const index_loader& load) {
  std::array<std::byte, batch_header_bytes> head{};
  const auto got = data.read_now(0, head);
  if (!got)
    return tl::unexpected{got.error()};
  const auto first = decode(byte_view{head}.first(*got));
  if (!first) {
    const auto data_at = first_byte(data, 0);
    if (!data_at)
      return tl::unexpected{data_at.error()};
    if (*data_at >= found.file_bytes && !layout::is_compacted_name(found.path))
      found.state = segment_state::empty;
    else
      damage(found, "the file does not begin with a batch header");
    return {};
  }
  if (!introduce(found, *first)) {
    damage(found, "the first batch does not match the file name");
    return {};
  }
  if (auto walked = walk(found, data); !walked)
    return walked;
  const auto indexed = compare_index(found, load);
  if (found.batches.empty()) {
    damage(found, "the first batch is corrupted");
    return {};
  }
  return judge_end(found, data, indexed);
}

} // namespace

std::string_view to_text(segment_state state) noexcept {
  switch (state) {
  case segment_state::ok:
    return "ok";
  case segment_state::empty:
    return "empty";
  case segment_state::torn:
    return "torn";
  default:
    return "damaged";
  }
}

std::string_view to_text(index_state state) noexcept {
  switch (state) {
  case index_state::ok:
    return "ok";
  case index_state::missing:
    return "missing";
  case index_state::behind:
    return "behind";
  default:
    return "wrong";
  }
}

std::string examined_segment::index_path() const {
  return layout::index_beside(path, segment);
}

std::uint64_t examined_segment::records() const noexcept {
  std::uint64_t count = 0;
  for (const auto& batch : batches)
    count += batch.header.record_count;
  return count;
}

std::vector<index_entry> examined_segment::entries() const {
  std::vector<index_entry> all;
  all.reserve(batches.size());
  for (const auto& batch : batches)
    all.push_back(entry_of(batch));
  return all;
}

index_state judge_index(byte_view file, const examined_segment& found) {
  if (!found.closed && file.size() < index_header_bytes)
    return index_state::behind; // the file is made before the first entry is written
  if (found.batches.empty() ||
      !has_header_of(file, found.log, found.segment, entry_of(found.batches.front())))
    return index_state::wrong;
  const auto bytes = file.size() - index_header_bytes;
  const auto count = bytes / index_entry_bytes;
  // A closed segment's is complete; an active one's may be behind, and end within an entry.
  if (count > found.batches.size() || (found.closed && bytes % index_entry_bytes != 0))
    return index_state::wrong;
  for (std::size_t at = 0; at < count; ++at)
    if (!has_entry(file, at, entry_of(found.batches[at])))
      return index_state::wrong;
  return count < found.batches.size() ? index_state::behind : index_state::ok;
}

result<examined_segment> examine(const std::string& path, file& data, const index_loader& load) {
  examined_segment found;
  found.path = path;
  const auto size = data.size();
  if (!size)
    return tl::unexpected(size.error());
  found.file_bytes = *size;
  if (const auto judged = judge(found, data, load); !judged)
    return tl::unexpected(judged.error());
  return found;
}

result<examined_segment> examine(disk& disk, const std::string& path) {
  const auto data = open_past_gaps(disk, path, {.read_only = true});
  if (!data)
    return tl::unexpected(data.error());
  auto found = examine(path, **data, [&](const auto& index) { return load_index(disk, index); });
  if (found && (*data)->missing_bytes() > 0)
    damage(*found, at_batch(*found) + ": the disk cannot read " +
                       std::to_string((*data)->missing_bytes()) + " bytes of the file");
  return found;
}

} // namespace lance::storage
