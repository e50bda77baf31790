// These calls of a Kafka source ask about topics and partitions.
#include <algorithm>
#include <set>

#include "actors/mirror/source_calls.hpp"
#include "wire/kept_groups.hpp"
#include "wire/retention_rule.hpp"

namespace lance::actors::mirror::from_kafka {

namespace {

constexpr std::size_t partitions_in_request_max = 2000;
constexpr std::size_t topics_in_settings_request_max = 200;
constexpr std::size_t source_settings_max = 256;
constexpr std::int8_t topic_as_resource = 2;

// Special timestamps of ListOffsets.
constexpr std::int64_t latest_offset = -1;
constexpr std::int64_t earliest_offset = -2;
constexpr std::int64_t earliest_local_offset = -4;

std::string named(std::string_view request, const cluster::mirror::source_partition& at) {
  return std::string{request} + " of " + at.topic + "-" + std::to_string(at.partition);
}

/// Maps a partition of a response to its index in the call, and ignores unrequested partitions.
class partition_places {
 public:
  partition_places(const share& part,
                   std::span<const cluster::mirror::source_partition> partitions) {
    for (const auto place : part.places)
      places_.emplace(key{partitions[place].topic, partitions[place].partition}, place);
  }
  template <class Take>
  void answer(std::string_view topic, std::int32_t partition, Take take) {
    const auto found = places_.find(key{topic, partition});
    if (found == places_.end())
      return;
    take(found->second);
    places_.erase(found);
  }

 private:
  using key = std::pair<std::string_view, std::int64_t>;
  std::map<key, std::size_t> places_;
};

/// Groups the partitions by leader, and presets each result with a failure. Kafka rejects a request
/// that names a partition twice, so a duplicate goes into another request.
template <class T>
std::vector<share> by_leader(session& source,
                             std::span<const cluster::mirror::source_partition> partitions,
                             std::string_view request, call_results<T>& results) {
  std::set<std::string> topics;
  for (const auto& each : partitions)
    topics.insert(each.topic);
  const auto routed = source.find_routes(std::vector<std::string>{topics.begin(), topics.end()});
  results.assign(partitions.size(), unanswered(request));
  std::vector<std::int32_t> brokers(partitions.size(), any_broker);
  std::vector<share> repeated;
  std::set<std::pair<std::string_view, std::uint32_t>> seen;
  for (std::size_t place = 0; place < partitions.size(); ++place) {
    const auto& at = partitions[place];
    const auto* leader = source.leader_of(at);
    if (leader == nullptr && !routed)
      results[place] = tl::unexpected{routed.error()};
    else if (leader == nullptr)
      results[place] =
          failed_with(mirror_cause::not_listed, named("the source lists no leader", at));
    else if (leader->broker < 0)
      results[place] =
          failed_with(mirror_cause::unreachable, named("the source has no leader", at));
    else if (seen.emplace(at.topic, at.partition).second)
      brokers[place] = leader->broker;
    else
      repeated.push_back({.broker = leader->broker, .places = {place}});
  }
  auto shares = shares_of(brokers, partitions_in_request_max);
  shares.insert(shares.end(), repeated.begin(), repeated.end());
  for (auto& each : shares)
    std::ranges::stable_sort(each.places, {}, [&](std::size_t place) -> const std::string& {
      return partitions[place].topic;
    });
  return shares;
}

call_results<std::int64_t>
list_offsets(session& source, std::span<const cluster::mirror::source_partition> partitions,
             std::int64_t time, bool committed) {
  call_results<std::int64_t> results;
  const auto write = [&](const share& part) {
    protocol::list_offsets_request request{.replica_id = -1,
                                           .isolation_level = static_cast<std::int8_t>(committed)};
    for (const auto place : part.places) {
      const auto& at = partitions[place];
      if (request.topics.empty() || request.topics.back().name != at.topic)
        request.topics.push_back({.name = at.topic});
      request.topics.back().partitions.push_back(
          {static_cast<std::int32_t>(at.partition), source.leader_of(at)->epoch, time});
    }
    auto asked = exchange_of(std::move(request));
    asked->api.oldest = 2;
    if (time == earliest_local_offset) // Version 8 adds only this value to the layout of version 7.
      asked->api.oldest = asked->api.newest = 8;
    return asked;
  };
  const auto read = [&](const share& part, const protocol::list_offsets_response& response) {
    partition_places places{part, partitions};
    for (const auto& topic : response.topics)
      for (const auto& each : topic.partitions)
        places.answer(topic.name, each.partition_index, [&](std::size_t place) {
          if (each.error_code != 0)
            results[place] = refused_with(each.error_code, named("ListOffsets", partitions[place]));
          else if (each.offset >= 0 || (time >= 0 && each.offset == -1))
            results[place] = each.offset;
        });
  };
  auto shares = by_leader(source, partitions, "ListOffsets", results);
  ask_shares<protocol::list_offsets_response>(source, std::move(shares), results, write, read);
  return results;
}

call_result<wire::topic_settings>
settings_in(const protocol::describe_configs_response::describe_configs_result& reported) {
  const auto what = "DescribeConfigs of " + std::string{reported.resource_name};
  if (reported.error_code != 0)
    return refused_with(reported.error_code, what);
  if (reported.configs.size() > source_settings_max)
    return unanswered(what);
  std::map<std::string, std::string> sorted;
  for (const auto& each : reported.configs)
    if (each.value)
      sorted.emplace(wire::mirror_text(each.name, wire::setting_name_bytes_max),
                     each.value->substr(0, wire::long_setting_bytes_max));
  wire::topic_settings settings;
  settings.reserve(sorted.size());
  for (auto& [name, value] : sorted)
    settings.push_back({name, std::move(value)});
  return settings;
}

/// Returns the size of the largest replica of each partition. Skips brokers that are down.
call_result<std::vector<std::uint64_t>>
local_sizes(session& source, std::span<const cluster::mirror::source_partition> partitions) {
  const auto brokers = source.brokers();
  if (!brokers)
    return tl::unexpected{brokers.error()};
  protocol::describe_log_dirs_request request;
  std::map<std::pair<std::string_view, std::int64_t>, std::size_t> places;
  for (std::size_t place = 0; place < partitions.size(); ++place) {
    const auto& at = partitions[place];
    if (request.topics->empty() || request.topics->back().topic != at.topic)
      request.topics->push_back({.topic = at.topic});
    request.topics->back().partitions.push_back(static_cast<std::int32_t>(at.partition));
    places[{at.topic, at.partition}] = place;
  }
  std::vector<exchange_ptr> all;
  all.reserve(brokers->size());
  for (const auto broker : *brokers)
    source.submit(purpose::control, broker, all.emplace_back(exchange_of(request)));
  std::vector<std::uint64_t> sizes(partitions.size());
  call_result<> answered = unanswered("DescribeLogDirs");
  for (const auto& asked : all) {
    source.await(asked);
    auto response = decoded<protocol::describe_log_dirs_response>(*asked, listed_elements_max);
    if (response && response->error_code != 0)
      response = refused_with(response->error_code, "DescribeLogDirs");
    if (!response) {
      if (!answered)
        answered = tl::unexpected{response.error()};
      continue;
    }
    answered = call_result<>{};
    for (const auto& directory : response->results)
      for (const auto& topic : directory.topics)
        for (const auto& each : topic.partitions)
          if (const auto found = places.find({topic.name, each.partition_index});
              found != places.end() && each.partition_size > 0)
            sizes[found->second] =
                std::max(sizes[found->second], static_cast<std::uint64_t>(each.partition_size));
  }
  if (!answered)
    return tl::unexpected{answered.error()};
  return sizes;
}

/// Without `keys` the source describes all settings.
call_results<wire::topic_settings>
describe_source_configs(session& source, std::span<const std::string> topics,
                        const std::optional<std::vector<std::string_view>>& keys) {
  call_results<wire::topic_settings> results(topics.size(), unanswered("DescribeConfigs"));
  for (std::size_t begin = 0; begin < topics.size(); begin += topics_in_settings_request_max) {
    const auto end = std::min(topics.size(), begin + topics_in_settings_request_max);
    protocol::describe_configs_request request;
    for (auto place = begin; place < end; ++place)
      request.resources.push_back({topic_as_resource, topics[place], keys});
    const auto asked = exchange_of(std::move(request));
    source.ask_any(asked);
    const auto response = decoded<protocol::describe_configs_response>(*asked);
    if (!response) {
      for (auto place = begin; place < topics.size(); ++place)
        results[place] = tl::unexpected{response.error()};
      break;
    }
    std::map<std::string_view, const protocol::describe_configs_response::describe_configs_result*>
        reported;
    for (const auto& each : response->results)
      reported.emplace(each.resource_name, &each);
    for (auto place = begin; place < end; ++place)
      if (const auto found = reported.find(topics[place]); found != reported.end())
        results[place] = settings_in(*found->second);
  }
  return results;
}

} // namespace

// A LANCE source returns the retention rule and `keep.for.groups` only if a request names them.
call_results<wire::topic_settings> read_settings(session& source,
                                                 std::span<const std::string> topics) {
  auto results = describe_source_configs(source, topics, std::nullopt);
  if (!cluster::mirror::is_lance_cluster(source.pool().cluster()))
    return results;
  const std::vector names{wire::retention_rule_setting, wire::keep_for_setting};
  const auto hidden = describe_source_configs(source, topics, names);
  for (std::size_t place = 0; place < topics.size(); ++place) {
    auto& settings = results[place];
    if (settings && !hidden[place])
      settings = hidden[place];
    for (const auto name : names)
      if (const auto value = settings ? wire::value_of(*hidden[place], name) : ""; !value.empty())
        wire::set(*settings, name, value);
  }
  return results;
}

call_results<std::uint64_t> read_sizes(session& source, std::span<const std::string> topics) {
  if (const auto routed = source.find_routes(topics); !routed)
    return call_results<std::uint64_t>(topics.size(), tl::unexpected{routed.error()});
  call_results<std::uint64_t> results(topics.size(), std::uint64_t{0});
  std::vector<cluster::mirror::source_partition> partitions;
  std::vector<std::size_t> owners;
  for (std::size_t place = 0; place < topics.size(); ++place) {
    const auto* route = source.route_of(topics[place]);
    if (route == nullptr)
      results[place] = failed_with(mirror_cause::not_listed, "the source lacks " + topics[place]);
    for (std::uint32_t index = 0; route != nullptr && index < route->partitions.size(); ++index) {
      partitions.push_back({topics[place], index});
      owners.push_back(place);
    }
  }
  if (partitions.empty())
    return results;
  const auto sizes = local_sizes(source, partitions);
  if (!sizes)
    return call_results<std::uint64_t>(topics.size(), tl::unexpected{sizes.error()});
  // The estimate takes the records of tiered storage to be as large as the local ones.
  const auto local_starts = list_offsets(source, partitions, earliest_local_offset, false);
  const auto starts = list_offsets(source, partitions, earliest_offset, false);
  const auto ends = list_offsets(source, partitions, latest_offset, false);
  constexpr double partition_bytes_max = 1e15; // The sum of a topic cannot overflow.
  for (std::size_t at = 0; at < partitions.size(); ++at) {
    auto bytes = static_cast<double>((*sizes)[at]);
    if (local_starts[at] && starts[at] && ends[at] && *starts[at] < *local_starts[at] &&
        *local_starts[at] < *ends[at])
      bytes *= static_cast<double>(*ends[at] - *starts[at]) /
               static_cast<double>(*ends[at] - *local_starts[at]);
    *results[owners[at]] += static_cast<std::uint64_t>(std::min(bytes, partition_bytes_max));
  }
  return results;
}

call_results<std::int64_t>
read_offsets(session& source, std::span<const cluster::mirror::source_partition> partitions,
             cluster::mirror::source_position which, std::int64_t time_ms) {
  using enum cluster::mirror::source_position;
  auto results = list_offsets(source, partitions, which == start ? earliest_offset : latest_offset,
                              which == stable);
  if (which != cluster::mirror::source_position::time)
    return results;
  // The high watermark is read first. A later one could lie beyond a record appended in between.
  auto found = list_offsets(source, partitions, std::max<std::int64_t>(time_ms, 0), false);
  for (std::size_t place = 0; place < results.size(); ++place)
    if (!found[place] || *found[place] >= 0)
      results[place] = std::move(found[place]);
  return results;
}

call_results<cluster::mirror::source_epoch_end>
read_epoch_ends(session& source, std::span<const cluster::mirror::source_epoch> epochs) {
  std::vector<cluster::mirror::source_partition> partitions;
  partitions.reserve(epochs.size());
  for (const auto& each : epochs)
    partitions.push_back(each.at);
  constexpr std::string_view what = "OffsetForLeaderEpoch";
  call_results<cluster::mirror::source_epoch_end> results;
  const auto write = [&](const share& part) {
    protocol::offset_for_leader_epoch_request request{.replica_id = -1};
    for (const auto place : part.places) {
      const auto& at = partitions[place];
      if (request.topics.empty() || request.topics.back().topic != at.topic)
        request.topics.push_back({.topic = at.topic});
      request.topics.back().partitions.push_back({static_cast<std::int32_t>(at.partition),
                                                  source.leader_of(at)->epoch,
                                                  epochs[place].epoch});
    }
    return exchange_of(std::move(request));
  };
  const auto read = [&](const share& part,
                        const protocol::offset_for_leader_epoch_response& response) {
    partition_places places{part, partitions};
    for (const auto& topic : response.topics)
      for (const auto& each : topic.partitions)
        places.answer(topic.topic, each.partition, [&](std::size_t place) {
          if (each.error_code != 0)
            results[place] = refused_with(each.error_code, named(what, partitions[place]));
          else if (each.leader_epoch >= -1 && each.end_offset >= -1)
            results[place] = cluster::mirror::source_epoch_end{each.leader_epoch, each.end_offset};
        });
  };
  auto shares = by_leader(source, partitions, what, results);
  ask_shares<protocol::offset_for_leader_epoch_response>(source, std::move(shares), results, write,
                                                         read);
  return results;
}

call_results<std::vector<cluster::mirror::source_producer>>
read_producers(session& source, std::span<const cluster::mirror::source_partition> partitions) {
  constexpr std::string_view what = "DescribeProducers";
  call_results<std::vector<cluster::mirror::source_producer>> results;
  const auto write = [&](const share& part) {
    protocol::describe_producers_request request;
    for (const auto place : part.places) {
      const auto& at = partitions[place];
      if (request.topics.empty() || request.topics.back().name != at.topic)
        request.topics.push_back({.name = at.topic});
      request.topics.back().partition_indexes.push_back(static_cast<std::int32_t>(at.partition));
    }
    return exchange_of(std::move(request));
  };
  const auto read = [&](const share& part, const protocol::describe_producers_response& response) {
    partition_places places{part, partitions};
    for (const auto& topic : response.topics)
      for (const auto& each : topic.partitions)
        places.answer(topic.name, each.partition_index, [&](std::size_t place) {
          if (each.error_code != 0) {
            results[place] = refused_with(each.error_code, named(what, partitions[place]));
            return;
          }
          std::vector<cluster::mirror::source_producer> found;
          found.reserve(each.active_producers.size());
          for (const auto& one : each.active_producers)
            found.push_back({one.producer_id, one.last_sequence, one.current_txn_start_offset,
                             one.last_timestamp, one.coordinator_epoch >= 0});
          results[place] = std::move(found);
        });
  };
  auto shares = by_leader(source, partitions, what, results);
  ask_shares<protocol::describe_producers_response>(source, std::move(shares), results, write, read,
                                                    listed_elements_max);
  return results;
}

} // namespace lance::actors::mirror::from_kafka
