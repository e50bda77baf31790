#include "cluster/remote/restore_tables.hpp"

#include <algorithm>

#include "cluster/mirror/mirrors_rows.hpp"
#include "cluster/remote/state_object.hpp"
#include "cluster/transactions/transaction.hpp"
#include "runtime/plant.hpp"
#include "wire/remote_settings.hpp"
#include "wire/topic_defaults.hpp"

namespace lance::cluster::remote {

namespace {

// An entry that its table rejects is ignored, as on a running node.
result<> apply_decoded(auto& table, const auto& decoded, const auto&... others) {
  return decoded.map([&](const auto& entry) { (void)table.apply(entry, others...); });
}

void append_entries(encoded_entries& to, encoded_entries more) {
  std::ranges::move(more, std::back_inserter(to));
}

bool has_ended_tiering(const topic& row) {
  const auto settings = wire::remote_settings_of(row.policy.settings, {}, {.has_bucket = true});
  return settings && settings->has_ended;
}

partition_in_restore* find_in_restore(auto& partitions, topic_partition at) {
  const auto found = partitions.find(at);
  return found == partitions.end() ? nullptr : &found->second;
}

std::optional<group_entry> without_members(const group_table::group_state& group) {
  if (!group.has_members())
    return std::nullopt;
  if (group.classic)
    return classic_kept{group.row.name,
                        group.row.revision,
                        {.generation = group.classic->generation,
                         .protocol_type = group.classic->protocol_type,
                         .assigned = true}};
  auto row = group.row;
  row.members.clear();
  row.places.clear();
  return group_kept{std::move(row)};
}

// Clamps a committed offset to the restored log. Clears a leader epoch that the log has not
// reached, because the consumer would wait for it.
partition_offset fitted_offset(partition_offset offset, partition_in_restore& partition) {
  const auto& log = partition.restored.found;
  if (offset.leader_epoch && *offset.leader_epoch >= log.next_term.value)
    offset.leader_epoch.reset();
  if (offset.is_negative())
    return offset;
  // Before the start of an empty log, `auto.offset.reset=latest` would skip its first new records.
  if (!log.has_objects() && offset.record && *offset.record < log.end.record)
    return {offset.at, log.end.offset, log.end.record, {}, offset.metadata};
  if (!partition.moves_back(offset.offset, offset.record.value_or(record_number{})))
    return offset;
  // In another epoch the same record may lie at a lower byte offset.
  offset.unplaced = offset.record && *offset.record < log.end.record;
  offset.verified = false;
  offset.offset = offset.unplaced ? log.begin.offset : log.end.offset;
  if (offset.record)
    offset.record = std::min(*offset.record, log.end.record);
  offset.leader_epoch.reset();
  return offset;
}

} // namespace

// Clients may commit any offset; ignore those that are too large for a log start.
void partition_in_restore::note_position(byte_offset offset, record_number record) noexcept {
  if (std::max(offset.value, record.value) > wire::log_begin_max)
    return;
  wanted.reached.offset = std::max(wanted.reached.offset, offset);
  wanted.reached.record = std::max(wanted.reached.record, record);
}

bool partition_in_restore::moves_back(byte_offset offset, record_number record) noexcept {
  const auto& end = restored.found.end;
  const bool is_beyond = (offset > end.offset || record > end.record) &&
                         !runtime::planted(runtime::plant::remote_offset_beyond_end);
  restored.moved_offsets += is_beyond ? 1 : 0;
  return is_beyond;
}

// -- __meta --------------------------------------------------------------------------------------

result<restored_meta> restored_meta::of(const encoded_entries& state, node_id self) {
  restored_meta made;
  for (const auto& entry : state)
    if (const auto taken = made.take(entry, self); !taken)
      return tl::unexpected{taken.error()};
  if (!made.bucket_.has_bucket())
    return fail(errc::bad_format);
  return made;
}

result<> restored_meta::take(const std::vector<std::byte>& entry, node_id self) {
  const auto kind = kind_of(entry);
  if (!kind)
    return tl::unexpected{kind.error()};
  if (*kind == entry_kind::remote_log_lost || *kind == entry_kind::log_loss_kept)
    return {}; // Obsolete, because all logs are being restored.
  // The restore reads these entries, but the new cluster gets its own rewinds and uploaded ends.
  if (*kind == entry_kind::rewind_kept || *kind == entry_kind::uploaded_end_kept)
    return apply_decoded(bucket_, decode_bucket_entry(entry), topics_, places_);
  result<> done = fail(errc::bad_format);
  switch (family_of(*kind)) {
  case entry_family::topology:
    return decode_topology(entry).and_then([&](const auto& one) { return take_place(one, self); });
  case entry_family::consumer_offsets:
    return decode_offset(entry).map([this](const offset_entry& one) {
      if (const auto* committed = std::get_if<offset_committed>(&one))
        offsets_.push_back(*committed);
    });
  case entry_family::tees:
    return apply_decoded(tees_, decode_tee_entry(entry));
  case entry_family::metadata:
    done = apply_decoded(topics_, decode_metadata(entry));
    break;
  case entry_family::security:
    done = apply_decoded(rights_, decode_security(entry));
    break;
  case entry_family::mirrors:
    done = apply_decoded(mirrors_, mirror::decode_mirror_entry(entry));
    break;
  case entry_family::bucket:
    done = apply_decoded(bucket_, decode_bucket_entry(entry), topics_, places_);
    break;
  case entry_family::summary:
    break;
  }
  entries_.push_back(entry);
  return done;
}

// Rewrites the topology for a single node with new internal logs.
result<> restored_meta::take_place(topology_entry entry, node_id self) {
  const auto* throttles = std::get_if<throttles_kept>(&entry);
  if (std::holds_alternative<node_kept>(entry) ||
      std::holds_alternative<removed_node_kept>(entry) || (throttles != nullptr && throttles->node))
    return {};
  if (auto* placed = std::get_if<log_placed>(&entry)) {
    auto& row = placed->row;
    row = {row.log, row.topic, row.partition, {self}, row.start, {self}, {}, {}, row.factor};
  }
  if (auto* moved = std::get_if<log_start_moved>(&entry);
      moved != nullptr && moved->log.value >= internal_logs) {
    moved->start = batch_number{1};
    if (moved->log != meta_state_log)
      group_logs_ = std::max(group_logs_, moved->log.value - internal_logs + 1);
  }
  (void)places_.apply(entry);
  return {};
}

topic_partition restored_meta::partition_of(log_id log) const noexcept {
  const auto* placed = places_.find(log);
  return placed != nullptr ? topic_partition{placed->topic, placed->partition}
                           : topic_partition{topic_id{log.value}, 0};
}

partitions_in_restore restored_meta::partitions(bool copies_all) const {
  partitions_in_restore made;
  const auto add = [&](const topic& row) {
    for (std::uint32_t partition = 0; partition < row.policy.partitions; ++partition) {
      const auto* placed = places_.find(row.id, partition);
      if (placed == nullptr && partition > 0)
        continue;
      const auto log = placed != nullptr ? placed->log : log_of(row.id);
      const auto start = placed != nullptr ? placed->start : batch_number{1};
      auto wanted = wanted_log_of(row, partition, log, start, bucket_);
      const bool is_copied = copies_all || wire::is_tiered(row.policy.settings);
      // Each topic gets its objects, whatever its settings are now: they may be the only copy.
      made[{row.id, partition}] = {
          std::move(wanted), {row.name, partition, log}, is_copied, has_ended_tiering(row)};
    }
  };
  add(topics_.default_topic());
  for (const auto& [id, row] : topics_.topics())
    add(row);
  for (const auto& each : offsets_)
    if (auto* partition = find_in_restore(made, partition_of(each.log)))
      partition->note_position(each.offset);
  for (const auto& [id, row] : tees_.rows())
    if (auto* partition = find_in_restore(made, {row.topic, row.partition}))
      partition->note_position(row.cursor.offset);
  return made;
}

// Such a target has lost the records that were not uploaded, and no state tells where they began in
// the source.
bool restored_meta::has_restored_target(const tee& row) const {
  const auto target = wire::parse_tee_target(row.to);
  return target && target->kind == wire::tee_kind::topic && topics_.find(target->topic) != nullptr;
}

void restored_meta::count(restore_report& report) const {
  report.topics = topics_.topics().size();
  report.users = rights_.tokens().rows().size();
  report.acls = rights_.acls().size() + rights_.rules().rules().size();
  report.quotas = rights_.quotas().size();
  report.tees = tees_.rows().size();
  for (const auto& [id, row] : tees_.rows())
    report.rewound_tees += has_restored_target(row) ? 1 : 0;
  report.mirrors = mirrors_.links().size();
}

encoded_entries restored_meta::finish(partitions_in_restore& partitions,
                                      std::span<const log_id> folders, std::uint64_t epoch,
                                      std::uint64_t seed) && {
  // Placements must precede the bucket entries, which refer to them.
  const auto after_topics = std::ranges::find_if(entries_, [](const auto& entry) {
    return family_of(*kind_of(entry)) != entry_family::metadata;
  });
  const auto places = places_.snapshot();
  entries_.insert(after_topics, places.begin(), places.end());
  for (const auto& [id, row] : topics_.topics()) {
    policy_changed change{id, {}};
    // All restored records are remote, so the end of tiering must not delete them a second time.
    if (has_ended_tiering(row))
      wire::set(change.members.settings, wire::remote_ended_setting, {});
    // The new nodes may have shorter defaults, so inherited values become the topic's own.
    if (!wire::inherited_names(row.policy.settings).empty())
      wire::set(change.members.settings, wire::inherited_setting, {});
    if (!change.members.settings.empty())
      entries_.push_back(encode(metadata_entry{std::move(change)}));
  }
  for (auto each : offsets_)
    if (auto* partition = find_in_restore(partitions, partition_of(each.log))) {
      if (partition->moves_back(each.offset))
        each.offset = partition->restored.found.end.offset;
      entries_.push_back(encode(offset_entry{each}));
    }
  // Tees get new producer ids: a target may have seen later sequences, and would drop new batches
  // as duplicates. The seed is random, so consecutive ids are as unlikely to collide as any others.
  for (auto [id, row] : tees_.rows()) {
    auto* partition = find_in_restore(partitions, {row.topic, row.partition});
    auto offset = row.cursor.offset;
    if (partition != nullptr && partition->moves_back(offset))
      offset = partition->restored.found.end.offset;
    if (partition != nullptr && has_restored_target(row))
      offset = std::min(offset, partition->restored.found.begin.offset);
    row.paused = true;
    row.producer = (seed += 4) >> 1U | 1U;
    row.cursor = {0, offset, 0};
    entries_.push_back(encode(tee_entry{tee_kept{std::move(row)}}));
  }
  for (const auto& each : mirror::plan_reading_only(mirrors_))
    entries_.push_back(encode(each));
  for (const auto& [at, partition] : partitions) {
    const auto log = partition.wanted.log;
    const auto& found = partition.restored.found;
    entries_.push_back(encode(bucket_entry{log_restored{log, found.end.number, epoch}}));
    if (found.older_objects_below)
      entries_.push_back(encode(bucket_entry{older_objects_kept{log, *found.older_objects_below}}));
    // An archived object may become readable again, and is the only copy of its records.
    if (partition.wanted.skips_unreadable && !found.corrupted.empty())
      entries_.push_back(encode(bucket_entry{folders_kept{log, log_id{log.value + 1}}}));
  }
  append_entries(entries_,
                 plan_restored_bucket(bucket_, next_ids_of(topics_, places_), folders, epoch));
  return std::move(entries_);
}

// -- __groups ------------------------------------------------------------------------------------

result<restored_groups> restored_groups::of(const encoded_entries& state) {
  restored_groups made;
  const auto count_open = [&made](const transaction_entry& entry) {
    if (const auto* kept = std::get_if<transactions_kept>(&entry))
      for (const auto& row : kept->rows)
        made.open_transactions_ += row.is_open() ? 1 : 0;
  };
  for (const auto& entry : state) {
    const bool is_transaction = is_transaction_entry(entry);
    const auto taken = is_transaction ? decode_transaction(entry).map(count_open)
                                      : apply_decoded(made.table_, decode_group(entry));
    if (!taken)
      return tl::unexpected{taken.error()};
    if (is_transaction)
      made.transactions_.push_back(entry);
  }
  return made;
}

void restored_groups::note_positions(partitions_in_restore& partitions) const {
  for (const auto& [name, group] : table_.groups())
    for (const auto& [at, offset] : group.offsets)
      if (auto* partition = find_in_restore(partitions, at);
          partition != nullptr && !offset.is_negative())
        partition->note_position(offset.offset, offset.record.value_or(record_number{}));
}

void restored_groups::count(restore_report& report) const {
  report.consumer_groups += table_.groups().size();
  report.open_transactions += open_transactions_;
}

// The state may be newer than that of `__meta`, and name partitions that the cluster lacks.
void restored_groups::fit_to(partitions_in_restore& partitions) {
  std::vector<group_entry> changes;
  for (const auto& [name, group] : table_.groups()) {
    if (auto emptied = without_members(group))
      changes.push_back(std::move(*emptied));
    for (const auto& [which, pending] : group.pending.transactions())
      changes.emplace_back(offsets_settled{name, which, false});
    for (const auto& [at, offset] : group.offsets) {
      auto* partition = find_in_restore(partitions, at);
      if (partition == nullptr)
        changes.emplace_back(positions_removed{name, {at}});
      else if (auto fitted = fitted_offset(offset, *partition); fitted != offset)
        changes.emplace_back(positions_restored{name, {std::move(fitted)}});
    }
    // These changes do not invalidate the iteration over the groups.
    for (const auto& change : std::exchange(changes, {}))
      (void)table_.apply(change);
  }
}

void restored_groups::rewind(const group_rewind& planned) {
  for (const auto& [at, target] : planned.targets) {
    partition_offset offset{at, target.offset, target.record};
    offset.unplaced = target.record.has_value();
    (void)table_.apply(positions_restored{planned.group, {offset}});
  }
}

encoded_entries restored_groups::finish() && {
  auto entries = table_.snapshot();
  append_entries(entries, std::move(transactions_));
  return entries;
}

} // namespace lance::cluster::remote
