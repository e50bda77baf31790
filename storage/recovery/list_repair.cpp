#include "storage/recovery/list_repair.hpp"

#include <charconv>

#include "storage/format/layout.hpp"
#include "storage/integrity/compacted_check.hpp"
#include "storage/integrity/examine.hpp"

namespace lance::storage {

namespace {

result<segment_facts> facts_of_intact_file(disk& files, const std::string& path) {
  const auto found = examine(files, path);
  if (!found)
    return tl::unexpected(found.error());
  if (found->state != segment_state::ok)
    return fail(errc::corrupt);
  const auto& first = found->batches.front().header;
  const auto& last = found->batches.back().header;
  return segment_facts{.id = found->segment,
                       .last_ns = last.append_time_ns,
                       .first_elapsed_ns = first.key.timestamp_ns(),
                       .last_elapsed_ns = last.key.timestamp_ns(),
                       .file_bytes = found->file_bytes,
                       .batches = found->batches.size(),
                       .first_offset = first.offset,
                       .end_offset = last.original_end(),
                       .first_record = first.first_record,
                       .end_record = last.end_record()};
}

result<list_repair> fit_list_to_files(disk& files, const std::string& directory,
                                      compacted_list list) {
  list_repair plan{.list = std::move(list)};
  for (auto& each : std::exchange(plan.list.files, {})) {
    const auto path = compacted_path(directory, each);
    if (!files.exists(path)) {
      plan.lost.push_back(gap_between(begin_place(each.covers), end_place(each.covers)));
      continue;
    }
    const auto data = files.open(path, {.read_only = true});
    if (!data || (*data)->size() != each.stored.file_bytes) {
      const auto found = facts_of_intact_file(files, path);
      if (!found)
        return tl::unexpected(found.error());
      plan.lost.push_back(gap_between(end_place(*found), end_place(each.covers)));
      each.stored = *found;
      each.covers.file_bytes = found->file_bytes;
    }
    plan.list.files.push_back(each);
  }
  return plan;
}

// The list knows no clean end, so the next pass maps all keys and counts the records. Readers must
// assume that tombstones were removed up to the border.
result<list_repair> rebuild_list(disk& files, const std::string& directory, log_id log,
                                 const log_place& border) {
  list_repair plan{.list = compacted_list::empty_at(log, border), .rebuilt = true};
  const auto folder = compacted_directory(directory);
  if (!files.exists(folder))
    return plan;
  const auto names = files.list(folder);
  if (!names)
    return tl::unexpected(names.error());
  auto& list = plan.list;
  for (const auto& name : *names) {
    if (!layout::is_compacted_name(name))
      continue;
    const auto path = layout::join(folder, name);
    const auto found = facts_of_intact_file(files, path);
    if (!found)
      return tl::unexpected(found.error());
    compacted_facts facts{.stored = *found,
                          .covers = *found,
                          .first_kept = found->first_record,
                          .first_tombstone = found->first_record};
    const auto* end = name.data() + name.size();
    const auto* separator = std::from_chars(name.data(), end, facts.covers.first_record.value).ptr;
    std::from_chars(separator + 1, end, facts.id);
    if (compacted_path(directory, facts) != path)
      return fail(errc::corrupt);
    list.files.push_back(facts);
  }
  if (!list.files.empty())
    list.start = begin_place(list.files.front().covers);
  list.clean_end = list.start.record;
  list.removed_tombstones_end = border.record;
  return plan;
}

} // namespace

result<list_repair> plan_list_repair(disk& files, const std::string& directory) {
  const auto start = find_stored_start(files, directory);
  if (!start)
    return tl::unexpected(start.error());
  if (!*start)
    return fail(errc::corrupt);
  const log_place border{(*start)->next_number, (*start)->next_offset, (*start)->next_record};
  auto list = load_compacted_list(files, directory);
  if (!list)
    return tl::unexpected(list.error());
  auto plan = *list ? fit_list_to_files(files, directory, std::move(**list))
                    : rebuild_list(files, directory, (*start)->log, border);
  if (plan && covers_batches(plan->list) && plan->list.border.number < border.number)
    plan->lost.push_back(gap_between(std::exchange(plan->list.border, border), border));
  if (plan && !decode_compacted_list(encode(plan->list)))
    return fail(errc::corrupt);
  return plan;
}

} // namespace lance::storage
