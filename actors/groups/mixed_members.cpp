#include "actors/groups/mixed_members.hpp"

#include <algorithm>
#include <limits>
#include <set>
#include <utility>

#include "actors/groups/consumer_members.hpp"
#include "actors/groups/consumer_protocol.hpp"
#include "cluster/groups/group_sizes.hpp"

namespace lance::actors {

using cluster::classic_answer;
using cluster::classic_member;
using cluster::error_code;
using cluster::topic_partition;

namespace {

/// The id is never changed: rows have it.
constexpr topic_id placeholder_topic{std::numeric_limits<std::uint32_t>::max()};

std::set<topic_partition> existing_partitions(const named_partitions& named,
                                              const topic_directory& topics) {
  std::set<topic_partition> all;
  for (const auto& [name, partitions] : named)
    if (const auto id = topics.find(name))
      for (const auto partition : partitions)
        if (topics.log_of({*id, partition}))
          all.insert({*id, partition});
  return all;
}

std::set<topic_partition> reported_partitions(const classic_member& member,
                                              const topic_directory& topics) {
  return existing_partitions(
      owned_partitions(member.protocols.front().metadata).value_or(named_partitions{}), topics);
}

// librdkafka copies a member's own data into its assignment, also with these assignors.
bool is_standard_assignor(std::string_view name) noexcept {
  return name == "range" || name == "roundrobin" || name == "sticky" ||
         name == "cooperative-sticky";
}

} // namespace

std::vector<topic_id> topics_of(const classic_member& member, const topic_directory& topics) {
  auto ids = topics_of(
      consumer_member{.names = subscribed_topics(member.protocols.front().metadata)}, topics);
  if (ids.empty())
    ids.push_back(placeholder_topic);
  return ids;
}

tl::expected<cluster::group_row, std::string_view>
mixed_row_of(const cluster::group_table::group_state& group, const cluster::classic_row& present,
             cluster::member_number first, const topic_directory& topics) {
  using obstacle = tl::unexpected<std::string_view>;
  if (!group.classic)
    return obstacle{"the group is not stored yet"};
  const auto& stored = *group.classic;
  auto row = group.row;
  ++row.revision;
  row.generation = static_cast<std::uint64_t>(stored.generation);
  row.next_member = first;
  row.reset = cluster::reset_policy::earliest;
  std::map<topic_partition, cluster::group_place> places;
  std::map<topic_partition, cluster::group_place> revoked;
  std::size_t subscriptions = 0;
  for (const auto& member : stored.members) {
    if (present.find(member.id) == nullptr)
      continue;
    if (member.protocols.empty() || !owned_partitions(member.protocols.front().metadata) ||
        (!is_standard_assignor(stored.protocol) && has_assignor_data(member.assignment)))
      return obstacle{"their assignor exchanges data of its own"};
    auto name = member.instance.value_or(member.id);
    if (!wire::valid_group_name(name) || row.find(name) != nullptr)
      return obstacle{"a group.instance.id is no text, or is the id of another member"};
    auto wanted = topics_of(member, topics);
    subscriptions += wanted.size();
    if (wanted.size() > cluster::member_topics_max ||
        subscriptions > cluster::group_subscriptions_max)
      return obstacle{"they subscribe to too many topics"};
    const cluster::member_number number{row.next_member.value++};
    for (const auto at : existing_partitions(assigned_partitions(member.assignment), topics))
      if (!places.insert({at, {at, number, number, row.generation}}).second)
        return obstacle{"their assignor gives a partition to several members"};
    // A cooperative member may still read what the last assignment took from it.
    for (const auto at : reported_partitions(member, topics))
      revoked.insert({at, {at, number, cluster::nobody, row.generation}});
    row.members.push_back({number, classic_process_of(member.id), member.instance.has_value(),
                           member.session_timeout_ms, std::move(name), std::move(wanted)});
  }
  places.merge(revoked);
  for (const auto& [at, place] : places)
    row.places.push_back(place);
  return row;
}

mixed_members::mixed_members() : known_{.protocol_type = std::string{consumer_protocol_type}} {}

std::optional<std::uint64_t> mixed_members::generation_of(std::string_view id) const {
  const auto at = progress_.find(id);
  if (at == progress_.end() || at->second.generation == 0)
    return std::nullopt;
  return at->second.generation;
}

std::size_t mixed_members::memory_bytes() const noexcept {
  std::size_t bytes = 0;
  for (const auto& member : known_.members)
    bytes += cluster::memory_of(member);
  for (const auto& [id, its] : progress_)
    bytes += id.size() + sizeof its + 2 * its.held.size() * sizeof(topic_partition);
  return bytes;
}

void mixed_members::put(classic_member member) {
  std::erase_if(known_.members, [&](const classic_member& each) {
    return each.id == member.id || (member.instance && each.instance == member.instance);
  });
  member.assignment = {};
  known_.members.push_back(std::move(member));
}

void mixed_members::keep_only(const cluster::group_row& row) {
  std::erase_if(known_.members,
                [&](const auto& each) { return find_classic(row, each.id) == nullptr; });
  std::erase_if(progress_,
                [&](const auto& each) { return find_classic(row, each.first) == nullptr; });
}

tl::expected<cluster::heartbeat_reply, error_code>
mixed_members::renew(const context& group, const classic_heartbeat& from) {
  const auto* seat = find_classic(group.row, from.member);
  if (seat == nullptr)
    return tl::unexpected{from.instance && group.row.find(*from.instance) != nullptr
                              ? error_code::fenced_instance_id
                              : error_code::unknown_member_id};
  if (std::cmp_greater(from.generation, group.row.generation))
    return tl::unexpected{error_code::illegal_generation};
  // The core releases nothing for generation 0.
  const auto& its = progress_[from.member];
  auto status = group.core.heartbeat(seat->number, its.generation == 0 ? 0 : group.row.generation,
                                     its.held, group.now_ns);
  if (!status)
    return tl::unexpected{status.error().code == errc::unknown_member
                              ? error_code::unknown_member_id
                              : error_code::rebalance_in_progress};
  // A member gets a partition when this node knows its name.
  std::erase_if(status->assigned, [&](auto at) { return !group.topics.log_of(at); });
  return *std::move(status);
}

// The response names no leader, so no member runs its assignor.
classic_answer mixed_members::joined(const context& group, const std::string& id) {
  const auto* member = known_.find(id);
  if (member == nullptr) // Another process has joined with its instance id meanwhile.
    return {.error = error_code::fenced_instance_id, .member = id};
  const auto held = reported_partitions(*member, group.topics);
  progress_[id] = {.generation = group.row.generation, .held = {held.begin(), held.end()}};
  if (const auto status = renew(group, {id, member->instance}); !status)
    return {.error = status.error(), .member = id};
  return {.generation = static_cast<std::int32_t>(group.row.generation),
          .member = id,
          .protocol_type = known_.protocol_type,
          .protocol = member->protocols.front().name};
}

classic_answer mixed_members::sync(const context& group, const cluster::classic_sync& request) {
  const auto status = renew(group, {request.member, request.instance, request.generation});
  if (!status)
    return {.error = status.error()};
  auto& its = progress_[request.member];
  const auto* member = known_.find(request.member);
  // A commit with the member's generation would not count for a partition that it got later.
  const auto is_newer = [&](auto at) { return group.row.find(at)->since > its.generation; };
  if (member == nullptr || its.generation == 0 ||
      std::cmp_not_equal(request.generation, its.generation) ||
      std::ranges::any_of(status->assigned, is_newer))
    return {.error = error_code::rebalance_in_progress};
  const auto& protocol = member->protocols.front().name;
  if (request.protocol_type.value_or(known_.protocol_type) != known_.protocol_type ||
      request.protocol.value_or(protocol) != protocol)
    return {.error = error_code::inconsistent_group_protocol};
  std::set<topic_partition> held{its.held.begin(), its.held.end()};
  named_partitions named;
  for (const auto at : status->assigned) {
    held.insert(at);
    named[group.topics.name_of(at.topic)].push_back(at.partition);
  }
  its = {its.generation, {held.begin(), held.end()}, status->assigned};
  return {.generation = request.generation,
          .member = request.member,
          .protocol_type = known_.protocol_type,
          .protocol = protocol,
          .assignment = assignment_of(named)};
}

error_code mixed_members::heartbeat(const context& group, const classic_heartbeat& request,
                                    bool drains) {
  const auto status = renew(group, request);
  if (!status)
    return status.error();
  auto& its = progress_[request.member];
  const auto* member = known_.find(request.member);
  const auto& seat = *find_classic(group.row, request.member);
  const bool has_joined = member != nullptr && its.generation != 0 &&
                          std::cmp_equal(request.generation, its.generation);
  const auto holds = [&](auto at) { return std::ranges::binary_search(its.held, at); };
  if (has_joined && its.synced == status->assigned && std::ranges::none_of(status->revoke, holds) &&
      (!drains || its.generation == group.row.generation) &&
      std::ranges::includes(seat.topics, topics_of(*member, group.topics))) {
    its.deadline_ns = 0;
    return error_code::none;
  }
  if (its.deadline_ns == 0) {
    const auto ms = member == nullptr ? usual_rebalance_timeout_ms : member->rebalance_timeout_ms;
    its.deadline_ns = group.now_ns + ms * ms_in_ns;
  } else if (group.now_ns >= its.deadline_ns) {
    (void)group.core.leave(seat.number, group.now_ns, true);
    return error_code::unknown_member_id;
  }
  return has_joined && !its.synced ? error_code::none : error_code::rebalance_in_progress;
}

bool mixed_members::are_all_of(const cluster::group_row& row) const {
  return !row.members.empty() && row.members.size() == known_.members.size() &&
         std::ranges::all_of(known_.members, [&](const auto& each) {
           return find_classic(row, each.id) != nullptr;
         });
}

// The row has no assignment, so the group begins with a rebalance, which elects a leader. Until
// then the members keep their partitions, and commit with the generation that they share.
std::optional<cluster::classic_row>
mixed_members::classic_row_of(const cluster::group_row& row) const {
  const auto has_synced = [&](const classic_member& each) {
    return generation_of(each.id) == row.generation && progress_.at(each.id).synced;
  };
  if (!are_all_of(row) || !std::ranges::all_of(known_.members, has_synced))
    return std::nullopt;
  auto classic = known_;
  classic.generation = static_cast<std::int32_t>(row.generation);
  classic.protocol = classic.members.front().protocols.front().name;
  return classic;
}

} // namespace lance::actors
