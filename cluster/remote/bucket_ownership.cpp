#include "cluster/remote/bucket_ownership.hpp"

#include <algorithm>
#include <charconv>
#include <set>

#include "cluster/remote/bucket_sweep.hpp"
#include "runtime/log.hpp"
#include "runtime/plant.hpp"
#include "storage/remote/remote_row.hpp"

namespace lance::cluster {

namespace {

/// Clients give up after 30 s.
constexpr std::uint64_t kept_count_max_ns = 5 * s_in_ns;
/// An adoption adds this line to `owner`, because its first state may never be stored.
constexpr std::string_view owner_history_label = "\nhistory ";
/// No cluster reaches a greater number, so a key or an object with one is not a node's.
constexpr std::uint64_t sound_history_max = std::uint64_t{1} << 62U;

std::uint64_t history_in_owner(std::string_view text) {
  std::uint64_t history = 0;
  if (const auto at = text.find(owner_history_label); at != std::string_view::npos)
    std::from_chars(text.data() + at + owner_history_label.size(), text.data() + text.size(),
                    history);
  return history;
}

bool is_missing_object(const store_outcome& answer) {
  return !answer && answer.error().fault == store_fault::missing;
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
bool bucket_ownership::survey::is_known_bucket() const {
  const auto& tables = view->ownership;
  const auto named = owner ? parse_owner(as_text(owner->bytes)) : std::nullopt;
  if (is_nil(tables.store))
    return false;
  return std::ranges::count(states, cluster, &state_key::cluster) > 0 ||
         (named && named->store == tables.store) ||
         (tables.hold == bucket_hold::new_cluster && (!named || named->cluster == cluster));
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

// A PUT that has failed may have arrived, so only the object itself tells.
task<store_result<>> bucket_ownership::write_owner(std::string text, put_condition condition) {
  auto request = bucket_.put_if(owner_key, content_of(as_bytes(text)), std::move(condition));
  const auto written = co_await request;
  const auto read = co_await watch_.read();
  if (read && as_text(read->bytes) == text)
    co_return store_result<>{};
  if (!written || !read)
    co_return tl::unexpected{(written ? read : written).error()};
  co_return tl::unexpected{store_failure{
      store_fault::precondition, "the object owner was written by another node at the same time"}};
}

task<bool> bucket_ownership::claim() {
  if (!watch_.facts() || !watch_.facts()->leads)
    co_return true;
  const auto facts = *watch_.facts();
  const put_condition if_absent{.absent = true};
  if (runtime::planted(runtime::plant::remote_owner_made_again) &&
      watch_.standing() == wire::remote_standing::missing) {
    const auto text = owner_text({facts.cluster, facts.ownership.store});
    co_await write_owner(text, if_absent);
  }
  if (!is_nil(facts.ownership.store))
    co_return true;
  const auto read = co_await watch_.read();
  if (!read && !is_missing_object(read))
    co_return false;
  // An owner with this uuid is from a leader that has ended before its commit.
  auto owner =
      read ? parse_owner(as_text(read->bytes)) : bucket_owner{facts.cluster, host_.new_store_id()};
  if (!owner || owner->cluster != facts.cluster || is_nil(owner->store))
    co_return true;
  // No node writes before that commit, so any object is another cluster's, or another copy's.
  for (const auto folder : std::array{storage::logs_folder, states_folder}) {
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
  const bool committed = co_await host_.commit(*facts.leads, std::move(entries));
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
    found.answer.previous_owner = owner ? to_text(owner->cluster) : "unknown";
  }
  const bool is_owner = watch_.may_write();
  auto folders = co_await list_log_folders(bucket_);
  if (!folders)
    co_return tl::unexpected{folders.error()};
  found.folders = *std::move(folders);
  found.answer.folders = found.folders.size();
  for (bucket_listing pages{bucket_, {.prefix = std::string{states_folder}}}; pages.has_more();) {
    const auto page = co_await pages.next();
    if (!page)
      co_return tl::unexpected{page.error()};
    for (const auto& each : page->objects)
      if (const auto key = parse_state_key(each.key)) {
        found.states.push_back(*key);
        if (!is_owner || key->cluster != found.cluster)
          found.answer.other_state_ms = std::max(found.answer.other_state_ms, each.modified_ms);
      }
  }
  co_return store_result<>{};
}

task<bucket_change_outcome> bucket_ownership::change(wire::bucket_change asked) {
  const byte_offset from_any_position{};
  auto tables = co_await host_.capture(meta_state_log, from_any_position);
  if (!tables || !watch_.facts())
    co_return uncommitted_change();
  survey found{watch_.facts()->cluster, tables->in_term, tables->view};
  tables.reset();
  found.answer.cluster = to_text(found.cluster);
  found.answer.history = found.view->ownership.history;
  const auto looked = co_await look_at_bucket(found);
  if (!looked)
    co_return failed_change(looked.error());
  auto course = asked.action == wire::bucket_action::adopt
                    ? adopt(std::move(found), asked.dry_run)
                    : give_up(std::move(found), asked.dry_run);
  co_return co_await course;
}

task<bucket_change_outcome> bucket_ownership::adopt(survey found, bool dry_run) {
  const auto& view = *found.view;
  auto& answer = found.answer;
  const auto rise_above = [&answer](std::uint64_t history) {
    answer.history = std::max(answer.history, history < sound_history_max ? history : 0);
  };
  for (const auto& each : found.states)
    rise_above(each.history);
  if (found.owner)
    rise_above(history_in_owner(as_text(found.owner->bytes)));
  answer.history += adoption_history_step;
  // Below these ids, each folder belongs to a log that these tables have had.
  auto own = view.ownership.hold == bucket_hold::none ? view.next : view.ownership.held_at;
  if (!found.is_known_bucket())
    own = {};
  answer.kept_folders = static_cast<std::uint64_t>(std::ranges::count_if(
      found.folders, [&](log_id log) { return !own.has_passed(log) || view.keeps_folder(log); }));
  if (dry_run)
    co_return answer;

  // The folders are kept before the bucket becomes this cluster's.
  auto entries = plan_id_raise(own, view.next, found.folders).entries;
  const ownership_kept adopted{host_.new_store_id(), answer.history};
  entries.push_back(encode(bucket_entry{adopted}));
  const auto text = owner_text({found.cluster, adopted.store}) +
                    std::string{owner_history_label.substr(1)} + std::to_string(adopted.history) +
                    '\n';
  // With the condition, a late copy of this PUT cannot undo the next adoption.
  const put_condition unchanged{!found.owner, found.owner ? found.owner->etag : ""};
  const auto written = co_await write_owner(text, unchanged);
  if (!written)
    co_return failed_change(written.error());
  answer.done = co_await host_.commit(found.in_term, std::move(entries));
  if (!answer.done)
    co_return uncommitted_change();
  runtime::log(runtime::log_level::warning, "bucket_adopted",
               {{"previous_owner", answer.previous_owner},
                {"history", answer.history},
                {"kept_folders", answer.kept_folders}});
  co_return answer;
}

task<store_result<>> bucket_ownership::count_kept_objects(survey& found) {
  const auto until_ns = loop_.clock().steady_ns() + kept_count_max_ns;
  auto& answer = found.answer;
  auto afterwards = *found.view;
  afterwards.kept.clear();
  for (auto& each : afterwards.logs)
    each.kept_below = {};
  for (const auto log : found.folders) {
    const auto* living = found.view->find(log);
    if (!found.view->keeps_folder(log) && (living == nullptr || living->kept_below.value == 0))
      continue;
    ++answer.kept_folders;
    for (range_listing pages{bucket_, log, range_to_sweep(afterwards, log)}; pages.has_more();) {
      answer.has_more = loop_.clock().steady_ns() >= until_ns;
      if (answer.has_more)
        break;
      const auto objects = co_await pages.next();
      if (!objects)
        co_return tl::unexpected{objects.error()};
      answer.objects += objects->size();
      for (const auto& each : *objects)
        answer.bytes += each.size;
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
  // The state of a previous owner stays as long as the bucket has no other one of its log.
  std::set<log_id> stored;
  for (const auto& each : found.states)
    if (each.cluster == found.cluster)
      stored.insert(each.log);
  std::erase_if(found.states, [&](const state_key& each) {
    return each.cluster == found.cluster || !stored.contains(each.log);
  });
  found.answer.other_states = found.states.size();
  if (dry_run)
    co_return found.answer;

  encoded_entries entries;
  entries.push_back(encode(bucket_entry{kept_objects_given_up{}}));
  found.answer.done = co_await host_.commit(found.in_term, std::move(entries));
  if (!found.answer.done)
    co_return uncommitted_change();
  runtime::log(runtime::log_level::warning, "kept_objects_given_up",
               {{"folders", found.answer.kept_folders}, {"objects", found.answer.objects}});
  for (const auto& each : found.states) {
    if (!watch_.may_write())
      co_return uncommitted_change();
    auto request = bucket_.remove(text_of(each));
    const auto removed = co_await request;
    if (!removed)
      co_return failed_change(removed.error());
  }
  co_return found.answer;
}

} // namespace lance::cluster
