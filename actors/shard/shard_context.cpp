#include "actors/shard/shard_context.hpp"

#include <algorithm>

#include "actors/messages/group_logs.hpp"
#include "actors/messages/internal_logs.hpp"
#include "actors/shard/damage_watch.hpp"
#include "actors/shard/leader_reports.hpp"
#include "actors/shard/log_compaction.hpp"
#include "actors/shard/log_lifecycle.hpp"
#include "actors/shard/log_readers.hpp"
#include "actors/shard/log_tiering.hpp"
#include "actors/shard/log_upkeep.hpp"

namespace lance::actors {

namespace {

// A follower answers no producer, but its leader waits for its flushes.
runtime::histogram_snapshot commit_latencies(const runtime::metrics_registry* node) {
  if (node == nullptr)
    return {};
  auto all = node->snapshot(runtime::histogram::ingest_latency);
  all += node->snapshot(runtime::histogram::io_flush_latency);
  return all;
}

} // namespace

shard_context::shard_context(storage_host& of, runtime::lane_timer& wakes, answer_sink& to_clients,
                             const shard_storage_options& chosen, storage_memory& has,
                             storage::data_dir& where, runtime::metric_set& counts)
    : host(of), clock(of.clock()), timer(wakes), answers(to_clients), options(chosen), memory(has),
      home(where), metrics(counts), readers(std::make_unique<log_readers>(*this)),
      damage(std::make_unique<damage_watch>(*this)), votes(chosen.groups.promised),
      lifecycle(std::make_unique<log_lifecycle>(*this)),
      upkeep(std::make_unique<log_upkeep>(*this)), reports(std::make_unique<leader_reports>(*this)),
      compaction(std::make_unique<log_compaction>(*this)),
      moves(std::make_unique<move_pace>(chosen.move_min_bytes_per_s, [node = chosen.node_metrics] {
        return commit_latencies(node);
      })) {
  if (chosen.remote != nullptr)
    tiering = std::make_unique<log_tiering>(*this, *chosen.remote);
}

shard_context::~shard_context() = default;

const caf::actor& shard_context::user_of(log_id internal) const noexcept {
  return is_group_log(internal) ? routes.groups : routes.metadata;
}

bool shard_context::in_flight(log_id log, node_id to, batch_number end) {
  const auto* found = find(log);
  return found != nullptr && found->replica.in_flight(to, end);
}

bool shard_context::resume(log_id log, node_id to) {
  auto* found = find(log);
  return found == nullptr || found->replica.resume_fetch(to);
}

void shard_context::changed(shard_log& log) {
  if (!std::exchange(log.changed, true))
    changed_logs.push_back(&log);
}

void shard_context::forget(shard_log& log) {
  // Not erased: the actor may be going through the list.
  std::ranges::replace(changed_logs, &log, nullptr);
  compaction->forget(log);
  copied_segments.forget(log);
  if (tiering != nullptr)
    tiering->forget(log);
  elections.update(log.id, cluster::campaign_stage::none, false);
  reports->forget(log);
  buffer_holders.erase(log.id.value);
  if (log.holds_acks)
    std::erase(ack_holders, log.id.value);
  finder.erase(log.id);
}

void shard_context::due(shard_log& log, std::uint64_t due_ns) {
  due_times.add(log.id.value, due_ns, log.due_ns);
  wake_at(log.due_ns);
}

void shard_context::wake_at(std::uint64_t due_ns) {
  if (due_ns < timer.deadline_ns)
    host.arm(timer, due_ns);
}

bool shard_context::lacks_space(log_id log) const noexcept {
  return disk_full && log != meta_log && !(groups_have_room && is_group_log(log));
}

} // namespace lance::actors
