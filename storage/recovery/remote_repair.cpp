#include "storage/recovery/remote_repair.hpp"

#include <algorithm>
#include <iterator>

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

// Rows behind the border are left out. Uploads overtake each other, so a gap among those rows may
// stand for a segment that only this disk has, and a later border would delete it.
result<> add_restored_rows(disk& files, const std::string& restored, remote_repair& plan) {
  auto found = remote::manifest::salvage(files, restored, plan.log);
  if (!found || !found->complete)
    return found ? fail(errc::invalid_request) : tl::unexpected(found.error());
  const auto first_of = [](const remote::segment_metadata& each) { return each.facts.id.first; };
  // Other clusters have the same log ids, so the restored rows must share a place with this log.
  bool is_anchored = false;
  for (const auto& each : found->entries) {
    const auto own = std::ranges::lower_bound(plan.entries, first_of(each), {}, first_of);
    const bool is_known =
        !each.is_gap() && own != plan.entries.end() && first_of(*own) == first_of(each);
    if (is_known && own->last_crc != each.last_crc)
      return fail(errc::invalid_request);
    is_anchored = is_anchored || is_known || begin_place(each.facts) == plan.border ||
                  end_place(each.facts) == plan.border;
  }
  if (!is_anchored)
    return fail(errc::invalid_request);
  std::erase_if(found->entries, [&](const remote::segment_metadata& each) {
    return each.is_gap() || first_of(each) >= plan.border.number;
  });
  std::vector<remote::segment_metadata> all;
  std::ranges::set_union(plan.entries, found->entries, std::back_inserter(all), {}, first_of,
                         first_of);
  for (std::size_t at = 0; at < all.size(); ++at) {
    const auto next = at + 1 < all.size() ? begin_place(all[at + 1].facts) : plan.border;
    if (end_place(all[at].facts) != next && !ends_before(all[at].facts, next))
      return fail(errc::invalid_request);
  }
  if (plan.problem.empty() && all.size() > plan.entries.size())
    plan.problem = "the list lacks segments of the bucket";
  plan.entries = std::move(all);
  return {};
}

} // namespace

result<remote_repair> plan_remote_repair(disk& files, const std::string& directory,
                                         const std::string& restored) {
  const auto noted = find_stored_start(files, directory);
  const auto names = noted ? list_log_files(files, directory) : tl::unexpected(noted.error());
  if (!names)
    return tl::unexpected(names.error());
  const bool has_list = files.exists(remote::manifest_path(directory));
  if (!*noted)
    return has_list || !restored.empty() ? fail(errc::corrupt) : result<remote_repair>{};
  const log_place start{(*noted)->next_number, (*noted)->next_offset, (*noted)->next_record};
  remote_repair plan{.log = (*noted)->log, .border = start};
  if (!has_list && (*noted)->remote)
    plan.problem = "the list is missing";
  auto found = has_list ? remote::manifest::salvage(files, directory, plan.log)
                        : remote::manifest::salvaged_entries{};
  if (!found)
    return tl::unexpected(found.error());
  auto& entries = plan.entries = std::move(found->entries);
  if (!found->complete)
    plan.problem = "the list is corrupted";
  else if (!entries.empty() && !ends_at_segment(entries.back().facts, start, *names))
    plan.problem = "the segments do not continue the remote part";
  while (!entries.empty() && !ends_at_segment(entries.back().facts, start, *names) &&
         !ends_before(entries.back().facts, start))
    entries.pop_back();
  if (!entries.empty() && entries.back().facts.end_number() > start.number)
    plan.border = end_place(entries.back().facts);

  std::erase_if(entries, [](const remote::segment_metadata& each) { return each.is_gap(); });
  if (!restored.empty() && (*noted)->compacted) // A log has only one kind of front part.
    return fail(errc::invalid_request);
  if (!restored.empty())
    if (const auto added = add_restored_rows(files, restored, plan); !added)
      return tl::unexpected(added.error());
  auto next = plan.border;
  auto kept = entries.end();
  for (; kept != entries.begin(); next = begin_place((--kept)->facts)) {
    const auto end = end_place(std::prev(kept)->facts);
    if (end != next && plan.lost.size() == remote::gaps_max)
      break;
    if (end != next)
      plan.lost.push_back(gap_between(end, next));
  }
  entries.erase(entries.begin(), kept);
  std::ranges::reverse(plan.lost);
  return plan;
}

} // namespace lance::storage
