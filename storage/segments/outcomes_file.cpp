#include "storage/segments/outcomes_file.hpp"

#include "runtime/log.hpp"
#include "storage/disk/gap_file.hpp"
#include "storage/disk/small_files.hpp"
#include "storage/format/batch_checker.hpp"
#include "storage/format/header_reader.hpp"
#include "storage/format/index_file.hpp"
#include "storage/format/layout.hpp"

namespace lance::storage {

std::string outcomes_file::path() const {
  return layout::join(directory_, layout::outcomes_name(facts_.id));
}

// The old file is deleted first, because a backup may share it by a hard link.
void outcomes_file::write(byte_view encoded) const {
  auto done = remove_outcomes(disk_, directory_, facts_.id);
  if (done) {
    const auto target = disk_.open(path(), {.create = true});
    done = target ? (*target)->write_now(0, encoded) : tl::unexpected(target.error());
  }
  if (!done)
    runtime::log(runtime::log_level::warning, "outcomes_not_written",
                 {{"log", log_.value}, {"file", path()}, {"errno", done.error().system}});
}

outcomes_file::loaded outcomes_file::read_any(outcomes_extent& extent) const {
  // A batch takes fewer bytes in this file than in the index.
  const auto text =
      read_small_file(disk_, path(), index_header_bytes + facts_.batches * index_entry_bytes);
  if (!text)
    return no_descriptor(text.error()) ? tl::unexpected(text.error()) : loaded{nullptr};
  auto found = segment_outcomes::decode(as_bytes(*text), extent);
  if (!found || extent.log != log_ || extent.first != facts_.id.first)
    return nullptr;
  return std::make_unique<segment_outcomes>(std::move(*found));
}

outcomes_file::loaded outcomes_file::read() const {
  outcomes_extent extent;
  auto found = read_any(extent);
  if (found && extent != outcomes_extent_of(log_, facts_))
    return nullptr;
  return found;
}

outcomes_file::loaded outcomes_file::recover(const index_view& index) {
  std::size_t from = 0;
  while (from < index.size() && !index.entry(from).transactional)
    ++from;
  if (from == index.size())
    return index.failed() ? fail(errc::io_failed, EIO) : loaded{nullptr};
  outcomes_extent extent;
  auto found = read_any(extent);
  if (!found)
    return found;
  if (*found != nullptr && extent.batches > 0 && extent.batches <= index.size() &&
      index.entry(extent.batches - 1).key.timestamp_ns() == extent.last_elapsed_ns)
    from = extent.batches;
  else
    *found = std::make_unique<segment_outcomes>(facts_.id.first);
  if (const auto done = read_headers(index, from, **found); !done)
    return tl::unexpected(done.error());
  return found;
}

outcomes_file::loaded outcomes_file::rebuild() {
  const auto mapped = disk_.map(layout::join(directory_, layout::index_name(facts_.id)));
  if (!mapped)
    return mapped.error().system == ENOENT ? fail(errc::corrupt) : tl::unexpected(mapped.error());
  const encoded_index index{believable_entries((*mapped)->bytes(), log_, facts_.id)};
  auto found = std::make_unique<segment_outcomes>(facts_.id.first);
  const auto done =
      index.size() == facts_.batches ? read_headers(index, 0, *found) : fail(errc::corrupt);
  if ((*mapped)->failed())
    return fail(errc::io_failed, EIO);
  if (!done)
    return tl::unexpected(done.error());
  if (unreadable_.empty()) // Otherwise the operator may still restore the segment.
    write(found->encode(outcomes_extent_of(log_, facts_)));
  runtime::log(runtime::log_level::info, "outcomes_rebuilt",
               {{"log", log_.value}, {"file", path()}});
  return found;
}

result<> outcomes_file::read_headers(const index_view& index, std::size_t from,
                                     segment_outcomes& into) {
  const auto closed = layout::join(directory_, layout::closed_name(facts_.id, facts_.last_ns));
  const auto active = layout::join(directory_, layout::active_name(facts_.id));
  const auto data =
      open_past_gaps(disk_, disk_.exists(active) ? active : closed, {.read_only = true});
  if (!data)
    return tl::unexpected(data.error());
  (*data)->set_read_ahead(false);
  header_reader headers{**data, facts_.file_bytes};
  for (auto at = from; at < index.size(); ++at) {
    const auto entry = index.entry(at);
    if (!entry.transactional && !entry.marker)
      continue;
    const auto header = headers.read(entry, at == 0 ? chain_seed(log_, facts_.id.first)
                                                    : index.entry(at - 1).header_crc);
    if (!header && header.error().code != errc::corrupt)
      return tl::unexpected(header.error());
    const batch_number number{facts_.id.first.value + at};
    if (!header && unreadable_.size() < damaged_batches_max)
      unreadable_.push_back({number, entry.offset, entry.end_offset()});
    into.appended(header ? *header : header_of(entry, log_, number));
  }
  return index.failed() ? fail(errc::io_failed, EIO) : result<>{};
}

result<> remove_outcomes(disk& files, const std::string& directory, segment_id segment) {
  const auto path = layout::join(directory, layout::outcomes_name(segment));
  return files.exists(path) ? files.remove(path) : result<>{};
}

} // namespace lance::storage
