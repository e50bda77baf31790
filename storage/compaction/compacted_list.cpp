#include "storage/compaction/compacted_list.hpp"

#include <algorithm>
#include <set>

#include "runtime/plant.hpp"
#include "storage/disk/options.hpp"
#include "storage/disk/paths.hpp"
#include "storage/disk/small_files.hpp"
#include "storage/format/layout.hpp"
#include "wire/byte_layout.hpp"

namespace lance::storage {

namespace {

std::uint64_t age_of_mark(const clean_mark& mark, const moment& now) noexcept {
  return age_ns(mark.since, now).value_or(0);
}

// Dropping a mark only keeps tombstones for longer. The newest aged mark makes the earlier ones
// needless. Otherwise the mark with the closest neighbours is dropped, so that the marks stay
// spread over delete.retention.ms however frequent the passes are.
void thin_marks(std::vector<clean_mark>& marks, std::uint64_t retention_ns, const moment& now) {
  if (marks.size() <= compacted_list::marks_max)
    return;
  const auto span_around = [&](auto mark) { return age_of_mark(mark[-1], mark[1].since); };
  auto dropped = marks.begin();
  if (age_of_mark(marks[1], now) < retention_ns)
    for (auto each = ++dropped; each + 1 != marks.end(); ++each)
      if (span_around(each) < span_around(dropped))
        dropped = each;
  marks.erase(dropped);
}

bool places_ascend(std::initializer_list<log_place> places) noexcept {
  return std::ranges::is_sorted(places, {}, &log_place::number) &&
         std::ranges::is_sorted(places, {}, &log_place::offset) &&
         std::ranges::is_sorted(places, {}, &log_place::record);
}

bool is_coherent_list(const compacted_list& list) noexcept {
  auto place = list.start;
  for (const auto& each : list.files) {
    const auto& stored = each.stored;
    if (!places_ascend({place, begin_place(each.covers), begin_place(stored), end_place(stored),
                        end_place(each.covers)}) ||
        stored.batches == 0 || stored.batches > stored.file_bytes / batch_header_bytes ||
        stored.file_bytes > max_segment_bytes || stored.file_bytes != each.covers.file_bytes)
      return false;
    place = end_place(each.covers);
  }
  return places_ascend({place, list.border}) &&
         (list.clean_end <= list.border.record ||
          runtime::planted(runtime::plant::clean_end_moved_early)) &&
         list.clean_end <= list.mapped_end && list.horizon <= list.clean_end &&
         std::ranges::is_sorted(list.marks, {}, &clean_mark::end) &&
         (list.marks.empty() || list.marks.back().end <= list.clean_end);
}

std::string compacted_stem(const compacted_facts& facts) {
  return layout::number_text(facts.covers.first_record.value) + '_' + layout::number_text(facts.id);
}

// Returns the first file that ends behind the batch.
auto compacted_behind(std::vector<compacted_facts>& files, batch_number number) noexcept {
  return std::ranges::partition_point(
      files, [number](const auto& each) { return each.covers.end_number() <= number; });
}

} // namespace

compacted_list compacted_list::empty_at(log_id log, const log_place& start) {
  return {.log = log,
          .start = start,
          .border = start,
          .clean_end = start.record,
          .mapped_end = start.record};
}

std::uint64_t compacted_list::bytes() const noexcept {
  std::uint64_t sum = 0;
  for (const auto& each : files)
    sum += each.stored.file_bytes;
  return sum;
}

std::uint64_t compacted_list::keyless_records() const noexcept {
  std::uint64_t sum = 0;
  for (const auto& each : files)
    sum += each.keyless_records;
  return sum;
}

record_number compacted_list::aged_clean_end(std::uint64_t delete_retention_ns,
                                             const moment& now) const noexcept {
  record_number aged{};
  for (const auto& each : marks)
    if (age_of_mark(each, now) >= delete_retention_ns)
      aged = each.end;
  return aged;
}

std::optional<std::uint64_t> compacted_list::next_aging_ns(std::uint64_t delete_retention_ns,
                                                           const moment& now) const noexcept {
  const auto next = std::ranges::upper_bound(marks, aged_clean_end(delete_retention_ns, now), {},
                                             &clean_mark::end);
  if (next == marks.end())
    return std::nullopt;
  return delete_retention_ns - age_of_mark(*next, now);
}

std::optional<std::vector<compacted_facts>> compacted_list::apply(const compaction_switch& change,
                                                                  std::uint64_t delete_retention_ns,
                                                                  const moment& now) {
  const auto first = compacted_behind(files, change.from.number);
  const auto last = compacted_behind(files, change.to.number);
  if (change.from.number < start.number ||
      (first != files.end() && first->covers.id.first < change.from.number) ||
      (last != files.end() && last->covers.id.first < change.to.number))
    return std::nullopt;
  std::vector<compacted_facts> replaced{first, last};
  const auto place = files.erase(first, last);
  if (change.made)
    files.insert(place, *change.made);
  if (change.to.number > border.number)
    border = change.to;
  mapped_end = std::max(mapped_end, change.mapped_end);
  horizon = std::max(horizon, change.horizon);
  removed_tombstones_end = std::max(removed_tombstones_end, change.removed_tombstones_end);
  if (change.clean_end) {
    ++passes;
    last_pass_wall_ns = now.wall_ns;
  }
  if (change.clean_end > clean_end) {
    clean_end = *change.clean_end;
    marks.push_back({clean_end, now});
    thin_marks(marks, delete_retention_ns, now);
  }
  if (runtime::planted(runtime::plant::start_moves_with_border))
    drop_before(change.from);
  return replaced;
}

std::vector<compacted_facts> compacted_list::drop_before(const log_place& place) {
  if (place.number <= start.number)
    return {};
  const auto kept = compacted_behind(files, place.number);
  std::vector<compacted_facts> dropped{files.begin(), kept};
  files.erase(files.begin(), kept);
  const bool covered = !files.empty() && files.front().covers.id.first <= place.number;
  start = covered ? begin_place(files.front().covers) : place;
  if (start.number > border.number)
    border = start;
  clean_end = std::max(clean_end, start.record);
  mapped_end = std::max(mapped_end, clean_end);
  return dropped;
}

std::vector<std::byte> encode(const compacted_list& list) {
  return wire::to_file(list);
}

result<compacted_list> decode_compacted_list(byte_view bytes) {
  auto list = wire::from_file<compacted_list>(bytes);
  if (list && !is_coherent_list(*list))
    return fail(errc::bad_format);
  return list;
}

std::string compacted_directory(std::string_view directory) {
  return layout::join(directory, compacted_directory_name);
}

std::string compacted_path(std::string_view directory, const compacted_facts& facts) {
  return layout::join(compacted_directory(directory), compacted_stem(facts) + ".cmp");
}

std::string compacted_index_path(std::string_view directory, const compacted_facts& facts) {
  return layout::join(compacted_directory(directory), compacted_stem(facts) + ".idx");
}

result<> write_compacted_list(disk& files, const std::string& directory, const compacted_list& list,
                              std::string_view name) {
  // The previous list is better than one that the next start would refuse.
  const auto bytes = encode(list);
  if (!is_coherent_list(list) || bytes.size() > compacted_list_bytes_max)
    return fail(errc::internal);
  const auto folder = compacted_directory(directory);
  const auto path = layout::join(folder, name);
  if (!files.exists(path)) {
    // An earlier attempt may have made the directory, and failed to sync its name.
    auto made = files.make_directories(folder);
    if (made)
      made = files.sync_directory(directory);
    if (!made)
      return made;
  }
  return write_file_atomically(files, path, bytes);
}

result<std::optional<compacted_list>> read_compacted_list(disk& files, const std::string& directory,
                                                          log_id log, std::string_view name) {
  const auto path = layout::join(compacted_directory(directory), name);
  if (!files.exists(path))
    return std::nullopt;
  const auto text = read_small_file(files, path, compacted_list_bytes_max);
  if (!text)
    return text.error().code == errc::too_large ? fail(errc::bad_format)
                                                : tl::unexpected(text.error());
  auto list = decode_compacted_list(as_bytes(*text));
  if (!list || list->log != log)
    return fail(errc::bad_format);
  return std::move(*list);
}

result<> remove_compacted_file(disk& files, const std::string& directory,
                               const compacted_facts& facts) {
  result<> done;
  for (const auto& path :
       {compacted_path(directory, facts), compacted_index_path(directory, facts)})
    if (done && files.exists(path))
      done = files.remove(path);
  return done;
}

result<> remove_unlisted_files(disk& files, const std::string& directory,
                               const compacted_list& list) {
  const auto folder = compacted_directory(directory);
  if (!files.exists(folder))
    return {};
  auto names = files.list(folder);
  if (!names)
    return tl::unexpected(names.error());
  std::set<std::string> listed;
  for (const auto& each : list.files)
    listed.insert(compacted_stem(each));
  std::erase_if(*names, [&](const std::string& name) {
    if (name.ends_with(".cmp") || name.ends_with(".idx"))
      return listed.contains(name.substr(0, name.rfind('.')));
    return !name.ends_with(".tmp") && !name.ends_with(".new");
  });
  // A process that was killed may have renamed the list without syncing the directory.
  auto done = names->empty() ? result<>{} : files.sync_directory(folder);
  for (const auto& name : *names)
    if (done)
      done = files.remove(layout::join(folder, name));
  return done;
}

} // namespace lance::storage
