#include "cluster/remote/bucket_table.hpp"

#include <algorithm>

#include "cluster/entries/entry_layout.hpp"
#include "runtime/formats.hpp"

namespace lance::cluster::remote {

namespace {

/// The table forgets the oldest restore of a log beyond this number.
constexpr std::size_t restores_of_log_max = 16;

bool is_sound_bucket_entry(const ownership_kept& entry) {
  const auto& ids = entry.held_at;
  return !is_nil(entry.store) && ids.topic <= first_partition_log &&
         ids.partition_log >= first_partition_log && ids.partition_log <= internal_logs &&
         (entry.hold != bucket_hold::none || ids == next_ids{});
}
bool is_sound_bucket_entry(const folders_kept& entry) {
  return entry.first < entry.end && entry.end.value <= internal_logs;
}
bool is_sound_bucket_entry(const auto& /*entry*/) {
  return true;
}

// A node is declared lost, or the log begins empty on a node that did not have it.
bool loses_batches(const log_placement& before, const log_placement& after) {
  const auto is_newly_lost = [&](node_id node) {
    return !std::ranges::contains(before.lost, node);
  };
  const auto begins_empty = [&](node_id node) {
    return !before.on(node) && std::ranges::contains(after.created, node);
  };
  return std::ranges::any_of(after.lost, is_newly_lost) ||
         std::ranges::any_of(after.replicas, begins_empty);
}

bool may_lose_batches(const topology_entry& entry, const topology& places) {
  if (const auto* placed = std::get_if<log_placed>(&entry)) {
    const auto* before = places.find(placed->row.log);
    return before != nullptr && loses_batches(*before, placed->row);
  }
  if (const auto* removed = std::get_if<node_removed>(&entry))
    return places.find(removed->id) != nullptr &&
           std::ranges::any_of(places.logs(),
                               [&](const auto& each) { return each.second.on(removed->id); });
  const auto* recovered = std::get_if<group_logs_recovered>(&entry);
  return recovered != nullptr && recovered->count > places.group_log_recoveries();
}

// A wiped node is drained before its removal, and `lance new-cluster` removes its own node
// undrained.
std::vector<log_id> logs_without_replica(const topology_entry& entry, const topology& places) {
  std::vector<log_id> logs;
  if (const auto* placed = std::get_if<log_placed>(&entry)) {
    const auto& after = placed->row;
    const auto* before = places.find(after.log);
    if (before != nullptr && after.replicas.size() == 1 && after.created == after.replicas &&
        !before->open_on(after.replicas.front()))
      logs.push_back(after.log);
  }
  const auto* removed = std::get_if<node_removed>(&entry);
  const auto* node = removed != nullptr ? places.find(removed->id) : nullptr;
  if (node != nullptr && node->state == node_state::draining)
    for (const auto& [log, row] : places.logs())
      if (row.replicas == std::vector{node->id} && row.leaving.empty())
        logs.push_back(log);
  return logs;
}

} // namespace

next_ids next_ids_of(const metadata& topics, const topology& places) noexcept {
  return {topics.next_id(), places.next_log()};
}

std::vector<std::byte> encode(const bucket_entry& entry) {
  return std::visit([](const auto& each) { return entry_bytes(each); }, entry);
}

result<bucket_entry> decode_bucket_entry(byte_view bytes) {
  return entry_from<bucket_entry>(bytes,
                                  [](const auto& each) { return is_sound_bucket_entry(each); });
}

result<> bucket_table::apply_recovery(const bucket_entry& entry, const auto& is_known) {
  if (const auto* continued = std::get_if<cluster_continued>(&entry)) {
    predecessors_.insert(continued->predecessor);
  } else if (const auto* epochs = std::get_if<epochs_skipped>(&entry)) {
    if (!std::ranges::contains(skipped_, *epochs))
      skipped_.push_back(*epochs);
  } else if (const auto* rewind = std::get_if<rewind_kept>(&entry)) {
    for (const auto& each : rewind->targets)
      if (is_known(each.log))
        rewinds_[rewind->group][each.log] = each;
  } else if (const auto* settled = std::get_if<rewind_settled>(&entry)) {
    rewinds_.erase(settled->group);
  } else if (const auto* loss = std::get_if<log_loss_kept>(&entry)) {
    if (!is_known(loss->log))
      return fail(errc::topic_not_found);
    losses_[loss->log] = *loss;
    lost_.insert(loss->log);
  } else if (const auto* upload = std::get_if<uploaded_end_kept>(&entry)) {
    if (!is_known(upload->log))
      return fail(errc::topic_not_found);
    if (upload->record == record_number{})
      uploads_.erase(upload->log);
    else if (auto& known = uploads_[upload->log]; upload->record > known.record)
      known = *upload;
  }
  return {};
}

result<> bucket_table::apply(const bucket_entry& entry, const metadata& topics,
                             const topology& places) {
  // A node that runs alone replays its journal without the placements of first partitions.
  const auto is_known = [&](log_id log) {
    return places.find(log) != nullptr || topics.find(topic_id{log.value}) != nullptr;
  };
  if (const auto* ownership = std::get_if<ownership_kept>(&entry)) {
    if (ownership->epoch < ownership_.epoch)
      return fail(errc::fenced);
    ownership_ = *ownership;
  } else if (const auto* range = std::get_if<folders_kept>(&entry)) {
    if (folders_.size() >= kept_ranges_max && !folders_.contains(*range))
      return fail(errc::throttled);
    folders_.insert(*range);
  } else if (const auto* older = std::get_if<older_objects_kept>(&entry)) {
    if (!is_known(older->log))
      return fail(errc::topic_not_found);
    kept_below_[older->log] = std::max(kept_below(older->log), older->below);
  } else if (const auto* first = std::get_if<first_record_kept>(&entry)) {
    if (!is_known(first->log))
      return fail(errc::topic_not_found);
    if (first->record == record_number{})
      first_records_.erase(first->log);
    else
      first_records_[first->log] = std::max(first_record(first->log), first->record);
  } else if (const auto* lost = std::get_if<remote_log_lost>(&entry)) {
    if (!is_known(lost->log))
      return fail(errc::topic_not_found);
    lost_.insert(lost->log);
  } else if (const auto* restored = std::get_if<log_restored>(&entry)) {
    if (!is_known(restored->log))
      return fail(errc::topic_not_found);
    auto& rows = restores_[restored->log];
    std::erase_if(rows, [&](const auto& each) { return each.epoch >= restored->epoch; });
    if (rows.size() == restores_of_log_max)
      rows.erase(rows.begin());
    rows.push_back(*restored);
  } else if (std::holds_alternative<kept_objects_given_up>(entry)) {
    folders_.clear();
    kept_below_.clear();
  } else {
    return apply_recovery(entry, is_known);
  }
  return {};
}

void bucket_table::follow(const topology_entry& entry, const topology& places) {
  const bool tracks_losses = places.formats() >= runtime::recovery_level;
  if (!has_bucket() && !tracks_losses)
    return;
  if (has_bucket() && may_lose_batches(entry, places))
    ++ownership_.epoch;
  const auto emptied = logs_without_replica(entry, places);
  lost_.insert(emptied.begin(), emptied.end());
  if (tracks_losses)
    for (const auto log : emptied)
      losses_[log] = {log};
  // The remaining replicas may have missed a DeleteRecords, and reuse its offsets for new records,
  // which a restore must not hide. Their leader reports its own log start offset again.
  // A log with recorded uploads continues after these and after its deletion, and reuses neither.
  const auto* placed = std::get_if<log_placed>(&entry);
  if (placed != nullptr && emptied.empty() && !placed->row.lost.empty() &&
      !uploads_.contains(placed->row.log) && may_lose_batches(entry, places))
    first_records_.erase(placed->row.log);
}

void bucket_table::log_deleted(log_id log) {
  kept_below_.erase(log);
  first_records_.erase(log);
  lost_.erase(log);
  restores_.erase(log);
  losses_.erase(log);
  uploads_.erase(log);
  for (auto& [group, targets] : rewinds_)
    targets.erase(log);
  std::erase_if(rewinds_, [](const auto& each) { return each.second.empty(); });
}

encoded_entries bucket_table::snapshot() const {
  encoded_entries entries;
  if (has_bucket())
    entries.push_back(entry_bytes(ownership_));
  for (const auto& range : folders_)
    entries.push_back(entry_bytes(range));
  for (const auto& [log, below] : kept_below_)
    entries.push_back(entry_bytes(older_objects_kept{log, below}));
  for (const auto& [log, record] : first_records_)
    entries.push_back(entry_bytes(first_record_kept{log, record}));
  for (const auto log : lost_)
    entries.push_back(entry_bytes(remote_log_lost{log}));
  for (const auto& [log, rows] : restores_)
    for (const auto& restored : rows)
      entries.push_back(entry_bytes(restored));
  for (const auto& each : predecessors_)
    entries.push_back(entry_bytes(cluster_continued{each}));
  for (const auto& each : skipped_)
    entries.push_back(entry_bytes(each));
  for (const auto& [group, targets] : rewinds_)
    std::ranges::move(rewind_entries(group, targets), std::back_inserter(entries));
  for (const auto& [log, loss] : losses_)
    entries.push_back(entry_bytes(loss));
  for (const auto& [log, upload] : uploads_)
    entries.push_back(entry_bytes(upload));
  return entries;
}

encoded_entries rewind_entries(const std::string& group, const rewind_targets& targets) {
  encoded_entries entries;
  for (auto each = targets.begin(); each != targets.end();) {
    rewind_kept page{group};
    for (; each != targets.end() && page.targets.size() < rewind_kept::targets_max; ++each)
      page.targets.push_back(each->second);
    entries.push_back(entry_bytes(page));
  }
  return entries;
}

batch_number bucket_table::kept_below(log_id log) const noexcept {
  const auto found = kept_below_.find(log);
  return found == kept_below_.end() ? batch_number{} : found->second;
}

record_number bucket_table::first_record(log_id log) const noexcept {
  const auto found = first_records_.find(log);
  return found == first_records_.end() ? record_number{} : found->second;
}

record_number bucket_table::uploaded_end(log_id log, batch_number start) const noexcept {
  const auto found = uploads_.find(log);
  if (found == uploads_.end())
    return {};
  const auto& end = found->second;
  return end.batch > start && end.record > first_record(log) ? end.record : record_number{};
}

std::vector<log_restored> bucket_table::restores(log_id log) const {
  const auto found = restores_.find(log);
  return found == restores_.end() ? std::vector<log_restored>{} : found->second;
}

ownership_kept with_hold(ownership_kept current, bucket_hold why, next_ids next) {
  if (current.hold == bucket_hold::none) {
    current.hold = why;
    current.held_at = next;
  }
  return current;
}

// Protect each range before raising the next id, so that a skipped id never looks like a deleted
// log.
id_raise plan_id_raise(next_ids from, next_ids next, std::span<const log_id> folders) {
  next_ids after;
  for (const auto log : folders)
    if (log.value < internal_logs) {
      auto& end = log.value < first_partition_log ? after.topic : after.partition_log;
      end = std::max(end, log.value + 1);
    }
  id_raise raise{
      {}, {std::max(next.topic, after.topic), std::max(next.partition_log, after.partition_log)}};
  for (const auto space : {&next_ids::topic, &next_ids::partition_log})
    if (after.*space > from.*space)
      raise.entries.push_back(entry_bytes(folders_kept{log_id{from.*space}, log_id{after.*space}}));
  if (after.topic > next.topic)
    raise.entries.push_back(encode(metadata_entry{next_topic_id{after.topic}}));
  if (after.partition_log > next.partition_log)
    raise.entries.push_back(encode(topology_entry{next_partition_log{after.partition_log}}));
  return raise;
}

encoded_entries plan_restored_bucket(const bucket_table& table, next_ids next,
                                     std::span<const log_id> folders, std::uint64_t epoch) {
  auto raise = plan_id_raise(next, next, folders);
  auto held = with_hold(table.ownership(), bucket_hold::new_cluster, raise.next);
  held.epoch = std::max(held.epoch, epoch);
  raise.entries.push_back(entry_bytes(held));
  return std::move(raise.entries);
}

encoded_entries plan_reported_start(const bucket_table& table, const topology& places, log_id log,
                                    batch_number start, record_number first_record) {
  encoded_entries entries;
  const auto* placed = places.find(log);
  if (placed == nullptr)
    return entries;
  if (first_record > table.first_record(log))
    entries.push_back(entry_bytes(first_record_kept{log, first_record}));
  if (start <= placed->start)
    return entries;
  auto moved = *placed;
  moved.start = start;
  // Replay derives implied placements only at the end of the journal, and would reject
  // log_start_moved for one.
  entries.push_back(encode(places.is_implied(*placed) ? topology_entry{log_placed{moved}}
                                                      : log_start_moved{log, start}));
  return entries;
}

encoded_entries plan_reported_upload(const bucket_table& table, const topology& places,
                                     const uploaded_end_kept& reported) {
  const auto known = table.uploads().find(reported.log);
  const auto known_end = known == table.uploads().end() ? record_number{} : known->second.record;
  if (reported.record <= known_end || places.find(reported.log) == nullptr)
    return {};
  return {entry_bytes(reported)};
}

} // namespace lance::cluster::remote
