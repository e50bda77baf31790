// Handles a replica that remains after the declared loss of its log's majority. If the log
// continues from it, the consumer groups beyond its end are moved back. If the bucket has more
// records, the replica is given up, and metadata_lost_logs.cpp restores the log.
#include <utility>

#include "actors/metadata/lost_log_calls.hpp"
#include "actors/metadata/metadata_cluster.hpp"
#include "actors/metadata/metadata_replicas.hpp"
#include "actors/remote/service.hpp"
#include "cluster/replica/open_replica.hpp"
#include "runtime/log.hpp"

namespace lance::actors {

struct metadata_actor::replica_part::truncated_log {
  log_id log;
  storage::log_place end;
  std::uint64_t deadline_ns = 0;
  /// The commits beyond the end at the first lookup. Later ones are those of new records.
  std::optional<std::map<std::string, cluster::partition_offset>> outdated{};

  /// Removes all other groups from the lookup.
  void keep_outdated(group_positions& found) {
    std::erase_if(found.groups,
                  [this](const auto& each) { return !is_beyond_end(each.committed, end); });
    if (!outdated) {
      outdated.emplace();
      for (const auto& each : found.groups)
        outdated->emplace(each.group, each.committed);
    }
    std::erase_if(found.groups, [this](const auto& each) {
      const auto first = outdated->find(each.group);
      const auto& now = each.committed;
      return first == outdated->end() || first->second.record != now.record ||
             (!now.record && first->second.offset != now.offset);
    });
  }
};

void metadata_actor::replica_part::rewind_groups(const log_continued& what) {
  constexpr std::uint64_t timeout_ns = 3'600 * s_in_ns; // `__groups` may need a recovery too.
  continue_rewind(std::make_shared<truncated_log>(truncated_log{
      what.log, {{}, what.offset, what.record}, actor_.clock_.steady_ns() + timeout_ns}));
}

// Running consumers detect the truncation by the leader epoch. Their group is moved only if they
// leave it without another commit.
void metadata_actor::replica_part::continue_rewind(const std::shared_ptr<truncated_log>& state) {
  const auto* row = actor_.contents_.places.find(state->log);
  const auto* topic = row == nullptr ? nullptr : actor_.contents_.topics.find(row->topic);
  if (topic == nullptr || actor_.follows_source(topic->name) ||
      actor_.clock_.steady_ns() > state->deadline_ns)
    return;
  const auto found = std::make_shared<group_positions>();
  const auto take = [this, state, found](bool, errc) {
    if (found->is_complete) {
      state->keep_outdated(*found);
      if (found->groups.empty())
        return;
      actor_.send(actor_.routes_.networks.back(),
                  node_calls{caf::actor_cast<caf::actor>(&actor_),
                             calls_that_clamp(*found, {}, state->end)});
    }
    const auto cookie = actor_.remember([this, state](bool, errc) { continue_rewind(state); });
    actor_.delayed_send(&actor_, lost_log_request_pause, log_opened{state->log, cookie, true, {}});
  };
  find_positions(*row, found, actor_.remember(take));
}

// No other replica can win an election while this one is closed, because it needs all votes.
void metadata_actor::replica_part::give_up(log_id log) {
  const auto* row = actor_.contents_.places.find(log);
  const auto known = here_.find(log);
  if (row == nullptr || row->lost.empty() || known == here_.end() || known->second.going)
    return;
  const auto directory = actor_.directory_.log_directory(known->second.topic, row->partition);
  // The replica may be the last copy, so it stays, and declines again, while the store is away.
  if (auto* service = actor_.options_.bucket;
      service != nullptr &&
      !service->segments().status().access(actor_.clock_.steady_ns()).reads.value_or(false) &&
      actor_.contents_.bucket.uploaded_end(log, row->start) != record_number{} &&
      !cluster::lacks_replica(*actor_.options_.member.door, directory, log))
    return runtime::log(
        runtime::log_level::error, "lost_log_not_restored",
        {{"log", log.value},
         {"directory", directory},
         {"reason", "the bucket has more records than this replica, and cannot be read"},
         {"effect", "the partition is unavailable. If the store is gone for good, restart this "
                    "node without [remote] to continue from the replica"}});
  given_up_.insert(log);
  remove(log);
  request_restore(log, directory);
}

// The request follows the removal, so that no crash leaves the old files to a log that is marked.
void metadata_actor::replica_part::request_restore(log_id log, const std::string& directory) {
  if (!given_up_.contains(log))
    return;
  const auto* row = actor_.contents_.places.find(log);
  const auto* topic = row == nullptr ? nullptr : actor_.contents_.topics.find(row->topic);
  if (topic != nullptr && !here_.contains(log)) {
    if (!cluster::lacks_replica(*actor_.options_.member.door, directory, log)) {
      given_up_.erase(log); // The removal has failed, and the next election repeats it.
      return place(log);
    }
    const auto request =
        wire::encode(wire::move_replicas_request{.topic = topic->name,
                                                 .partition = row->partition,
                                                 .replicas = {actor_.options_.node},
                                                 .restore = true});
    actor_.send(actor_.routes_.networks.back(), // The forwarder is the last network.
                node_calls{caf::actor_cast<caf::actor>(&actor_),
                           {command_call(lost_log_call_cookie, wire::command::move_replicas,
                                         as_bytes(request))}});
  }
  const auto cookie =
      actor_.remember([this, log, directory](bool, errc) { request_restore(log, directory); });
  actor_.delayed_send(&actor_, lost_log_request_pause, log_opened{log, cookie, true, {}});
}

} // namespace lance::actors
