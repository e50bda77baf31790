// This part of the replicas restores a log that has lost all its replicas from the bucket, before
// the log opens. The log has no leader meanwhile, but the node starts and serves all others.
#include <chrono>

#include "actors/metadata/metadata_cluster.hpp"
#include "actors/metadata/metadata_replicas.hpp"
#include "actors/remote/remote_service.hpp"
#include "runtime/log.hpp"

namespace lance::actors {

bool metadata_actor::replica_part::restores(const cluster::topic& topic,
                                            const cluster::log_placement& row) {
  const auto log = row.log;
  const auto& options = actor_.options_;
  const auto& table = actor_.contents_.bucket;
  if (restoring_.contains(log))
    return true;
  if (!table.was_lost(log) || row.created != std::vector{options.node})
    return false;
  const auto directory = actor_.directory_.log_directory(topic.name, row.partition);
  if (!cluster::awaits_restore(*options.member.door, directory, log))
    return false;
  if (options.bucket == nullptr) {
    runtime::log(runtime::log_level::error, "lost_log_not_restored",
                 {{"log", log.value},
                  {"directory", directory},
                  {"reason", "this node has no remote.url"},
                  {"effect", "the partition has lost all replicas, and begins empty; with "
                             "remote.url and a restart before its first record, it gets what the "
                             "bucket has"}});
    return false;
  }
  const auto remote = wire::remote_settings_of(topic.policy.settings, {}, options.remote);
  if (!remote || (remote->deletes_remote_part && !remote->uploads))
    return false;
  cluster::lost_log lost{cluster::wanted_log_of(topic, row.partition, log, row.start, table),
                         actor_.directory_.path(),
                         directory,
                         options.node,
                         table.ownership().store,
                         std::make_shared<cluster::restore_claim>()};
  lost.wanted.needs_disk = lost.wanted.needs_disk || remote->deletes_remote_part;
  restoring_[log] = {topic.name, directory, lost.claim};
  const auto cookie = actor_.remember(
      [this, log, claim = lost.claim](bool made, errc) { restore_ended(log, claim, made); });
  actor_.send(actor_.routes_.ingestion[actor_.shard_of(log)], log_absent{log});
  options.bucket->restore(std::move(lost), cookie);
  return true;
}

void metadata_actor::replica_part::restore_ended(
    log_id log, const std::shared_ptr<cluster::restore_claim>& claim, bool made) {
  const auto known = restoring_.find(log);
  if (known == restoring_.end() || known->second.claim != claim)
    return;
  if (made) {
    restoring_.erase(known);
    return place(log);
  }
  // After a pause the log is placed again, which begins the next attempt.
  const auto cookie =
      actor_.remember([this, log, claim](bool, errc) { restore_ended(log, claim, true); });
  actor_.delayed_send(&actor_, std::chrono::seconds{5}, log_opened{log, cookie, true, {}});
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
