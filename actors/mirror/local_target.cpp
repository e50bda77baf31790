#include "actors/mirror/local_target.hpp"

#include <algorithm>
#include <numeric>
#include <optional>
#include <set>
#include <utility>

#include "actors/kafka/transactional_ids.hpp"
#include "actors/messages/group_logs.hpp"
#include "actors/mirror/lance_source.hpp"
#include "actors/mirror/local_target_updates.hpp"
#include "client/admin/groups.hpp"
#include "client/admin/mirrors.hpp"
#include "wire/byte_layout.hpp"
#include "wire/fetch_partitions.hpp"
#include "wire/kafka/codec.hpp"
#include "wire/kafka/lwp_records.hpp"
#include "wire/kafka/record_batch.hpp"

namespace lance::actors::mirror {

namespace {

tl::unexpected<wire::mirror_error> target_failure(const client::failure& why) {
  return tl::unexpected{wire::mirror_error{wire::mirror_cause::local_failure,
                                           wire::mirror_text(client::to_text(why))}};
}

client::outcome<byte_view> payload_of_reply(const client::reply_frame& reply,
                                            wire::command expected) {
  if (reply.is(expected))
    return reply.payload;
  if (reply.is(wire::command::error_response))
    return tl::unexpected{client::failure_of_reply(reply.payload, "this node")};
  return client::refuse(errc::bad_frame, "the reply does not belong to the request");
}

template <class Message>
client::outcome<Message> decoded_reply(const client::outcome<byte_view>& answer) {
  if (!answer)
    return tl::unexpected{answer.error()};
  if (auto message = wire::decode_mirror_call<Message>(*answer))
    return *std::move(message);
  return client::refuse(errc::bad_frame, "the reply cannot be decoded");
}

cluster::mirror::target_batch target_batch_of(const wire::fetched_batch& stored) {
  const auto& entry = stored.entry;
  cluster::mirror::target_batch batch;
  batch.from = static_cast<std::int64_t>(entry.first_record.value);
  batch.end = batch.from + entry.record_count;
  batch.appended_ms = static_cast<std::int64_t>(entry.time_ns / ms_in_ns);
  batch.record_batch = entry.record_batch && stored.payload.size() >= wire::kafka::batch_head_bytes;
  if (!batch.record_batch) {
    wire::kafka::append_record_batch(batch.bytes, entry, stored.payload);
    return batch;
  }
  batch.bytes.assign(stored.payload.begin(), stored.payload.end());
  const auto head = wire::kafka::read_batch_head(batch.bytes.data());
  wire::kafka::store_be(batch.bytes.data(), entry.base_offset(head.last_offset_delta));
  return batch;
}

// Copies the first batch's header into a new buffer, so that thousands of large batches are freed.
void keep_only_head(std::vector<cluster::mirror::target_batch>& batches) {
  if (batches.empty())
    return;
  batches.resize(1);
  auto& bytes = batches.front().bytes;
  const auto head = byte_view{bytes}.first(std::min(bytes.size(), wire::kafka::batch_head_bytes));
  bytes = std::vector<std::byte>(head.begin(), head.end());
}

// Sends one FetchPartitions for the positions that `wanted` selects, and stores the batch headers.
// A position gets none if its log returns an error, or if its batch does not fit into the response.
void fetch_heads(client::admin& node, std::span<const cluster::mirror::target_place> places,
                 std::span<const std::size_t> wanted,
                 cluster::mirror::call_results<std::vector<cluster::mirror::target_batch>>& heads) {
  // A forked log has further batches beyond the position. This limit keeps most of them out.
  constexpr std::uint32_t partition_bytes = 128 * KiB;
  wire::fetch_partitions_request request;
  request.max_bytes = 4 * MiB;
  request.formats = request.by_record = request.uncommitted = request.gaps = true;
  request.partitions.reserve(wanted.size());
  for (const auto at : wanted)
    request.partitions.push_back(wire::wanted_partition::at(
        places[at].log, record_number{static_cast<std::uint64_t>(places[at].offset)},
        partition_bytes));
  const auto payload = wire::encode(request);
  const auto reply = node.ask<wire::partitions_view>(
      {wire::command::fetch_partitions, payload, wire::command::partitions_reply},
      &wire::partitions_view::decode);
  if (!reply || !reply->fits(wanted.size()))
    return;
  for (std::uint32_t entry = 0; entry < reply->size(); ++entry) {
    const auto answer = (*reply)[entry];
    auto found = wire::decode_batches(answer, false);
    if (!found)
      continue;
    if (const auto batch = found->batches.next()) {
      auto& head = *heads[wanted[answer.partition]];
      head.push_back(target_batch_of(*batch));
      keep_only_head(head);
    }
  }
}

bool is_blank_batch(const cluster::mirror::target_batch& batch) noexcept {
  return batch.record_batch && wire::kafka::read_batch_head(batch.bytes.data()).is_blank();
}

} // namespace

local_target::local_target(node_id self, const link_view& view,
                           const client::connection_options& options)
    : self_(self), view_(view), options_(options), admin_(options), connector_(options),
      appends_(options) {}

std::uint64_t local_target::steady_ns() const noexcept {
  return runtime::real_clock{}.steady_ns();
}

std::int64_t local_target::wall_ms() const noexcept {
  return static_cast<std::int64_t>(runtime::real_clock{}.wall_ns() / ms_in_ns);
}

// -- requests ----------------------------------------------------------------------------------

client::outcome<> local_target::connect() {
  if (connection_ != nullptr && !connection_->stale())
    return {};
  connection_.reset();
  auto made = connector_.connect(client::deadline::after(options_.connect_timeout));
  if (!made)
    return tl::unexpected{made.error()};
  connection_ = std::move(*made);
  return {};
}

client::outcome<byte_view> local_target::call(wire::command code, byte_view payload) {
  if (auto ready = connect(); !ready)
    return tl::unexpected{ready.error()};
  const auto reply = connection_->call(wire::control_header(code), payload,
                                       client::deadline::after(options_.request_timeout));
  if (reply)
    return payload_of_reply(*reply, wire::command::topic_response);
  connection_.reset();
  return tl::unexpected{reply.error()};
}

void local_target::call_all(wire::command code, std::size_t count,
                            const std::function<std::vector<std::byte>(std::size_t)>& payload_of,
                            const reply_taker& take, wire::command expected) {
  // This many small requests fit into the socket buffer, so post() cannot deadlock with receive().
  constexpr std::size_t in_flight_max = 128;
  auto ready = count == 0 ? client::outcome<>{} : connect();
  std::size_t posted = 0;
  std::size_t taken = 0;
  while (ready && taken < count) {
    const auto until = client::deadline::after(options_.request_timeout);
    if (posted < count && posted - taken < in_flight_max) {
      ready = connection_->post(wire::control_header(code), payload_of(posted++), until);
    } else if (const auto reply = connection_->receive(until)) {
      take(taken++, payload_of_reply(*reply, expected));
    } else {
      ready = tl::unexpected{reply.error()};
    }
  }
  if (!ready)
    connection_.reset();
  for (; taken < count; ++taken)
    take(taken, tl::unexpected{ready.error()});
}

// -- the leader of __meta ----------------------------------------------------------------------

cluster::mirror::call_result<wire::mirror_updated>
local_target::update(const wire::mirror_update& changes) {
  wire::mirror_updated all;
  std::set<std::string> refused;
  for (auto& part : split_update(changes)) {
    // An earlier part may have had the row on which a deletion or a shape depends.
    std::erase_if(part.replaced, [&](const std::string& name) { return refused.contains(name); });
    std::erase_if(part.shapes, [&](const auto& shape) { return refused.contains(shape.name); });
    auto answer = decoded_reply<wire::mirror_updated>(
        call(wire::command::update_mirror, wire::encode_mirror_call(part)));
    if (!answer)
      return target_failure(answer.error());
    for (auto& note : answer->refused) {
      refused.insert(note.subject);
      all.refused.push_back(std::move(note));
    }
    for (auto& standing : answer->standings)
      all.standings.push_back(std::move(standing));
  }
  return all;
}

cluster::mirror::call_result<> local_target::report(const wire::mirror_report& report) {
  for (const auto& part : split_report(report))
    if (const auto answer = call(wire::command::report_mirror, wire::encode_mirror_call(part));
        !answer)
      return target_failure(answer.error());
  return {};
}

cluster::mirror::call_result<std::vector<wire::mirror_topic_status>>
local_target::statuses(std::span<const std::string> topics) {
  constexpr std::size_t named_max = 32; // The leader compares each name with each row.
  wire::describe_mirrors_request asked{.partitions = true};
  if (topics.size() <= named_max)
    asked.topics.assign(topics.begin(), topics.end());
  auto list = client::describe_mirrors(admin_, std::move(asked));
  if (!list)
    return target_failure(list.error());
  std::erase_if(list->topics, [&](const auto& each) {
    return !std::ranges::binary_search(topics, each.row.name);
  });
  return std::move(list->topics);
}

cluster::mirror::call_result<std::vector<std::string>> local_target::topic_names() {
  const auto topics = admin_.list_topics();
  if (!topics)
    return target_failure(topics.error());
  std::vector<std::string> names;
  names.reserve(topics->size());
  for (const auto& each : *topics)
    names.push_back(each.name);
  return names;
}

// -- logs --------------------------------------------------------------------------------------

std::vector<result<wire::mirror_log_state>>
local_target::ask_logs(std::span<const wire::mirror_log_request> requests) {
  std::vector<result<wire::mirror_log_state>> states;
  states.reserve(requests.size());
  call_all(
      wire::command::mirror_log, requests.size(),
      [&](std::size_t at) { return wire::encode_mirror_call(requests[at]); },
      [&](std::size_t, const client::outcome<byte_view>& answer) {
        if (auto state = decoded_reply<wire::mirror_log_state>(answer))
          states.emplace_back(*std::move(state));
        else
          states.emplace_back(fail(state.error().code));
      });
  return states;
}

std::vector<result<cluster::mirror::target_extent>>
local_target::extents(std::span<const log_id> logs) {
  // The last stable offsets are read first, so that none lies beyond its log's end.
  const auto stable = admin_.extents(logs);
  const auto whole = stable ? admin_.uncommitted_extents(logs) : stable;
  const auto number = [](const wire::offset_lookup_reply& place) {
    return static_cast<std::int64_t>(place.first_record.value);
  };
  std::vector<result<cluster::mirror::target_extent>> all;
  all.reserve(logs.size());
  for (std::size_t at = 0; at < logs.size(); ++at) {
    if (!whole) {
      all.emplace_back(fail(whole.error().code));
      continue;
    }
    const auto& lower = (*stable)[at];
    const auto& upper = (*whole)[at];
    if (lower && upper)
      all.emplace_back(cluster::mirror::target_extent{
          number(upper->first), std::max(number(upper->first), number(lower->last)),
          number(upper->last)});
    else
      all.emplace_back(fail(lower ? upper.error().code : lower.error().code));
  }
  return all;
}

client::outcome<wire::batches_view> local_target::fetch(log_id log, byte_offset start,
                                                        std::uint32_t bytes, bool stable) {
  const auto asked = wire::encode(wire::fetch_batches_request{.log = log,
                                                              .start = start,
                                                              .max_bytes = bytes,
                                                              .formats = true,
                                                              .uncommitted = !stable,
                                                              .gaps = true});
  return admin_.ask<wire::batches_view>(
      {wire::command::fetch_batches, asked, wire::command::batches_reply},
      &wire::batches_view::decode);
}

cluster::mirror::call_result<std::vector<cluster::mirror::target_batch>>
local_target::read(log_id log, std::int64_t offset, std::uint32_t bytes, bool stable) {
  const auto place =
      admin_.uncommitted_lookup(log, wire::lookup_kind::record, static_cast<std::uint64_t>(offset));
  if (!place)
    return target_failure(place.error());
  auto seen = fetch(log, place->offset, bytes, stable);
  if (!seen)
    return target_failure(seen.error());
  std::vector<cluster::mirror::target_batch> batches;
  while (const auto batch = seen->next())
    batches.push_back(target_batch_of(*batch));
  if (!stable || std::ranges::none_of(batches, is_blank_batch))
    return batches;

  // A committed read shows an aborted batch as a blank one. An uncommitted read has its records.
  auto stored = fetch(log, place->offset, bytes, false);
  if (!stored)
    return target_failure(stored.error());
  std::size_t compared = 0;
  for (; compared < batches.size(); ++compared) {
    auto& batch = batches[compared];
    const auto same = stored->next();
    if (!same || same->entry.first_record.value != static_cast<std::uint64_t>(batch.from))
      break;
    if (is_blank_batch(batch)) {
      batch = target_batch_of(*same);
      batch.aborted = !is_blank_batch(batch);
    }
  }
  if (compared == 0)
    return target_failure({.code = errc::throttled,
                           .retriable = true,
                           .node = {},
                           .topic = {},
                           .sentence = "the log was compacted while it was read"});
  batches.resize(compared);
  return batches;
}

// A cut-over reads the last batch of each log while producers wait, so one request covers many
// logs. A response always has room for one batch. After a few rounds that return no more than one,
// each remaining log gets its own read(), which also retries and reports the error.
cluster::mirror::call_results<std::vector<cluster::mirror::target_batch>>
local_target::read_heads(std::span<const cluster::mirror::target_place> places) {
  constexpr int poor_rounds_max = 3;
  constexpr std::size_t logs_per_round = 1'024;
  cluster::mirror::call_results<std::vector<cluster::mirror::target_batch>> heads(places.size());
  std::vector<std::size_t> unread(places.size());
  std::iota(unread.begin(), unread.end(), std::size_t{0});
  for (int poor_rounds = 0; unread.size() > 1 && poor_rounds < poor_rounds_max;) {
    fetch_heads(admin_, places,
                std::span<const std::size_t>{unread}.first(std::min(unread.size(), logs_per_round)),
                heads);
    if (std::erase_if(unread, [&](std::size_t at) { return !heads[at]->empty(); }) <= 1)
      ++poor_rounds;
  }

  // A read that fails may have taken its whole time limit, so the remaining logs share its failure.
  wire::mirror_error failed;
  for (const auto at : unread) {
    if (failed.is_set()) {
      heads[at] = tl::unexpected{failed};
      continue;
    }
    heads[at] = read(places[at].log, places[at].offset, 1, false);
    if (heads[at])
      keep_only_head(*heads[at]);
    else
      failed = heads[at].error();
  }
  return heads;
}

// Returns the record at which an LWP consumer resumes that has committed only a byte offset.
cluster::mirror::call_result<std::int64_t> local_target::record_at(log_id log, byte_offset offset) {
  auto batches = fetch(log, offset, 1, false);
  if (!batches && batches.error().code != errc::offset_out_of_range)
    return target_failure(batches.error());
  if (const auto batch = batches ? batches->next() : std::nullopt) {
    auto record = batch->entry.first_record.value;
    if (!batch->entry.record_batch && offset > batch->entry.offset)
      record += wire::kafka::records_before(
          batch->payload, offset.value - batch->entry.offset.value, batch->entry.record_count);
    return static_cast<std::int64_t>(record);
  }
  const auto end = admin_.uncommitted_lookup(log, wire::lookup_kind::latest);
  if (!end)
    return target_failure(end.error());
  return static_cast<std::int64_t>(end->first_record.value);
}

// -- groups and transactions -------------------------------------------------------------------

cluster::mirror::call_result<wire::mirror_groups_state>
local_target::change_groups(const std::string& link,
                            std::span<const wire::mirror_group_change> changes) {
  wire::mirror_groups_state all;
  const auto logs = static_cast<std::uint32_t>(view_.duties()->group_logs.size());
  if (logs == 0 && changes.empty())
    return all;
  // If `__groups` has no logs yet, the coordinator rejects the changes and triggers their creation.
  for (const auto& request : split_group_changes(link, changes, std::max(logs, 1U))) {
    const auto answer = decoded_reply<wire::mirror_groups_state>(
        call(wire::command::mirror_groups, wire::encode_mirror_call(request)));
    if (!answer)
      return target_failure(answer.error());
    all.own.insert(all.own.end(), answer->own.begin(), answer->own.end());
    all.wanted.insert(all.wanted.end(), answer->wanted.begin(), answer->wanted.end());
    all.merged.insert(all.merged.end(), answer->merged.begin(), answer->merged.end());
  }
  for (auto* names : {&all.own, &all.wanted}) {
    std::ranges::sort(*names);
    names->erase(std::unique(names->begin(), names->end()), names->end());
  }
  return all;
}

cluster::mirror::call_result<std::vector<wire::mirror_offset>>
local_target::group_offsets_in(std::span<const std::string> topics) {
  if (topics.empty())
    return std::vector<wire::mirror_offset>{};
  const auto groups = client::groups{options_}.list();
  if (!groups)
    return target_failure(groups.error());
  std::vector<std::string> names;
  names.reserve(groups->size());
  for (const auto& each : *groups)
    names.push_back(each.name);
  return offsets_of_groups(names, topics);
}

cluster::mirror::call_result<std::vector<wire::mirror_offset>>
local_target::offsets_of_groups(std::span<const std::string> groups,
                                std::span<const std::string> topics) {
  std::vector<std::pair<std::string, wire::group_partition_info>> found;
  std::optional<client::failure> failed;
  call_all(
      wire::command::describe_group, groups.size(),
      [&](std::size_t at) { return wire::encode_group_name(groups[at]); },
      [&](std::size_t at, const client::outcome<byte_view>& answer) {
        if (!answer) {
          if (answer.error().code != errc::unknown_member) // That code means a deleted group.
            failed = answer.error();
        } else if (auto group = wire::decode_group_description(*answer)) {
          for (auto& each : group->partitions)
            if (std::ranges::binary_search(topics, each.topic) &&
                (each.committed_record || each.committed))
              found.emplace_back(groups[at], std::move(each));
        } else {
          failed = client::refuse(errc::bad_frame, "the reply cannot be decoded").value();
        }
      });
  if (failed)
    return target_failure(*failed);
  std::vector<wire::mirror_offset> offsets;
  offsets.reserve(found.size());
  for (const auto& [group, each] : found) {
    const auto record = each.committed_record
                            ? cluster::mirror::call_result<std::int64_t>{static_cast<std::int64_t>(
                                  each.committed_record->value)}
                            : record_at(each.log, *each.committed);
    if (!record)
      return tl::unexpected{record.error()};
    offsets.push_back({group, each.topic, each.partition, *record, each.metadata});
  }
  return offsets;
}

cluster::mirror::call_results<wire::group_config>
local_target::group_configs(std::span<const std::string> groups) {
  // If `__groups` has no logs yet, no group has settings.
  cluster::mirror::call_results<wire::group_config> configs(groups.size());
  call_all(
      wire::command::get_group_config, view_.duties()->group_logs.empty() ? 0 : groups.size(),
      [&](std::size_t at) { return wire::encode_group_name(groups[at]); },
      [&](std::size_t at, const client::outcome<byte_view>& answer) {
        if (!answer)
          configs[at] = target_failure(answer.error());
        else if (const auto reply = wire::from_bytes<wire::group_config_reply>(*answer))
          configs[at] = reply->own;
        else
          configs[at] = target_failure(
              client::refuse(errc::bad_frame, "the reply cannot be decoded").value());
      },
      wire::command::group_reply);
  return configs;
}

cluster::mirror::call_result<> local_target::set_group_config(const std::string& group,
                                                              const wire::group_config& config) {
  const auto payload = wire::to_bytes(wire::set_group_config_request{group, config});
  if (const auto answer = call(wire::command::set_group_config, payload); !answer)
    return target_failure(answer.error());
  return {};
}

cluster::mirror::call_result<>
local_target::import_transactions(std::span<const wire::imported_transaction> transactions) {
  std::vector<wire::imported_transaction> usable;
  for (auto each : transactions) {
    each.id = kafka::stored_transactional_id(each.id);
    if (wire::valid_group_name(each.id)) // No producer can use an invalid id here.
      usable.push_back(std::move(each));
  }
  cluster::mirror::call_result<> done;
  call_all(
      wire::command::import_transaction, usable.size(),
      [&](std::size_t at) { return wire::encode_mirror_call(usable[at]); },
      [&](std::size_t, const client::outcome<byte_view>& answer) {
        if (!answer && done)
          done = target_failure(answer.error());
      });
  return done;
}

// -- ACLs --------------------------------------------------------------------------------------

cluster::mirror::call_result<std::vector<cluster::mirror::grant>> local_target::grants() {
  auto stored = read_grants(admin_, false);
  if (!stored)
    return target_failure(stored.error());
  return *std::move(stored);
}

cluster::mirror::call_result<>
local_target::adopt_missing_groups(const wire::missing_groups_policy& policy) {
  if (const auto done = admin_.change_access(policy); !done)
    return target_failure(done.error());
  return {};
}

// Each DENY is added before new rights, and removed last. A right is added before the one that it
// replaces is removed, so that its clients are never refused.
cluster::mirror::call_result<>
local_target::change_grants(std::span<const cluster::mirror::grant> added,
                            std::span<const cluster::mirror::grant> removed) {
  std::vector<wire::access_change> changes;
  const auto plan_acls = [&](std::span<const cluster::mirror::grant> grants, bool adds,
                             wire::acl_permission permission) {
    std::vector<wire::acl> some;
    for (const auto& each : grants)
      if (const auto* entry = std::get_if<wire::acl>(&each);
          entry != nullptr && entry->permission == permission)
        some.push_back(*entry);
    for (const auto batch : wire::in_batches(some))
      changes.push_back(adds ? wire::access_change{wire::added_acls{{batch.begin(), batch.end()}}}
                             : wire::removed_acls{{batch.begin(), batch.end()}});
  };
  const auto plan_revocations = [&](std::span<const cluster::mirror::grant> grants) {
    for (auto& rule : rules_in(grants))
      changes.emplace_back(wire::withdrawn_rights{std::move(rule)});
    plan_acls(grants, false, wire::acl_permission::allow);
  };
  std::set<std::string> grantees;
  for (const auto& each : added)
    grantees.insert(grantee_of(each));
  std::vector<cluster::mirror::grant> revoked;
  std::vector<cluster::mirror::grant> replaced;
  for (const auto& each : removed)
    (grantees.contains(grantee_of(each)) || grantee_of(each) == "User:*" ? replaced : revoked)
        .push_back(each);
  plan_revocations(revoked); // First, because a full ACL table must not delay revocations.
  plan_acls(added, true, wire::acl_permission::deny);
  plan_acls(added, true, wire::acl_permission::allow);
  for (auto& rule : rules_in(added))
    changes.emplace_back(std::move(rule));
  plan_revocations(replaced);
  plan_acls(removed, false, wire::acl_permission::deny);
  for (const auto& each : changes)
    if (const auto done = admin_.change_access(each);
        !done && done.error().code != errc::unknown_member) // That rule is gone already.
      return target_failure(done.error());
  return {};
}

} // namespace lance::actors::mirror
