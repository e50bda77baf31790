#include "cluster/remote/compacted_sweep.hpp"

#include <algorithm>
#include <set>
#include <vector>

namespace lance::cluster::remote {

namespace {

// Rereads `owner` first, because another cluster may have adopted the bucket.
task<bool> remove_compacted_objects(bucket_client bucket, owner_watch& watch,
                                    std::vector<std::string> keys) {
  if (keys.empty())
    co_return true;
  const bool is_owner = co_await watch.confirm();
  for (const auto& key : keys) {
    if (!is_owner || !watch.may_write())
      co_return false;
    const auto response = co_await bucket.remove(key);
    if (!response)
      co_return false;
  }
  co_return true;
}

} // namespace

task<bool> sweep_superseded(bucket_client bucket, owner_watch& watch, const log_folder& folder,
                            superseded_sweep what) {
  if (folder.lists.empty())
    co_return true;
  const bool has_aged = what.now_ms >= folder.lists.begin()->first.number + previous_list_ms;
  const std::size_t kept_max = has_aged ? 1 : 2;
  // Without a second list, the segments are the fallback of a restore. A list of another epoch may
  // have a compacted end beyond segments that this epoch needs.
  bool takes_segments = what.takes_segments && folder.lists.size() >= kept_max;
  auto first = what.own_list->start.number;
  auto end = what.own_list->border.number;
  std::set<compacted_key> needed;
  for (const auto& each : what.own_list->files)
    needed.insert(what.own.file(each));
  std::vector<std::string> keys;
  std::size_t kept = 0;
  for (const auto& each : folder.lists) {
    const auto& key = each.first;
    if (kept++ >= kept_max) {
      keys.push_back(text_of(key));
      continue;
    }
    const auto read = co_await read_stored_list(bucket, key);
    if (!read)
      co_return false;
    const auto& list = *read;
    const bool is_intact = list && folder.has_files(key, *list, what.own_list->start.number);
    if (!is_intact && kept == 1)
      co_return false;
    takes_segments = takes_segments && is_intact && key.epoch == what.own.epoch;
    if (!list)
      continue;
    first = std::max(first, list->start.number);
    end = std::min(end, list->border.number);
    for (const auto& facts : list->files)
      needed.insert(key.file(facts));
  }
  for (const auto& [key, object] : folder.files)
    if (!needed.contains(key) &&
        std::pair{key.epoch, key.in_term} <= std::pair{what.own.epoch, what.own.in_term})
      keys.push_back(text_of(key));
  for (const auto& [key, object] : folder.segments)
    if (takes_segments && key.first >= first && key.end <= end)
      keys.push_back(storage::remote::text_of(key));
  co_return co_await remove_compacted_objects(bucket, watch, std::move(keys));
}

task<bool> sweep_compacted(bucket_client bucket, owner_watch& watch, log_id log, batch_number start,
                           std::uint64_t now_ms) {
  const auto folder = co_await list_compacted_objects(bucket, log);
  if (!folder)
    co_return false;
  std::set<compacted_key> passed;
  std::vector<std::string> passed_lists;
  for (const auto& each : folder->lists) {
    const auto list = co_await read_stored_list(bucket, each.first);
    if (!list)
      co_return false;
    if (!*list)
      continue;
    for (const auto& facts : (*list)->files)
      if (facts.covers.end_number() <= start)
        passed.insert(each.first.file(facts));
    if ((*list)->border.number <= start)
      passed_lists.push_back(text_of(each.first));
  }
  // Once the compacted part is deleted, the log's leader no longer cleans up after failed uploads.
  const bool has_ended = passed_lists.size() == folder->lists.size();
  std::vector<std::string> keys;
  for (const auto& [key, object] : folder->files)
    if (passed.contains(key) ||
        (has_ended && object.modified_ms != 0 && object.modified_ms + previous_list_ms <= now_ms))
      keys.push_back(text_of(key));
  keys.insert(keys.end(), passed_lists.begin(), passed_lists.end());
  co_return co_await remove_compacted_objects(bucket, watch, std::move(keys));
}

} // namespace lance::cluster::remote
