#include "storage/remote/remote_list.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include "storage/disk/paths.hpp"
#include "wire/byte_layout.hpp"

namespace lance::storage {

namespace {

constexpr std::uint64_t list_head_bytes = 64;
constexpr std::uint64_t listed_row_bytes = wire::fixed_bytes<listed_row> + wire::checksum_bytes;
/// One read or write takes at most so many rows, which are 200 KB.
constexpr std::uint64_t rows_at_once = 1024;
/// A bit may flip on its way from the device, and a head may be read while it is written.
constexpr unsigned list_reads_max = 3;

struct sent_rows {
  std::vector<remote_row> rows;
  static void layout(auto& self, auto& io) { io(self.rows, {.count_min = 1}); }
};

// Returns the first ordinal of the block that ends with this one.
constexpr std::uint64_t block_begin(std::uint64_t ordinal) noexcept {
  return (ordinal + 1) & ordinal;
}

std::optional<listed_row> decode_listed_row(byte_view bytes) {
  const auto content = wire::without_sum(bytes.first(std::min(bytes.size(), listed_row_bytes)));
  const auto found = wire::from_fixed<listed_row>(content.value_or(byte_view{}));
  return found && well_formed(found->row) ? std::optional{*found} : std::nullopt;
}

} // namespace

std::string remote_directory(std::string_view directory) {
  return layout::join(directory, remote_directory_name);
}

std::string remote_list_path(std::string_view directory, std::string_view name) {
  return layout::join(remote_directory(directory), name);
}

remote_list::remote_list(disk& files, std::string directory, std::string_view name,
                         std::unique_ptr<file> data, log_id log)
    : disk_(&files), directory_(std::move(directory)), name_(name),
      data_(std::move(data)), head_{log} {
  static_assert(wire::fixed_bytes<head> + wire::checksum_bytes == list_head_bytes);
  data_->set_read_ahead(false);
}

result<remote_list> remote_list::open(disk& files, const std::string& directory, log_id log,
                                      bool read_only) {
  auto data = files.open(remote_list_path(directory), {.read_only = read_only});
  if (!data)
    return data.error().system == ENOENT ? fail(errc::corrupt) : tl::unexpected(data.error());
  remote_list list{files, directory, remote_list_name, std::move(*data), log};
  if (const auto read = list.read_head(); !read)
    return tl::unexpected(read.error());
  return list;
}

result<remote_list> remote_list::create(disk& files, const std::string& directory, log_id log,
                                        std::string_view name) {
  if (!files.exists(directory)) // Another program has moved the log, which must not be made again.
    return fail(errc::io_failed, ENOENT);
  const auto path = remote_list_path(directory, name);
  auto done = files.make_directories(remote_directory(directory));
  if (done) // An earlier process may have made the directory without syncing its name.
    done = files.sync_directory(directory);
  if (done && files.exists(path)) // The sync of that file may have failed.
    done = files.remove(path);
  auto data = done ? files.open(path, {.create = true}) : tl::unexpected(done.error());
  // The head is written again on a full disk, so its space has to be the file's own.
  done = data ? (*data)->allocate(list_head_bytes) : tl::unexpected(data.error());
  if (!done)
    return tl::unexpected(done.error());
  return remote_list{files, directory, name, std::move(*data), log};
}

result<> remote_list::read_head() {
  for (unsigned tries = 0; tries < list_reads_max; ++tries) {
    std::array<std::byte, list_head_bytes> bytes{};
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

void remote_list::set_range(std::uint64_t first, std::uint64_t end) noexcept {
  head_.first = first;
  head_.end = end;
}

// -- reading -------------------------------------------------------------------------------------

result<listed_row> remote_list::row(std::uint64_t ordinal) {
  if (source_)
    return source_(ordinal);
  return rows(ordinal, ordinal + 1).map([](const auto& found) { return found.front(); });
}

result<std::vector<listed_row>> remote_list::rows(std::uint64_t from, std::uint64_t to) {
  if (from < head_.base)
    return fail(errc::log_opening);
  std::vector<listed_row> found;
  std::vector<std::byte> bytes;
  for (unsigned failures = 0; from < to;) {
    bytes.resize(std::min(to - from, rows_at_once) * listed_row_bytes);
    const auto got =
        data_->read_now(list_head_bytes + (from - head_.base) * listed_row_bytes, bytes);
    if (!got)
      return tl::unexpected(got.error());
    const auto wanted_end = from + bytes.size() / listed_row_bytes;
    for (auto rest = byte_view{bytes}.first(*got); from < wanted_end; ++from) {
      const auto next = decode_listed_row(rest);
      if (!next || next->ordinal != from)
        break;
      found.push_back(*next);
      rest = rest.subspan(listed_row_bytes);
      failures = 0;
    }
    if (from < wanted_end && ++failures == list_reads_max)
      return fail(errc::corrupt);
  }
  return found;
}

// The steps double until one has passed the end of the prefix, and then halve.
result<std::uint64_t> remote_list::prefix_end(std::uint64_t from, const row_test& holds) {
  auto to = head_.end;
  for (std::uint64_t step = 1; from < to;) {
    const auto probe = from + std::min(step - 1, (to - from) / 2);
    const auto found = row(probe);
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

// Returns blocks and single rows that make up [from, to), in ascending order. A block that reaches
// below `from` is never used, so the times of dropped rows do not count.
result<std::vector<remote_list::block>> remote_list::blocks(std::uint64_t from, std::uint64_t to) {
  std::vector<block> found;
  while (from < to) {
    auto last = row(--to);
    if (!last)
      return tl::unexpected(last.error());
    if (block_begin(to) >= from)
      to = block_begin(to);
    else
      last->block_times = last->row.times;
    found.push_back({*last, to});
  }
  std::ranges::reverse(found);
  return found;
}

result<greatest_times> remote_list::times_from(std::uint64_t from) {
  return blocks(from, head_.end).map([](const auto& found) {
    greatest_times times;
    for (const auto& each : found)
      times.continue_with(each.last.block_times);
    return times;
  });
}

result<std::optional<listed_row>> remote_list::find_times(std::uint64_t from,
                                                          const times_test& holds, bool last) {
  return search(from, head_.end, holds, last);
}

// Each level of the recursion at least halves the range.
result<std::optional<listed_row>> remote_list::search(std::uint64_t from, std::uint64_t to,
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
  if (last && holds(match->last.row.times))
    return match->last;
  auto inner = search(match->begin, match->last.ordinal, holds, last);
  return inner && !*inner ? match->last : inner;
}

result<list_summary> remote_list::summary() {
  list_summary made{head_.first, head_.end};
  if (made.empty())
    return made;
  const auto front = row(made.first);
  const auto back = front ? row(made.end - 1) : front;
  if (!back)
    return tl::unexpected(back.error());
  made.front = *front;
  made.back = *back;
  if (back->gaps_end - front->gaps_end > remote_gaps_max)
    return fail(errc::too_large);
  auto from = made.first;
  for (auto seen = front->gaps_end; seen != back->gaps_end; ++seen) {
    const auto at = prefix_end(from, [seen](const auto& each) { return each.gaps_end <= seen; });
    const auto gap = at ? row(*at) : tl::unexpected(at.error());
    if (!gap)
      return tl::unexpected(gap.error());
    auto begin = begin_place(gap->row.facts);
    if (!made.gaps.empty() && made.gaps.back().to == begin) {
      begin = made.gaps.back().from;
      made.gaps.pop_back();
    }
    made.gaps.push_back(gap_between(begin, end_place(gap->row.facts)));
    from = *at + 1;
  }
  return made;
}

// -- writing -------------------------------------------------------------------------------------

result<> remote_list::append(std::span<const remote_row> added, const log_place& border) {
  if (!back_ && head_.first < head_.end) {
    const auto last = row(head_.end - 1);
    if (!last)
      return tl::unexpected(last.error());
    back_ = *last;
  }
  std::vector<listed_row> unwritten;
  for (const auto& each : added) {
    if (each.is_gap())
      continue;
    auto done = fill_up_to(begin_place(each.facts), unwritten);
    if (done)
      done = add(each, unwritten);
    if (done && unwritten.size() >= rows_at_once)
      done = write(unwritten);
    if (!done)
      return done;
  }
  const auto filled = fill_up_to(border, unwritten);
  return filled ? write(unwritten) : filled;
}

// A gap has the times of the batch in front, so that the times of the rows ascend.
result<> remote_list::fill_up_to(const log_place& place, std::vector<listed_row>& unwritten) {
  if (!back_ || end_place(back_->row.facts) == place)
    return {};
  const auto& last = back_->row.facts;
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

result<> remote_list::add(const remote_row& added, std::vector<listed_row>& unwritten) {
  if (!well_formed(added))
    return fail(errc::invalid_request);
  listed_row next{added, head_.end + unwritten.size(), added.facts.file_bytes,
                  added.is_gap() ? 1U : 0U, added.times};
  if (back_) {
    next.bytes_end += back_->bytes_end;
    next.gaps_end += back_->gaps_end;
  }
  const auto begin = std::max(block_begin(next.ordinal), head_.first);
  for (auto to = next.ordinal; to > begin; to = block_begin(to - 1)) {
    auto earlier = to > head_.end ? unwritten[to - 1 - head_.end] : row(to - 1);
    if (!earlier)
      return tl::unexpected(earlier.error());
    earlier->block_times.continue_with(next.block_times);
    next.block_times = earlier->block_times;
  }
  back_ = unwritten.emplace_back(next);
  return {};
}

result<> remote_list::write(std::vector<listed_row>& unwritten) {
  if (unwritten.empty())
    return {};
  constexpr auto summed = wire::fixed_bytes<listed_row>;
  std::vector<std::byte> bytes(unwritten.size() * listed_row_bytes);
  auto* to = bytes.data();
  for (const auto& each : unwritten) {
    wire::write_fixed(each, to);
    store_le(to + summed, wire::castagnoli({to, summed}));
    to += listed_row_bytes;
  }
  const auto position = list_head_bytes + (head_.end - head_.base) * listed_row_bytes;
  head_.end += unwritten.size();
  unwritten.clear();
  unsynced_ = true;
  return data_->write_now(position, bytes);
}

result<> remote_list::drop_before(batch_number start) {
  auto first = prefix_end(
      head_.first, [start](const auto& each) { return each.row.facts.end_number() <= start; });
  for (; first && *first < head_.end; ++*first) {
    const auto next = row(*first);
    if (!next)
      return tl::unexpected(next.error());
    if (!next->row.is_gap())
      break;
  }
  return first.map([this](std::uint64_t ordinal) { head_.first = ordinal; });
}

result<> remote_list::commit() {
  if (std::exchange(unsynced_, false))
    if (const auto synced = data_->sync(); !synced)
      return synced;
  in_doubt_ = name_ == remote_list_name;
  auto done = data_->write_now(0, wire::to_file(head_));
  if (done)
    done = data_->sync();
  if (done && in_doubt_) // An earlier rename of the file may not be durable yet.
    done = disk_->sync_directory(remote_directory(directory_));
  in_doubt_ = in_doubt_ && !done;
  return done;
}

result<> remote_list::publish() {
  auto done = disk_->rename(remote_list_path(directory_, name_), remote_list_path(directory_));
  if (!done)
    return done;
  name_ = remote_list_name;
  done = disk_->sync_directory(remote_directory(directory_));
  in_doubt_ = !done;
  return done;
}

result<> remote_list::reclaim() {
  constexpr std::uint64_t dropped_rows_min = 64;
  const auto count = head_.end - head_.first;
  if (head_.first - head_.base < std::max(count, dropped_rows_min))
    return {};
  // The copy must not take the last space, which the trims of this and other logs need.
  const auto space = disk_->space(directory_);
  if (!space || space->free_bytes < 4 * (count * listed_row_bytes + block_bytes))
    return fail(errc::io_failed, ENOSPC);
  auto copy = create(*disk_, directory_, head_.log, new_remote_list_name);
  if (!copy)
    return tl::unexpected(copy.error());
  copy->head_ = {head_.log, head_.first, head_.first, head_.first};
  result<> done;
  while (done && copy->end() < head_.end) {
    auto some = rows(copy->end(), std::min(copy->end() + rows_at_once, head_.end));
    done = some ? copy->write(*some) : tl::unexpected(some.error());
  }
  if (done)
    done = copy->commit();
  if (done)
    return copy->publish();
  (void)disk_->remove(remote_list_path(directory_, new_remote_list_name));
  return done;
}

result<remote_list::salvaged_rows> remote_list::salvage(disk& files, const std::string& directory,
                                                        log_id log) {
  auto data = files.open(remote_list_path(directory), {.read_only = true});
  const auto size = data ? (*data)->size() : tl::unexpected(data.error());
  if (!size)
    return tl::unexpected(size.error());
  remote_list list{files, directory, remote_list_name, std::move(*data), log};
  const auto stored = (*size - std::min(*size, list_head_bytes)) / listed_row_bytes;
  const bool has_head = list.read_head().has_value();
  const auto from = list.first() - list.head_.base;
  const auto to = has_head ? list.end() - list.head_.base : stored;
  salvaged_rows found{.complete = has_head && to <= stored};
  for (auto at = from; at < std::min(to, stored); ++at) {
    std::array<std::byte, listed_row_bytes> bytes{};
    // An unreadable row counts as a corrupted one.
    (void)list.data_->read_now(list_head_bytes + at * listed_row_bytes, bytes);
    const auto next = decode_listed_row(bytes);
    if (next && (!has_head || next->ordinal == list.head_.base + at) &&
        (found.rows.empty() || next->row.facts.id.first >= found.rows.back().facts.end_number()))
      found.rows.push_back(next->row);
    else
      found.complete = false;
  }
  return found;
}

result<> write_remote_list(disk& files, const std::string& directory, log_id log,
                           std::span<const remote_row> rows, const log_place& border) {
  auto list = remote_list::create(files, directory, log, new_remote_list_name);
  auto done = list ? list->append(rows, border) : tl::unexpected(list.error());
  if (done)
    done = list->summary().map([](const auto&) {});
  if (done)
    done = list->commit();
  return done ? list->publish() : done;
}

// -- copying -------------------------------------------------------------------------------------

result<std::vector<std::byte>> read_sent_rows(disk& files, const std::string& directory, log_id log,
                                              batch_number from, batch_number end,
                                              std::size_t bytes) {
  auto list = remote_list::open(files, directory, log);
  if (!list)
    return tl::unexpected(list.error());
  const auto first = list->prefix_end(
      list->first(), [from](const auto& each) { return each.row.facts.end_number() <= from; });
  if (!first)
    return tl::unexpected(first.error());
  const auto most = std::max<std::uint64_t>(bytes / listed_row_bytes, 1);
  const auto found = list->rows(*first, std::min(*first + most, list->end()));
  if (!found)
    return tl::unexpected(found.error());
  sent_rows sent;
  for (const auto& each : *found)
    if (each.row.facts.end_number() <= end)
      sent.rows.push_back(each.row);
  return sent.rows.empty() ? std::vector<std::byte>{} : wire::to_file(sent);
}

result<std::vector<remote_row>> decode_sent_rows(byte_view bytes) {
  auto sent = wire::from_file<sent_rows>(bytes);
  const auto are_apart = [](const remote_row& a, const remote_row& b) {
    return end_place(a.facts) != begin_place(b.facts);
  };
  if (!sent || !std::ranges::all_of(sent->rows, [](const auto& one) { return well_formed(one); }) ||
      std::ranges::adjacent_find(sent->rows, are_apart) != sent->rows.end())
    return fail(errc::corrupt);
  return std::move(sent->rows);
}

} // namespace lance::storage
