#include "cluster/remote/restore_cluster.hpp"

#include <algorithm>
#include <set>
#include <tuple>

#include "cluster/remote/owner_object.hpp"
#include "cluster/remote/reading_store.hpp"
#include "cluster/remote/restore_tables.hpp"
#include "storage/format/layout.hpp"

namespace lance::cluster {

namespace {

/// So many logs keep all requests of their class busy, and take 128 MiB for their downloads.
constexpr std::size_t restored_logs_at_once = 16;
/// The sweep of a living cluster may delete a state between its listing and its download.
constexpr unsigned state_listings_max = 5;

tl::unexpected<store_failure> nothing_to_restore(std::string sentence, std::string remedy) {
  return tl::unexpected{
      store_failure{store_fault::missing, std::move(sentence), std::move(remedy)}};
}

class cluster_restore {
 public:
  cluster_restore(course_loop& loop, object_store& store, storage::disk& files,
                  restore_request request)
      : store_(loop, store), tools_{loop, store_.client(request_class::load), files},
        request_(std::move(request)) {}

  task<store_result<restored_cluster>> run();

 private:
  using state_taker = std::function<result<>(const state_object&)>;

  task<store_result<>> choose_cluster();
  task<store_result<>> read_tables();
  /// Gives `take` the states of the log from the newest on. Returns false if it has accepted none.
  task<store_result<bool>> read_state(log_id log, state_taker take);
  task<store_result<>> restore_partitions();
  task<store_result<>> restore_emptied_partitions();
  task<> restore_partition(partition_in_restore* partition);
  restored_cluster finish();

  reading_store store_;
  restore_tools tools_;
  restore_request request_;
  restore_report report_;
  std::uint64_t history_ = 0; // The restore has seen no higher history.
  std::optional<restored_meta> meta_;
  std::vector<std::optional<restored_groups>> groups_;
  std::vector<log_id> folders_;
  partitions_in_restore partitions_;
  std::size_t finished_ = 0;
  std::optional<store_failure> failure_;
};

// The states come before the logs, so that beside a living cluster the offsets are the older part.
task<store_result<restored_cluster>> cluster_restore::run() {
  auto done = co_await choose_cluster();
  if (done)
    done = co_await read_tables();
  if (done && request_.prepare)
    done = request_.prepare();
  if (done)
    done = co_await restore_partitions();
  if (done)
    done = co_await restore_emptied_partitions();
  if (!done)
    co_return tl::unexpected{done.error()};
  co_return finish();
}

task<store_result<>> cluster_restore::choose_cluster() {
  const std::string key{owner_key};
  const auto answer = co_await tools_.bucket.get(key, owner_bytes_max);
  if (!answer && answer.error().fault != store_fault::missing)
    co_return tl::unexpected{answer.error()};
  const auto owner = answer ? parse_owner(as_text(answer->bytes)) : std::nullopt;
  const std::string folder{states_folder};
  auto states = co_await list_states(tools_.bucket, folder);
  if (!states)
    co_return tl::unexpected{states.error()};
  for (const auto& each : *states)
    history_ = std::max(history_, each.history);
  std::erase_if(*states, [](const state_key& each) { return each.log != meta_state_log; });
  if (states->empty())
    co_return nothing_to_restore("the bucket has no state of a cluster below this prefix",
                                 "check remote.url: it must be that of the lost cluster");
  const auto rank = [&owner](const state_key& each) {
    return std::tuple{owner && each.cluster == owner->cluster, each.history, each.position};
  };
  report_.cluster = std::ranges::max_element(*states, {}, rank)->cluster;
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
      report_.history = state.key.history;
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
    const auto answer = co_await tools_.bucket.get(text, state_bytes_max);
    if (!answer && answer.error().fault != store_fault::missing)
      co_return tl::unexpected{answer.error()};
    if (!answer) {
      ++listings;
      continue;
    }
    const auto taken = decode_state(answer->bytes, key).and_then(take);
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

task<store_result<>> cluster_restore::restore_partitions() {
  auto folders = co_await list_log_folders(tools_.bucket);
  if (!folders)
    co_return tl::unexpected{folders.error()};
  folders_ = std::move(*folders);
  report_.unknown_folders = folders_.size();
  partitions_ = meta_->partitions(request_.copies_all);
  for (const auto& [at, each] : partitions_)
    report_.unknown_folders -= std::ranges::binary_search(folders_, each.wanted.log) ? 1 : 0;
  for (const auto& each : groups_)
    if (each)
      each->note_positions(partitions_);
  course_group running{tools_.loop};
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

// A living cluster may have emptied a folder since the restore read its state. Only its newest
// state then tells which offsets the log has given out.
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
    if (now == newest.end() || partition.restored.found.has_objects() ||
        now->second.wanted.least.record <= partition.restored.found.end.record)
      continue;
    partition.wanted.least = now->second.wanted.least;
    partition.wanted.first_kept = now->second.wanted.first_kept;
    co_await restore_partition(&partition);
    if (failure_)
      co_return tl::unexpected{*failure_};
  }
  co_return store_result<>{};
}

task<> cluster_restore::restore_partition(partition_in_restore* partition) {
  auto& restored = partition->restored;
  log_request request{.wanted = partition->wanted,
                      .has_folder = std::ranges::binary_search(folders_, partition->wanted.log),
                      .piece_bytes = request_.piece_bytes};
  if (request_.data_dir)
    request.target = restore_target{
        storage::layout::log_directory(*request_.data_dir, restored.topic, restored.partition)};
  auto outcome = co_await restore_log(tools_, std::move(request));
  if (!outcome) {
    failure_ = outcome.error();
    co_return;
  }
  history_ = std::max(history_, outcome->history);
  restored.found = std::move(*outcome);
  if (request_.progress && finished_ < partitions_.size())
    request_.progress(++finished_, partitions_.size());
}

restored_cluster cluster_restore::finish() {
  restored_cluster made;
  meta_->count(report_);
  const auto outdated = std::ranges::count_if(partitions_, [](const auto& each) {
    return each.second.wanted.is_outdated && each.second.restored.found.older_objects_below;
  });
  if (outdated > 0)
    report_.warnings.push_back(
        "Partitions of topics whose tiering was ended begin empty, although the bucket has objects "
        "of " +
        std::to_string(outdated) +
        " of them: these may have records that were deleted later. If the lost cluster had "
        "remote.copy_all, set it here too, and repeat the restore on an empty directory before you "
        "adopt the bucket");
  if (std::ranges::any_of(partitions_, [](const auto& each) {
        return !each.second.is_copied && each.second.restored.found.has_objects();
      }))
    report_.warnings.emplace_back(
        "Topics that are not tiered get records from the bucket, although this configuration lacks "
        "remote.copy_all. If the lost cluster had it to the end, set it here too. If it was "
        "switched off earlier, these topics have their state of that time, with records that were "
        "deleted since");
  for (auto& each : groups_) {
    if (each)
      each->count(report_);
    made.groups.push_back(each ? std::move(*each).finish(partitions_) : encoded_entries{});
  }
  made.meta = std::move(*meta_).finish(partitions_, folders_, history_, request_.seed);
  // Operators who have never used the default topic do not know it.
  for (auto& [at, each] : partitions_)
    if (at.topic != default_topic_id || each.restored.found.end.record != record_number{})
      report_.partitions.push_back(std::move(each.restored));
  std::ranges::stable_sort(report_.partitions, {}, &restored_partition::topic);
  made.report = std::move(report_);
  return made;
}

} // namespace

task<store_result<restored_cluster>> restore_cluster(course_loop& loop, object_store& store,
                                                     storage::disk& files,
                                                     restore_request request) {
  cluster_restore restore{loop, store, files, std::move(request)};
  co_return co_await restore.run();
}

} // namespace lance::cluster
