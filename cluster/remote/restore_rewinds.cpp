#include "cluster/remote/restore_rewinds.hpp"

#include <algorithm>

namespace lance::cluster::remote {

namespace {

// Byte offsets may be lower bounds, so record numbers decide where both positions have one.
bool is_earlier_position(const auto& a, const auto& b) noexcept {
  return a.record && b.record ? *a.record < *b.record : a.offset < b.offset;
}

rewind_target log_start_target(const partition_in_restore& partition) noexcept {
  const auto& begin = partition.restored.found.begin;
  return {partition.wanted.log, begin.offset, begin.record};
}

bool has_deleted_uploads(const partition_in_restore& partition) noexcept {
  const auto& wanted = partition.wanted;
  return (partition.is_copied || partition.restored.found.has_objects()) &&
         (wanted.least.number > batch_number{1} || wanted.first_kept != record_number{});
}

// The result is `start` or a later position.
rewind_target rewind_target_in(const rewind_target& start, topic_partition at,
                               const group_table::group_state* earlier,
                               const rewind_targets* pending) {
  const auto log = start.log;
  auto target = start;
  if (earlier != nullptr)
    if (const auto then = earlier->offsets.find(at);
        then != earlier->offsets.end() && !then->second.is_negative())
      target = {log, std::max(then->second.offset, start.offset), then->second.record};
  if (pending != nullptr)
    if (const auto kept = pending->find(log);
        kept != pending->end() && is_earlier_position(kept->second, target))
      target = kept->second;
  return is_earlier_position(start, target) ? target : start;
}

} // namespace

void report_completeness(const partitions_in_restore& partitions,
                         std::span<const upload_checkpoint> checkpoints, restore_report& report) {
  std::map<log_id, std::vector<upload_checkpoint>> by_log;
  for (const auto& each : checkpoints)
    by_log[each.log].push_back(each);
  std::map<std::string, bool> has_records;
  for (const auto& [at, partition] : partitions) {
    const auto& restored = partition.restored;
    const auto& found = restored.found;
    if (at.topic == default_topic_id && found.end.record == record_number{})
      continue;
    has_records[restored.topic] |= found.begin.record < found.end.record;
    // Checkpoints also reveal a copied log if the operator has forgotten `copy_all`.
    const auto& own = by_log[partition.wanted.log];
    if (!partition.is_copied && (own.empty() || partition.has_ended_tiering))
      continue;
    const auto end = found.has_objects() ? found.end.record : partition.wanted.least.record;
    auto complete_ms = std::max(found.newest_ns, partition.wanted.created_ns) / ms_in_ns;
    for (const auto& each : own)
      if (each.end <= end)
        complete_ms = std::max(complete_ms, each.wall_ms);
    if (report.complete_ms && *report.complete_ms <= complete_ms)
      continue;
    report.complete_ms = complete_ms;
    report.limiting_partition = restored.topic + '/' + std::to_string(restored.partition);
  }
  for (const auto& [name, has_some] : has_records)
    if (!has_some)
      report.empty_topics.push_back(name);
}

void note_resets(const group_table& before, const group_table& after,
                 const partitions_in_restore& partitions, pending_rewinds& pending) {
  for (const auto& [name, group] : before.groups()) {
    const auto* later = after.find(name);
    for (const auto& [at, offset] : group.offsets) {
      const auto partition = partitions.find(at);
      if (partition == partitions.end() || offset.is_negative())
        continue;
      const auto* next =
          later != nullptr && later->offsets.contains(at) ? &later->offsets.at(at) : nullptr;
      const auto log = partition->second.wanted.log;
      // A snapshot without marks rules out no reset. A `__groups` log that has lost its last
      // entries moves offsets back without a new mark.
      if (next == nullptr || !before.tracks_resets() || next->reset_mark != offset.reset_mark ||
          is_earlier_position(*next, offset))
        pending[name][log] = {log, {}, record_number{}};
    }
  }
}

std::vector<group_rewind> plan_rewinds(const group_table& restored, const group_table& earlier,
                                       const pending_rewinds& pending,
                                       const partitions_in_restore& partitions) {
  std::vector<group_rewind> rewinds;
  for (const auto& [name, group] : restored.groups()) {
    const auto kept = pending.find(name);
    group_rewind rewind{name};
    for (const auto& [at, offset] : group.offsets) {
      const auto target =
          rewind_target_in(log_start_target(partitions.at(at)), at, earlier.find(name),
                           kept == pending.end() ? nullptr : &kept->second);
      if (offset.is_negative() || !is_earlier_position(target, offset))
        continue;
      rewind.targets.emplace(at, target);
      if (offset.record && target.record)
        rewind.records += offset.record->value - target.record->value;
    }
    if (!rewind.targets.empty())
      rewinds.push_back(std::move(rewind));
  }
  return rewinds;
}

std::vector<group_rewind> find_deleted_input(const group_table& stored, const group_table& earlier,
                                             const pending_rewinds& pending,
                                             const partitions_in_restore& partitions) {
  std::vector<group_rewind> found;
  for (const auto& [name, group] : stored.groups()) {
    const auto kept = pending.find(name);
    group_rewind deleted{name};
    for (const auto& [at, offset] : group.offsets) {
      const auto partition = partitions.find(at);
      if (partition == partitions.end() || offset.is_negative() ||
          !has_deleted_uploads(partition->second))
        continue;
      const auto start = log_start_target(partition->second);
      const auto target = rewind_target_in({start.log, {}, record_number{}}, at, earlier.find(name),
                                           kept == pending.end() ? nullptr : &kept->second);
      if (!is_earlier_position(target, start) || !is_earlier_position(target, offset))
        continue;
      deleted.targets.emplace(at, target);
      const auto first = partition->second.restored.found.begin.record;
      deleted.records += std::min(first, offset.record.value_or(first)).value -
                         target.record.value_or(record_number{}).value;
    }
    if (!deleted.targets.empty())
      found.push_back(std::move(deleted));
  }
  return found;
}

encoded_entries entries_of(const group_rewind& rewind) {
  rewind_targets targets;
  for (const auto& [at, target] : rewind.targets)
    targets.emplace(target.log, target);
  return rewind_entries(rewind.group, targets);
}

} // namespace lance::cluster::remote
