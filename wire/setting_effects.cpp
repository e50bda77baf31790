#include "wire/setting_effects.hpp"

#include <algorithm>
#include <array>
#include <limits>

#include "wire/compaction_settings.hpp"
#include "wire/control.hpp"
#include "wire/kept_groups.hpp"
#include "wire/retention_rule.hpp"

namespace lance::wire {

namespace {

struct inert_settings {
  std::string_view prefix; ///< The row is about all settings whose names begin so.
  std::string_view reason;
};

constexpr std::string_view own_file_layout = "the node lays out its files itself";
constexpr std::string_view one_record_format = "there is one format of records";

constexpr std::array inert_setting_rows{
    inert_settings{"compression.", "batches stay as their producer compressed them"},
    inert_settings{"errors.deadletterqueue.", "there are no share groups"},
    inert_settings{"file.delete.delay.ms", own_file_layout},
    inert_settings{"flush.", "the topic's durability decides when a batch is flushed"},
    inert_settings{"index.interval.bytes", own_file_layout},
    inert_settings{"internal.segment.bytes", own_file_layout},
    inert_settings{"max.decompressed.message.bytes", "a batch may expand to 64 MiB in every topic"},
    inert_settings{"message.downconversion.enable", one_record_format},
    inert_settings{"message.format.version", one_record_format},
    inert_settings{"min.insync.replicas",
                   "a partition takes records while it has a majority of its replicas"},
    inert_settings{"preallocate", own_file_layout},
    inert_settings{"segment.index.bytes", own_file_layout},
    inert_settings{"segment.jitter.ms", own_file_layout},
    inert_settings{"unclean.leader.election.enable",
                   "a partition without a majority waits for lnc cluster recover"},
};

constexpr std::uint64_t integer_setting_max = std::numeric_limits<std::int32_t>::max();
constexpr std::uint64_t long_setting_max = std::numeric_limits<std::int64_t>::max();

// Returns nothing for a topic whose segments are not uploaded.
std::optional<remote_settings> upload_settings_of(const topic_policy& policy,
                                                  const node_settings& node) {
  const auto remote = remote_settings_of(
      policy.settings, {policy.max_age_secs.value_or(0), policy.max_bytes.value_or(0)},
      node.remote);
  return remote && remote->uploads ? remote : std::nullopt;
}

// A segment ends when its first batch is older than the topic's age limit (storage/design.md).
std::uint64_t implied_segment_ms(const topic_policy& policy, const node_settings& node) {
  const auto age_s = has_retention(policy.settings) ? policy.max_age_secs.value_or(0) : 0;
  auto ms = age_s == 0 || age_s > long_setting_max / 1000 ? long_setting_max : age_s * 1000;
  if (policy.compact.value_or(false))
    ms = compaction_settings{}.segment_ns / ms_in_ns;
  const auto remote = upload_settings_of(policy, node);
  return remote ? std::min(ms, remote->segment_ns / ms_in_ns) : ms;
}

// A segment ends at a quarter of the topic's size limit, as storage::roll_position() decides.
std::uint64_t implied_segment_bytes(const topic_policy& policy, const node_settings& node) {
  auto bytes = std::min(node.segment_bytes, integer_setting_max);
  if (policy.compact.value_or(false))
    bytes = std::min(bytes, compaction_settings{}.segment_bytes);
  if (const auto limit = policy.max_bytes.value_or(0); limit != 0 && has_retention(policy.settings))
    bytes = std::min(bytes, std::max<std::uint64_t>(limit / 4, 4 * MiB));
  if (const auto remote = upload_settings_of(policy, node); remote && remote->local_bytes != 0)
    bytes = std::min(bytes, std::max<std::uint64_t>(remote->local_bytes / 4, 4 * MiB));
  return bytes;
}

// The two settings that switch tiering on and off count for every topic.
std::string_view why_not_for_tiering(std::string_view name, const topic_settings& all) noexcept {
  if (name == remote_enable_setting || name == remote_delete_setting)
    return {};
  if (!is_tiered(all))
    return "remote.storage.enable is not true";
  if (name != remote_copy_disable_setting && value_of(all, remote_copy_disable_setting) == "true")
    return "remote.log.copy.disable is true";
  return {};
}

} // namespace

topic_policy with_limits_of(const node_settings& node, topic_policy policy) {
  if (!policy.max_age_secs && !policy.max_bytes) {
    policy.max_age_secs = node.max_age_secs;
    policy.max_bytes = node.max_bytes;
  }
  return policy;
}

std::string implied_value(const known_setting& setting, const topic_policy& policy,
                          const node_settings& node) {
  const auto name = setting.name;
  std::string value;
  if (name == "min.insync.replicas") // Mode L1 needs a majority too, only not for each batch.
    value = std::to_string(policy.replicas.value_or(1) / 2 + 1);
  else if (name.starts_with("flush.") &&
           policy.durability.value_or(durability::fsync) != durability::fsync)
    value = std::to_string(long_setting_max); // In Kafka no acknowledgement then waits for a flush.
  else if (name == "max.message.bytes")
    value = std::to_string(std::min<std::uint64_t>(node.max_frame_bytes, batch_bytes_max({})));
  else if (name == "segment.bytes")
    value = std::to_string(implied_segment_bytes(policy, node));
  else if (name == "segment.ms")
    value = std::to_string(implied_segment_ms(policy, node));
  else if (name == "segment.index.bytes") // A mirror in Kafka must not take this for a default.
    value = std::to_string(integer_setting_max);
  else if (name == "preallocate" && !node.preallocates)
    value = "false";
  return value == setting.default_value ? std::string{} : value;
}

std::string_view why_without_effect(std::string_view name, const topic_policy& policy,
                                    bool copy_all) noexcept {
  for (const auto& each : inert_setting_rows)
    if (name.starts_with(each.prefix))
      return each.reason;
  if (is_for_tiering(name))
    return why_not_for_tiering(name, policy.settings);
  const bool compacted = policy.compact.value_or(false);
  if (name == "segment.ms" || name == "segment.bytes") {
    const bool paces_retention = name == "segment.bytes" && keeps_at_least(policy.settings) &&
                                 policy.max_bytes != 0U && has_retention(policy.settings);
    if (compacted || copy_all || paces_retention)
      return {};
    return is_tiered(policy.settings)
               ? why_not_for_tiering(name, policy.settings)
               : "the topic is not compacted or tiered (unless the nodes have remote.copy_all)";
  }
  if (is_for_compaction(name) && !compacted)
    return "the topic is not compacted";
  if ((name == retention_ms_setting || name == retention_bytes_setting ||
       name == keep_for_setting) &&
      !has_retention(policy.settings))
    return "cleanup.policy does not include delete";
  return {};
}

} // namespace lance::wire
