#include "actors/shard/damage_watch.hpp"

#include <string>

#include "actors/messages/group_logs.hpp"
#include "actors/messages/internal_logs.hpp"
#include "actors/shard/log_lifecycle.hpp"
#include "actors/shard/log_state_reports.hpp"
#include "actors/shard/shard_context.hpp"
#include "cluster/health/wording.hpp"
#include "runtime/log.hpp"
#include "storage/compaction/compacted_list.hpp"

namespace lance::actors {

using runtime::counter;
using runtime::gauge;
using runtime::log_level;

namespace {

std::string remedy_of_damage(log_id log, bool alone) {
  if (log != meta_log && !is_group_log(log))
    return std::string{"data after it stays readable. "} +
           (alone ? "Stop" : "The replica is rebuilt if two others are intact; otherwise stop") +
           " the node, and put an intact copy of the segment in its place, or run: lnc segment "
           "repair FILE";
  if (alone)
    return cluster::internal_log_remedy(log == meta_log ? meta_name : groups_name);
  return "a replica of an internal log is not rebuilt: stop the node. If the other nodes have a "
         "majority, start it on an empty data directory; otherwise put an intact copy of the "
         "segment in its place";
}

// Returns the first compacted file or closed segment that begins at or behind the batch.
std::optional<scrub_target> scrub_target_from(const storage::log& log, batch_number from) {
  if (const auto* list = log.compacted())
    for (const auto& each : list->files)
      if (each.stored.id.first >= from)
        return scrub_target{log.id(), log.directory(), each.stored, each.id,
                            storage::compacted_path(log.directory(), each)};
  from = std::max(from, log.border());
  for (std::size_t at = 0; at < log.segment_count(); ++at)
    if (const auto& facts = log.segment_at(at);
        facts.id.first >= from && log.is_closed_segment(facts.id))
      return scrub_target{log.id(), log.directory(), facts};
  return std::nullopt;
}

} // namespace

damage_watch::damage_watch(shard_context& shard)
    : shard_(shard), scrubber_(*this, shard.host, shard.metrics, shard.options.storage) {}

std::optional<scrub_target> damage_watch::closed_after(log_id log, batch_number after) {
  std::optional<scrub_target> best;
  if (auto* here = log_of(log); here != nullptr)
    best = scrub_target_from(*here, batch_number{after.value + 1});
  if (best)
    return best;
  for (const auto& [id, other] : shard_.logs)
    if (id > log.value && (!best || id < best->log.value) && !other.is<shard_log::deleting>() &&
        other.files != nullptr)
      if (auto found = scrub_target_from(*other.files, batch_number{}))
        best = std::move(found);
  return best;
}

std::optional<scrub_target> damage_watch::closed_at(log_id log, batch_number first) {
  const auto* found = log_of(log);
  if (found == nullptr)
    return std::nullopt;
  auto target = scrub_target_from(*found, first);
  return target && target->facts.id.first == first ? target : std::nullopt;
}

std::uint64_t damage_watch::closed_bytes() {
  std::uint64_t sum = 0;
  for (const auto& [id, log] : shard_.logs) {
    if (log.files == nullptr)
      continue;
    const auto& files = *log.files;
    sum += files.disk_bytes();
    if (files.has_active())
      sum -= files.segment_at(files.segment_count() - 1).file_bytes;
  }
  return sum;
}

storage::log* damage_watch::log_of(log_id log) {
  const auto* found = shard_.find(log);
  return found == nullptr || found->is<shard_log::deleting>() ? nullptr : found->files;
}

// Reports each damaged batch once, and has doubtful segments scrubbed.
void damage_watch::damage_changed(storage::log& log) {
  auto& damage = log.damage();
  while (const auto segment = damage.take_doubted())
    scrubber_.urge(log.id(), *segment);
  const auto now = shard_.now_ns();
  while (const auto batch = damage.take_unreported()) {
    shard_.metrics.add(counter::crc_failures);
    const auto permit = events_.take(now);
    if (!permit)
      continue;
    runtime::log(log_level::error, "batch_damaged",
                 {{"log", log.id().value},
                  {"directory", log.directory()},
                  {"batch", batch->number.value},
                  {"offset", batch->offset.value},
                  {"end", batch->end.value},
                  {"suppressed", permit->held_back},
                  {"remedy", remedy_of_damage(log.id(), shard_.options.groups.alone)}});
  }
  double damaged = 0;
  for (const auto& [id, each] : shard_.logs)
    if (each.files != nullptr)
      damaged += static_cast<double>(each.files->damage().size());
  shard_.metrics.set(gauge::damaged_batches, damaged);
  if (auto* found = shard_.find(log.id()))
    shard_.changed(*found);
  report_condition(shard_, log);
  shard_.wake_at(scrubber_.due_ns());
}

void damage_watch::scrub_advanced() {
  shard_.lifecycle->report_closed();
  shard_.wake_at(scrubber_.due_ns());
}

} // namespace lance::actors
