#include "cluster/remote/restore_cluster.hpp"

#include <algorithm>
#include <set>

#include "cluster/remote/owner_object.hpp"
#include "cluster/remote/read_only_store.hpp"
#include "cluster/remote/restore_rewinds.hpp"
#include "storage/format/layout.hpp"

namespace lance::cluster::remote {

namespace {

/// Enough to saturate the load requests. The downloads take 128 MiB.
constexpr std::size_t restored_logs_at_once = 16;
/// The sweep of a running cluster may delete a state between its listing and its download.
constexpr unsigned state_listings_max = 5;
/// The gaps in the report name all partitions that end early.
constexpr std::size_t early_ends_named = 8;

tl::unexpected<store_failure> nothing_to_restore(std::string sentence, std::string remedy) {
  return tl::unexpected{
      store_failure{store_fault::missing, std::move(sentence), std::move(remedy)}};
}

std::string cluster_choices(const std::vector<stored_cluster>& clusters) {
  std::string text = "run the command again with one of these options:";
  for (const auto& each : clusters)
    text += "\n  --cluster " + text_of(each);
  return text;
}

// Returns whether the partition's objects end before the uploaded end that the state records.
bool lacks_last_uploads(const partition_in_restore& partition) {
  const auto& found = partition.restored.found;
  return std::ranges::any_of(found.gaps, [&](const restore_gap& gap) {
    return gap.first && *gap.first < partition.wanted.uploaded_end &&
           (!found.has_objects() || *gap.first == found.end.record);
  });
}

class cluster_restore {
 public:
  cluster_restore(runtime::task_scheduler& scheduler, object_store& store, storage::disk& files,
                  restore_request request)
      : store_(scheduler, store), tools_{scheduler, store_.client(request_class::load), files},
        request_(std::move(request)) {}

  task<store_result<restored_cluster>> run();

 private:
  using state_taker = std::function<result<>(const state_object&)>;

  task<store_result<>> choose_cluster();
  task<store_result<>> read_tables();
  /// Passes the log's snapshots to `take`, newest first. Returns false if it accepts none.
  task<store_result<bool>> read_state(log_id log, state_taker take);
  task<store_result<>> restore_partitions();
  task<store_result<>> restore_emptied_partitions();
  task<> restore_partition(partition_in_restore* partition);
  [[nodiscard]] store_result<> check_rewound_groups() const;
  [[nodiscard]] store_result<> check_uploaded_ends();
  void exclude_other_clusters();
  task<store_result<>> find_rewinds();
  /// Follows the offsets from `previous` through the checkpoints after `from` to the last state.
  task<store_result<>> find_resets(offset_checkpoint from, restored_groups previous,
                                   pending_rewinds& pending);
  /// Fits the groups to the restored logs, reports their rewinds, and applies the chosen ones.
  void rewind_groups(restored_groups& groups, const group_table& earlier,
                     const pending_rewinds& pending);
  void warn_of_uncopied_topics();
  restored_cluster finish();

  read_only_store store_;
  restore_tools tools_;
  restore_request request_;
  restore_report report_;
  std::uint64_t epoch_ = 0; // Highest epoch seen.
  stored_cluster chosen_;
  bool is_owner_ = false; // Whether `owner` names the chosen cluster.
  std::map<log_id, std::uint64_t> group_state_ms_;
  std::optional<restored_meta> meta_;
  std::vector<std::optional<restored_groups>> groups_;
  std::vector<log_id> folders_;
  partitions_in_restore partitions_;
  std::size_t finished_ = 0;
  std::optional<store_failure> failure_;
};

// Snapshots are read before the logs. If the source cluster is still running, the committed offsets
// are then older than the records.
task<store_result<restored_cluster>> cluster_restore::run() {
  auto done = co_await choose_cluster();
  if (done)
    done = co_await read_tables();
  if (done)
    done = check_rewound_groups();
  if (done && request_.prepare)
    done = request_.prepare();
  if (done)
    done = co_await restore_partitions();
  if (done)
    done = co_await restore_emptied_partitions();
  if (done)
    done = check_uploaded_ends();
  if (done)
    done = co_await find_rewinds();
  if (!done)
    co_return tl::unexpected{done.error()};
  co_return finish();
}

task<store_result<>> cluster_restore::choose_cluster() {
  const std::string key{owner_key};
  const auto response = co_await tools_.bucket.get(key, owner_bytes_max);
  if (!response && response.error().fault != store_fault::missing)
    co_return tl::unexpected{response.error()};
  const auto owner = response ? parse_owner(as_text(response->bytes)) : std::nullopt;
  const std::string folder{states_folder};
  auto states = co_await list_states(tools_.bucket, folder);
  if (!states)
    co_return tl::unexpected{states.error()};
  for (const auto& each : *states)
    epoch_ = std::max(epoch_, each.epoch);
  std::erase_if(*states, [](const state_key& each) { return each.log != meta_state_log; });
  if (states->empty())
    co_return nothing_to_restore("the bucket has no state of a cluster below this prefix",
                                 "check remote.url: it must be that of the lost cluster");
  auto clusters = co_await read_stored_clusters(tools_.bucket, *states);
  if (!clusters)
    co_return tl::unexpected{clusters.error()};
  auto chosen = std::ranges::find(
      *clusters, request_.cluster.value_or(owner ? owner->cluster : uuid{}), &stored_cluster::id);
  if (chosen == clusters->end() && request_.cluster)
    co_return nothing_to_restore("the prefix has no state of the cluster " +
                                     to_text(*request_.cluster),
                                 cluster_choices(*clusters));
  if (chosen == clusters->end())
    chosen = clusters->begin();
  const auto is_unrelated = [&](const stored_cluster& each) {
    return each.is_unrelated_to(*chosen);
  };
  if (!request_.cluster && std::ranges::any_of(*clusters, is_unrelated))
    co_return nothing_to_restore("unrelated clusters have used this prefix",
                                 cluster_choices(*clusters));
  chosen_ = std::move(*chosen);
  clusters->erase(chosen);
  report_.other_clusters = std::move(*clusters);
  report_.cluster = chosen_.id;
  is_owner_ = owner && owner->cluster == chosen_.id;
  if (request_.cluster)
    co_return store_result<>{};
  if (!owner)
    report_.warnings.emplace_back("The object owner is missing or corrupted, so the cluster with "
                                  "the highest history was chosen");
  else if (owner->cluster != report_.cluster)
    report_.warnings.push_back("The cluster " + to_text(owner->cluster) +
                               " owns the bucket but has stored no state, so the previous one was "
                               "chosen");
  co_return store_result<>{};
}

task<store_result<>> cluster_restore::read_tables() {
  const state_taker take_meta = [this](const state_object& state) {
    return restored_meta::of(state.entries, request_.self).map([&](restored_meta&& tables) {
      meta_ = std::move(tables);
      report_.epoch = state.key.epoch;
      report_.tables_ms = state.wall_ms;
    });
  };
  auto found = co_await read_state(meta_state_log, take_meta);
  if (!found)
    co_return tl::unexpected{found.error()};
  if (!*found)
    co_return nothing_to_restore(
        "no state in " + folder_of_states(report_.cluster, meta_state_log) + " is intact",
        "if the bucket has versioning, put an earlier version of one of these objects back");
  groups_.resize(meta_->group_logs());
  for (std::uint32_t number = 0; number < groups_.size(); ++number) {
    const log_id log{internal_logs + number};
    const state_taker take_groups = [this, number](const state_object& state) {
      return restored_groups::of(state.entries).map([&](restored_groups&& tables) {
        groups_[number] = std::move(tables);
        group_state_ms_[state.key.log] = state.wall_ms;
      });
    };
    found = co_await read_state(log, take_groups);
    if (!found)
      co_return tl::unexpected{found.error()};
    if (!*found)
      report_.warnings.push_back(folder_of_states(report_.cluster, log) +
                                 " has no intact state, so the consumer groups of that log have "
                                 "lost their offsets");
  }
  co_return store_result<>{};
}

task<store_result<bool>> cluster_restore::read_state(log_id log, state_taker take) {
  const auto folder = folder_of_states(report_.cluster, log);
  std::set<state_key> corrupted;
  for (unsigned listings = 0; listings < state_listings_max;) {
    auto states = co_await list_states(tools_.bucket, folder);
    if (!states)
      co_return tl::unexpected{states.error()};
    std::erase_if(*states, [&](const state_key& each) { return corrupted.contains(each); });
    if (states->empty())
      co_return false;
    const auto key = std::ranges::max(*states);
    const auto text = text_of(key);
    const auto response = co_await tools_.bucket.get(text, state_bytes_max);
    if (!response && response.error().fault != store_fault::missing)
      co_return tl::unexpected{response.error()};
    if (!response) {
      ++listings;
      continue;
    }
    const auto taken = decode_state(response->bytes, key).and_then(take);
    if (taken)
      co_return true;
    if (taken.error().code == errc::unsupported)
      co_return nothing_to_restore("a newer version has written " + text,
                                   "restore with the version that the cluster has run");
    corrupted.insert(key);
    report_.warnings.push_back(text + " is corrupted, so an older state counts: it lacks the "
                                      "latest changes, also deletions");
  }
  co_return nothing_to_restore("the states in " + folder + " keep vanishing", "try again");
}

store_result<> cluster_restore::check_rewound_groups() const {
  for (const auto& name : request_.rewound_groups)
    if (std::ranges::none_of(groups_, [&name](const auto& each) {
          return each && each->table().find(name) != nullptr;
        }))
      return nothing_to_restore("the cluster has no consumer group '" + shown_store_text(name) +
                                    "'",
                                "the report without --rewind lists the groups to choose from");
  return {};
}

// The tables name the epochs that the cluster has skipped. This adds those of later owners, and
// those of clusters with which version 0.5.0 has mixed the prefix.
void cluster_restore::exclude_other_clusters() {
  if (!is_owner_)
    for (auto& [at, each] : partitions_)
      each.wanted.foreign_epochs.push_back(
          {chosen_.epoch + foreign_epoch_distance, ~std::uint64_t{0}});
  for (const auto& other : report_.other_clusters) {
    const epoch_range epochs{other.epoch - std::min(other.epoch, foreign_epoch_distance - 1),
                             other.epoch + foreign_epoch_distance};
    if (epochs.end > chosen_.epoch)
      continue;
    const bool is_unrelated = other.is_unrelated_to(chosen_);
    for (auto& [at, each] : partitions_) {
      const topic_identity own{each.restored.topic, each.wanted.created_ns / s_in_ns};
      const auto theirs = other.logs.find(each.wanted.log);
      if (is_unrelated || (theirs != other.logs.end() && theirs->second != own))
        each.wanted.foreign_epochs.push_back(epochs);
    }
  }
}

task<store_result<>> cluster_restore::restore_partitions() {
  auto folders = co_await list_log_folders(tools_.bucket);
  if (!folders)
    co_return tl::unexpected{folders.error()};
  folders_ = std::move(*folders);
  report_.unknown_folders = folders_.size();
  partitions_ = meta_->partitions(request_.copies_all);
  exclude_other_clusters();
  for (const auto& [at, each] : partitions_)
    report_.unknown_folders -= std::ranges::binary_search(folders_, each.wanted.log) ? 1 : 0;
  for (const auto& each : groups_)
    if (each)
      each->note_positions(partitions_);
  runtime::task_group running{tools_.scheduler};
  for (auto& each : partitions_) {
    co_await running.fewer_than(restored_logs_at_once);
    if (failure_)
      break;
    running.spawn(restore_partition(&each.second));
  }
  while (running.size() > 0 && !failure_)
    co_await running.fewer_than(running.size());
  if (failure_)
    co_return tl::unexpected{*failure_};
  co_return store_result<>{};
}

// A running cluster may have emptied a folder since its snapshot was read. Only the newest snapshot
// then has the log's end offset.
task<store_result<>> cluster_restore::restore_emptied_partitions() {
  partitions_in_restore newest;
  const state_taker take = [&](const state_object& state) {
    return restored_meta::of(state.entries, request_.self).map([&](const restored_meta& tables) {
      newest = tables.partitions(request_.copies_all);
    });
  };
  auto warnings = report_.warnings;
  const auto found = co_await read_state(meta_state_log, take);
  if (!found)
    co_return tl::unexpected{found.error()};
  report_.warnings = std::move(warnings);
  for (auto& each : partitions_) {
    auto& partition = each.second;
    const auto now = newest.find(each.first);
    if (now == newest.end() || partition.restored.found.has_objects())
      continue;
    const auto& current = now->second.wanted;
    const bool may_be_swept =
        lacks_last_uploads(partition) && current.least != partition.wanted.least;
    if (!may_be_swept && current.least.record <= partition.restored.found.end.record)
      continue;
    partition.wanted.least = current.least;
    partition.wanted.first_kept = current.first_kept;
    partition.wanted.uploaded_end = std::min(partition.wanted.uploaded_end, current.uploaded_end);
    co_await restore_partition(&partition);
    if (failure_)
      co_return tl::unexpected{*failure_};
  }
  co_return store_result<>{};
}

task<> cluster_restore::restore_partition(partition_in_restore* partition) {
  auto& restored = partition->restored;
  partition->wanted.skips_unreadable = request_.skips_unreadable;
  log_request request{.wanted = partition->wanted,
                      .has_folder = std::ranges::binary_search(folders_, partition->wanted.log),
                      .chunk_bytes = request_.chunk_bytes};
  if (request_.data_dir)
    request.target = restore_target{
        storage::layout::log_directory(*request_.data_dir, restored.topic, restored.partition)};
  auto outcome = co_await restore_log(tools_, std::move(request));
  if (!outcome) {
    failure_ = outcome.error();
    if (auto& remedy = failure_->remedy;
        failure_->fault == store_fault::refused && !request_.skips_unreadable)
      remedy += std::string{remedy.empty() ? "" : "; "} +
                "to restore everything else, with a gap for each object that the store refuses, "
                "add --skip-unreadable";
    co_return;
  }
  epoch_ = std::max(epoch_, outcome->epoch);
  restored.found = std::move(*outcome);
  if (request_.progress && finished_ < partitions_.size())
    request_.progress(++finished_, partitions_.size());
}

// New records would take the offsets of the missing ones, which no later restore could return.
store_result<> cluster_restore::check_uploaded_ends() {
  if (request_.skips_unreadable)
    return {};
  std::string names;
  std::size_t count = 0;
  for (const auto& [at, each] : partitions_)
    if (lacks_last_uploads(each) && ++count <= early_ends_named)
      names += (names.empty() ? "" : ", ") + each.restored.topic + '/' +
               std::to_string(each.restored.partition);
  // A later owner deletes the objects of a previous one by its own retention.
  if (count == 0 || (!is_owner_ && epoch_ >= chosen_.epoch + foreign_epoch_distance))
    return {};
  if (count > early_ends_named)
    names += " and " + std::to_string(count - early_ends_named) + " more";
  const auto sentence = "the last uploaded records of " + names + " are missing or corrupted";
  const std::string remedy =
      "put their objects back, or finish the copy from the previous store. To accept the loss, and "
      "that new records may reuse these offsets, add --skip-unreadable";
  if (request_.data_dir)
    return nothing_to_restore(sentence, remedy);
  report_.warnings.push_back("The restore will fail, because " + sentence + ": " + remedy);
  return {};
}

task<store_result<>> cluster_restore::find_rewinds() {
  const auto uploads = co_await read_upload_checkpoints(tools_.bucket, report_.cluster);
  if (!uploads)
    co_return tl::unexpected{uploads.error()};
  report_completeness(partitions_, *uploads, report_);
  auto pending = meta_->bucket().rewinds();
  for (const auto& state : group_state_ms_) {
    auto& groups = *groups_[state.first.value - internal_logs];
    const offset_checkpoint latest{report_.cluster, state.first,
                                   report_.complete_ms.value_or(state.second)};
    const bool is_later = state.second > latest.wall_ms && !groups.table().groups().empty();
    restored_groups earlier;
    if (is_later) {
      const auto stored = co_await read_offset_checkpoint(tools_.bucket, latest);
      if (!stored)
        co_return tl::unexpected{stored.error()};
      if (*stored)
        earlier = restored_groups::of((*stored)->entries).value_or(restored_groups{});
      const auto followed = co_await find_resets(latest, earlier, pending);
      if (!followed)
        co_return followed;
    }
    rewind_groups(groups, (is_later ? earlier : groups).table(), pending);
  }
  std::ranges::sort(report_.rewinds, {}, &group_rewind::group);
  co_return store_result<>{};
}

void cluster_restore::rewind_groups(restored_groups& groups, const group_table& earlier,
                                    const pending_rewinds& pending) {
  const auto choice_of = [this](const std::string& group) {
    return request_.rewound_groups.contains(group) ? rewind_choice::rewind : request_.other_groups;
  };
  const auto deleted = find_deleted_input(groups.table(), earlier, pending, partitions_);
  groups.fit_to(partitions_); // This moves offsets back too, but is no reset.
  std::map<std::string, group_rewind> rewinds;
  for (const auto& each : plan_rewinds(groups.table(), earlier, pending, partitions_)) {
    if (choice_of(each.group) == rewind_choice::rewind)
      groups.rewind(each);
    rewinds.emplace(each.group, each);
  }
  // `lnc remote rewind` counts the deleted input from these targets, and then clamps them.
  for (const auto& each : deleted) {
    for (const auto& [at, target] : each.targets)
      rewinds[each.group].targets[at] = target;
    report_.warnings.push_back(
        "The consumer group '" + shown_store_text(each.group, each.group.size()) +
        "' cannot repeat deleted input whose results may be lost: up to " +
        std::to_string(each.records) + (each.records == 1 ? " record" : " records"));
  }
  for (auto& [name, each] : rewinds)
    report_.rewinds.push_back({name, std::move(each.targets), each.records, choice_of(name)});
}

task<store_result<>> cluster_restore::find_resets(offset_checkpoint from, restored_groups previous,
                                                  pending_rewinds& pending) {
  const auto times = co_await list_offset_checkpoints(tools_.bucket, from.cluster, from.log);
  if (!times)
    co_return tl::unexpected{times.error()};
  for (const auto wall_ms : *times) {
    if (wall_ms <= from.wall_ms || wall_ms >= group_state_ms_.at(from.log))
      continue;
    from.wall_ms = wall_ms;
    const auto stored = co_await read_offset_checkpoint(tools_.bucket, from);
    if (!stored)
      co_return tl::unexpected{stored.error()};
    if (!*stored || (*stored)->wall_ms != wall_ms)
      continue;
    if (auto next = restored_groups::of((*stored)->entries)) {
      note_resets(previous.table(), next->table(), partitions_, pending);
      previous = std::move(*next);
    }
  }
  note_resets(previous.table(), groups_[from.log.value - internal_logs]->table(), partitions_,
              pending);
  co_return store_result<>{};
}

void cluster_restore::warn_of_uncopied_topics() {
  std::set<std::string> ended;
  bool has_untiered = false;
  for (const auto& [at, each] : partitions_) {
    if (each.is_copied || !each.restored.found.has_objects())
      continue;
    if (each.has_ended_tiering)
      ended.insert(each.restored.topic);
    else
      has_untiered = true;
  }
  for (const auto& name : ended)
    report_.warnings.push_back("The tiering of " + name +
                               " was ended. Unless the lost cluster had remote.copy_all, "
                               "the topic lacks its records and tombstones from then on");
  if (has_untiered)
    report_.warnings.emplace_back(
        "Topics that are not tiered get records from the bucket, although this configuration lacks "
        "remote.copy_all. If the lost cluster had it to the end, set it here too. If it was "
        "switched off earlier, these topics have their state of that time, with records that were "
        "deleted since");
}

restored_cluster cluster_restore::finish() {
  restored_cluster made;
  meta_->count(report_);
  warn_of_uncopied_topics();
  for (auto& each : groups_) {
    if (each)
      each->count(report_);
    made.groups.push_back(each ? std::move(*each).finish() : encoded_entries{});
  }
  const epochs_skipped skipped{is_owner_ ? epoch_ : chosen_.epoch, epoch_ + 1, meta_->next()};
  made.meta = std::move(*meta_).finish(partitions_, folders_, epoch_, request_.seed);
  made.meta.push_back(encode(bucket_entry{cluster_continued{chosen_.id}}));
  made.meta.push_back(encode(bucket_entry{skipped}));
  // The skipped objects may still arrive, and are the only copy of their records.
  for (const auto& [at, each] : partitions_)
    if (const auto log = each.wanted.log; request_.skips_unreadable && lacks_last_uploads(each))
      made.meta.push_back(encode(bucket_entry{folders_kept{log, log_id{log.value + 1}}}));
  for (const auto& each : report_.rewinds)
    if (each.choice == rewind_choice::undecided)
      std::ranges::move(entries_of(each), std::back_inserter(made.meta));
  // Omit the default topic from the report if it was never used.
  for (auto& [at, each] : partitions_)
    if (at.topic != default_topic_id || each.restored.found.end.record != record_number{})
      report_.partitions.push_back(std::move(each.restored));
  std::ranges::stable_sort(report_.partitions, {}, &restored_partition::topic);
  made.report = std::move(report_);
  return made;
}

} // namespace

task<store_result<restored_cluster>> restore_cluster(runtime::task_scheduler& scheduler,
                                                     object_store& store, storage::disk& files,
                                                     restore_request request) {
  cluster_restore restore{scheduler, store, files, std::move(request)};
  co_return co_await restore.run();
}

} // namespace lance::cluster::remote
