#include "storage/recovery/remote_repair.hpp"

#include <algorithm>

#include "storage/format/log_files.hpp"
#include "storage/integrity/compacted_check.hpp"

namespace lance::storage {

namespace {

// Returns whether the row ends where the segments begin, or among those that wait for their trim.
bool ends_at_segment(const segment_facts& row, const log_place& start, const log_files& names) {
  const auto meets = [&](const log_file& each) {
    return each.segment().first == row.end_number() ||
           (each.is_closed() && each.segment() == row.id && each.facts.last_ns == row.last_ns);
  };
  return end_place(row) == start ||
         (row.end_number() > start.number && std::ranges::any_of(names.segments, meets));
}

bool ends_before(const segment_facts& row, const log_place& start) noexcept {
  return row.end_number() < start.number && row.end_offset <= start.offset &&
         row.end_record <= start.record;
}

} // namespace

result<remote_repair> plan_remote_repair(disk& files, const std::string& directory) {
  const auto noted = find_stored_start(files, directory);
  const auto names = noted ? list_log_files(files, directory) : tl::unexpected(noted.error());
  if (!names)
    return tl::unexpected(names.error());
  const bool has_list = files.exists(remote_list_path(directory));
  if (!*noted)
    return has_list ? fail(errc::corrupt) : result<remote_repair>{};
  const log_place start{(*noted)->next_number, (*noted)->next_offset, (*noted)->next_record};
  remote_repair plan{.log = (*noted)->log, .border = start};
  if (!has_list) {
    plan.problem = (*noted)->remote ? "the list is missing" : "";
    return plan;
  }
  auto found = remote_list::salvage(files, directory, plan.log);
  if (!found)
    return tl::unexpected(found.error());
  auto& rows = plan.rows = std::move(found->rows);
  if (!found->complete)
    plan.problem = "the list is corrupted";
  else if (!rows.empty() && !ends_at_segment(rows.back().facts, start, *names))
    plan.problem = "the segments do not continue the remote part";
  while (!rows.empty() && !ends_at_segment(rows.back().facts, start, *names) &&
         !ends_before(rows.back().facts, start))
    rows.pop_back();
  if (!rows.empty() && rows.back().facts.end_number() > start.number)
    plan.border = end_place(rows.back().facts);

  std::erase_if(rows, [](const remote_row& each) { return each.is_gap(); });
  auto next = plan.border;
  auto kept = rows.end();
  for (; kept != rows.begin(); next = begin_place((--kept)->facts)) {
    const auto end = end_place(std::prev(kept)->facts);
    if (end != next && plan.lost.size() == remote_gaps_max)
      break;
    if (end != next)
      plan.lost.push_back(gap_between(end, next));
  }
  rows.erase(rows.begin(), kept);
  std::ranges::reverse(plan.lost);
  return plan;
}

} // namespace lance::storage
