#include "cluster/mirror/catalog_settings.hpp"

#include <algorithm>
#include <array>

#include "wire/compaction_settings.hpp"
#include "wire/control.hpp"
#include "wire/kept_groups.hpp"
#include "wire/known_settings.hpp"
#include "wire/mirror_rows.hpp"
#include "wire/remote_settings.hpp"
#include "wire/retention_rule.hpp"

namespace lance::cluster::mirror {

namespace {

// The defaults of these settings come from the node or the topic's policy, and not from Kafka.
bool depends_on_this_cluster(std::string_view name) noexcept {
  constexpr std::array<std::string_view, 7> prefixes{
      "cleanup.policy", "flush.",     "max.message.bytes", "min.insync.replicas",
      "preallocate",    "retention.", "segment."};
  return std::ranges::any_of(prefixes,
                             [&](std::string_view each) { return name.starts_with(each); });
}

// Kafka before 3.6 has one limit for timestamps in both directions, and by default none. Until 4.0
// it also stands for each of the newer limits that is not set. The default here is an hour ahead.
wire::topic_settings with_timestamp_limits(wire::topic_settings all) {
  constexpr std::string_view older = "message.timestamp.difference.max.ms";
  const std::string limit{wire::value_of(all, older)};
  if (limit.empty())
    return all;
  std::erase_if(all, [&](const wire::topic_setting& each) { return each.name == older; });
  for (const auto* name : {"message.timestamp.after.max.ms", "message.timestamp.before.max.ms"})
    if (const auto value = wire::value_of(all, name);
        value.empty() || value == "9223372036854775807")
      wire::set(all, name, limit);
  return all;
}

bool is_neutral_setting(std::string_view name, std::string_view value) noexcept {
  const auto* known = wire::find_setting(name);
  if (known == nullptr)
    return value.empty();
  return value == known->default_value && !depends_on_this_cluster(name);
}

std::string why_left_out(std::string_view name, std::string_view value,
                         std::optional<std::uint32_t> replicas, tiering_support tiering) {
  const auto* known = wire::find_setting(name);
  if (known == nullptr)
    return "topics have no such setting here";
  if (name.ends_with(".throttled.replicas"))
    return "the list names brokers of the source";
  if (wire::is_for_tiering(name) && tiering == tiering_support::no_bucket)
    return "this cluster has no bucket";
  if (value.empty() || value != wire::mirror_text(value, wire::setting_value_bytes_max))
    return "the value is empty, too long, or no text";
  if (auto flaw = wire::flaw_of(name, value); !flaw.empty())
    return flaw;
  using enum wire::setting_type;
  if (known->type == integer || known->type == long_integer || known->type == real)
    if (auto flaw = wire::bounds_flaw_of(*known, value); !flaw.empty())
      return flaw;
  const auto number = wire::number_in(value).value_or(0);
  if (name == "max.message.bytes" && number > wire::batch_bytes_max({}))
    return "a batch has at most 16 MiB here";
  if (name == "min.insync.replicas" && replicas && number > *replicas / 2 + 1)
    return "a partition here takes records with " + std::to_string(*replicas / 2 + 1) + " of its " +
           std::to_string(*replicas) + " replicas";
  return {};
}

} // namespace

selected_settings select_settings(const wire::topic_settings& effective,
                                  std::optional<std::uint32_t> replicas, tiering_support tiering) {
  selected_settings chosen;
  const auto leave_out = [&](std::string_view name, std::string_view value,
                             const std::string& why) {
    if (chosen.left_out.size() < wire::mirror_notes_max)
      chosen.left_out.push_back(wire::mirror_text(
          std::string{name} + "=" + wire::mirror_text(value, 64) + ": " + why, 255));
  };
  for (const auto& each : with_timestamp_limits(effective)) {
    auto value = wire::without_blanks(each.value);
    if (each.name == "cleanup.policy" && value.empty())
      value = wire::empty_list;
    if (is_neutral_setting(each.name, value) || each.name == wire::retention_rule_setting ||
        each.name == wire::keep_for_setting)
      continue;
    if (const auto why = why_left_out(each.name, value, replicas, tiering); !why.empty())
      leave_out(each.name, value, why);
    else
      wire::set(chosen.kept, each.name, value);
  }
  // Each value is valid alone, but some can contradict each other.
  if (const auto flaw = wire::compaction_flaw_of({}, chosen.kept); !flaw.empty()) {
    constexpr std::string_view lag = "max.compaction.lag.ms";
    leave_out(lag, wire::value_of(chosen.kept, lag), flaw);
    std::erase_if(chosen.kept, [&](const wire::topic_setting& each) { return each.name == lag; });
  }
  const auto drop_tiering = [&] {
    std::erase_if(chosen.kept, [](const auto& each) { return wire::is_for_tiering(each.name); });
  };
  if (const auto flaw = wire::remote_flaw_of(chosen.kept, {}); !flaw.empty()) {
    leave_out(wire::remote_enable_setting, "true", flaw);
    drop_tiering();
  }
  if (tiering != tiering_support::in_use || wire::is_tiered(chosen.kept))
    return chosen;
  // The remote part here may have records that the source still has on its disks. It therefore
  // stays until the source deletes them. Compaction excludes tiering, so a topic that is to be
  // compacted ends its tiering.
  if (wire::is_compacted(chosen.kept)) {
    wire::set(chosen.kept, wire::remote_delete_setting, "true");
    return chosen;
  }
  leave_out(wire::remote_enable_setting, "false",
            "the topic keeps its records in the bucket here, and uploads no more");
  drop_tiering();
  wire::set(chosen.kept, wire::remote_enable_setting, "true");
  wire::set(chosen.kept, wire::remote_copy_disable_setting, "true");
  return chosen;
}

void add_kept_groups(selected_settings& to, const wire::topic_settings& effective,
                     std::vector<std::string> groups) {
  const auto known = groups.size();
  for (auto& each : wire::kept_groups(effective))
    if (std::ranges::find(groups, each) == groups.end())
      groups.push_back(std::move(each));
  if (groups.size() == known)
    return;
  std::string list;
  for (const auto& each : groups)
    list += (list.empty() ? "" : ",") + each;
  if (const auto expected = wire::expected_kept_groups(list); expected.empty())
    wire::set(to.kept, wire::keep_for_setting, list);
  else if (to.left_out.size() < wire::mirror_notes_max)
    to.left_out.push_back(wire::mirror_text(
        std::string{wire::keep_for_setting} + ": with the groups here it is not " + expected, 255));
}

void add_retention_rule(wire::topic_settings& kept, const wire::topic_settings& effective,
                        bool is_from_lance) {
  if (!wire::has_kafka_size_limit(kept))
    return;
  if (!is_from_lance || wire::keeps_at_least(effective))
    wire::set(kept, wire::retention_rule_setting, wire::at_least_rule);
  else if (wire::names_retention_rule(effective))
    wire::set(kept, wire::retention_rule_setting, wire::at_most_rule);
}

} // namespace lance::cluster::mirror
