#include "cluster/metadata/topic_checks.hpp"

#include <algorithm>

#include "cluster/metadata/compaction_switch.hpp"
#include "cluster/metadata/duties.hpp"
#include "cluster/metadata/inherited_settings.hpp"
#include "cluster/metadata/placement.hpp"
#include "cluster/metadata/topic_retention.hpp"
#include "runtime/released_formats.hpp"
#include "wire/compaction_settings.hpp"
#include "wire/known_settings.hpp"
#include "wire/remote_settings.hpp"

namespace lance::cluster {

namespace {

using kafka_error = wire::kafka::error_code;
using topic_verdict = std::optional<topic_refusal>;

constexpr const char* one_replica_only = "this is a single node: each topic has one replica";

// A client's text may be long, and may hold control characters.
std::string quoted_name(std::string_view name) {
  constexpr std::size_t shown_bytes = 64;
  std::string text = "'";
  for (const char c : name.substr(0, shown_bytes))
    text += c >= ' ' && c <= '~' ? c : '?';
  return text + (name.size() > shown_bytes ? "...'" : "'");
}

// Kafka's code must not be UNSUPPORTED_VERSION. Connect and MirrorMaker take that for a broker
// without CreateTopics, and rely on automatic creation, which loses the topic's settings.
topic_refusal needs_upgrade(const std::string& what) {
  return {errc::unsupported, kafka_error::policy_violation,
          "nodes of the previous version cannot " + what +
              ": finish the upgrade first (lnc cluster upgrade --finish)"};
}

std::size_t long_value_bytes(const wire::topic_settings& settings) {
  std::size_t bytes = 0;
  for (const auto& each : settings)
    bytes += each.value.size() > wire::setting_value_bytes_max ? each.value.size() : 0;
  return bytes;
}

// A retention setting only repeats the policy in Kafka's units, so it needs its member beside it.
bool contradicts_policy(const wire::topic_setting& setting, const wire::topic_policy& policy) {
  const bool is_age = setting.name == wire::retention_ms_setting;
  if (setting.value.empty() || (!is_age && setting.name != wire::retention_bytes_setting))
    return false;
  return wire::retention_limit_of(setting.name, setting.value) !=
         (is_age ? policy.max_age_secs : policy.max_bytes);
}

topic_verdict check_settings(const topic_facts& facts, const wire::topic_policy& policy) {
  for (const auto& each : policy.settings) {
    auto flaw = wire::flaw_of(each.name, each.value);
    if (flaw.empty() && contradicts_policy(each, policy))
      flaw = "retention is a part of the topic's policy: see max_age_secs and max_bytes";
    if (!flaw.empty())
      return topic_refusal{errc::invalid_request, kafka_error::invalid_config,
                           "setting " + quoted_name(each.name) + ": " + flaw};
  }
  if (!policy.settings.empty() && facts.formats < runtime::kafka_level)
    return needs_upgrade("read settings of topics");
  for (const auto& each : policy.settings)
    if (facts.formats < wire::level_of_setting(each.name, each.value))
      return needs_upgrade("follow this value of " + each.name);
  auto bytes = long_value_bytes(policy.settings);
  if (bytes == 0)
    return std::nullopt;
  for (const auto& [id, row] : facts.topics.topics())
    bytes += long_value_bytes(row.policy.settings);
  if (bytes <= long_settings_bytes_max)
    return std::nullopt;
  return topic_refusal{errc::throttled, kafka_error::policy_violation,
                       "the lists of throttled replicas of all topics would exceed 16 MiB: remove "
                       "them from topics whose moves have ended"};
}

topic_verdict check_compaction_switch(const topic_facts& facts, const wire::topic_policy& policy) {
  if (policy.compact && facts.formats < runtime::compaction_level)
    return needs_upgrade("compact topics");
  const bool names_policy = std::ranges::any_of(
      policy.settings, [](const auto& each) { return each.name == "cleanup.policy"; });
  if (policy.compact.value_or(false) && names_policy && !wire::is_compacted(policy.settings))
    return topic_refusal{errc::invalid_request, kafka_error::invalid_config,
                         "compaction needs a cleanup.policy with compact"};
  return std::nullopt;
}

topic_verdict check_compaction_settings(const wire::topic_settings& current,
                                        const wire::topic_settings& changes) {
  auto flaw = wire::compaction_flaw_of(current, changes);
  if (flaw.empty())
    return std::nullopt;
  return topic_refusal{errc::invalid_request, kafka_error::invalid_config, std::move(flaw)};
}

// Kafka judges the settings as they will be, so the order of changes does not matter. A flaw that
// the topic has already, because the limits of the nodes have changed, refuses no other change.
topic_verdict check_tiering(const topic_facts& facts, const topic_policy& before,
                            const topic_policy& after) {
  const auto refuse = [](std::string why) {
    return topic_refusal{errc::invalid_request, kafka_error::invalid_config, std::move(why)};
  };
  const bool was_tiered = wire::is_tiered(before.settings);
  if (!wire::is_tiered(after.settings)) {
    if (!was_tiered || wire::value_of(after.settings, wire::remote_delete_setting) == "true")
      return std::nullopt;
    return refuse("switching remote.storage.enable off deletes the records that are only in the "
                  "bucket: confirm that with remote.log.delete.on.disable=true, or keep them and "
                  "stop the uploads with remote.log.copy.disable=true");
  }
  if (!was_tiered && !facts.has_bucket)
    return refuse("remote.storage.enable=true needs a bucket: give every node the section [remote] "
                  "with remote.url, and restart it");
  const auto flaw_in = [&](const topic_policy& policy) {
    return wire::remote_flaw_of(policy.settings, policy.limits.value_or(facts.usual_limits));
  };
  auto flaw = flaw_in(after);
  if (flaw.empty() || flaw == flaw_in(before))
    return std::nullopt;
  return refuse(std::move(flaw));
}

// Only the change that ends tiering deletes a remote part. A remote.log.delete.on.disable that is
// merely stored must not, because a restore gives remote parts to topics that are not tiered.
// With the value `true`, each later leader of 0.5.0 would delete all that it has offloaded.
wire::topic_policy members_to_store(const topic_facts& facts, const topic_policy* current,
                                    const wire::topic_change_request& request) {
  auto members = with_retention_rule(facts, current, request);
  // A topic of a single node has mode L1, which equals L2 only while it has one replica.
  if (current != nullptr && current->replicas == 1 && current->mode == ack_mode::l1 &&
      members.replicas > 1 && !members.mode)
    members.mode = ack_mode::l2;
  if (current != nullptr && wire::ends_tiering(current->settings, members.settings))
    wire::set(members.settings, wire::remote_ended_setting, "once");
  else if (current != nullptr && wire::is_tiered(members.settings))
    wire::set(members.settings, wire::remote_ended_setting, {});
  return facts.formats < runtime::compaction_level
             ? members
             : with_compaction_switch(current, std::move(members));
}

// `new_partitions` is 0 for a change that adds none.
topic_verdict check_policy(const topic_facts& facts, const wire::topic_policy& policy,
                           std::uint32_t new_partitions) {
  if (auto refusal = check_settings(facts, policy))
    return refusal;
  if (auto refusal = check_compaction_switch(facts, policy))
    return refusal;
  const auto nodes = replicas_possible(facts.places);
  if (new_partitions > 0 && nodes == 0)
    return topic_refusal{errc::unsupported, kafka_error::invalid_replication_factor,
                         "all nodes are draining; no node can host a new partition"};
  if (facts.alone && policy.mode == ack_mode::l2)
    return topic_refusal{errc::unsupported, kafka_error::policy_violation,
                         "mode L2 needs a cluster; this is a single node. Use --mode L1"};
  if (!facts.alone && policy.replicas && *policy.replicas > nodes)
    return topic_refusal{errc::unsupported, kafka_error::invalid_replication_factor,
                         "the cluster has only " + std::to_string(nodes) +
                             " nodes that can host replicas"};
  if (facts.places.logs().size() + new_partitions > placements_max)
    return topic_refusal{errc::throttled, kafka_error::policy_violation,
                         "the maximum number of partitions is reached"};
  return std::nullopt;
}

topic_verdict check_assignments(const topic_facts& facts,
                                const std::vector<std::vector<node_id>>& assignments,
                                std::uint32_t new_partitions, std::uint32_t replicas) {
  const auto refuse = [](std::string why) {
    return topic_refusal{errc::invalid_request, kafka_error::invalid_replica_assignment,
                         std::move(why)};
  };
  if (assignments.empty())
    return std::nullopt;
  if (assignments.size() != new_partitions)
    return refuse(std::to_string(new_partitions) +
                  " partitions are new, but replicas are assigned to " +
                  std::to_string(assignments.size()));
  for (const auto& nodes : assignments) {
    if (nodes.empty() || nodes.size() > replicas)
      return refuse("each partition of the topic has " + std::to_string(replicas) + " replicas");
    for (const auto node : nodes) {
      const auto* const known = facts.places.find(node);
      const auto name = "node " + std::to_string(node.value);
      if (facts.alone ? node != facts.self : known == nullptr)
        return refuse("the cluster has no " + name);
      if (!facts.alone && !takes_logs(*known))
        return refuse(name + " takes no replicas: it is draining, or has never connected");
      if (std::ranges::count(nodes, node) > 1)
        return refuse("a partition names " + name + " twice");
    }
  }
  return std::nullopt;
}

// Returns the nodes that take replicas, with all that they have or are about to get: the partitions
// of a topic are placed some time after its entry.
std::vector<candidate> loaded_nodes(const topic_facts& facts) {
  std::vector<candidate> nodes;
  for (const auto& [id, row] : facts.places.nodes())
    if (takes_logs(row))
      nodes.push_back({id, row.rack, 0, 0, std::ranges::contains(facts.room.away, id)});
  for (const auto& [log, placed] : facts.places.logs())
    for (const auto node : placed.replicas)
      if (const auto at = std::ranges::find(nodes, node, &candidate::node); at != nodes.end()) {
        ++at->replicas;
        at->leads += node == placed.replicas.front() ? 1U : 0U;
      }
  for (const auto& [id, row] : facts.topics.topics())
    for (auto end = row.policy.partitions; end > 0 && facts.places.find(id, end - 1) == nullptr;
         --end)
      (void)place(nodes, std::min<std::size_t>(row.policy.replicas, nodes.size()));
  return nodes;
}

topic_verdict check_node_memory(const topic_facts& facts, node_id node, std::uint64_t before,
                                std::uint64_t after) {
  const auto limit = facts.room.partitions_max.find(node);
  if (after == before || limit == facts.room.partitions_max.end() || after <= limit->second)
    return std::nullopt;
  // With `throttled`, clients would repeat a change of a topic until their timeout.
  return topic_refusal{errc::invalid_request, kafka_error::policy_violation,
                       "node " + std::to_string(node.value) + " has memory for " +
                           std::to_string(limit->second) + " partitions, and would have " +
                           std::to_string(after) +
                           ": delete topics, add nodes, or raise node.memory_bytes or "
                           "node.max_partitions"};
}

// Only new partitions are judged. A start, a rebuild, a move and a further replica never are.
topic_verdict check_partition_memory(const topic_facts& facts,
                                     const std::vector<std::vector<node_id>>& assignments,
                                     std::uint32_t new_partitions, std::uint32_t replicas) {
  if (new_partitions == 0)
    return std::nullopt;
  std::uint64_t existing = 1; // The default topic has one partition.
  for (const auto& [id, row] : facts.topics.topics())
    existing += row.policy.partitions;
  const auto total = existing + new_partitions;
  if (facts.alone)
    return check_node_memory(facts, facts.self, existing, total);
  if (std::ranges::all_of(facts.room.partitions_max,
                          [total](const auto& each) { return total <= each.second; }))
    return std::nullopt;
  const auto before = loaded_nodes(facts);
  auto after = before;
  for (std::uint32_t at = 0; at < new_partitions; ++at)
    (void)place(after, std::min<std::size_t>(replicas, after.size()),
                assignments.empty() ? std::span<const node_id>{}
                                    : std::span<const node_id>{assignments[at]});
  for (std::size_t at = 0; at < after.size(); ++at)
    if (auto refusal =
            check_node_memory(facts, after[at].node, before[at].replicas, after[at].replicas))
      return refusal;
  return std::nullopt;
}

topic_refusal refusal_of_creation(errc code, const std::string& name) {
  switch (code) {
  case errc::topic_exists:
    return {code, kafka_error::topic_already_exists,
            "Topic " + quoted_name(name) + " already exists"};
  case errc::invalid_name:
    return {code, kafka_error::invalid_topic,
            "Invalid data: topic name " + quoted_name(name) +
                " breaks the rule: " + std::string{wire::topic_name_rule} +
                ", and not that of an internal log of LANCE or Kafka"};
  case errc::unsupported:
    return {code, kafka_error::invalid_replication_factor, one_replica_only};
  case errc::throttled:
    return {code, kafka_error::policy_violation, "the maximum number of topics is reached"};
  default:
    return {code, kafka_error::invalid_request, "a value of the topic's policy is out of range"};
  }
}

topic_refusal refusal_of_change(errc code, const topic& row, const wire::topic_policy& policy) {
  if (row.id == default_topic_id)
    return {code, kafka_error::policy_violation,
            "the default topic uses the node's configuration; clients cannot change it"};
  if (code == errc::unsupported)
    return {code, kafka_error::invalid_replication_factor, one_replica_only};
  if (policy.partitions.value_or(row.policy.partitions) < row.policy.partitions)
    return {code, kafka_error::invalid_partitions,
            "the topic has " + std::to_string(row.policy.partitions) +
                " partitions: partitions can be added, but not removed"};
  return {code, kafka_error::invalid_request, "a value is out of range"};
}

// Adds nodes of `spare` until there are as many replicas as it has, those in other racks first.
std::vector<node_id> with_spare_nodes(const topology& places, std::vector<node_id> replicas,
                                      std::vector<node_id> spare) {
  const auto wanted = spare.size();
  std::erase_if(spare, [&](node_id node) { return std::ranges::contains(replicas, node); });
  std::ranges::stable_partition(spare, [&](node_id node) {
    const auto& rack = places.find(node)->rack;
    return rack.empty() || std::ranges::none_of(replicas, [&](node_id assigned) {
             return places.find(assigned)->rack == rack;
           });
  });
  for (const auto node : spare)
    if (replicas.size() < wanted)
      replicas.push_back(node);
  return replicas;
}

} // namespace

std::optional<topic_refusal> check_name_format(const topic_facts& facts, std::string_view name) {
  if (wire::has_dot(name) && facts.formats < runtime::kafka_level)
    return needs_upgrade("read topic names with a dot");
  return std::nullopt;
}

tl::expected<metadata_entry, topic_refusal>
plan_topic_creation(const topic_facts& facts, const wire::topic_change_request& asked,
                    std::uint64_t now_s) {
  const auto filled = with_defaults(facts, nullptr, asked);
  if (!filled)
    return tl::unexpected{filled.error()};
  const auto& request = *filled;
  if (!request.begins.empty() && facts.formats < 2)
    return tl::unexpected{needs_upgrade("create partitions that continue at an offset")};
  if (auto refusal = check_name_format(facts, request.name))
    return tl::unexpected{*std::move(refusal)};
  auto members = members_to_store(facts, nullptr, request);
  mark_inherited(nullptr, asked.policy, members);
  auto planned =
      facts.topics.plan_create({request.name, std::move(members), request.begins}, now_s);
  // Applications create their topics at each start, and accept only "it exists" as an error.
  if (planned || planned.error().code != errc::topic_exists)
    if (auto refusal = check_policy(facts, request.policy, request.policy.partitions.value_or(1)))
      return tl::unexpected{*std::move(refusal)};
  if (!planned)
    return tl::unexpected{refusal_of_creation(planned.error().code, request.name)};
  // A topic without compaction may come from a backup, with values that an earlier version took.
  if (request.policy.compact.value_or(false))
    if (auto refusal = check_compaction_settings({}, request.policy.settings))
      return tl::unexpected{*std::move(refusal)};
  const auto& policy = std::get<topic_created>(*planned).row.policy;
  if (auto refusal = check_tiering(facts, {}, policy))
    return tl::unexpected{*std::move(refusal)};
  if (auto refusal =
          check_assignments(facts, request.assignments, policy.partitions, policy.replicas))
    return tl::unexpected{*std::move(refusal)};
  if (auto refusal =
          check_partition_memory(facts, request.assignments, policy.partitions, policy.replicas))
    return tl::unexpected{*std::move(refusal)};
  return *std::move(planned);
}

tl::expected<metadata_entry, topic_refusal>
plan_topic_change(const topic_facts& facts, topic_id id, const wire::topic_change_request& asked) {
  const auto* const row = facts.topics.find(id);
  if (row == nullptr)
    return tl::unexpected{topic_refusal{errc::topic_not_found,
                                        kafka_error::unknown_topic_or_partition,
                                        "Topic " + std::to_string(id.value) + " not found"}};
  const auto filled = with_defaults(facts, &row->policy, asked);
  if (!filled)
    return tl::unexpected{filled.error()};
  const auto& request = *filled;
  const auto& policy = request.policy;
  const auto before = row->policy.partitions;
  const auto new_partitions = std::max(policy.partitions.value_or(before), before) - before;
  if (auto refusal = check_policy(facts, policy, new_partitions))
    return tl::unexpected{*std::move(refusal)};
  auto members = members_to_store(facts, &row->policy, request);
  mark_inherited(&row->policy, asked.policy, members);
  if (auto refusal = check_compaction_settings(row->policy.settings, members.settings))
    return tl::unexpected{*std::move(refusal)};
  auto planned = facts.topics.plan_set_policy(id, members);
  if (!planned)
    return tl::unexpected{refusal_of_change(planned.error().code, *row, policy)};
  if (auto refusal = check_tiering(facts, row->policy, merged(row->policy, members)))
    return tl::unexpected{*std::move(refusal)};
  if (auto refusal =
          check_assignments(facts, request.assignments, new_partitions, row->policy.replicas))
    return tl::unexpected{*std::move(refusal)};
  if (auto refusal = check_partition_memory(facts, request.assignments, new_partitions,
                                            policy.replicas.value_or(row->policy.replicas)))
    return tl::unexpected{*std::move(refusal)};
  return *std::move(planned);
}

std::vector<topology_entry> plan_assignments(const topology& places, const topic& row,
                                             std::span<const std::vector<node_id>> assignments,
                                             std::span<const node_id> away) {
  const auto count = static_cast<std::uint32_t>(assignments.size());
  const auto replicas = std::min<std::size_t>(row.policy.replicas, active_nodes(places));
  // The ordinary plan numbers the logs, and offers the nodes that have the fewest replicas.
  auto planned = places.plan_topic(row.id, row.policy.partitions - count, count, replicas, away);
  if (!planned)
    return {};
  for (std::size_t at = 0; at < planned->size(); ++at) {
    auto& placement = std::get<log_placed>((*planned)[at]).row;
    placement.replicas = with_spare_nodes(places, assignments[at], placement.replicas);
    placement.created = placement.replicas;
  }
  return *std::move(planned);
}

} // namespace lance::cluster
