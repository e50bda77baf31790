#include "actors/metadata/metadata_replicas.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

#include "actors/messages/group_logs.hpp"
#include "actors/messages/log_config.hpp"
#include "actors/metadata/metadata_cluster.hpp"
#include "actors/metadata/throttle_limits.hpp"
#include "cluster/metadata/duties.hpp"
#include "cluster/metadata/inherited_settings.hpp"
#include "runtime/formats.hpp"

namespace lance::actors {

namespace {

/// Hundreds of logs that are created together take seconds; clients give up after 30 s.
constexpr auto first_report_wait = std::chrono::seconds{20};

} // namespace

void metadata_actor::replica_part::place_all() {
  for (const auto& [log, row] : actor_.contents_.places.logs())
    place(log);
  std::vector<log_id> gone;
  for (const auto& [log, what] : here_)
    if (actor_.contents_.places.find(log) == nullptr)
      gone.push_back(log);
  for (const auto& [log, what] : restoring_)
    if (actor_.contents_.places.find(log) == nullptr)
      gone.push_back(log);
  for (const auto log : gone)
    place(log);
}

void metadata_actor::replica_part::follow_formats() {
  if (!actor_.may_use_bucket() || !std::exchange(opened_without_bucket_, false))
    return;
  for (const auto& [log, what] : here_)
    if (!what.going)
      place(log);
}

void metadata_actor::replica_part::place(log_id log, bool awaited) {
  if (is_group_log(log))
    return actor_.place_groups();
  if (log == meta_log) {
    const auto start = actor_.contents_.places.start_of(log);
    actor_.send(actor_.routes_.storage[actor_.shard_of(log)], drop_before{log, start});
    return;
  }
  const auto* row = actor_.contents_.places.find(log);
  const auto* topic = row == nullptr ? nullptr : actor_.contents_.topics.find(row->topic);
  if (log.value >= cluster::first_partition_log)
    actor_.tell_partition(log, topic == nullptr ? std::nullopt : std::optional{topic->id});
  if (awaited && topic != nullptr && !actor_.options_.member.alone)
    arrive_late(log);
  const bool is_wanted = topic != nullptr && row->open_on(actor_.options_.node);
  if (is_wanted && !row->lost.empty() && given_up_.contains(log))
    return;
  given_up_.erase(log);
  if (is_wanted)
    return open(*topic, *row);
  cancel_restore(log);
  if (const auto known = here_.find(log); known != here_.end() && !known->second.going)
    remove(log);
  else if (topic == nullptr || !awaited)
    arrive_soon(log);
  actor_.tell_placed(log, row == nullptr ? std::vector<node_id>{} : row->replicas);
}

void metadata_actor::replica_part::limit_copies() {
  const auto report_of = [this](log_id log) { return actor_.leaders_.report_of(log); };
  throttle_->set_limits(
      throttle_limits_of(actor_.options_.node, actor_.contents_.places, report_of),
      actor_.clock_.steady_ns());
}

void metadata_actor::replica_part::arrive_soon(log_id log) {
  const auto cookie =
      actor_.remember([this, log](bool made, errc refusal) { actor_.arrived(log, made, refusal); });
  actor_.send(&actor_, log_opened{log, cookie, true, {}});
}

// A new log is usable when its leader reports. If none does, its nodes are down: the topic is
// created all the same.
void metadata_actor::replica_part::arrive_late(log_id log) {
  const auto cookie = actor_.remember([this, log](bool made, errc refusal) {
    if (actor_.contents_.places.find(log) != nullptr) // else clients wait until it is deleted
      actor_.arrived(log, made, refusal);
  });
  actor_.delayed_send(&actor_, first_report_wait, log_opened{log, cookie, true, {}});
}

void metadata_actor::replica_part::open(const cluster::topic& topic,
                                        const cluster::log_placement& row) {
  const auto log = row.log;
  if (auto found = actor_.vanishing_.find(topic.name); found != actor_.vanishing_.end()) {
    // The directory bears the name: the deleted topic's must be out of the way before.
    found->second.waiting.push_back([this, log] { place(log); });
    return;
  }
  const auto shard = actor_.shard_of(log);
  const bool is_new = !here_.contains(log);
  std::optional<wire::log_begin> reached;
  if (is_new && restores(topic, row, reached))
    return actor_.tell_placed(log, row.replicas);
  if (is_new) {
    here_[log] = {topic.name};
    actor_.send(actor_.routes_.ingestion[shard], log_absent{log});
  }
  actor_.tell_placed(log, row.replicas);
  start_.opening(log, is_new && !actor_.options_.member.alone);
  const auto& options = actor_.options_;
  const bool uses_bucket = actor_.may_use_bucket();
  const bool follows_source = actor_.follows_source(topic.name);
  here_.at(log).follows_source = follows_source;
  here_.at(log).is_only_copy = row.replicas.size() + row.leaving.size() == 1;
  opened_without_bucket_ = opened_without_bucket_ || !uses_bucket;
  const node_log_options node{actor_.directory_.path(), options.direct, options.linger_ns,
                              options.retention,
                              uses_bucket ? options.remote : wire::remote_node{}};
  auto config = log_config_of(node, cluster::keeping_own_defaults(topic, options.topic_defaults),
                              row, actor_.contents_.bucket, follows_source);
  if (reached) {
    config.group.reached_offset = reached->offset;
    config.group.reached_record = reached->record;
    config.group.first_term = first_term_of_lost(log);
  }
  // The operator removes `[remote]` to continue from a lagging replica whose store is gone.
  if (const auto& table = actor_.contents_.bucket;
      actor_.contents_.places.formats() >= runtime::recovery_level)
    config.group.required_end =
        std::max(table.first_record(log),
                 options.bucket != nullptr ? table.uploaded_end(log, row.start) : record_number{});
  config.group.throttle = throttle_;
  config.requester = caf::actor_cast<caf::actor>(&actor_);
  config.cookie = actor_.remember(
      [this, log, is_new](bool made, errc refusal) { opened(log, is_new, made, refusal); });
  actor_.send(actor_.routes_.storage[shard], std::move(config));
  if (row.start > cluster::log_placement{}.start)
    actor_.send(actor_.routes_.storage[shard], drop_before{log, row.start});
}

void metadata_actor::replica_part::update_mirrored() {
  if (!std::exchange(mirrors_changed_, false))
    return;
  std::vector<log_id> outdated;
  for (const auto& [log, replica] : here_)
    if (!replica.going && replica.follows_source != actor_.follows_source(replica.topic))
      outdated.push_back(log);
  for (const auto log : outdated)
    place(log);
}

void metadata_actor::replica_part::opened(log_id log, bool is_new, bool made, errc refusal) {
  const bool deleted = refusal == errc::topic_not_found; // meanwhile
  start_.opened(log, made, !made && !deleted);
  if (start_.phase() == cluster::start_phase::opening)
    actor_.send(actor_.routes_.supervisor, opening_progress{start_.replicas_opened()});
  if (!is_new || !made) // a new one is usable when it has a leader
    actor_.arrived(log, made, refusal);
  actor_.cluster_->publish();
}

void metadata_actor::replica_part::remove(log_id log) {
  auto& known = here_.at(log);
  known.going = true;
  (void)start_.caught_up(log);
  const auto name = known.topic;
  actor_.vanishes(name);
  const auto* row = actor_.contents_.places.find(log);
  // A move has a step with both nodes. Without it nobody has copied the records: the cluster took
  // this disk for lost.
  const bool given_up = row != nullptr && (row->on(actor_.options_.node) || known.is_only_copy);
  actor_.send(
      actor_.routes_.ingestion[actor_.shard_of(log)],
      delete_log{log, caf::actor_cast<caf::actor>(&actor_),
                 actor_.remember([this, log, name](bool gone, errc refusal) {
                   here_.erase(log);
                   actor_.cluster_->changed(compaction_condition{log, wire::compaction_state::off});
                   actor_.arrived(log, gone, refusal);
                   actor_.vanished(name, gone);
                 }),
                 row != nullptr, given_up});
}

void metadata_actor::replica_part::caught_up(log_id log) {
  const bool internal = log == meta_log || is_group_log(log);
  if (internal)
    current_internal_logs_.insert(log);
  if (internal || start_.caught_up(log))
    actor_.cluster_->publish();
}

std::vector<log_id> metadata_actor::replica_part::lagging_internal_logs() const {
  auto logs = actor_.internal_logs();
  std::erase_if(logs, [this](log_id log) { return current_internal_logs_.contains(log); });
  return logs;
}

bool metadata_actor::replica_part::more_are_due() const {
  const auto& self = actor_.options_.member.self;
  const auto& tables = actor_.contents_;
  // A replica is opened only when the directory of a previous one has been removed.
  const auto waits_for_directory = [&](const auto& each) {
    const auto known = here_.find(each.first);
    return each.second.open_on(self.id) && tables.topics.find(each.second.topic) != nullptr &&
           !restoring_.contains(each.first) && (known == here_.end() || known->second.going);
  };
  return std::ranges::any_of(tables.places.logs(), waits_for_directory) ||
         cluster::replicas_are_due(tables.topics, tables.places, self);
}

} // namespace lance::actors
