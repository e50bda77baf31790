// These calls of a Kafka source ask about consumer groups and transactional ids.
#include <algorithm>
#include <set>
#include <unordered_map>

#include "actors/mirror/source_calls.hpp"
#include "wire/control.hpp"
#include "wire/kafka/error_code.hpp"

namespace lance::actors::mirror::from_kafka {

namespace {

constexpr std::int8_t group_key = 0;
constexpr std::int8_t transaction_key = 1;
constexpr std::size_t keys_in_request_max = 500;
constexpr std::size_t known_coordinators_max = 200'000;
/// wire::mirror_offset holds names and metadata of these sizes.
constexpr std::size_t source_group_bytes_max = 255;
constexpr std::size_t source_metadata_bytes_max = 4096;
/// Memory limit of one call's result, however often the brokers repeat a string.
constexpr std::size_t coordinators_bytes_max = 256 * MiB;

bool has_code(std::int16_t code, protocol::error_code which) noexcept {
  return code == static_cast<std::int16_t>(which);
}

std::vector<std::string_view> keys_of(const share& part, std::span<const std::string> keys) {
  std::set<std::string_view> distinct;
  for (const auto place : part.places)
    distinct.insert(keys[place]);
  return {distinct.begin(), distinct.end()};
}

/// Calls `take(index, element)` for each key of the share that the response has an element for.
template <class Element, class Take>
void match_keys(const share& part, std::span<const std::string> keys,
                const std::vector<Element>& elements, std::string_view Element::*key, Take take) {
  std::map<std::string_view, const Element*> reported;
  for (const auto& each : elements)
    reported.emplace(each.*key, &each);
  for (const auto place : part.places)
    if (const auto found = reported.find(keys[place]); found != reported.end())
      take(place, *found->second);
}

/// Sends the request to each broker, and passes each response to `take(broker, response)`.
template <class Response, class Request, class Take>
call_result<> ask_all_brokers(session& source, const Request& request, std::string_view what,
                              Take take) {
  const auto brokers = source.brokers();
  if (!brokers)
    return tl::unexpected{brokers.error()};
  for (const auto broker : *brokers) { // One response at a time bounds the memory.
    const auto asked = exchange_of(request);
    source.ask(broker, asked);
    const auto response = decoded<Response>(*asked, listed_elements_max);
    if (!response)
      return tl::unexpected{response.error()};
    if (response->error_code != 0)
      return refused_with(response->error_code, what);
    if (auto taken = take(broker, *response); !taken)
      return taken;
  }
  return {};
}

/// Only ListGroups tells this client whether a group of Kafka Streams' own protocol has members.
void count_streams_groups(session& source, std::span<const std::string> names,
                          std::span<const std::int32_t> brokers,
                          call_results<std::uint32_t>& results) {
  auto with_types = protocol::list_groups_request::api;
  with_types.oldest = 5;
  if (!source.pool().offers(with_types))
    return;
  using listed = protocol::list_groups_response::listed_group;
  const auto write = [&](const share&) {
    auto asked = exchange_of(protocol::list_groups_request{.types_filter = {"streams"}});
    asked->api = with_types;
    return asked;
  };
  const auto read = [&](const share& part, const protocol::list_groups_response& response) {
    if (response.error_code != 0)
      for (const auto place : part.places)
        results[place] = refused_with(response.error_code, "ListGroups");
    match_keys(part, names, response.groups, &listed::group_id,
               [&](std::size_t place, const listed& each) {
                 if (each.protocol_type == "streams" && each.group_state != "Empty" &&
                     each.group_state != "Dead")
                   results[place] = 1U;
               });
  };
  ask_shares<protocol::list_groups_response>(source, shares_of(brokers, names.size()), results,
                                             write, read);
}

/// Counts the members under the protocol of KIP-848. Sets `brokers` to -1 where it finds the group.
void count_consumer_groups(session& source, std::span<const std::string> names,
                           std::vector<std::int32_t>& brokers,
                           call_results<std::uint32_t>& results) {
  if (!source.pool().offers(protocol::consumer_group_describe_request::api))
    return;
  using described = protocol::consumer_group_describe_response::described_group;
  const auto write = [&](const share& part) {
    return exchange_of(protocol::consumer_group_describe_request{keys_of(part, names)});
  };
  const auto read = [&](const share& part,
                        const protocol::consumer_group_describe_response& response) {
    for (const auto place : part.places)
      results[place] = unanswered("ConsumerGroupDescribe");
    match_keys(part, names, response.groups, &described::group_id,
               [&](std::size_t place, const described& each) {
                 // Kafka 3.9 offers the request even while the protocol is switched off.
                 if (has_code(each.error_code, protocol::error_code::group_id_not_found) ||
                     has_code(each.error_code, protocol::error_code::unsupported_version)) {
                   results[place] = 0U;
                   return;
                 }
                 brokers[place] = any_broker;
                 if (each.error_code != 0)
                   results[place] =
                       refused_with(each.error_code, "ConsumerGroupDescribe of " + names[place]);
                 else
                   results[place] = static_cast<std::uint32_t>(each.members.size());
               });
  };
  ask_shares<protocol::consumer_group_describe_response>(
      source, shares_of(brokers, keys_in_request_max / 5), results, write, read,
      listed_elements_max / 2);
}

template <class Topic>
call_result<std::vector<wire::mirror_offset>>
offsets_in(const std::string& group, std::int16_t code, const std::vector<Topic>& topics,
           std::size_t& bytes) {
  std::vector<wire::mirror_offset> found;
  if (has_code(code, protocol::error_code::group_id_not_found))
    return found;
  if (code != 0)
    return refused_with(code, "OffsetFetch of " + group);
  for (const auto& topic : topics) {
    if (!wire::valid_topic_name(topic.name))
      continue;
    for (const auto& each : topic.partitions) {
      // The group may also read topics that were deleted, or that the credentials may not see.
      if (has_code(each.error_code, protocol::error_code::topic_authorization_failed) ||
          has_code(each.error_code, protocol::error_code::unknown_topic_or_partition))
        continue;
      if (each.error_code != 0)
        return refused_with(each.error_code, "OffsetFetch of " + group);
      if (each.committed_offset < 0)
        continue;
      const auto metadata = each.metadata.value_or("");
      bytes += sizeof(wire::mirror_offset) + group.size() + topic.name.size() + metadata.size();
      if (each.partition_index < 0 || bytes > coordinators_bytes_max)
        return unanswered("OffsetFetch of " + group);
      if (metadata.size() > source_metadata_bytes_max)
        return failed_with(mirror_cause::bad_answer,
                           "an offset of " + group + " has more than 4,096 bytes of metadata");
      found.push_back({group, std::string{topic.name},
                       static_cast<std::uint32_t>(each.partition_index), each.committed_offset,
                       std::string{metadata}});
    }
  }
  return found;
}

call_result<> describe_listed(session& source, std::int32_t broker,
                              const std::set<std::string_view>& ids,
                              std::vector<cluster::mirror::source_transaction>& found,
                              std::size_t& bytes) {
  const auto asked = exchange_of(protocol::describe_transactions_request{{ids.begin(), ids.end()}});
  source.ask(broker, asked);
  const auto response =
      decoded<protocol::describe_transactions_response>(*asked, listed_elements_max);
  if (!response)
    return tl::unexpected{response.error()};
  auto open = ids;
  for (const auto& each : response->transaction_states) {
    if (open.erase(each.transactional_id) == 0 ||
        has_code(each.error_code, protocol::error_code::transactional_id_not_found))
      continue; // An id may expire between the two requests.
    if (each.error_code != 0)
      return refused_with(each.error_code,
                          "DescribeTransactions of " + std::string{each.transactional_id});
    auto& to = found.emplace_back();
    to = {std::string{each.transactional_id}, wire::mirror_text(each.transaction_state, 64),
          each.producer_id, each.producer_epoch, each.transaction_timeout_ms};
    bytes += sizeof to + to.id.size();
    for (const auto& topic : each.topics)
      if (wire::valid_topic_name(topic.topic))
        bytes += sizeof(std::string) + to.topics.emplace_back(topic.topic).size();
  }
  if (!open.empty() || bytes > coordinators_bytes_max)
    return unanswered("DescribeTransactions");
  return {};
}

} // namespace

call_results<std::int32_t> coordinators::look_up(std::span<const std::string> keys,
                                                 std::int8_t key_type) {
  call_results<std::int32_t> results(keys.size(), unanswered("FindCoordinator"));
  const auto take = [&](std::size_t place, const auto& reported) {
    if (reported.error_code != 0)
      results[place] = refused_with(reported.error_code, "FindCoordinator of " + keys[place]);
    else if (source_.add_broker(reported.node_id, reported.host, reported.port))
      results[place] = reported.node_id;
  };
  auto batched = protocol::find_coordinator_request::api;
  batched.oldest = 4;
  for (std::size_t next = 0; next < keys.size();) {
    // The first request has one key, which fits each version, unless the versions are known.
    const bool many = source_.pool().offers(batched);
    share part;
    while (next < keys.size() && part.places.size() < (many ? keys_in_request_max : 1))
      part.places.push_back(next++);
    const auto asked = exchange_of(protocol::find_coordinator_request{
        keys[part.places.front()], key_type, keys_of(part, keys)});
    asked->api.oldest = many ? batched.oldest : std::int16_t{1};
    source_.ask_any(asked);
    const auto response = decoded<protocol::find_coordinator_response>(*asked);
    if (!response) {
      for (auto place = part.places.front(); place < keys.size(); ++place)
        results[place] = tl::unexpected{response.error()};
      break;
    }
    if (asked->version < batched.oldest)
      take(part.places.front(), *response);
    else
      match_keys(part, keys, response->coordinators,
                 &protocol::find_coordinator_response::coordinator::key, take);
  }
  return results;
}

template <class T>
std::vector<std::int32_t> coordinators::of_groups(std::span<const std::string> names,
                                                  call_results<T>& results) {
  if (known_.size() > known_coordinators_max)
    known_.clear();
  std::vector<std::int32_t> brokers(names.size(), any_broker);
  std::vector<std::string> unknown;
  std::vector<std::size_t> places;
  for (std::size_t place = 0; place < names.size(); ++place) {
    if (names[place].size() > source_group_bytes_max) {
      results[place] = failed_with(mirror_cause::bad_answer, "a group's name has over 255 bytes");
    } else if (const auto found = known_.find(names[place]); found != known_.end()) {
      brokers[place] = found->second;
    } else {
      unknown.push_back(names[place]);
      places.push_back(place);
    }
  }
  const auto found = look_up(unknown, group_key);
  for (std::size_t at = 0; at < found.size(); ++at) {
    if (found[at])
      known_[unknown[at]] = brokers[places[at]] = *found[at];
    else
      results[places[at]] = tl::unexpected{found[at].error()};
  }
  return brokers;
}

template <class T>
void coordinators::forget_failed(std::span<const std::string> names,
                                 const call_results<T>& results) {
  for (std::size_t place = 0; place < names.size(); ++place)
    if (!results[place])
      known_.erase(names[place]);
}

call_result<std::vector<std::string>> coordinators::groups() {
  std::set<std::string> names;
  const auto listed = ask_all_brokers<protocol::list_groups_response>(
      source_, protocol::list_groups_request{}, "ListGroups",
      [&](std::int32_t, const protocol::list_groups_response& response) -> call_result<> {
        // A name that is too long is cut to one byte above the limit, so that callers report it.
        for (const auto& each : response.groups)
          if (!each.group_id.empty() && each.protocol_type != "share" &&
              each.protocol_type != "connect")
            names.emplace(each.group_id.substr(0, source_group_bytes_max + 1));
        if (names.size() > listed_elements_max)
          return failed_with(mirror_cause::bad_answer, "the source lists over 1,000,000 groups");
        return {};
      });
  if (!listed)
    return tl::unexpected{listed.error()};
  return std::vector<std::string>{names.begin(), names.end()};
}

call_results<std::uint32_t> coordinators::members(std::span<const std::string> names) {
  call_results<std::uint32_t> results(names.size(), unanswered("DescribeGroups"));
  const auto brokers = of_groups(names, results);
  // DescribeGroups reports a group as `Dead` if it does not use the classic protocol.
  std::vector<std::int32_t> of_dead(names.size(), any_broker);
  using described = protocol::describe_groups_response::described_group;
  const auto write = [&](const share& part) {
    return exchange_of(protocol::describe_groups_request{keys_of(part, names)});
  };
  const auto read = [&](const share& part, const protocol::describe_groups_response& response) {
    match_keys(part, names, response.groups, &described::group_id,
               [&](std::size_t place, const described& each) {
                 const bool unknown =
                     has_code(each.error_code, protocol::error_code::group_id_not_found);
                 if (each.error_code != 0 && !unknown) {
                   results[place] =
                       refused_with(each.error_code, "DescribeGroups of " + names[place]);
                   return;
                 }
                 results[place] = static_cast<std::uint32_t>(each.members.size());
                 if (unknown || each.group_state == "Dead")
                   of_dead[place] = part.broker;
               });
  };
  ask_shares<protocol::describe_groups_response>(source_, shares_of(brokers, keys_in_request_max),
                                                 results, write, read);
  count_consumer_groups(source_, names, of_dead, results);
  count_streams_groups(source_, names, of_dead, results);
  forget_failed(names, results);
  return results;
}

call_results<std::vector<wire::mirror_offset>>
coordinators::group_offsets(std::span<const std::string> names, bool stable) {
  call_results<std::vector<wire::mirror_offset>> results(names.size(), unanswered("OffsetFetch"));
  const auto brokers = of_groups(names, results);
  auto batched = protocol::offset_fetch_request::api;
  batched.oldest = 8;
  const bool many = source_.pool().offers(batched);
  const auto write = [&](const share& part) {
    protocol::offset_fetch_request request{
        .group_id = names[part.places.front()], .topics = std::nullopt, .require_stable = stable};
    for (const auto name : keys_of(part, names))
      request.groups.push_back({.group_id = name, .topics = std::nullopt});
    auto asked = exchange_of(std::move(request));
    asked->api.oldest = many ? batched.oldest : std::int16_t{2};
    return asked;
  };
  std::size_t bytes = 0;
  using fetched_group = protocol::offset_fetch_response::offset_fetch_response_group;
  const auto read = [&](const share& part, const protocol::offset_fetch_response& response) {
    if (const auto first = part.places.front(); part.asked->version < batched.oldest)
      results[first] = offsets_in(names[first], response.error_code, response.topics, bytes);
    match_keys(part, names, response.groups, &fetched_group::group_id,
               [&](std::size_t place, const fetched_group& each) {
                 results[place] = offsets_in(names[place], each.error_code, each.topics, bytes);
               });
  };
  ask_shares<protocol::offset_fetch_response>(source_,
                                              shares_of(brokers, many ? keys_in_request_max : 1),
                                              results, write, read, listed_elements_max);
  forget_failed(names, results);
  return results;
}

call_result<> coordinators::commit(std::span<const wire::mirror_offset> offsets) {
  if (offsets.empty())
    return {};
  const auto& group = offsets.front().group;
  const auto broker = look_up({&group, 1}, group_key).front();
  if (!broker)
    return tl::unexpected{broker.error()};
  std::map<std::pair<std::string_view, std::int64_t>, const wire::mirror_offset*> open;
  for (const auto& each : offsets)
    open[{each.topic, each.partition}] = &each;
  protocol::offset_commit_request request{.group_id = group};
  for (const auto& entry : open) {
    const auto& each = *entry.second;
    if (request.topics.empty() || request.topics.back().name != each.topic)
      request.topics.push_back({.name = each.topic});
    request.topics.back().partitions.push_back(
        {static_cast<std::int32_t>(each.partition), each.offset, -1, each.metadata});
  }
  const auto asked = exchange_of(std::move(request));
  source_.ask(*broker, asked);
  const auto response = decoded<protocol::offset_commit_response>(*asked);
  if (!response)
    return tl::unexpected{response.error()};
  for (const auto& topic : response->topics)
    for (const auto& each : topic.partitions) {
      if (each.error_code != 0)
        return refused_with(each.error_code, "OffsetCommit of " + group);
      open.erase({topic.name, each.partition_index});
    }
  if (!open.empty())
    return unanswered("OffsetCommit of " + group);
  return {};
}

call_result<std::vector<cluster::mirror::source_transaction>>
coordinators::transactions(const cluster::mirror::transaction_filter& filter) {
  if (source_.brokers() && !source_.pool().offers(protocol::list_transactions_request::api))
    return failed_with(mirror_cause::old_format, "Kafka before 3.0 does not list transactions");
  std::vector<cluster::mirror::source_transaction> listed;
  std::unordered_map<std::string, std::int32_t> coordinator_of;
  std::size_t bytes = 0;
  const auto take = [&](std::int32_t broker,
                        const protocol::list_transactions_response& response) -> call_result<> {
    for (const auto& each : response.transaction_states) {
      bytes += sizeof listed.front() + 2 * each.transactional_id.size();
      if (bytes > coordinators_bytes_max)
        return unanswered("ListTransactions");
      // Two brokers may list an id while its coordinator changes.
      if (coordinator_of.emplace(each.transactional_id, broker).second)
        listed.push_back({std::string{each.transactional_id},
                          std::string{each.transaction_state.substr(0, 64)}, each.producer_id});
    }
    return {};
  };
  if (const auto done = ask_all_brokers<protocol::list_transactions_response>(
          source_, protocol::list_transactions_request{}, "ListTransactions", take);
      !done)
    return tl::unexpected{done.error()};
  filter(listed);

  std::vector<std::string> ids;
  std::vector<std::int32_t> brokers;
  for (auto& each : listed) {
    brokers.push_back(coordinator_of.at(each.id));
    ids.push_back(std::move(each.id));
  }
  std::vector<cluster::mirror::source_transaction> found;
  for (const auto& part : shares_of(brokers, keys_in_request_max)) {
    const auto some = keys_of(part, ids);
    if (const auto done =
            describe_listed(source_, part.broker, {some.begin(), some.end()}, found, bytes);
        !done)
      return tl::unexpected{done.error()};
  }
  return found;
}

call_result<> coordinators::abort_transaction(const std::string& id) {
  const auto broker = look_up({&id, 1}, transaction_key).front();
  if (!broker)
    return tl::unexpected{broker.error()};
  // No transaction follows, so the time-out only has to be one that every broker accepts.
  const auto asked = exchange_of(protocol::init_producer_id_request{id, 1000});
  source_.ask(*broker, asked);
  const auto response = decoded<protocol::init_producer_id_response>(*asked);
  if (!response)
    return tl::unexpected{response.error()};
  // The coordinator returns CONCURRENT_TRANSACTIONS when it has begun the abort.
  if (response->error_code != 0 &&
      !has_code(response->error_code, protocol::error_code::concurrent_transactions))
    return refused_with(response->error_code, "InitProducerId of " + id);
  return {};
}

} // namespace lance::actors::mirror::from_kafka
