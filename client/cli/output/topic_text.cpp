#include "client/cli/output/topic_text.hpp"

#include <algorithm>

#include "client/cli/input/units.hpp"
#include "client/cli/output/cluster_text.hpp"
#include "client/cli/output/compaction_text.hpp"
#include "client/cli/output/table.hpp"
#include "wire/retention_rule.hpp"
#include "wire/setting_effects.hpp"

namespace lance::client::cli {

namespace {

std::string policy_text(const wire::topic_info& topic) {
  const auto& policy = topic.policy;
  std::string text;
  if (policy.mode)
    text.append(wire::to_text(*policy.mode)) += ", ";
  if (policy.durability)
    text.append(wire::to_text(*policy.durability)) += ", ";
  if (policy.partitions.value_or(1) > 1)
    text += std::to_string(*policy.partitions) + " partitions, ";
  return text +
         (topic.settings_hidden ? "an ACL hides its settings" : "keeps " + limit_text(policy));
}

// The leader of the cluster has no report of the log yet, as after a start, and a replica runs.
bool awaits_report(const wire::cluster_log& log, const std::vector<wire::cluster_node>& nodes) {
  return log.voters.empty() && std::ranges::any_of(nodes, [&](const wire::cluster_node& node) {
           return node.connected && std::ranges::count(log.replicas, node.id) > 0;
         });
}

void add_partition(fact_lines& to, const wire::partition_info& one,
                   std::span<const wire::cluster_log> logs) {
  const auto number = [](std::uint64_t value) { return std::to_string(value); };
  to.add("partition", number(one.partition) + " (log " + number(one.log.value) +
                          (one.state.empty() ? "" : ", " + one.state) + ")");
  if (one.leader)
    to.add("  leader", "node " + number(one.leader->value) +
                           (one.leader_address.empty() ? "" : " (" + one.leader_address + ")"));
  const auto log = std::ranges::find(logs, one.log, &wire::cluster_log::log);
  if (!one.replicas.empty())
    to.add("  replicas", log == logs.end() ? node_list(one.replicas) : places_of(*log));
  to.add("  mode", one.mode);
  if (one.state == wire::partition_unreachable)
    return to.add("  end", "about " + number(one.end.value));
  if (!wire::has_known_ends(one))
    return to.add("  end", std::string{"unknown"});
  to.add("  start", one.start);
  to.add("  end", one.end);
  to.add("  durable end", one.durable_end);
  to.add("  records", number(one.records) + ", from number " + number(one.first_record.value) +
                          (one.compaction ? " (counts removed ones too)" : ""));
  if (one.missing_records > 0)
    to.add("  missing",
           number(one.missing_records) + " records, whose files another program deleted");
  if (one.compaction)
    add_compaction(to, *one.compaction);
  if (const auto& remote = one.remote) {
    to.add("  remote part",
           show_count(remote->segments, "segment") + ", " + show_bytes(remote->bytes));
    to.add("  local part",
           show_bytes(one.bytes) + ", from number " + number(remote->local_first.value));
    if (remote->uploaded_end)
      to.add("  uploaded", "below number " + number(remote->uploaded_end->value));
  }
  if (one.state == wire::partition_elsewhere)
    return; // of its files the node that was asked knows nothing
  to.add("  segments", one.segments);
  to.add("  on disk", show_bytes(one.bytes));
}

fact_lines topic_facts(const wire::topic_info& info, const wire::cluster_description& cluster) {
  fact_lines lines{14};
  lines.add("topic", info.name);
  lines.add("id", info.id);
  lines.add("created", show_time(info.created_at));
  lines.add("mode", info.policy.mode);
  lines.add("durability", info.policy.durability);
  if (const auto count = count_replicas(cluster.logs, cluster.nodes))
    lines.add("replicas", to_text(*count));
  else
    lines.add("replicas", info.policy.replicas);
  lines.add("keeps", info.settings_hidden ? "hidden by an ACL" : limit_text(info.policy));
  if (info.policy.max_bytes.value_or(0) != 0 && wire::has_retention(info.policy.settings))
    lines.add("size rule",
              std::string{wire::keeps_at_least(info.policy.settings)
                              ? "at-least: a lower bound for each partition, as in Kafka"
                              : "at-most: an upper limit for each partition"});
  const auto inherits = [&](std::string_view name) {
    return std::ranges::count(info.inherited, name) > 0;
  };
  if (inherits(wire::retention_ms_setting))
    lines.add("max age", std::string{"inherited from the brokers"});
  add_compaction(lines, info);
  for (const auto& [name, value] : info.policy.settings) {
    lines.add(inherits(name) ? "inherited" : "setting", name + "=" + value);
    if (const auto why = wire::why_without_effect(name, info.policy); !why.empty())
      lines.add("  no effect", std::string{why});
  }
  return lines;
}

std::string partition_state_text(const wire::partition_info& one, const wire::cluster_log* log) {
  auto text = one.state == wire::partition_elsewhere ? "open" : one.state;
  if (const auto trouble = log != nullptr ? trouble_of(*log) : ""; !trouble.empty())
    text += ", " + trouble;
  if (one.missing_records > 0)
    text += ", " + show_count(one.missing_records, "record") + " missing";
  if (one.compaction && one.compaction->state)
    text.append(", compaction: ").append(wire::to_text(*one.compaction->state));
  return text;
}

} // namespace

std::string one_line(const wire::topic_info& topic) {
  return topic.name + " (id " + std::to_string(topic.id.value) + "): " + policy_text(topic);
}

std::string to_text(const replica_count& count) {
  const auto voters = std::to_string(count.voters);
  return count.voters >= count.wanted ? voters : voters + " of " + std::to_string(count.wanted);
}

std::optional<replica_count> count_replicas(std::span<const wire::cluster_log> logs,
                                            const std::vector<wire::cluster_node>& nodes) {
  if (logs.empty() ||
      std::ranges::any_of(logs, [&](const auto& log) { return awaits_report(log, nodes); }))
    return std::nullopt;
  const auto voters = [&](const wire::cluster_log& log) {
    return cluster::complete_replicas(log, nodes);
  };
  const auto& fewest = *std::ranges::min_element(logs, {}, voters);
  // An older server tells only how many there should be by now.
  const auto placed = static_cast<std::uint32_t>(fewest.replicas.size());
  return replica_count{voters(fewest), std::max(fewest.replicas_wanted, placed)};
}

std::uint64_t bytes_per_second(const wire::partition_info& partition,
                               const wire::offset_lookup_reply& first,
                               std::uint64_t now_ns) noexcept {
  if (first.offset >= partition.end)
    return 0;
  auto window = rate_window_ns;
  const bool cut = partition.start.value > 0 && first.offset == partition.start;
  if (cut && first.time_ns != 0 && first.time_ns <= now_ns)
    window = std::clamp(now_ns - first.time_ns, s_in_ns, rate_window_ns);
  const auto bytes = static_cast<double>(partition.end.value - first.offset.value);
  return static_cast<std::uint64_t>(bytes * static_cast<double>(s_in_ns) /
                                    static_cast<double>(window));
}

std::string table(std::vector<listed_topic> topics) {
  if (topics.empty())
    return {};
  std::ranges::sort(topics, {}, [](const auto& one) { return one.topic.name; });
  using listed = listed_topic;
  std::vector<column<listed>> columns{
      {"NAME", [](const listed& one) { return one.topic.name; }},
      {"ID", [](const listed& one) { return one.topic.id; }},
      {"CREATED", [](const listed& one) { return one.topic.created_at; }, show_time},
      {"KEEPS",
       [](const listed& one) {
         return one.topic.settings_hidden ? "hidden" : limit_text(one.topic.policy);
       }},
      {"PARTITIONS", &listed::partitions},
      {"SIZE", &listed::bytes, show_bytes}};
  if (std::ranges::any_of(topics, [](const auto& one) { return one.replicas.has_value(); }))
    columns.emplace_back("REPLICAS", &listed::replicas,
                         [](const replica_count& count) { return to_text(count); });
  columns.emplace_back("RATE", &listed::bytes_per_s,
                       [](std::uint64_t bytes) { return show_bytes(bytes) + "/s"; });
  return table_of(topics, columns);
}

std::string many_lines(const wire::topic_description& topic,
                       const wire::cluster_description& cluster) {
  auto lines = topic_facts(topic.topic, cluster);
  for (const auto& one : topic.partitions)
    add_partition(lines, one, cluster.logs);
  return lines.take();
}

std::string line_per_partition(const wire::topic_description& topic,
                               const wire::cluster_description& cluster) {
  using row = wire::partition_info;
  const auto if_reached = [](std::uint64_t (*number)(const row&)) {
    return [number](const row& one) {
      return wire::has_known_ends(one) ? std::optional{number(one)} : std::nullopt;
    };
  };
  const auto log_of = [&](const row& one) {
    const auto log = std::ranges::find(cluster.logs, one.log, &wire::cluster_log::log);
    return log == cluster.logs.end() ? nullptr : &*log;
  };
  std::vector<column<row>> columns{
      {"PARTITION", &row::partition},
      {"START", if_reached([](const row& one) { return one.first_record.value; }), show_record},
      {"END", if_reached([](const row& one) { return one.first_record.value + one.records; }),
       show_record},
      {"RECORDS", if_reached([](const row& one) { return one.records; })},
      {"SIZE", if_reached([](const row& one) { return stored_bytes(one); }), show_bytes}};
  if (std::ranges::any_of(topic.partitions,
                          [](const row& one) { return one.remote.has_value(); })) {
    columns.emplace_back("LOCAL",
                         [](const row& one) { return one.remote ? show_bytes(one.bytes) : "-"; });
    columns.emplace_back("REMOTE", &row::remote,
                         [](const wire::remote_status& part) { return show_bytes(part.bytes); });
  }
  if (std::ranges::any_of(topic.partitions, [](const row& one) { return !one.replicas.empty(); })) {
    columns.emplace_back("LEADER", &row::leader);
    columns.emplace_back("REPLICAS", [](const row& one) { return node_list(one.replicas); });
    columns.emplace_back("IN-SYNC", [&](const row& one) {
      const auto* log = log_of(one);
      return log != nullptr && !awaits_report(*log, cluster.nodes)
                 ? node_list(cluster::complete_voters(*log, cluster.nodes))
                 : "-";
    });
  }
  columns.emplace_back("STATE",
                       [&](const row& one) { return partition_state_text(one, log_of(one)); });
  return topic_facts(topic.topic, cluster).take() + table_of(topic.partitions, columns);
}

} // namespace lance::client::cli
