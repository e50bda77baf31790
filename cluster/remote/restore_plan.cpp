#include "cluster/remote/restore_plan.hpp"

#include <algorithm>
#include <span>
#include <tuple>

#include "cluster/remote/bucket_ownership.hpp"
#include "runtime/plant.hpp"
#include "wire/compaction_settings.hpp"

namespace lance::cluster {

namespace {

using storage::log_place;
using segment_run = std::span<const stored_segment>;

log_place furthest_of(const log_place& a, const log_place& b) noexcept {
  return {std::max(a.number, b.number), std::max(a.offset, b.offset), std::max(a.record, b.record)};
}

// A restored cluster uploads only after an adoption. So the histories between that of a restore
// and that of an adoption are those of the previous cluster, which has had a loss since.
bool is_of_previous_cluster(const wanted_log& wanted, std::uint64_t history, batch_number end) {
  return std::ranges::any_of(wanted.restores, [&](const log_restored& each) {
    return each.excludes(history, end) ||
           (history > each.history && history - each.history < adoption_history_step);
  });
}

// Returns the segments that follow each other without a gap from this place on.
segment_run run_from(segment_run chain, const log_place& place) {
  const auto first = std::ranges::find(chain, place, &stored_segment::begin);
  auto last = first;
  for (auto next = place; last != chain.end() && last->begin() == next; ++last)
    next = last->end();
  return {first, last};
}

segment_run last_run_of(segment_run chain) {
  auto first = chain.size();
  while (first > 0 && (first == chain.size() || chain[first - 1].end() == chain[first].begin()))
    --first;
  return chain.subspan(first);
}

// Removes the files that the start has passed. Returns false if the list then has no meaning.
bool cut_stored_list(storage::compacted_list& list, batch_number start) {
  auto place = list.start;
  for (const auto& each : list.files)
    if (each.covers.end_number() <= start)
      place = end_place(each.covers);
  if (place != list.start)
    list.drop_before(place);
  return list.border.number > start;
}

struct loaded_part {
  const stored_list* list = nullptr;
  segment_run segments;

  [[nodiscard]] auto rank() const {
    auto history = list != nullptr ? list->key.history : 0;
    auto end = list != nullptr ? list->list.border.number : batch_number{};
    for (const auto& each : segments) {
      history = std::max(history, each.history);
      end = each.end().number;
    }
    return std::tuple{history, end};
  }
};

// Without its beginning a compacted log lacks older keys, but no deleted one returns.
loaded_part choose_loaded_part(segment_run chain, const std::vector<stored_list>& lists,
                               batch_number start) {
  std::vector<loaded_part> complete;
  complete.reserve(lists.size() + 1);
  for (const auto& each : lists)
    complete.push_back({&each, run_from(chain, each.list.border)});
  if (!chain.empty() && chain.front().begin().number <= start)
    complete.push_back({nullptr, run_from(chain, chain.front().begin())});
  return complete.empty() ? loaded_part{nullptr, last_run_of(chain)}
                          : *std::ranges::max_element(complete, {}, &loaded_part::rank);
}

void note_plan_gaps(log_plan& plan, const wanted_log& wanted, record_number stored_end,
                    bool has_front) {
  const auto note = [&](std::optional<record_number> first, record_number end) {
    if (end > std::max(first.value_or(record_number{}), wanted.least.record))
      plan.gaps.push_back({first, end});
  };
  if (!has_front && plan.begin.number > wanted.least.number)
    note(std::nullopt, plan.begin.record);
  for (std::size_t at = 1; at < plan.rows.size(); ++at)
    note(plan.rows[at - 1].facts.end_record, plan.rows[at].facts.first_record);
  note(plan.end.record,
       wanted.keeps_reached ? std::max(stored_end, wanted.reached.record) : stored_end);
}

} // namespace

wanted_log wanted_log_of(const topic& row, std::uint32_t partition, log_id log, batch_number start,
                         const bucket_table& bucket) {
  const bool revives = runtime::planted(runtime::plant::remote_restore_revives);
  const auto first_kept = revives ? record_number{} : bucket.first_record(log);
  const auto begin = row.begin_of(partition);
  return {.log = log,
          .least = {start, begin.offset, std::max(begin.record, first_kept)},
          .first_kept = first_kept,
          .needs_disk = wire::compaction_settings_of(row.policy.settings).has_value(),
          .restores = bucket.restores(log)};
}

log_plan plan_restored_log(const wanted_log& wanted, std::vector<stored_segment> segments,
                           std::vector<stored_list> lists) {
  log_plan plan;
  auto newest_term = term{};
  for (const auto& each : segments)
    newest_term = std::max(newest_term, each.row.last_term);
  for (const auto& each : lists)
    newest_term = std::max(newest_term, each.key.in_term);
  if (!segments.empty() || !lists.empty())
    plan.next_term = term{newest_term.value + 1};

  const auto start = wanted.least.number;
  std::erase_if(segments, [&](const stored_segment& each) {
    return is_of_previous_cluster(wanted, each.history, each.end().number) &&
           !runtime::planted(runtime::plant::remote_restore_by_term);
  });
  std::erase_if(lists, [&](const stored_list& each) {
    return is_of_previous_cluster(wanted, each.key.history, each.list.border.number);
  });
  // The objects below the start still tell which history is the newest, and where it has ended.
  auto chain = choose_chain(segments);
  const auto stored_end = chain.empty() ? log_place{} : chain.back().end();
  // After a lost majority the start may lie inside a segment, which the replicas then keep too.
  std::erase_if(chain, [&](const stored_segment& each) { return each.end().number <= start; });
  for (auto each = lists.begin(); each != lists.end();)
    each = cut_stored_list(each->list, start) ? std::next(each) : lists.erase(each);

  // A log that is no longer compacted may have its first records only in a compacted part.
  plan.loads =
      wanted.needs_disk ||
      (!lists.empty() && (chain.empty() || chain.front().begin().number >
                                               std::max(start, lists.front().list.start.number)));
  const auto part =
      plan.loads ? choose_loaded_part(chain, lists, start) : loaded_part{nullptr, chain};
  if (part.list != nullptr) {
    plan.compacted = *part.list;
    plan.begin = part.list->list.start;
    plan.end = part.list->list.border;
  } else if (!part.segments.empty()) {
    plan.begin = part.segments.front().begin();
  }
  for (const auto& each : part.segments) {
    plan.rows.push_back(each.row);
    plan.end = each.end();
  }

  if (plan.is_empty() || wanted.is_outdated || plan.end.record < wanted.least.record) {
    auto end =
        furthest_of(furthest_of(plan.end, stored_end), furthest_of(wanted.least, wanted.reached));
    // Only a log that begins behind its first batch has a file that says where it begins.
    if (end != wanted.least || wanted.first_kept != record_number{})
      end.number = std::max(end.number, batch_number{2});
    return {.begin = end,
            .end = end,
            .next_term = plan.next_term,
            .leaves_older_objects = wanted.is_outdated && !plan.is_empty()};
  }
  // A log that led alone has not told `__meta` what it deleted before it was copied. A list shows
  // where the log began, and so does a segment without a link to a previous one.
  const bool has_front =
      part.list != nullptr || (!plan.loads && !part.segments.front().previous_crc);
  note_plan_gaps(plan, wanted, stored_end.record, has_front);
  plan.leaves_older_objects = std::ranges::any_of(segments, [&](const stored_segment& each) {
    return each.end().number > start && each.begin().number < plan.begin.number;
  });
  if (const auto end = furthest_of(plan.end, wanted.reached);
      wanted.keeps_reached && !plan.loads && end != plan.end)
    plan.end = {batch_number{end.number.value + 1}, end.offset, end.record};
  return plan;
}

} // namespace lance::cluster
