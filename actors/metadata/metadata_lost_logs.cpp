// Prepares a log that has lost all its replicas, before it opens on this node:
//
//   1. The committed offsets are looked up, so that new records get higher ones.
//   2. A copied log is restored from the bucket.
//   3. Idle consumer groups that are outside of the log's new range are moved into it.
//   4. Transactions that may have lost records in the log are aborted.
//
// The log has no leader meanwhile, but the node starts and serves all others.
#include <algorithm>
#include <chrono>
#include <utility>

#include "actors/messages/node_call_messages.hpp"
#include "actors/messages/position_messages.hpp"
#include "actors/metadata/lost_log_calls.hpp"
#include "actors/metadata/metadata_cluster.hpp"
#include "actors/metadata/metadata_replicas.hpp"
#include "actors/remote/service.hpp"
#include "cluster/replica/open_replica.hpp"
#include "runtime/formats.hpp"
#include "runtime/log.hpp"
#include "storage/format/log_start.hpp"

namespace lance::actors {

namespace {

using lost_log_bounds = cluster::remote::restore_claim::bounds;

/// `__groups` may have lost its majority too, and is recovered only after the partitions.
constexpr std::uint64_t lost_log_groups_timeout_ns = 60 * s_in_ns;
constexpr std::chrono::milliseconds lost_log_groups_pause{250};
constexpr std::chrono::milliseconds lost_log_store_pause{5'000};
/// A follower learns of the last commits only from the next heartbeat, or from the next leader if
/// the lost node was the coordinator. So the logs must have had leaders for two seconds.
constexpr unsigned lost_log_steady_lookups = 9;

wire::log_begin furthest_reader(const journal_contents& tables, const cluster::log_placement& row,
                                const group_positions& found) {
  wire::log_begin reached;
  const auto add = [&reached](byte_offset offset, record_number record) {
    if (std::max(offset.value, record.value) > wire::log_begin_max) // Clients may commit anything.
      return;
    reached.offset = std::max(reached.offset, offset);
    reached.record = std::max(reached.record, record);
  };
  for (const auto& each : found.groups)
    add(each.committed.offset, each.committed.record.value_or(record_number{}));
  for (const auto offset : tables.offsets.committed_in(row.log))
    add(offset, {});
  for (const auto& [id, tee] : tables.tees.rows())
    if (tee.topic == row.topic && tee.partition == row.partition)
      add(tee.cursor.offset, {});
  return reached;
}

} // namespace

term metadata_actor::replica_part::first_term_of_lost(log_id log) const {
  const auto* report = actor_.leaders_.report_of(log);
  const auto known = report != nullptr ? report->in_term : term{};
  const auto& tables = actor_.contents_;
  // The terms of a mirrored topic must stay far below wire::mirror_epoch_margin.
  constexpr std::uint64_t mirrored_step = 1024;
  if (tables.mirrors.find_topic(tables.topics.find(tables.places.find(log)->topic)->name) !=
      nullptr)
    return term{known.value + mirrored_step};
  return cluster::remote::first_term_after_loss(actor_.clock_.wall_ns(), known);
}

bool metadata_actor::replica_part::restores(const cluster::topic& topic,
                                            const cluster::log_placement& row,
                                            std::optional<wire::log_begin>& begin) {
  const auto log = row.log;
  const auto& options = actor_.options_;
  if (const auto known = restoring_.find(log); known != restoring_.end()) {
    if (!known->second.is_ready)
      return true;
    begin = known->second.begin;
    restoring_.erase(known);
    return false;
  }
  if (!actor_.contents_.bucket.was_lost(log) || row.created != std::vector{options.node})
    return false;
  const auto directory = actor_.directory_.log_directory(topic.name, row.partition);
  if (!cluster::lacks_replica(*options.member.door, directory, log))
    return false;
  restoring_[log] = {topic.name, directory, std::make_shared<cluster::remote::restore_claim>(),
                     actor_.clock_.steady_ns() + lost_log_groups_timeout_ns};
  actor_.send(actor_.routes_.ingestion[actor_.shard_of(log)], log_absent{log});
  find_readers(log);
  return true;
}

std::uint64_t metadata_actor::replica_part::restore_step(log_id log,
                                                         std::function<void(bool)> step) {
  return actor_.remember([this, log, claim = restoring_.at(log).claim,
                          then = std::move(step)](bool made, errc) {
    const auto known = restoring_.find(log);
    if (known == restoring_.end() || known->second.claim != claim)
      return;
    const auto* row = actor_.contents_.places.find(log);
    if (row != nullptr && actor_.contents_.topics.find(row->topic) != nullptr)
      return then(made);
    find_readers_after(log, lost_log_store_pause); // The tables are being rebuilt from a snapshot.
  });
}

void metadata_actor::replica_part::find_readers(log_id log) {
  const auto& row = *actor_.contents_.places.find(log);
  const auto found = std::make_shared<group_positions>();
  const auto cookie = restore_step(log, [this, log, found](bool) { readers_found(log, *found); });
  find_positions(row, found, cookie);
}

void metadata_actor::replica_part::find_positions(const cluster::log_placement& row,
                                                  const std::shared_ptr<group_positions>& found,
                                                  std::uint64_t cookie) {
  const auto log = row.log;
  const auto reply = [self = caf::actor_cast<caf::actor>(&actor_), log, cookie,
                      found](group_positions positions) {
    *found = std::move(positions);
    caf::anon_send(self, log_opened{log, cookie, true, {}});
  };
  actor_.send(actor_.routes_.groups,
              find_group_positions{{row.topic, row.partition}, log, actor_.group_logs(), reply});
}

void metadata_actor::replica_part::find_readers_after(log_id log, std::chrono::milliseconds pause) {
  const auto cookie = restore_step(log, [this, log](bool) { find_readers(log); });
  actor_.delayed_send(&actor_, pause, log_opened{log, cookie, true, {}});
}

void metadata_actor::replica_part::readers_found(log_id log, const group_positions& found) {
  const auto& tables = actor_.contents_;
  const auto& row = *tables.places.find(log);
  const auto& topic = *tables.topics.find(row.topic);
  auto& state = restoring_.at(log);
  // A mirror fetches the lost records again, at their previous offsets.
  const bool has_readers = !actor_.follows_source(topic.name);
  const auto may_wait = [&] {
    return has_readers && actor_.clock_.steady_ns() < state.deadline_ns;
  };
  const auto is_led = [&](log_id internal) {
    const auto leader = actor_.leaders_.where(internal);
    const auto* node = tables.places.find(leader.node);
    return leader.at == actors::place::here ||
           (leader.at == actors::place::node && node != nullptr && cluster::takes_logs(*node));
  };
  const bool is_steady = found.is_complete && std::ranges::all_of(actor_.internal_logs(), is_led);
  state.steady_lookups = is_steady ? state.steady_lookups + 1 : 0;
  const bool is_current = actor_.options_.member.alone || actor_.group_logs() == 0
                              ? found.is_complete
                              : state.steady_lookups >= lost_log_steady_lookups;
  if (!is_current && may_wait())
    return find_readers_after(log, lost_log_groups_pause);
  auto& bounds = state.claim->restored;
  if (!bounds) {
    if (has_readers)
      state.begin = furthest_reader(tables, row, found);
    if (restores_from_bucket(topic, row) || passes_skipped_uploads(row))
      return;
    if (is_current) // The log may have waited long for the operator.
      state.deadline_ns = actor_.clock_.steady_ns() + lost_log_groups_timeout_ns;
    // The recorded log start offset outlives the loss, and a restore drops all records before it.
    if (has_readers)
      state.begin.record = std::max(state.begin.record, tables.bucket.first_record(log));
    const auto first = topic.begin_of(row.partition);
    // `lance new-cluster` has noted how far the readers and its own replica had come.
    const auto noted = storage::read_log_start(*actor_.options_.member.door, state.directory, log)
                           .value_or(std::nullopt)
                           .value_or(storage::log_start{});
    state.begin = {std::max({first.offset, state.begin.offset, noted.next_offset}),
                   std::max({first.record, state.begin.record, noted.next_record})};
    const storage::log_place begin{row.start, state.begin.offset, state.begin.record};
    bounds = lost_log_bounds{begin, begin};
  }
  auto calls = calls_that_clamp(found, bounds->begin, bounds->end);
  add_aborts(calls, found, tables.bucket, log);
  if (!calls.empty() && may_wait()) {
    actor_.send(actor_.routes_.networks.back(), // The forwarder is the last network.
                node_calls{caf::actor_cast<caf::actor>(&actor_), std::move(calls)});
    return find_readers_after(log, lost_log_groups_pause);
  }
  if (has_readers && (!is_current || !calls.empty()))
    runtime::log(runtime::log_level::error, "lost_log_groups_unchecked",
                 {{"topic", topic.name},
                  {"partition", row.partition},
                  {"end_record", bounds->end.record.value},
                  {"effect", "the coordinators are unavailable, so a consumer group with a higher "
                             "offset would skip new records of this partition"}});
  state.is_ready = true;
  place(log);
}

bool metadata_actor::replica_part::restores_from_bucket(const cluster::topic& topic,
                                                        const cluster::log_placement& row) {
  const auto log = row.log;
  const auto& options = actor_.options_;
  const auto& table = actor_.contents_.bucket;
  const auto& state = restoring_.at(log);
  if (!table.has_bucket() || state.claim->begins_empty)
    return false;
  // Before format level 6 no loss is recorded, and the operator could not end a wait.
  const auto loss = table.losses().find(log);
  const bool is_undecided = loss != table.losses().end() && !loss->second.skips_unreadable;
  auto wanted = cluster::remote::wanted_log_of(topic, row.partition, log, row.start, table);
  // A restore gives remote segments also to topics that are not copied any more.
  const bool was_restored = !wanted.restores.empty() && wanted.restores.back().end > row.start;
  const bool is_copied =
      was_restored || wire::remote_settings_of(topic.policy.settings, {}, options.remote);
  // The tables say whether the log was uploaded, whatever the configuration of this node is.
  const bool waits = is_undecided && (wanted.uploaded_end != record_number{} ||
                                      wire::is_tiered(topic.policy.settings));
  if (options.bucket == nullptr || (waits && !is_copied)) {
    runtime::log(
        runtime::log_level::error, "lost_log_not_restored",
        {{"log", log.value},
         {"directory", state.directory},
         {"reason", options.bucket == nullptr
                        ? "this node has no remote.url"
                        : "the partition was uploaded, but this node lacks remote.copy_all"},
         {"effect", waits
                        ? "the partition has lost all replicas, and is unavailable until the node "
                          "restarts with that setting. To begin empty: lnc remote skip-unreadable"
                        : "the partition has lost all replicas, and begins empty"}});
    if (waits)
      find_readers_after(log, lost_log_store_pause);
    return waits;
  }
  if (!is_copied && !is_undecided)
    return false;
  wanted.skips_unreadable = loss != table.losses().end() && loss->second.skips_unreadable;
  wanted.reached = {{}, state.begin.offset, std::max(state.begin.record, wanted.uploaded_end)};
  wanted.least_term = first_term_of_lost(log);
  wanted.keeps_reached = true;
  // Version 0.5.0 deletes each remote segment of a topic whose tiering it has ended.
  if (actor_.directory_.formats().level() < runtime::recovery_level &&
      !wire::is_tiered(topic.policy.settings) &&
      wire::value_of(topic.policy.settings, wire::remote_ended_setting) == "true")
    wanted.needs_disk = true;
  wanted.awaits_missing = is_copied && is_undecided;
  const auto cookie = restore_step(log, [this, log](bool made) {
    if (!made)
      return find_readers_after(log, lost_log_store_pause);
    if (auto& restored = restoring_.at(log); !restored.claim->begins_empty)
      restored.deadline_ns = actor_.clock_.steady_ns() + lost_log_groups_timeout_ns;
    find_readers(log);
  });
  cluster::remote::lost_log lost{std::move(wanted), actor_.directory_.path(), state.directory,
                                 options.node,      table.ownership().store,  state.claim};
  lost.is_copied = is_copied;
  options.bucket->restore(std::move(lost), cookie);
  return true;
}

// The records then count as deleted, so no restore returns them, and no new record reuses their
// offsets. Their objects are kept.
bool metadata_actor::replica_part::passes_skipped_uploads(const cluster::log_placement& row) {
  const auto& table = actor_.contents_.bucket;
  const auto loss = table.losses().find(row.log);
  const auto uploaded = table.uploads().find(row.log);
  if (loss == table.losses().end() || !loss->second.skips_unreadable ||
      uploaded == table.uploads().end())
    return false;
  const auto& end = uploaded->second;
  if (end.batch <= row.start && end.record <= table.first_record(row.log))
    return false;
  actor_.send(&actor_, leader_report{{}, {}, {{row.log, end.batch, end.record}}});
  find_readers_after(row.log, lost_log_request_pause);
  return true;
}

void metadata_actor::replica_part::cancel_restore(log_id log) {
  const auto cancelled = restoring_.extract(log);
  if (!cancelled)
    return;
  const auto& what = cancelled.mapped();
  what.claim->cancel();
  // The shard does not know the directory. The next start quarantines one that stays.
  (void)actor_.directory_.remove_directory(what.directory);
  here_[log] = {what.topic};
}

} // namespace lance::actors
