// Commits, fetches and deletes the offsets of consumer groups.
#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "actors/kafka/cluster_state.hpp"
#include "actors/kafka/epochs.hpp"
#include "actors/kafka/handlers.hpp"
#include "actors/kafka/locate.hpp"
#include "actors/kafka/stale_tables.hpp"
#include "actors/kafka/topic_commands.hpp"
#include "actors/kafka/transactional_ids.hpp"
#include "runtime/released_formats.hpp"
#include "wire/batch_commands.hpp"
#include "wire/error_reply.hpp"
#include "wire/fetch_partitions.hpp"
#include "wire/group_commands.hpp"
#include "wire/kafka/lwp_records.hpp"

namespace lance::actors::kafka {

using namespace wire::kafka;
using wire::command;

namespace {

/// A batch with the facts and the bytes that it has in the log.
struct stored_batch {
  wire::batch_entry entry{};
  std::vector<std::byte> payload;
};

/// The batch that holds this offset; nothing: it is not written yet.
task<tl::expected<std::optional<stored_batch>, refused_command>>
read_batch(request_context& host, log_id log, byte_offset at) {
  const auto bytes =
      wire::encode(wire::fetch_batches_request{.log = log,
                                               .start = at,
                                               .max_bytes = 1,
                                               .formats = true,
                                               .uncommitted = host.has_transactions(),
                                               .gaps = host.has_compaction()});
  const auto reply = co_await host.ask(command::fetch_batches, {bytes.begin(), bytes.end()});
  if (!reply)
    co_return tl::unexpected{reply.error()};
  auto batches = wire::batches_view::decode(*reply);
  const auto first = batches ? batches->next() : std::nullopt;
  if (!first)
    co_return std::optional<stored_batch>{};
  co_return stored_batch{first->entry, {first->payload.begin(), first->payload.end()}};
}

} // namespace

std::optional<log_id> log_of(request_context& host, std::string_view topic,
                             std::int32_t partition) {
  const auto node = host.view();
  const auto id = node.topics.find(topic);
  return id && partition >= 0 ? node.topics.log_of({*id, static_cast<std::uint32_t>(partition)})
                              : std::nullopt;
}

namespace {

/// What a group has committed, by topic and partition.
struct group_state {
  error_code error = error_code::none;
  std::map<wire::group_partition, wire::group_offset> offsets;
  bool partial = false; ///< An offset is left out, because its partition cannot be read now.
  std::vector<wire::group_partition>
      unstable{}; ///< Open transactions have offsets here; ascending.
};

// Older members of LWP committed a place in bytes alone. Returns false if its record cannot be
// found now, but may be found later.
task<bool> count_records(request_context& host, wire::group_offset& offset) {
  const auto log = host.view().topics.log_of({offset.at.topic, offset.at.partition});
  if (!log)
    co_return host.view().topics.deleted(offset.at.topic);
  const auto batch = co_await read_batch(host, *log, offset.offset);
  if (!batch)
    co_return code_of_fetch(batch.error().code) != error_code::not_leader_or_follower;
  if (!*batch) { // at the end, where the next record will be
    std::vector<wire::wanted_partition> end{{.log = *log, .start = wire::partition_end}};
    const auto found = co_await locate(host, std::move(end));
    if (found.front().error == error_code::none)
      offset.record = found.front().record;
    co_return offset.record.has_value();
  }
  const auto& entry = (*batch)->entry;
  const auto inside = offset.offset.value - std::min(entry.offset, offset.offset).value;
  offset.record =
      record_number{entry.first_record.value +
                    wire::kafka::records_before((*batch)->payload, inside, entry.record_count)};
  co_return true;
}

// Without `partitions`, the command asks for all offsets of the group.
std::vector<std::byte> positions_command(std::string_view group,
                                         std::vector<wire::group_partition> partitions,
                                         bool require_stable = false) {
  wire::get_group_positions_request wanted;
  wanted.require_stable = require_stable;
  wanted.group = group;
  wanted.partitions = std::move(partitions);
  return encode(wanted);
}

task<group_state> offsets_in(request_context& host, const command_answer& reply) {
  group_state found;
  if (!reply) {
    if (reply.error().code != errc::unknown_member) // a group that does not exist has no offsets
      found.error = wire::kafka::code_of(reply.error().code, subject::group);
    co_return found;
  }
  auto positions = wire::decode_group_positions(*reply);
  if (!positions)
    co_return group_state{error_code::unknown_server_error, {}};
  found.unstable = std::move(positions->unstable);
  for (auto& each : positions->offsets) {
    co_await host.share_lane();
    if (!each.record) {
      const bool settled = co_await count_records(host, each);
      found.partial = found.partial || !settled;
    }
    if (each.record)
      found.offsets[each.at] = std::move(each);
  }
  co_return found;
}

task<group_state> read_offsets(request_context& host, std::string_view group,
                               std::vector<wire::group_partition> partitions) {
  if (!fits(group))
    co_return group_state{error_code::invalid_group_id, {}};
  auto payload = positions_command(group, std::move(partitions));
  const auto reply = co_await host.ask(command::get_group_positions, std::move(payload));
  co_return co_await offsets_in(host, reply);
}

// Only a partition's leader knows where a record lies. Without one the group keeps its former
// place, where members of LWP continue: they may get records of LWP's producers twice.
task<> take_former_places(request_context& host, std::string_view group,
                          std::vector<wire::group_offset*> offsets) {
  std::vector<wire::group_partition> partitions;
  partitions.reserve(offsets.size());
  for (const auto* each : offsets)
    partitions.push_back(each->at);
  if (partitions.empty())
    co_return;
  const auto former = co_await read_offsets(host, group, std::move(partitions));
  for (auto* each : offsets)
    if (const auto known = former.offsets.find(each->at);
        known != former.offsets.end() && known->second.record <= each->record)
      each->offset = known->second.offset;
}

// An epoch of another cluster would send the group's next consumer back to where that term ended
// here, or let it wait for a leader of that term. So an epoch is kept only where it lies
// between those of the records before and at the position; a position needs none.
task<> drop_foreign_epochs(request_context& host, std::vector<wire::group_offset>& offsets,
                           const std::vector<wire::wanted_partition>& records,
                           const std::vector<located_record>& places) {
  std::vector<wire::wanted_partition> previous;
  std::vector<wire::group_offset*> of_previous;
  for (std::size_t i = 0; i < offsets.size(); ++i) {
    auto& epoch = offsets[i].leader_epoch;
    if (!epoch || std::cmp_equal(*epoch, places[i].epoch))
      continue;
    if (std::cmp_greater(*epoch, places[i].epoch) || records[i].start == wire::partition_begin) {
      epoch.reset();
      continue;
    }
    previous.push_back(
        wire::wanted_partition::at(records[i].log, record_number{offsets[i].record->value - 1}));
    of_previous.push_back(&offsets[i]);
  }
  const auto before = co_await locate(host, std::move(previous), false);
  for (std::size_t i = 0; i < before.size(); ++i)
    if (auto& epoch = of_previous[i]->leader_epoch;
        before[i].error != error_code::none || std::cmp_less(*epoch, before[i].epoch))
      epoch.reset();
}

// OffsetFetch waits for no leader of a partition, and omits an epoch that this node cannot verify.
// The coordinator validates an epoch when it finds the offset's place, seconds after the commit;
// until then only the current epoch is harmless. Terms begin again where a log was lost or
// restored, and Java's consumer ignores all metadata until a leader has reached the committed
// epoch.
std::int32_t verified_epoch(const node_view& node, const wire::group_offset& offset) {
  const auto log = node.topics.log_of(offset.at);
  if (!log || !offset.leader_epoch)
    return no_epoch;
  const auto epoch = static_cast<std::int32_t>(*offset.leader_epoch);
  const auto current =
      epoch_of(node.topics, *log, find_leader(node, *log).in_term.value_or(term{}));
  const bool is_validated = offset.offset != wire::unplaced_offset;
  return epoch == current || (is_validated && epoch < current) ? epoch : no_epoch;
}

} // namespace

namespace {

/// The outcome of a commit for each partition that is still to be stored, or was.
using commit_codes = std::map<wire::group_partition, std::int16_t>;

// Adds the position in bytes, from which LWP's members continue. Removes the offsets of partitions
// that are gone or forbidden, and notes their codes. In a cluster a commit must not wait for other
// nodes, so the coordinator finds the positions later, if the formats allow it.
task<> place_offsets(request_context& host, std::string_view group,
                     std::vector<wire::group_offset>& offsets, commit_codes& codes) {
  std::vector<wire::wanted_partition> records;
  records.reserve(offsets.size());
  for (const auto& each : offsets) {
    co_await host.share_lane();
    if (const auto log = host.view().topics.log_of(each.at))
      records.push_back(wire::wanted_partition::at(*log, *each.record));
    else // The topic was deleted while other connections ran.
      codes[each.at] =
          number_of(code_of_missing(host.view().tables, error_code::coordinator_load_in_progress));
  }
  const auto is_refused = [&](const wire::group_offset& each) { return codes.contains(each.at); };
  std::erase_if(offsets, is_refused);
  if (host.view().nodes.list.size() > 1 &&
      runtime::level_of(host.chosen().formats) >= runtime::unplaced_offsets_level) {
    for (auto& each : offsets)
      each.offset = wire::unplaced_offset;
    co_return;
  }
  const auto places = co_await locate(host, records);
  co_await drop_foreign_epochs(host, offsets, records, places);
  std::vector<wire::group_offset*> without_place;
  for (std::size_t i = 0; i < offsets.size(); ++i) {
    offsets[i].offset = places[i].offset;
    if (places[i].error == error_code::topic_authorization_failed ||
        places[i].error == error_code::unknown_topic_or_partition)
      codes[offsets[i].at] = number_of(places[i].error);
    else if (places[i].error != error_code::none)
      without_place.push_back(&offsets[i]);
  }
  co_await take_former_places(host, group, std::move(without_place));
  std::erase_if(offsets, is_refused);
}

template <class Request>
wire::commit_classic_group_request commit_of(const Request& request,
                                             std::span<wire::group_offset> offsets) {
  wire::commit_classic_group_request commit;
  commit.group = request.group_id;
  commit.member = request.member_id;
  commit.instance = request.group_instance_id.value_or(std::string_view{});
  commit.generation = static_cast<std::uint32_t>(request.generation_id_or_member_epoch);
  commit.offsets.assign(std::make_move_iterator(offsets.begin()),
                        std::make_move_iterator(offsets.end()));
  return commit;
}

task<> send_commit(request_context& host, const offset_commit_request& request,
                   std::int16_t /*version*/, std::span<wire::group_offset> offsets,
                   commit_codes& codes) {
  const auto commit = commit_of(request, offsets);
  const auto reply = co_await host.ask(command::commit_classic_group, encode(commit));
  constexpr auto code_bytes = sizeof(std::int16_t);
  for (std::size_t i = 0; i < commit.offsets.size(); ++i) {
    auto& code = codes[commit.offsets[i].at];
    if (!reply)
      code = number_of(wire::kafka::code_of(reply.error().code, subject::group));
    else if (reply->size() == code_bytes || reply->size() == commit.offsets.size() * code_bytes)
      code = static_cast<std::int16_t>(
          load_le<std::uint16_t>(reply->data() + i * code_bytes % reply->size()));
    else
      code = number_of(error_code::unknown_server_error);
  }
}

task<> send_commit(request_context& host, const txn_offset_commit_request& request,
                   std::int16_t version, std::span<wire::group_offset> offsets,
                   commit_codes& codes) {
  constexpr std::int16_t first_that_joins = 5;
  const wire::commit_in_transaction_request pending{
      .commit = commit_of(request, offsets),
      .transactional_id = stored_transactional_id(request.transactional_id),
      .producer = request.producer_id,
      .epoch = request.producer_epoch,
      .joins = version >= first_that_joins};
  const auto reply = co_await host.ask(command::commit_in_transaction, encode(pending));
  const auto code = reply ? wire::decode_kafka_code(*reply).value_or(
                                number_of(error_code::coordinator_not_available))
                          : number_of(code_of(reply.error().code, subject::transaction));
  for (const auto& each : pending.commit.offsets)
    codes[each.at] = code;
}

/// Returns the code that Kafka sends in this version of TxnOffsetCommit for the same cause.
error_code code_of_txn_commit(error_code code, std::int16_t version) noexcept {
  constexpr std::int16_t first_with_loading = 2;
  constexpr std::int16_t first_with_abortable = 4;
  switch (code) {
  case error_code::producer_fenced:
    return error_code::invalid_producer_epoch;
  case error_code::transaction_abortable:
    return version >= first_with_abortable ? code : error_code::invalid_txn_state;
  case error_code::concurrent_transactions:
  case error_code::coordinator_load_in_progress:
    return version >= first_with_loading ? error_code::coordinator_load_in_progress
                                         : error_code::coordinator_not_available;
  default:
    return code;
  }
}

template <class Request>
error_code judge_member_names(const Request& request) noexcept {
  if (!fits(request.group_id))
    return error_code::invalid_group_id;
  return fits(request.member_id) && fits(request.group_instance_id.value_or(""))
             ? error_code::none
             : error_code::unknown_member_id;
}

// OffsetCommit and TxnOffsetCommit have the same shape. With a `fault`, all partitions get it.
template <class Response, class Request>
task<Response> commit_offsets(request_context& host, const Request& request, std::int16_t version,
                              error_code fault) {
  Response answer;
  const bool takes_negative =
      runtime::level_of(host.chosen().formats) >= runtime::group_extensions_level;
  // Of the entries that name one partition the last one counts, as in Kafka.
  std::map<wire::group_partition, wire::group_offset> latest;
  std::vector<std::pair<wire::group_partition, std::int16_t*>> results;
  answer.topics.reserve(request.topics.size());
  for (const auto& each : request.topics) {
    co_await host.share_lane();
    auto& topic = answer.topics.emplace_back();
    topic.name = each.name;
    topic.partitions.reserve(each.partitions.size());
    for (const auto& one : each.partitions) {
      co_await host.share_lane();
      auto& to = topic.partitions.emplace_back();
      to.partition_index = one.partition_index;
      const auto metadata = one.committed_metadata.value_or(std::string_view{});
      if (fault != error_code::none)
        to.error_code = number_of(fault);
      else if (!log_of(host, each.name, one.partition_index))
        to.error_code = number_of(
            code_of_missing(host.view().tables, error_code::coordinator_load_in_progress));
      else if (one.committed_offset < 0 && !takes_negative)
        to.error_code = number_of(error_code::invalid_request);
      else if (metadata.size() > wire::group_metadata_bytes_max)
        to.error_code = number_of(error_code::offset_metadata_too_large);
      if (to.error_code != number_of(error_code::none))
        continue;
      const auto id = host.view().topics.find(each.name);
      const wire::group_partition at{*id, static_cast<std::uint32_t>(one.partition_index)};
      results.emplace_back(at, &to.error_code);
      auto& offset = latest[at] = {.at = at};
      offset.record = record_number{static_cast<std::uint64_t>(one.committed_offset)};
      if (one.committed_leader_epoch >= 0 && one.committed_offset >= 0)
        offset.leader_epoch = static_cast<std::uint32_t>(one.committed_leader_epoch);
      offset.metadata = metadata;
    }
  }
  // KafkaJS forgets a position by committing -1 or -2, which lie in no log.
  std::vector<wire::group_offset> offsets;
  std::vector<wire::group_offset> negative;
  for (auto& [at, offset] : latest)
    (static_cast<std::int64_t>(offset.record->value) < 0 ? negative : offsets)
        .push_back(std::move(offset));
  commit_codes codes;
  co_await place_offsets(host, request.group_id, offsets, codes);
  offsets.insert(offsets.end(), negative.begin(), negative.end());
  for (std::span left{offsets}; !left.empty();) {
    const auto some = left.first(std::min(left.size(), wire::group_offsets_max));
    co_await send_commit(host, request, version, some, codes);
    left = left.subspan(some.size());
  }
  for (const auto& [at, code] : results) {
    co_await host.share_lane();
    *code = codes.at(at);
  }
  co_return answer;
}

} // namespace

task<offset_commit_response> handle_offset_commit(request_context& host,
                                                  const offset_commit_request& request,
                                                  std::int16_t version) {
  return commit_offsets<offset_commit_response>(host, request, version,
                                                judge_member_names(request));
}

task<txn_offset_commit_response> handle_txn_offset_commit(request_context& host,
                                                          const txn_offset_commit_request& request,
                                                          std::int16_t version) {
  auto fault = judge_member_names(request);
  if (!host.has_transactions())
    fault = code_of_missing(host.view().tables, error_code::coordinator_not_available,
                            error_code::invalid_request);
  else if (!wire::valid_group_name(request.group_id))
    fault = error_code::invalid_group_id;
  else if (!host.fault_of_transactional_id(request.transactional_id).empty())
    fault = error_code::invalid_request;
  auto answer = co_await commit_offsets<txn_offset_commit_response>(host, request, version, fault);
  for (auto& topic : answer.topics)
    for (auto& each : topic.partitions)
      each.error_code = number_of(code_of_txn_commit(error_code{each.error_code}, version));
  co_return answer;
}

namespace {

/// A response takes further groups until their offsets need this much memory. The remaining groups
/// get an error that clients retry, so each request makes progress.
constexpr std::size_t offset_fetch_bytes_max = 16 * MiB;

/// What the groups of one OffsetFetch request share.
struct offset_fetch_progress {
  bool require_stable = false;
  std::size_t bytes = 0;
  std::set<std::string_view> missing_topics; ///< These topics certainly do not exist.
};

// A consumer that hears "no commit" skips its backlog or reads it again. So this node's tables do
// not suffice to say that of an unknown topic: they may lack the newest entries of `__meta`.
task<bool> is_certainly_missing(request_context& host, std::string_view topic) {
  if (!wire::valid_topic_name(topic))
    co_return true;
  if (host.view().tables != tables_status::current)
    co_return false;
  if (host.view().nodes.list.size() <= 1)
    co_return true;
  const auto found = co_await find_topic(host, topic);
  if (found)
    co_return false;
  const auto why = found.error().code;
  co_return why == error_code::unknown_topic_or_partition ||
      why == error_code::topic_authorization_failed;
}

struct wanted_topic {
  std::string_view name;
  std::optional<topic_id> id{};
  std::vector<std::int32_t> partitions{};
};

// Returns the topics in which a group has offsets, or nothing if this node cannot name one of them.
std::optional<std::vector<wanted_topic>> topics_with_offsets(request_context& host,
                                                             const group_state& state) {
  const auto& known = host.view().topics;
  auto partitions = state.unstable;
  for (const auto& [at, offset] : state.offsets)
    partitions.push_back(at);
  std::inplace_merge(partitions.begin(), partitions.begin() + std::ssize(state.unstable),
                     partitions.end());
  std::vector<wanted_topic> topics;
  for (const auto at : partitions) {
    if (known.deleted(at.topic))
      continue; // The coordinator is about to forget its offsets.
    if (known.find(at.topic) == nullptr)
      return std::nullopt;
    if (topics.empty() || topics.back().id != at.topic)
      topics.push_back({host.keep(known.name_of(at.topic)), at.topic});
    topics.back().partitions.push_back(static_cast<std::int32_t>(at.partition));
  }
  return topics;
}

/// A query is what OffsetFetch wants to know of one group.
struct offsets_query {
  error_code error = error_code::none;
  std::optional<std::vector<wanted_topic>> topics{}; ///< Without topics, all offsets are wanted.
  std::optional<std::size_t> place{}; ///< The coordinator's answer has this place in its round.
};

// Adds the group's command to `payloads`, unless the answer is certain without its coordinator.
template <class Wanted>
task<offsets_query> prepare_query(request_context& host, std::string_view group,
                                  const std::optional<std::vector<Wanted>>& wanted,
                                  offset_fetch_progress& progress,
                                  std::vector<std::vector<std::byte>>& payloads) {
  offsets_query query;
  if (progress.bytes >= offset_fetch_bytes_max) {
    query.error = error_code::coordinator_load_in_progress;
    co_return query;
  }
  std::vector<wire::group_partition> partitions;
  if (wanted)
    query.topics.emplace().reserve(wanted->size());
  for (std::size_t i = 0; wanted && i < wanted->size(); ++i) {
    co_await host.share_lane();
    const auto& each = (*wanted)[i];
    const auto id = host.view().topics.find(each.name);
    query.topics->push_back({each.name, id, each.partition_indexes});
    if (id) {
      for (const auto index : each.partition_indexes)
        if (index >= 0)
          partitions.push_back({*id, static_cast<std::uint32_t>(index)});
    } else if (!progress.missing_topics.contains(each.name)) {
      const bool missing = co_await is_certainly_missing(host, each.name);
      if (!missing) {
        query.error = error_code::coordinator_load_in_progress;
        co_return query;
      }
      progress.missing_topics.insert(each.name);
    }
  }
  if (wanted && partitions.empty())
    co_return query;
  if (fits(group)) {
    query.place = payloads.size();
    payloads.push_back(positions_command(group, std::move(partitions), progress.require_stable));
  } else {
    query.error = error_code::invalid_group_id;
  }
  co_return query;
}

// A consumer retries while an open transaction may still change the partition's offset.
error_code code_without_offset(const group_state& state, const wanted_topic& topic,
                               std::int32_t index) {
  if (!topic.id || index < 0)
    return error_code::none;
  const wire::group_partition at{*topic.id, static_cast<std::uint32_t>(index)};
  return std::ranges::binary_search(state.unstable, at) ? error_code::unstable_offset_commit
                                                        : error_code::none;
}

// Kafka answers a partition as often as it is named. So does this node, until the response is full:
// an offset's metadata may be a thousand times as long as its place in the request.
template <class Topics>
task<> add_offsets(request_context& host, const std::vector<wanted_topic>& topics,
                   const group_state& state, Topics& to, offset_fetch_progress& progress) {
  std::map<wire::group_partition, std::string_view> kept_metadata;
  for (const auto& each : topics) {
    co_await host.share_lane();
    auto& topic = to.emplace_back();
    topic.name = each.name;
    progress.bytes += sizeof topic + 2 * each.name.size();
    for (const auto index : each.partitions) {
      co_await host.share_lane();
      const auto known = each.id && index >= 0
                             ? state.offsets.find({*each.id, static_cast<std::uint32_t>(index)})
                             : state.offsets.end();
      progress.bytes += sizeof topic.partitions.front();
      if (known == state.offsets.end()) {
        topic.partitions.push_back(
            {.partition_index = index,
             .committed_offset = -1,
             .error_code = number_of(code_without_offset(state, each, index))});
        continue;
      }
      const auto& [at, offset] = *known;
      const auto [metadata, first] = kept_metadata.try_emplace(at);
      if (!first && progress.bytes >= offset_fetch_bytes_max)
        continue;
      if (first && !offset.metadata.empty())
        metadata->second = host.keep(offset.metadata);
      progress.bytes += offset.metadata.size();
      topic.partitions.push_back(
          {.partition_index = index,
           .committed_offset = static_cast<std::int64_t>(offset.record->value),
           .committed_leader_epoch = verified_epoch(host.view(), offset),
           .metadata = metadata->second});
    }
  }
}

task<std::vector<group_state>> states_in(request_context& host,
                                         const std::vector<command_answer>& replies) {
  std::vector<group_state> states;
  states.reserve(replies.size());
  for (const auto& each : replies) {
    auto state = co_await offsets_in(host, each);
    states.push_back(std::move(state));
  }
  co_return states;
}

void fail_partitions(const auto& asked, error_code error, auto& to) {
  for (const auto& each : asked) {
    auto& topic = to.emplace_back();
    topic.name = each.name;
    for (const auto index : each.partition_indexes)
      topic.partitions.push_back(
          {.partition_index = index, .committed_offset = -1, .error_code = number_of(error)});
  }
}

// Topics are shaped alike in both layouts of the response.
template <class Topics>
task<error_code> fill(request_context& host, offsets_query& query, std::vector<group_state>& states,
                      Topics& to, offset_fetch_progress& progress) {
  if (progress.bytes >= offset_fetch_bytes_max)
    co_return error_code::coordinator_load_in_progress;
  if (query.error != error_code::none)
    co_return query.error;
  group_state state;
  if (query.place)
    state = std::move(states[*query.place]);
  // This node forwards to the next coordinator, so the client need not look for it. librdkafka does
  // not recover from NOT_COORDINATOR in this response.
  if (state.partial || state.error == error_code::not_coordinator)
    co_return error_code::coordinator_load_in_progress;
  if (state.error != error_code::none)
    co_return state.error;
  if (!query.topics)
    query.topics = topics_with_offsets(host, state);
  if (!query.topics)
    co_return error_code::coordinator_load_in_progress;
  co_await add_offsets(host, *query.topics, state, to, progress);
  co_return error_code::none;
}

} // namespace

task<offset_fetch_response> handle_offset_fetch(request_context& host,
                                                const offset_fetch_request& request) {
  using wanted_group = offset_fetch_request::offset_fetch_request_group;
  offset_fetch_response answer;
  offset_fetch_progress progress;
  progress.require_stable = request.require_stable && host.has_transactions();
  for (std::span<const wanted_group> left{request.groups}; !left.empty();) {
    const auto round = take_round(left, &wanted_group::group_id);
    std::vector<offsets_query> queries(round.size());
    std::vector<std::vector<std::byte>> payloads;
    for (std::size_t at = 0; at < round.size(); ++at) {
      const auto& each = round[at];
      auto query = co_await prepare_query(host, each.group_id, each.topics, progress, payloads);
      queries[at] = std::move(query);
    }
    const auto replies = co_await host.ask_all(command::get_group_positions, std::move(payloads));
    auto states = co_await states_in(host, replies);
    for (std::size_t at = 0; at < round.size(); ++at) {
      auto& group = answer.groups.emplace_back();
      group.group_id = round[at].group_id;
      const auto error = co_await fill(host, queries[at], states, group.topics, progress);
      group.error_code = number_of(error);
      // Once its assignment has grown, a member of librdkafka repeats the request only for this
      // error of a partition. Other clients go by the error of the group.
      if (error == error_code::coordinator_load_in_progress && round[at].member_epoch > 0 &&
          round[at].topics)
        fail_partitions(*round[at].topics, error_code::stale_member_epoch, group.topics);
      co_await host.share_lane();
    }
  }
  if (request.groups.empty()) {
    std::vector<std::vector<std::byte>> payloads;
    auto query = co_await prepare_query(host, request.group_id, request.topics, progress, payloads);
    const auto replies = co_await host.ask_all(command::get_group_positions, std::move(payloads));
    auto states = co_await states_in(host, replies);
    const auto error = co_await fill(host, query, states, answer.topics, progress);
    answer.error_code = number_of(error);
    // Before version 2 there is no place for it but the partitions.
    if (error != error_code::none && request.topics)
      fail_partitions(*request.topics, error, answer.topics);
  }
  co_return answer;
}

namespace {

/// Ends at the first refusal.
task<error_code> forget_offsets(request_context& host, std::string_view group,
                                std::vector<wire::group_partition> partitions) {
  if (!fits(group))
    co_return error_code::invalid_group_id;
  if (partitions.empty())
    co_return code_of_missing(host.view().tables, error_code::coordinator_load_in_progress);
  while (!partitions.empty()) {
    wire::get_group_positions_request gone;
    gone.group = group;
    const auto some = std::min(partitions.size(), wire::group_offsets_max);
    gone.partitions.assign(partitions.end() - static_cast<std::ptrdiff_t>(some), partitions.end());
    partitions.resize(partitions.size() - some);
    const auto done = co_await host.ask(command::delete_group_positions, encode(gone));
    if (done)
      continue;
    const auto why = done.error().code;
    co_return why == errc::invalid_request ? error_code::group_subscribed_to_topic
    : why == errc::unknown_member          ? error_code::group_id_not_found
                                           : wire::kafka::code_of(why, subject::group);
  }
  co_return error_code::none;
}

} // namespace

task<offset_delete_response> handle_offset_delete(request_context& host,
                                                  const offset_delete_request& request) {
  offset_delete_response answer;
  for (const auto& each : request.topics) {
    co_await host.share_lane();
    std::vector<wire::group_partition> partitions;
    for (const auto& one : each.partitions) {
      co_await host.share_lane();
      if (log_of(host, each.name, one.partition_index))
        partitions.push_back(
            {*host.view().topics.find(each.name), static_cast<std::uint32_t>(one.partition_index)});
    }
    const auto why = co_await forget_offsets(host, request.group_id, std::move(partitions));
    const bool of_topic = why == error_code::none || why == error_code::group_subscribed_to_topic ||
                          why == error_code::unknown_topic_or_partition;
    if (!of_topic) {
      answer.error_code = number_of(why);
      answer.topics.clear();
      co_return answer;
    }
    auto& topic = answer.topics.emplace_back();
    topic.name = each.name;
    for (const auto& one : each.partitions) {
      co_await host.share_lane();
      topic.partitions.push_back(
          {.partition_index = one.partition_index,
           .error_code =
               number_of(log_of(host, each.name, one.partition_index)
                             ? why
                             : code_of_missing(host.view().tables,
                                               error_code::coordinator_load_in_progress))});
    }
  }
  co_return answer;
}

} // namespace lance::actors::kafka
