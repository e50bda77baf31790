#include "storage/remote/manifest.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include "storage/disk/paths.hpp"
#include "wire/byte_layout.hpp"

namespace lance::storage::remote {

namespace {

constexpr std::uint64_t manifest_head_bytes = 64;
constexpr std::uint64_t manifest_entry_bytes =
    wire::fixed_bytes<manifest_entry> + wire::checksum_bytes;
/// Entries per read or write (200 KB).
constexpr std::uint64_t entries_at_once = 1024;
/// Reads are retried, because a bit may flip in transit, or the header may be read during a write.
constexpr unsigned manifest_reads_max = 3;

struct sent_entries {
  std::vector<segment_metadata> entries;
  static void layout(auto& self, auto& io) { io(self.entries, {.count_min = 1}); }
};

// Returns the first ordinal of the block that ends with this one.
constexpr std::uint64_t block_begin(std::uint64_t ordinal) noexcept {
  return (ordinal + 1) & ordinal;
}

std::optional<manifest_entry> decode_manifest_entry(byte_view bytes) {
  const auto content = wire::without_sum(bytes.first(std::min(bytes.size(), manifest_entry_bytes)));
  const auto found = wire::from_fixed<manifest_entry>(content.value_or(byte_view{}));
  return found && well_formed(found->metadata) ? std::optional{*found} : std::nullopt;
}

} // namespace

std::string manifest_directory(std::string_view directory) {
  return layout::join(directory, manifest_directory_name);
}

std::string manifest_path(std::string_view directory, std::string_view name) {
  return layout::join(manifest_directory(directory), name);
}

manifest::manifest(disk& files, std::string directory, std::string_view name,
                   std::unique_ptr<file> data, log_id log)
    : disk_(&files), directory_(std::move(directory)), name_(name),
      data_(std::move(data)), head_{log} {
  static_assert(wire::fixed_bytes<head> + wire::checksum_bytes == manifest_head_bytes);
  data_->set_read_ahead(false);
}

result<manifest> manifest::open(disk& files, const std::string& directory, log_id log,
                                bool read_only) {
  auto data = files.open(manifest_path(directory), {.read_only = read_only});
  if (!data)
    return data.error().system == ENOENT ? fail(errc::corrupt) : tl::unexpected(data.error());
  manifest list{files, directory, manifest_name, std::move(*data), log};
  if (const auto read = list.read_head(); !read)
    return tl::unexpected(read.error());
  return list;
}

result<manifest> manifest::create(disk& files, const std::string& directory, log_id log,
                                  std::string_view name) {
  if (!files.exists(directory)) // Do not recreate a log that another program has moved.
    return fail(errc::io_failed, ENOENT);
  const auto path = manifest_path(directory, name);
  auto done = files.make_directories(manifest_directory(directory));
  if (done) // An earlier process may have made the directory without syncing its name.
    done = files.sync_directory(directory);
  if (done && files.exists(path)) // The sync of that file may have failed.
    done = files.remove(path);
  auto data = done ? files.open(path, {.create = true}) : tl::unexpected(done.error());
  // Preallocate the header, because it must be rewritable on a full disk.
  done = data ? (*data)->allocate(manifest_head_bytes) : tl::unexpected(data.error());
  if (!done)
    return tl::unexpected(done.error());
  return manifest{files, directory, name, std::move(*data), log};
}

result<> manifest::read_head() {
  for (unsigned tries = 0; tries < manifest_reads_max; ++tries) {
    std::array<std::byte, manifest_head_bytes> bytes{};
    if (const auto got = data_->read_now(0, bytes); !got)
      return tl::unexpected(got.error());
    const auto found = wire::from_file<head>(bytes);
    if (found && found->log == head_.log && found->base <= found->first &&
        found->first <= found->end && found->end < std::uint64_t{1} << 48U) {
      head_ = *found;
      return {};
    }
  }
  return fail(errc::corrupt);
}

void manifest::set_range(std::uint64_t first, std::uint64_t end) noexcept {
  head_.first = first;
  head_.end = end;
}

// -- reading -------------------------------------------------------------------------------------

result<manifest_entry> manifest::entry(std::uint64_t ordinal) {
  if (source_)
    return source_(ordinal);
  return entries(ordinal, ordinal + 1).map([](const auto& found) { return found.front(); });
}

result<std::vector<manifest_entry>> manifest::entries(std::uint64_t from, std::uint64_t to) {
  if (from < head_.base)
    return fail(errc::log_opening);
  std::vector<manifest_entry> found;
  std::vector<std::byte> bytes;
  for (unsigned failures = 0; from < to;) {
    bytes.resize(std::min(to - from, entries_at_once) * manifest_entry_bytes);
    const auto got =
        data_->read_now(manifest_head_bytes + (from - head_.base) * manifest_entry_bytes, bytes);
    if (!got)
      return tl::unexpected(got.error());
    const auto wanted_end = from + bytes.size() / manifest_entry_bytes;
    for (auto rest = byte_view{bytes}.first(*got); from < wanted_end; ++from) {
      const auto next = decode_manifest_entry(rest);
      if (!next || next->ordinal != from)
        break;
      found.push_back(*next);
      rest = rest.subspan(manifest_entry_bytes);
      failures = 0;
    }
    if (from < wanted_end && ++failures == manifest_reads_max)
      return fail(errc::corrupt);
  }
  return found;
}

// Exponential search, followed by binary search.
result<std::uint64_t> manifest::prefix_end(std::uint64_t from, const entry_test& holds) {
  auto to = head_.end;
  for (std::uint64_t step = 1; from < to;) {
    const auto probe = from + std::min(step - 1, (to - from) / 2);
    const auto found = entry(probe);
    if (!found)
      return tl::unexpected(found.error());
    if (holds(*found))
      from = probe + 1;
    else
      to = probe;
    step = std::min(2 * step, head_.end);
  }
  return from;
}

// Returns blocks and single entries that make up [from, to), in ascending order. A block that
// reaches below `from` is never used, so the times of dropped entries do not count.
result<std::vector<manifest::block>> manifest::blocks(std::uint64_t from, std::uint64_t to) {
  std::vector<block> found;
  while (from < to) {
    auto last = entry(--to);
    if (!last)
      return tl::unexpected(last.error());
    if (block_begin(to) >= from)
      to = block_begin(to);
    else
      last->block_times = last->metadata.times;
    found.push_back({*last, to});
  }
  std::ranges::reverse(found);
  return found;
}

result<greatest_times> manifest::times_from(std::uint64_t from) {
  return blocks(from, head_.end).map([](const auto& found) {
    greatest_times times;
    for (const auto& each : found)
      times.continue_with(each.last.block_times);
    return times;
  });
}

result<std::optional<manifest_entry>> manifest::find_times(std::uint64_t from,
                                                           const times_test& holds, bool last) {
  return search(from, head_.end, holds, last);
}

// Each level of the recursion at least halves the range.
result<std::optional<manifest_entry>> manifest::search(std::uint64_t from, std::uint64_t to,
                                                       const times_test& holds, bool last) {
  auto found = blocks(from, to);
  if (!found)
    return tl::unexpected(found.error());
  if (last)
    std::ranges::reverse(*found);
  const auto match =
      std::ranges::find_if(*found, [&](const auto& each) { return holds(each.last.block_times); });
  if (match == found->end())
    return std::nullopt;
  if (last && holds(match->last.metadata.times))
    return match->last;
  auto inner = search(match->begin, match->last.ordinal, holds, last);
  return inner && !*inner ? match->last : inner;
}

result<manifest_summary> manifest::summary() {
  manifest_summary made{head_.first, head_.end};
  if (made.empty())
    return made;
  const auto front = entry(made.first);
  const auto back = front ? entry(made.end - 1) : front;
  if (!back)
    return tl::unexpected(back.error());
  made.front = *front;
  made.back = *back;
  if (back->gaps_end - front->gaps_end > gaps_max)
    return fail(errc::too_large);
  auto from = made.first;
  for (auto seen = front->gaps_end; seen != back->gaps_end; ++seen) {
    const auto at = prefix_end(from, [seen](const auto& each) { return each.gaps_end <= seen; });
    const auto gap = at ? entry(*at) : tl::unexpected(at.error());
    if (!gap)
      return tl::unexpected(gap.error());
    auto begin = begin_place(gap->metadata.facts);
    if (!made.gaps.empty() && made.gaps.back().to == begin) {
      begin = made.gaps.back().from;
      made.gaps.pop_back();
    }
    made.gaps.push_back(gap_between(begin, end_place(gap->metadata.facts)));
    from = *at + 1;
  }
  return made;
}

// -- writing -------------------------------------------------------------------------------------

result<> manifest::append(std::span<const segment_metadata> added, const log_place& local_start) {
  if (!back_ && head_.first < head_.end) {
    const auto last = entry(head_.end - 1);
    if (!last)
      return tl::unexpected(last.error());
    back_ = *last;
  }
  std::vector<manifest_entry> unwritten;
  for (const auto& each : added) {
    if (each.is_gap())
      continue;
    auto done = fill_up_to(begin_place(each.facts), unwritten);
    if (done)
      done = add(each, unwritten);
    if (done && unwritten.size() >= entries_at_once)
      done = write(unwritten);
    if (!done)
      return done;
  }
  const auto filled = fill_up_to(local_start, unwritten);
  return filled ? write(unwritten) : filled;
}

// A gap takes the timestamps of the previous batch, which keeps the entries sorted by time.
result<> manifest::fill_up_to(const log_place& place, std::vector<manifest_entry>& unwritten) {
  if (!back_ || end_place(back_->metadata.facts) == place)
    return {};
  const auto& last = back_->metadata.facts;
  return add({.facts = {.id = {last.end_number(), last.last_ns},
                        .last_ns = last.last_ns,
                        .first_elapsed_ns = last.last_elapsed_ns,
                        .last_elapsed_ns = last.last_elapsed_ns,
                        .batches = place.number.value - last.end_number().value,
                        .first_offset = last.end_offset,
                        .end_offset = place.offset,
                        .first_record = last.end_record,
                        .end_record = place.record}},
             unwritten);
}

result<> manifest::add(const segment_metadata& added, std::vector<manifest_entry>& unwritten) {
  if (!well_formed(added))
    return fail(errc::invalid_request);
  manifest_entry next{added, head_.end + unwritten.size(), added.facts.file_bytes,
                      added.is_gap() ? 1U : 0U, added.times};
  if (back_) {
    next.bytes_end += back_->bytes_end;
    next.gaps_end += back_->gaps_end;
  }
  const auto begin = std::max(block_begin(next.ordinal), head_.first);
  for (auto to = next.ordinal; to > begin; to = block_begin(to - 1)) {
    auto earlier = to > head_.end ? unwritten[to - 1 - head_.end] : entry(to - 1);
    if (!earlier)
      return tl::unexpected(earlier.error());
    earlier->block_times.continue_with(next.block_times);
    next.block_times = earlier->block_times;
  }
  back_ = unwritten.emplace_back(next);
  return {};
}

result<> manifest::write(std::vector<manifest_entry>& unwritten) {
  if (unwritten.empty())
    return {};
  constexpr auto summed = wire::fixed_bytes<manifest_entry>;
  std::vector<std::byte> bytes(unwritten.size() * manifest_entry_bytes);
  auto* to = bytes.data();
  for (const auto& each : unwritten) {
    wire::write_fixed(each, to);
    store_le(to + summed, wire::castagnoli({to, summed}));
    to += manifest_entry_bytes;
  }
  const auto position = manifest_head_bytes + (head_.end - head_.base) * manifest_entry_bytes;
  head_.end += unwritten.size();
  unwritten.clear();
  unsynced_ = true;
  return data_->write_now(position, bytes);
}

result<> manifest::drop_before(batch_number start) {
  auto first = prefix_end(
      head_.first, [start](const auto& each) { return each.metadata.facts.end_number() <= start; });
  for (; first && *first < head_.end; ++*first) {
    const auto next = entry(*first);
    if (!next)
      return tl::unexpected(next.error());
    if (!next->metadata.is_gap())
      break;
  }
  return first.map([this](std::uint64_t ordinal) { head_.first = ordinal; });
}

result<> manifest::commit() {
  if (std::exchange(unsynced_, false))
    if (const auto synced = data_->sync(); !synced)
      return synced;
  in_doubt_ = name_ == manifest_name;
  auto done = data_->write_now(0, wire::to_file(head_));
  if (done)
    done = data_->sync();
  if (done && in_doubt_) // An earlier rename of the file may not be durable yet.
    done = disk_->sync_directory(manifest_directory(directory_));
  in_doubt_ = in_doubt_ && !done;
  return done;
}

result<> manifest::publish() {
  auto done = disk_->rename(manifest_path(directory_, name_), manifest_path(directory_));
  if (!done)
    return done;
  name_ = manifest_name;
  done = disk_->sync_directory(manifest_directory(directory_));
  in_doubt_ = !done;
  return done;
}

result<> manifest::reclaim() {
  constexpr std::uint64_t dropped_entries_min = 64;
  const auto count = head_.end - head_.first;
  if (head_.first - head_.base < std::max(count, dropped_entries_min))
    return {};
  // The rewrite must leave free space, which this and other logs need to delete segments.
  const auto space = disk_->space(directory_);
  if (!space || space->free_bytes < 4 * (count * manifest_entry_bytes + block_bytes))
    return fail(errc::io_failed, ENOSPC);
  auto copy = create(*disk_, directory_, head_.log, new_manifest_name);
  if (!copy)
    return tl::unexpected(copy.error());
  copy->head_ = {head_.log, head_.first, head_.first, head_.first};
  result<> done;
  while (done && copy->end() < head_.end) {
    auto some = entries(copy->end(), std::min(copy->end() + entries_at_once, head_.end));
    done = some ? copy->write(*some) : tl::unexpected(some.error());
  }
  if (done)
    done = copy->commit();
  if (done)
    return copy->publish();
  (void)disk_->remove(manifest_path(directory_, new_manifest_name));
  return done;
}

result<manifest::salvaged_entries> manifest::salvage(disk& files, const std::string& directory,
                                                     log_id log) {
  auto data = files.open(manifest_path(directory), {.read_only = true});
  const auto size = data ? (*data)->size() : tl::unexpected(data.error());
  if (!size)
    return tl::unexpected(size.error());
  manifest list{files, directory, manifest_name, std::move(*data), log};
  const auto stored = (*size - std::min(*size, manifest_head_bytes)) / manifest_entry_bytes;
  const bool has_head = list.read_head().has_value();
  const auto from = list.first() - list.head_.base;
  const auto to = has_head ? list.end() - list.head_.base : stored;
  salvaged_entries found{.complete = has_head && to <= stored};
  for (auto at = from; at < std::min(to, stored); ++at) {
    std::array<std::byte, manifest_entry_bytes> bytes{};
    // An unreadable entry counts as a corrupted one.
    (void)list.data_->read_now(manifest_head_bytes + at * manifest_entry_bytes, bytes);
    const auto next = decode_manifest_entry(bytes);
    if (next && (!has_head || next->ordinal == list.head_.base + at) &&
        (found.entries.empty() ||
         next->metadata.facts.id.first >= found.entries.back().facts.end_number()))
      found.entries.push_back(next->metadata);
    else
      found.complete = false;
  }
  return found;
}

result<> write_manifest(disk& files, const std::string& directory, log_id log,
                        std::span<const segment_metadata> entries, const log_place& local_start) {
  auto list = manifest::create(files, directory, log, new_manifest_name);
  auto done = list ? list->append(entries, local_start) : tl::unexpected(list.error());
  if (done)
    done = list->summary().map([](const auto&) {});
  if (done)
    done = list->commit();
  return done ? list->publish() : done;
}

// -- copying -------------------------------------------------------------------------------------

result<std::vector<std::byte>> read_sent_entries(disk& files, const std::string& directory,
                                                 log_id log, batch_number from, batch_number end,
                                                 std::size_t bytes) {
  auto list = manifest::open(files, directory, log);
  if (!list)
    return tl::unexpected(list.error());
  const auto first = list->prefix_end(
      list->first(), [from](const auto& each) { return each.metadata.facts.end_number() <= from; });
  if (!first)
    return tl::unexpected(first.error());
  const auto most = std::max<std::uint64_t>(bytes / manifest_entry_bytes, 1);
  const auto found = list->entries(*first, std::min(*first + most, list->end()));
  if (!found)
    return tl::unexpected(found.error());
  sent_entries sent;
  for (const auto& each : *found)
    if (each.metadata.facts.end_number() <= end)
      sent.entries.push_back(each.metadata);
  return sent.entries.empty() ? std::vector<std::byte>{} : wire::to_file(sent);
}

result<std::vector<segment_metadata>> decode_sent_entries(byte_view bytes) {
  auto sent = wire::from_file<sent_entries>(bytes);
  const auto are_apart = [](const segment_metadata& a, const segment_metadata& b) {
    return end_place(a.facts) != begin_place(b.facts);
  };
  if (!sent ||
      !std::ranges::all_of(sent->entries, [](const auto& one) { return well_formed(one); }) ||
      std::ranges::adjacent_find(sent->entries, are_apart) != sent->entries.end())
    return fail(errc::corrupt);
  return std::move(sent->entries);
}

} // namespace lance::storage::remote
