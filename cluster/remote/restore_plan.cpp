#include "cluster/remote/restore_plan.hpp"

#include <algorithm>
#include <set>
#include <span>
#include <tuple>

#include "runtime/plant.hpp"
#include "wire/compaction_settings.hpp"

namespace lance::cluster::remote {

namespace {

using storage::log_place;
using segment_run = std::span<const stored_segment>;

log_place furthest_of(const log_place& a, const log_place& b) noexcept {
  return {std::max(a.number, b.number), std::max(a.offset, b.offset), std::max(a.record, b.record)};
}

// A restored cluster uploads only after an adoption. Epochs between the restore and the adoption
// therefore belong to the previous cluster, which bumped its epoch after a data loss.
bool is_of_previous_cluster(const wanted_log& wanted, std::uint64_t epoch, batch_number end) {
  return std::ranges::any_of(wanted.restores, [&](const log_restored& each) {
    return each.excludes(epoch, end) ||
           (epoch > each.epoch && epoch - each.epoch < adoption_epoch_step);
  });
}

bool is_foreign_epoch(const wanted_log& wanted, std::uint64_t epoch) {
  return std::ranges::any_of(wanted.foreign_epochs, [epoch](const epoch_range& each) {
    return each.first <= epoch && epoch < each.end;
  });
}

// Two clusters with copies of one disk share segments, and only the first of them uploads each. So
// a segment of a foreign epoch stays if a segment of this cluster names it as its predecessor.
std::uint64_t drop_foreign_segments(const wanted_log& wanted,
                                    std::vector<stored_segment>& segments) {
  std::set<std::pair<batch_number, std::uint32_t>> linked;
  const auto is_foreign = [&](const stored_segment& each) {
    return (is_foreign_epoch(wanted, each.epoch) ||
            (each.epoch < wanted.unrecorded_epoch_end &&
             each.metadata.facts.last_ns < wanted.created_ns)) &&
           !linked.contains({each.end().number, each.metadata.last_crc});
  };
  std::ranges::stable_sort(segments, {}, [](const auto& each) { return each.begin().number; });
  for (auto at = segments.size(); at > 0; --at)
    if (const auto& each = segments[at - 1]; each.previous_crc && !is_foreign(each))
      linked.emplace(each.begin().number, *each.previous_crc);
  return std::erase_if(segments, is_foreign);
}

// Returns the contiguous segments that start at `place`.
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

// Removes the files before the log start. Returns false if the whole list is obsolete.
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
    auto epoch = list != nullptr ? list->key.epoch : 0;
    auto end = list != nullptr ? list->list.border.number : batch_number{};
    for (const auto& each : segments) {
      epoch = std::max(epoch, each.epoch);
      end = each.end().number;
    }
    return std::tuple{epoch, end};
  }
};

// A compacted log without its beginning lacks older keys, but resurrects no deleted key.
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

// The first segment after the gap of a lost log has no link. One with a link had a predecessor.
std::optional<record_number> find_missing_object(const log_plan& plan, const wanted_log& wanted,
                                                 segment_run chain) {
  auto covered =
      plan.compacted ? furthest_of(wanted.least, plan.compacted->list.border) : wanted.least;
  for (const auto& each : chain) {
    const auto begin = each.begin();
    const bool is_accepted = !wanted.restores.empty() && begin.number < wanted.restores.back().end;
    const bool is_cut_off = begin.number > plan.end.number && each.end().record > begin.record;
    const bool follows_gap =
        each.previous_crc && begin.number > covered.number && begin.record > covered.record;
    if (is_cut_off || (follows_gap && !is_accepted))
      return begin.record;
    covered = furthest_of(covered, each.end());
  }
  return std::nullopt;
}

void note_plan_gaps(log_plan& plan, const wanted_log& wanted, record_number stored_end,
                    bool has_front) {
  const auto note = [&](std::optional<record_number> first, record_number end) {
    if (end > std::max(first.value_or(record_number{}), wanted.least.record))
      plan.gaps.push_back({first, end});
  };
  if (!has_front && plan.begin.number > wanted.least.number)
    note(std::nullopt, plan.begin.record);
  for (std::size_t at = 1; at < plan.entries.size(); ++at)
    note(plan.entries[at - 1].facts.end_record, plan.entries[at].facts.first_record);
  note(plan.end.record,
       wanted.keeps_reached ? std::max(stored_end, wanted.reached.record) : stored_end);
}

} // namespace

wanted_log wanted_log_of(const topic& of_topic, std::uint32_t partition, log_id log,
                         batch_number start, const bucket_table& bucket) {
  const bool revives = runtime::planted(runtime::plant::remote_restore_revives);
  const auto first_kept = revives ? record_number{} : bucket.first_record(log);
  const auto begin = of_topic.begin_of(partition);
  wanted_log wanted{.log = log,
                    .least = {start, begin.offset, std::max(begin.record, first_kept)},
                    .first_kept = first_kept,
                    .needs_disk =
                        wire::compaction_settings_of(of_topic.policy.settings).has_value(),
                    .restores = bucket.restores(log),
                    .created_ns = of_topic.created_at * s_in_ns,
                    .uploaded_end = bucket.uploaded_end(log, start)};
  const auto& skipped = bucket.skipped();
  for (const auto& each : skipped)
    wanted.foreign_epochs.push_back(
        {each.shared.has_passed(log) ? each.own + foreign_epoch_distance : 0, each.next});
  const auto first_recorded = skipped.empty() ? bucket.ownership().epoch : skipped.front().own;
  wanted.unrecorded_epoch_end = first_recorded - std::min(first_recorded, foreign_epoch_distance);
  return wanted;
}

log_plan plan_restored_log(const wanted_log& wanted, std::vector<stored_segment> segments,
                           std::vector<stored_list> lists) {
  log_plan plan;
  auto newest_term = term{};
  for (const auto& each : segments)
    newest_term = std::max(newest_term, each.metadata.last_term);
  for (const auto& each : lists)
    newest_term = std::max(newest_term, each.key.in_term);
  if (!segments.empty() || !lists.empty())
    plan.next_term = term{newest_term.value + 1};
  plan.next_term = std::max(plan.next_term, wanted.least_term);

  const auto start = wanted.least.number;
  std::erase_if(segments, [&](const stored_segment& each) {
    return is_of_previous_cluster(wanted, each.epoch, each.end().number) &&
           !runtime::planted(runtime::plant::remote_restore_by_term);
  });
  std::erase_if(lists, [&](const stored_list& each) {
    return is_of_previous_cluster(wanted, each.key.epoch, each.list.border.number) ||
           is_foreign_epoch(wanted, each.key.epoch);
  });
  plan.foreign_segments = drop_foreign_segments(wanted, segments);
  // Objects before the log start still identify the newest epoch and its end offset.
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
    plan.entries.push_back(each.metadata);
    plan.end = each.end();
  }

  if (wanted.uploaded_end > std::max(plan.end.record, wanted.least.record))
    plan.missing_before = wanted.uploaded_end;
  if (plan.is_empty() || plan.end.record < wanted.least.record) {
    auto end =
        furthest_of(furthest_of(plan.end, stored_end), furthest_of(wanted.least, wanted.reached));
    // `log.start` is written only for a log that starts after batch 1.
    if (end != wanted.least || wanted.first_kept != record_number{} || wanted.least_term != term{})
      end.number = std::max(end.number, batch_number{2});
    const auto deleted_end =
        std::max(wanted.least.record, plan.is_empty() ? stored_end.record : record_number{});
    if (wanted.uploaded_end > deleted_end)
      plan.gaps.push_back({deleted_end, wanted.uploaded_end});
    return {.begin = end,
            .end = end,
            .next_term = plan.next_term,
            .gaps = std::move(plan.gaps),
            .foreign_segments = plan.foreign_segments,
            .missing_before = plan.missing_before};
  }
  // A single-replica log does not report deletions to `__meta` until uploads are enabled. A
  // compacted list, or a segment without a previous CRC, proves where the log really started.
  const bool has_front =
      part.list != nullptr || (!plan.loads && !part.segments.front().previous_crc);
  note_plan_gaps(plan, wanted, std::max(stored_end.record, wanted.uploaded_end), has_front);
  if (const auto gap_end = find_missing_object(plan, wanted, chain))
    plan.missing_before = gap_end;
  plan.leaves_older_objects = std::ranges::any_of(segments, [&](const stored_segment& each) {
    return each.end().number > start && each.begin().number < plan.begin.number;
  });
  if (const auto end = furthest_of(plan.end, wanted.reached);
      wanted.keeps_reached && end != plan.end)
    plan.end = {batch_number{end.number.value + 1}, end.offset, end.record};
  return plan;
}

} // namespace lance::cluster::remote
