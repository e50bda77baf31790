#include "cluster/mirror/mirrors_shapes.hpp"

#include <algorithm>

#include "wire/compaction_settings.hpp"
#include "wire/kept_groups.hpp"
#include "wire/known_settings.hpp"
#include "wire/remote_settings.hpp"
#include "wire/topic_defaults.hpp"

namespace lance::cluster::mirror {

namespace {

wire::topic_settings shape_settings_of(const wire::topic_settings& all) {
  wire::topic_settings copied;
  for (const auto& each : all)
    if (!is_local_setting(each.name) && !each.value.empty())
      wire::set(copied, each.name, each.value);
  return copied;
}

// The node's default retention must not apply, because it could delete what the source keeps.
wire::topic_policy policy_of_shape(const wire::mirror_shape& shape) {
  wire::topic_policy policy;
  policy.partitions = shape.partitions;
  policy.settings = shape_settings_of(shape.settings);
  const auto limit = [&](std::string_view name) {
    return wire::retention_limit_of(name, wire::value_of(policy.settings, name)).value_or(0);
  };
  policy.max_age_secs = limit(wire::retention_ms_setting);
  policy.max_bytes = limit(wire::retention_bytes_setting);
  if (wire::is_compacted(policy.settings))
    policy.compact = true;
  return policy;
}

tl::unexpected<wire::mirror_error> shape_refused(wire::mirror_cause cause, std::string_view why) {
  return tl::unexpected{wire::mirror_error{cause, wire::mirror_text(why)}};
}

} // namespace

bool is_local_setting(std::string_view name) noexcept {
  return name == wire::compaction_switch_setting || name == wire::keep_for_setting ||
         name == wire::remote_ended_setting || name.ends_with(".replication.throttled.replicas");
}

tl::expected<std::optional<metadata_entry>, wire::mirror_error>
plan_shape(const mirrors& table, const topic_facts& facts, std::string_view link,
           const wire::mirror_shape& shape, std::uint64_t now_s) {
  const auto* row = table.find_topic(shape.name);
  const auto* current = facts.topics.find(shape.name);
  if (row == nullptr || row->link != link || row->is_forked() ||
      row->state == wire::mirror_state::stopped)
    return shape_refused(wire::mirror_cause::none, "the topic does not follow this link");
  if (shape.partitions > wire::mirror_partitions_max)
    return shape_refused(wire::mirror_cause::too_many_partitions,
                         "the topic has " + std::to_string(shape.partitions) + " partitions");
  wire::topic_change_request request{.name = shape.name, .policy = policy_of_shape(shape)};
  auto& policy = request.policy;
  if (const auto kept = wire::value_of(shape.settings, wire::keep_for_setting); !kept.empty())
    wire::set(policy.settings, wire::keep_for_setting, kept);
  if (current == nullptr) {
    // After a cut-over, `acks=all` has to mean a majority, as in a topic of Kafka's clients.
    if (!facts.alone && facts.places.nodes().size() > 1)
      policy.mode = ack_mode::l2;
  } else {
    const auto before = shape_settings_of(current->policy.settings);
    policy.partitions = std::max(shape.partitions, current->policy.partitions);
    if (policy.partitions == current->policy.partitions && policy.settings == before)
      return std::optional<metadata_entry>{};
    for (const auto& each : before)
      if (wire::value_of(policy.settings, each.name).empty() &&
          each.name != wire::inherited_setting)
        wire::set(policy.settings, each.name, {});
    // The source decides all values, and this cluster's defaults must not replace them later.
    for (const auto& name : wire::inherited_names(before))
      if (!wire::names_setting(policy, name))
        wire::set(policy.settings, name, {});
  }
  auto planned = current == nullptr ? plan_topic_creation(facts, request, now_s)
                                    : plan_topic_change(facts, current->id, request);
  if (!planned)
    return shape_refused(wire::mirror_cause::local_failure, planned.error().why);
  return std::optional{std::move(*planned)};
}

tl::expected<std::optional<metadata_entry>, wire::mirror_error>
plan_replacement(const mirrors& table, const metadata& topics, std::string_view link,
                 std::string_view name) {
  const auto* row = table.find_topic(name);
  if (row == nullptr || row->link != link || row->step != wire::mirror_step::replacing)
    return shape_refused(wire::mirror_cause::none, "the topic is not being replaced");
  const auto* current = topics.find(name);
  if (current == nullptr)
    return std::optional<metadata_entry>{};
  return std::optional<metadata_entry>{topic_deleted{current->id}};
}

mirror_tables mirror_tables_of(const mirrors& table, const metadata& topics,
                               const topology& places) {
  mirror_tables tables{.table = table};
  for (const auto& [name, row] : table.topics()) {
    const auto* known = row->deleted ? nullptr : topics.find(name);
    if (known == nullptr)
      continue;
    mirrored_topic one{known->id,
                       {log_of(known->id)},
                       shape_settings_of(known->policy.settings),
                       known->policy.replicas,
                       wire::kept_groups(known->policy.settings),
                       limits_of(known->policy, {})};
    for (std::uint32_t partition = 1; partition < known->policy.partitions; ++partition) {
      const auto* placed = places.find(known->id, partition);
      if (placed == nullptr)
        break;
      one.logs.push_back(placed->log);
    }
    tables.names.emplace(known->id, name);
    tables.topics.emplace_hint(tables.topics.end(), name, std::move(one));
  }
  return tables;
}

} // namespace lance::cluster::mirror
