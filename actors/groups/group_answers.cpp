#include "actors/groups/group_answers.hpp"

#include <algorithm>
#include <map>
#include <optional>
#include <utility>

#include "actors/groups/classic_requests.hpp"
#include "actors/groups/consumer_protocol.hpp"

namespace lance::actors {

using group_state = cluster::group_table::group_state;

namespace {

const cluster::partition_offset* committed_at(const group_state& group,
                                              cluster::topic_partition at) {
  const auto found = group.offsets.find(at);
  return found == group.offsets.end() || found->second.is_negative() ? nullptr : &found->second;
}

std::string name_of(const cluster::group_row& row, cluster::member_number member) {
  const auto* known = row.find(member);
  return known == nullptr ? std::string{} : known->name;
}

cluster::classic_group::phase phase_of(const cluster::classic_group* led) noexcept {
  return led == nullptr ? cluster::classic_group::phase::empty : led->now();
}

// Members of Kafka's clients tell it each other; other protocol types have no partitions.
named_partitions assigned_to(const cluster::classic_row& row, const cluster::classic_member& one) {
  return row.protocol_type == consumer_protocol_type ? assigned_partitions(one.assignment)
                                                     : named_partitions{};
}

wire::group_member_info info_of(const cluster::classic_row& row,
                                const cluster::classic_member& member) {
  wire::group_member_info told;
  told.name = member.id;
  told.is_static = member.instance.has_value();
  told.session_timeout_ms = member.session_timeout_ms;
  told.client = member.client;
  told.host = member.host;
  told.poll_interval_ms = member.rebalance_timeout_ms;
  if (row.protocol_type == consumer_protocol_type && !member.protocols.empty())
    told.topics = subscribed_topics(member.protocols.front().metadata);
  // The member may have sent any bytes, and readers refuse a description with a name that is none.
  std::erase_if(told.topics, [](const auto& name) { return !wire::valid_group_name(name); });
  if (told.topics.size() > wire::group_topics_max) // readers take no more
    told.topics.resize(wire::group_topics_max);
  return told;
}

std::uint32_t heartbeat_ms_of(bool waits, std::uint32_t usual_ms,
                              std::uint32_t session_timeout_ms) noexcept {
  constexpr std::uint32_t per_session = 3; // two lost ones do not end it
  constexpr std::uint32_t of_waiting_ms = 500;
  const auto ms = std::min(usual_ms, session_timeout_ms / per_session);
  return waits ? std::min(ms, of_waiting_ms) : ms;
}

} // namespace

std::uint32_t consumer_heartbeat_ms(bool is_matching, std::uint32_t configured_ms,
                                    std::uint32_t session_timeout_ms) noexcept {
  constexpr std::uint32_t default_ms = 5'000; // Kafka's group.consumer.heartbeat.interval.ms
  return heartbeat_ms_of(is_matching, configured_ms != 0 ? configured_ms : default_ms,
                         session_timeout_ms);
}

wire::group_status status_of(const group_state& group, cluster::member_number member,
                             const cluster::heartbeat_reply& status, const topic_directory& topics,
                             std::uint32_t heartbeat_ms) {
  wire::group_status told;
  told.member = member.value;
  told.generation = status.generation;
  told.session_timeout_ms = group.row.find(member)->session_timeout_ms;
  constexpr std::uint32_t default_ms = 3'000;
  told.heartbeat_ms = heartbeat_ms_of(status.waits, heartbeat_ms != 0 ? heartbeat_ms : default_ms,
                                      told.session_timeout_ms);
  told.reset = group.row.reset;
  for (const auto& at : status.assigned)
    if (const auto log = topics.log_of(at)) {
      auto& one = told.assigned.emplace_back();
      one.at = at;
      one.log = *log;
      if (const auto* committed = committed_at(group, at); committed != nullptr) {
        one.committed = committed->offset;
        one.record_known = committed->record.has_value();
      }
    }
  told.revoked = status.revoke;
  return told;
}

wire::group_summary summary_of(const group_state& group, const cluster::classic_group* led) {
  if (group.classic) {
    const auto& row = *group.classic;
    const auto state = phase_of(led);
    wire::group_summary told{.name = group.row.name,
                             .members = static_cast<std::uint32_t>(row.members.size()),
                             .generation = static_cast<std::uint64_t>(row.generation),
                             .protocol_type = row.protocol_type,
                             .state = std::string{name_of(state)},
                             .protocol = row.protocol};
    told.rebalancing = state == cluster::classic_group::phase::joining ||
                       state == cluster::classic_group::phase::assigning;
    for (const auto& member : row.members)
      for (const auto& [topic, partitions] : assigned_to(row, member))
        told.partitions += static_cast<std::uint32_t>(partitions.size());
    return told;
  }
  const auto& row = group.row;
  return {row.name,
          static_cast<std::uint32_t>(row.members.size()),
          static_cast<std::uint32_t>(row.places.size()),
          row.generation,
          std::ranges::any_of(row.places,
                              [](const auto& place) { return place.owner != place.target; }),
          {},
          {},
          {}};
}

wire::group_description description_of(const group_state& group, const cluster::classic_group* led,
                                       const topic_directory& topics, unread_partitions unread) {
  const auto& row = group.row;
  wire::group_description told;
  if (group.committer != cluster::committer_kind::unknown)
    told.committer = group.committer == cluster::committer_kind::kafka ? "kafka" : "lwp";
  told.name = row.name;
  told.generation = row.generation;
  told.strategy = row.strategy;
  told.reset = row.reset;
  for (const auto& member : row.members) {
    auto& one = told.members.emplace_back();
    one.name = member.name;
    one.number = member.number.value;
    one.is_static = member.is_static;
    one.session_timeout_ms = member.session_timeout_ms;
    for (const auto topic : member.topics)
      if (one.topics.size() < wire::group_topics_max) // readers take no more
        one.topics.push_back(topics.name_of(topic));
  }
  const auto add = [&](cluster::topic_partition at, std::string owner, std::string target) {
    auto& one = told.partitions.emplace_back();
    one.topic = topics.name_of(at.topic);
    one.partition = at.partition;
    one.log = topics.log_of(at).value_or(log_id{});
    one.owner = std::move(owner);
    one.target = std::move(target);
    if (const auto* committed = committed_at(group, at); committed != nullptr) {
      one.committed = committed->offset;
      one.committed_record = committed->record;
      one.leader_epoch = committed->leader_epoch;
      one.metadata = committed->metadata;
      one.unplaced = committed->unplaced;
    }
  };
  for (const auto& place : row.places)
    add(place.at, name_of(row, place.owner), name_of(row, place.target));
  std::map<cluster::topic_partition, std::string> readers; // of a classic group
  if (group.classic) {
    const auto& classic = *group.classic;
    told.generation = static_cast<std::uint64_t>(classic.generation);
    told.protocol_type = classic.protocol_type;
    told.state = name_of(phase_of(led));
    told.protocol = classic.protocol;
    for (const auto& member : classic.members) {
      told.members.push_back(info_of(classic, member));
      for (const auto& [topic, partitions] : assigned_to(classic, member))
        if (const auto id = topics.find(topic))
          for (const auto partition : partitions)
            if (topics.log_of({*id, partition}))
              readers.try_emplace({*id, partition}, member.id);
    }
  }
  for (const auto& [at, reader] : readers)
    add(at, reader, reader);
  const auto add_without_member = [&](cluster::topic_partition at) {
    if (row.find(at) == nullptr && !readers.contains(at))
      add(at, {}, {});
  };
  if (unread == unread_partitions::listed) {
    for (const auto topic : committed_topics(group))
      for (cluster::topic_partition at{topic, 0}; topics.log_of(at); ++at.partition)
        add_without_member(at);
  } else {
    for (const auto& [at, offset] : group.offsets)
      if (!offset.is_negative() && topics.log_of(at))
        add_without_member(at);
  }
  return told;
}

std::vector<topic_id> committed_topics(const group_state& group) {
  std::vector<topic_id> topics;
  for (auto at = group.offsets.begin(); at != group.offsets.end();
       at = group.offsets.upper_bound({topics.back(), ~std::uint32_t{0}}))
    topics.push_back(at->first.topic);
  return topics;
}

std::vector<cluster::partition_offset> offsets_of(const std::vector<wire::group_offset>& told) {
  std::vector<cluster::partition_offset> some;
  for (const auto& one : told)
    some.push_back({one.at, one.offset, one.record, one.leader_epoch, one.metadata});
  return some;
}

std::vector<cluster::partition_offset>
offsets_of(const wire::commit_classic_group_request& commit) {
  auto offsets = offsets_of(commit.offsets);
  for (auto& one : offsets)
    if (one.offset == wire::unplaced_offset) {
      one.offset = {};
      one.unplaced = one.record && !one.is_negative();
    }
  return offsets;
}

std::string no_such_group(std::string_view name) {
  return "there is no consumer group '" + std::string{name} + "'";
}

} // namespace lance::actors
