#include "cluster/remote/bucket_ownership.hpp"

#include <algorithm>
#include <charconv>
#include <set>

#include "cluster/remote/bucket_sweep.hpp"
#include "cluster/remote/checkpoints.hpp"
#include "cluster/remote/stored_clusters.hpp"
#include "runtime/log.hpp"
#include "runtime/plant.hpp"
#include "storage/remote/segment_metadata.hpp"

namespace lance::cluster::remote {

namespace {

/// Time limit for counting objects. Clients time out after 30 s.
constexpr std::uint64_t kept_count_max_ns = 5 * s_in_ns;
/// An adoption adds this line to `owner`, because its first state may never be stored.
constexpr std::string_view owner_epoch_label = "\nhistory ";
/// No cluster reaches this epoch, so greater values in the bucket are ignored.
constexpr std::uint64_t sound_epoch_max = std::uint64_t{1} << 62U;

std::uint64_t epoch_in_owner(std::string_view text) {
  std::uint64_t epoch = 0;
  if (const auto at = text.find(owner_epoch_label); at != std::string_view::npos)
    std::from_chars(text.data() + at + owner_epoch_label.size(), text.data() + text.size(), epoch);
  return epoch;
}

bool is_missing_object(const store_outcome& response) {
  return !response && response.error().fault == store_fault::missing;
}

tl::unexpected<bucket_refusal> refused_change(errc code, std::string sentence) {
  return tl::unexpected{bucket_refusal{code, std::move(sentence)}};
}

tl::unexpected<bucket_refusal> failed_change(const store_failure& failure) {
  return refused_change(errc::io_failed,
                        "the store has failed: " + failure.sentence + "; " +
                            (failure.remedy.empty() ? "run the command again" : failure.remedy));
}

tl::unexpected<bucket_refusal> uncommitted_change() {
  return refused_change(errc::forward_failed,
                        "the change could not be saved, or another node leads the cluster now; "
                        "run the command again");
}

} // namespace

// A new cluster has stored no state yet, and may have written `owner` in an adoption that failed.
// The store id identifies a predecessor from before format level 6.
task<store_result<bool>> bucket_ownership::is_own_prefix(const survey& found) {
  const auto& view = *found.view;
  const auto& store = view.ownership.store;
  if (is_nil(store))
    co_return false;
  const auto is_own = [&](const uuid& id) {
    return id == found.cluster || view.predecessors.contains(id);
  };
  const auto named = found.owner ? parse_owner(as_text(found.owner->bytes)) : std::nullopt;
  if ((named && (named->store == store || is_own(named->cluster))) ||
      std::ranges::any_of(found.states, is_own, &state_key::cluster))
    co_return true;
  const auto others = co_await read_stored_clusters(bucket_, found.states);
  if (!others)
    co_return tl::unexpected{others.error()};
  co_return std::ranges::any_of(*others, [&](const stored_cluster& each) {
    return each.store == store || each.shares_lineage(found.cluster, view.predecessors);
  });
}

std::string bucket_ownership::foreign_prefix_text(const survey& found) {
  const auto& store = found.view->ownership.store;
  if (found.owner || !found.states.empty() || is_nil(store))
    return "the prefix belongs to another cluster, which this one does not continue. If that "
           "cluster is lost, stop this one, and restore it into an empty data directory with lance "
           "new-cluster --from-bucket. Otherwise give this cluster a prefix of its own in "
           "remote.url";
  return "the prefix has segments, but neither the object owner nor a state says whose they are: "
         "check remote.url, and copy all objects of the previous prefix. If these were deleted, "
         "create owner with the three lines 'lance-owner 1', 'cluster " +
         to_text(found.cluster) + "' and 'store " + to_text(store) + "'";
}

task<store_result<bool>> bucket_ownership::has_objects(std::string prefix) {
  for (bucket_listing pages{bucket_, {.prefix = prefix, .entries_max = 1}}; pages.has_more();) {
    const auto page = co_await pages.next();
    if (!page)
      co_return tl::unexpected{page.error()};
    if (!page->objects.empty())
      co_return true;
  }
  co_return false;
}

// A failed PUT may still have taken effect, so the object is read back. Some stores reject a
// condition that holds: Ceph with versioning answers 412, and Backblaze B2 answers 501.
task<store_result<>> bucket_ownership::write_owner(std::string text, put_condition condition) {
  auto request = bucket_.put_if(owner_key, content_of(as_bytes(text)), condition);
  auto written = co_await request;
  auto read = co_await watch_.read();
  const bool is_unchanged =
      condition.absent ? is_missing_object(read) : read && read->etag == condition.etag;
  if (!written && written.error().fault == store_fault::precondition && is_unchanged) {
    runtime::log(runtime::log_level::warning, "owner_written_unconditionally",
                 {{"reason", written.error().sentence},
                  {"meaning", "the store rejects conditional writes, so a concurrent or delayed "
                              "write of the object owner can replace this one"}});
    wrote_unconditionally_ = true;
    auto plain = bucket_.put(owner_key, content_of(as_bytes(text)));
    written = co_await plain;
    read = co_await watch_.read();
  }
  if (read && as_text(read->bytes) == text)
    co_return store_result<>{};
  if (!written || !read)
    co_return tl::unexpected{(written ? read : written).error()};
  co_return tl::unexpected{store_failure{
      store_fault::precondition, "the object owner was written by another node at the same time"}};
}

task<bool> bucket_ownership::claim() {
  if (!watch_.state() || !watch_.state()->leads)
    co_return true;
  const auto state = *watch_.state();
  const put_condition if_absent{.absent = true};
  if (runtime::planted(runtime::plant::remote_owner_made_again) &&
      watch_.standing() == wire::remote_standing::missing) {
    const auto text = owner_text({state.cluster, state.ownership.store});
    co_await write_owner(text, if_absent);
  }
  if (!is_nil(state.ownership.store))
    co_return true;
  const auto read = co_await watch_.read();
  if (!read && !is_missing_object(read))
    co_return false;
  // If `owner` names this cluster, a previous leader wrote it and failed before its commit.
  auto owner =
      read ? parse_owner(as_text(read->bytes)) : bucket_owner{state.cluster, host_.new_store_id()};
  if (!owner || owner->cluster != state.cluster || is_nil(owner->store))
    co_return true;
  // No node writes before that commit, so any object belongs to another cluster or to a clone.
  for (const auto folder : std::array{storage::remote::logs_folder, states_folder}) {
    auto listing = has_objects(std::string{folder});
    const auto is_occupied = co_await listing;
    if (!is_occupied)
      co_return false;
    if (*is_occupied) {
      watch_.note_occupied();
      co_return true;
    }
  }
  if (!read) {
    const auto text = owner_text(*owner);
    const auto written = co_await write_owner(text, if_absent);
    if (!written)
      co_return false;
  }
  encoded_entries entries;
  entries.push_back(encode(bucket_entry{ownership_kept{owner->store, 1}}));
  const bool committed = co_await host_.commit(*state.leads, std::move(entries));
  if (committed)
    runtime::log(runtime::log_level::info, "bucket_claimed", {{"store", to_text(owner->store)}});
  co_return committed;
}

task<store_result<>> bucket_ownership::look_at_bucket(survey& found) {
  found.owner = co_await watch_.read();
  if (!found.owner && !is_missing_object(found.owner))
    co_return tl::unexpected{found.owner.error()};
  if (found.owner) {
    const auto owner = parse_owner(as_text(found.owner->bytes));
    found.response.previous_owner = owner ? to_text(owner->cluster) : "unknown";
  }
  const bool is_owner = watch_.may_write();
  auto folders = co_await list_log_folders(bucket_);
  if (!folders)
    co_return tl::unexpected{folders.error()};
  found.folders = *std::move(folders);
  found.response.folders = found.folders.size();
  for (bucket_listing pages{bucket_, {.prefix = std::string{states_folder}}}; pages.has_more();) {
    const auto page = co_await pages.next();
    if (!page)
      co_return tl::unexpected{page.error()};
    for (const auto& each : page->objects)
      if (const auto key = parse_state_key(each.key)) {
        found.states.push_back(*key);
        if (!is_owner || key->cluster != found.cluster)
          found.response.other_state_ms = std::max(found.response.other_state_ms, each.modified_ms);
      }
  }
  co_return store_result<>{};
}

task<bucket_change_outcome> bucket_ownership::change(wire::bucket_change asked) {
  const byte_offset from_any_position{};
  auto tables = co_await host_.capture(meta_state_log, from_any_position);
  if (!tables || !watch_.state())
    co_return uncommitted_change();
  survey found{watch_.state()->cluster, tables->in_term, tables->view};
  tables.reset();
  found.has_recovery_level = watch_.state()->has_recovery_level;
  found.response.cluster = to_text(found.cluster);
  found.response.history = found.view->ownership.epoch;
  const auto looked = co_await look_at_bucket(found);
  if (!looked)
    co_return failed_change(looked.error());
  auto coroutine = asked.action == wire::bucket_action::adopt
                       ? adopt(std::move(found), asked)
                       : give_up(std::move(found), asked.dry_run);
  co_return co_await coroutine;
}

task<> bucket_ownership::count_later_objects_of(log_restored restored, survey& found,
                                                store_result<>& outcome) {
  range_listing pages{bucket_, restored.log, {restored.end, swept_range::whole_folder}};
  const auto objects = co_await pages.next();
  if (!objects) {
    outcome = tl::unexpected{objects.error()};
    co_return;
  }
  for (const auto& each : *objects)
    found.response.later_objects += storage::remote::parse_segment_key(each.key) ? 1U : 0U;
  found.response.has_more = found.response.has_more || pages.has_more();
}

// Counts the segments beyond the restored ends, which the previous cluster has uploaded since.
task<store_result<>> bucket_ownership::count_later_objects(survey& found) {
  const auto until_ns = scheduler_.clock().steady_ns() + kept_count_max_ns;
  store_result<> outcome;
  runtime::task_group running{scheduler_};
  for (const auto& each : found.view->restored) {
    co_await running.fewer_than(requests_at_once(request_class::control));
    if (!outcome || scheduler_.clock().steady_ns() >= until_ns) {
      found.response.has_more = true;
      break;
    }
    if (std::ranges::binary_search(found.folders, each.log))
      running.spawn(count_later_objects_of(each, found, outcome));
  }
  co_await running.join();
  co_return outcome;
}

task<bucket_change_outcome> bucket_ownership::adopt(survey found, wire::bucket_change asked) {
  const auto& view = *found.view;
  auto& response = found.response;
  response.is_empty = !found.owner && found.states.empty() && found.folders.empty();
  const auto is_own = co_await is_own_prefix(found);
  if (!is_own)
    co_return failed_change(is_own.error());
  if (!*is_own && !response.is_empty)
    co_return refused_change(errc::invalid_request, foreign_prefix_text(found));
  // Only the leaders of the partitions know their manifests, so the client asks them.
  if (response.is_empty && !asked.dry_run && !asked.no_remote_segments)
    co_return refused_change(errc::invalid_request,
                             "the prefix is empty, and the partitions were not checked for remote "
                             "segments: run lnc remote adopt of version 0.6 or later");
  const auto is_of_later_owner = [&](const state_key& each) {
    return each.cluster != found.cluster &&
           each.epoch >= view.ownership.epoch + foreign_epoch_distance;
  };
  if (!found.has_recovery_level && std::ranges::any_of(found.states, is_of_later_owner))
    co_return refused_change(
        errc::unsupported, "another cluster has owned the prefix meanwhile, and its objects can be "
                           "told apart only after the upgrade: run lnc cluster upgrade --finish");
  const auto rise_above = [&response](std::uint64_t epoch) {
    response.history = std::max(response.history, epoch < sound_epoch_max ? epoch : 0);
  };
  for (const auto& each : found.states)
    rise_above(each.epoch);
  if (found.owner)
    rise_above(epoch_in_owner(as_text(found.owner->bytes)));
  response.history += adoption_epoch_step;
  // Folders below these ids belong to logs that this cluster has created.
  const auto own = view.ownership.hold == bucket_hold::none ? view.next : view.ownership.held_at;
  response.kept_folders = static_cast<std::uint64_t>(std::ranges::count_if(
      found.folders, [&](log_id log) { return !own.has_passed(log) || view.keeps_folder(log); }));
  if (asked.dry_run) {
    const auto counted = co_await count_later_objects(found);
    if (!counted)
      co_return failed_change(counted.error());
    co_return response;
  }

  // Protect foreign folders from the sweep before the ownership is committed.
  auto entries = plan_id_raise(own, view.next, found.folders).entries;
  const ownership_kept adopted{host_.new_store_id(), response.history};
  if (found.has_recovery_level)
    entries.push_back(
        encode(bucket_entry{epochs_skipped{view.ownership.epoch, adopted.epoch, own}}));
  entries.push_back(encode(bucket_entry{adopted}));
  const auto text = owner_text({found.cluster, adopted.store}) +
                    std::string{owner_epoch_label.substr(1)} + std::to_string(adopted.epoch) + '\n';
  // The condition prevents a delayed duplicate of this PUT from undoing a later adoption.
  const put_condition unchanged{!found.owner, found.owner ? found.owner->etag : ""};
  wrote_unconditionally_ = false;
  const auto written = co_await write_owner(text, unchanged);
  response.unconditional = wrote_unconditionally_;
  if (!written)
    co_return failed_change(written.error());
  response.done = co_await host_.commit(found.in_term, std::move(entries));
  if (!response.done)
    co_return uncommitted_change();
  runtime::log(runtime::log_level::warning, "bucket_adopted",
               {{"previous_owner", response.previous_owner},
                {"history", response.history},
                {"kept_folders", response.kept_folders}});
  co_return response;
}

task<store_result<>> bucket_ownership::count_kept_objects(survey& found) {
  const auto until_ns = scheduler_.clock().steady_ns() + kept_count_max_ns;
  auto& response = found.response;
  auto afterwards = *found.view;
  afterwards.kept.clear();
  for (auto& each : afterwards.logs)
    each.kept_below = {};
  for (const auto log : found.folders) {
    const auto* living = found.view->find(log);
    if (!found.view->keeps_folder(log) && (living == nullptr || living->kept_below.value == 0))
      continue;
    ++response.kept_folders;
    for (range_listing pages{bucket_, log, range_to_sweep(afterwards, log)}; pages.has_more();) {
      response.has_more = scheduler_.clock().steady_ns() >= until_ns;
      if (response.has_more)
        break;
      const auto objects = co_await pages.next();
      if (!objects)
        co_return tl::unexpected{objects.error()};
      response.objects += objects->size();
      for (const auto& each : *objects)
        response.bytes += each.size;
    }
  }
  co_return store_result<>{};
}

task<store_result<>> bucket_ownership::remove_foreign_checkpoints(uuid cluster) {
  const std::string folder{checkpoints_folder};
  for (bucket_listing pages{bucket_, {.prefix = folder}}; pages.has_more();) {
    const auto page = co_await pages.next();
    if (!page)
      co_return tl::unexpected{page.error()};
    for (const auto& each : page->objects) {
      const auto below = std::string_view{each.key}.substr(folder.size());
      const auto writer = uuid_of(below.substr(0, below.find('/')));
      if (!writer || *writer == cluster || !watch_.may_write())
        continue;
      const auto removed = co_await bucket_.remove(each.key);
      if (!removed)
        co_return tl::unexpected{removed.error()};
    }
  }
  co_return store_result<>{};
}

task<bucket_change_outcome> bucket_ownership::give_up(survey found, bool dry_run) {
  if (!watch_.may_write())
    co_return refused_change(errc::invalid_request,
                             "this cluster only reads the bucket: run lnc remote adopt first");
  const auto counted = co_await count_kept_objects(found);
  if (!counted)
    co_return failed_change(counted.error());
  // Keep a previous owner's snapshot until this cluster has uploaded one of the same log.
  std::set<log_id> stored;
  for (const auto& each : found.states)
    if (each.cluster == found.cluster)
      stored.insert(each.log);
  std::erase_if(found.states, [&](const state_key& each) {
    return each.cluster == found.cluster || !stored.contains(each.log);
  });
  found.response.other_states = found.states.size();
  if (dry_run)
    co_return found.response;

  encoded_entries entries;
  entries.push_back(encode(bucket_entry{kept_objects_given_up{}}));
  found.response.done = co_await host_.commit(found.in_term, std::move(entries));
  if (!found.response.done)
    co_return uncommitted_change();
  runtime::log(runtime::log_level::warning, "kept_objects_given_up",
               {{"folders", found.response.kept_folders}, {"objects", found.response.objects}});
  const auto cleared = co_await remove_foreign_checkpoints(found.cluster);
  if (!cleared)
    co_return failed_change(cleared.error());
  for (const auto& each : found.states) {
    if (!watch_.may_write())
      co_return uncommitted_change();
    auto request = bucket_.remove(text_of(each));
    const auto removed = co_await request;
    if (!removed)
      co_return failed_change(removed.error());
  }
  co_return found.response;
}

} // namespace lance::cluster::remote
