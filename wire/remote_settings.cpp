#include "wire/remote_settings.hpp"

#include <algorithm>

#include "wire/compaction_settings.hpp"
#include "wire/control.hpp"
#include "wire/known_settings.hpp"
#include "wire/retention_rule.hpp"

namespace lance::wire {

namespace {

constexpr std::int64_t no_remote_limit = -1;
constexpr std::int64_t as_whole_retention = -2; // This value is for local.retention.*.
constexpr std::int64_t as_local_retention = -1; // This value is for remote.copy.lag.*.
constexpr std::uint64_t remote_number_max = std::numeric_limits<std::int64_t>::max();

// Returns nothing unless the topic has a number within Kafka's bounds.
std::optional<std::int64_t> stored_number(const topic_settings& all, std::string_view name) {
  const auto value = value_of(all, name);
  return !value.empty() && bounds_flaw_of(*find_setting(name), value).empty() ? number_in(value)
                                                                              : std::nullopt;
}

// Kafka has the same three settings, with the same rules, in milliseconds and in bytes.
struct tier_limits {
  tier_limits(const topic_settings& all, const std::string& unit, std::uint64_t of_policy)
      : whole_name("retention." + unit), local_name("local.retention." + unit),
        lag_name("remote.copy.lag." + unit),
        whole(stored_number(all, whole_name)
                  .value_or(of_policy == 0 || of_policy > remote_number_max
                                ? no_remote_limit
                                : static_cast<std::int64_t>(of_policy))),
        local(stored_number(all, local_name).value_or(as_whole_retention)),
        lag(stored_number(all, lag_name)
                .value_or(number_in(find_setting(lag_name)->default_value).value_or(0))) {
    local = local == as_whole_retention ? whole : local;
  }

  std::string whole_name, local_name, lag_name;
  std::int64_t whole; // A negative limit is none.
  std::int64_t local;
  std::int64_t lag;
};

tier_limits tier_ages(const topic_settings& all, const retention& limits) {
  return {all, "ms",
          limits.max_age_secs > remote_number_max / 1000 ? 0 : limits.max_age_secs * 1000};
}

// Returns `endless_remote_lag` for a negative value, and for a product beyond 63 bits.
std::uint64_t scaled_or_endless(std::int64_t value, std::uint64_t factor) noexcept {
  const auto number = static_cast<std::uint64_t>(value);
  return value < 0 || number > remote_number_max / factor ? endless_remote_lag : number * factor;
}

// In Kafka the limit 0 keeps nothing, whereas in a policy it keeps everything.
std::uint64_t local_limit_of(const tier_limits& limits, std::uint64_t factor) noexcept {
  const auto limit = scaled_or_endless(limits.local, factor);
  return limit == endless_remote_lag ? 0 : std::max<std::uint64_t>(limit, 1);
}

std::uint64_t copy_lag_of(const tier_limits& limits, std::uint64_t factor) noexcept {
  return scaled_or_endless(limits.lag == as_local_retention ? limits.local : limits.lag, factor);
}

// A segment has to be in the bucket `segment_s` after its first record, so it ends earlier by a
// tenth of that time, but by at least 30 s or half of it. A setting of a few milliseconds would
// make an object of each batch, so it counts as one second.
std::uint64_t copied_segment_ns(const topic_settings& stored, std::uint64_t local_age_ns,
                                std::uint64_t segment_s) {
  const auto whole_ns = std::min(segment_s, remote_number_max / s_in_ns) * s_in_ns;
  const auto upload_ns = std::min(whole_ns / 2, std::max(whole_ns / 10, 30 * s_in_ns));
  const auto wanted_ns = std::min(
      scaled_or_endless(stored_number(stored, "segment.ms").value_or(no_remote_limit), ms_in_ns),
      local_age_ns != 0 ? local_age_ns : endless_remote_lag);
  return std::min(whole_ns - upload_ns, std::max(wanted_ns, s_in_ns));
}

std::string tier_flaw_of(const topic_settings& all, const tier_limits& limits) {
  for (const auto& name : {limits.local_name, limits.lag_name})
    if (const auto value = value_of(all, name); !value.empty() && !stored_number(all, name))
      return name + ": " + bounds_flaw_of(*find_setting(name), value);
  const auto with_value = [](const std::string& name, std::int64_t value) {
    return name + " (" + (value < 0 ? "no limit" : std::to_string(value)) + ")";
  };
  const auto local = with_value(limits.local_name, limits.local);
  const auto whole = with_value(limits.whole_name, limits.whole);
  if (limits.whole >= 0 && (limits.local < 0 || limits.local > limits.whole))
    return local + " is above " + whole +
           ": the disks cannot keep more than the topic does; lower the first, or raise the second";
  if (limits.local >= 0 && limits.lag > limits.local)
    return with_value(limits.lag_name, limits.lag) + " is above " + local +
           ": a segment has to be uploaded before it leaves the disks";
  if (value_of(all, remote_copy_disable_setting) == "true" && limits.local != limits.whole)
    return local + " differs from " + whole +
           ": with remote.log.copy.disable=true no segment leaves the disks early; set " +
           limits.local_name + "=-2";
  return {};
}

} // namespace

std::optional<remote_settings>
remote_settings_of(const topic_settings& stored, const retention& limits, const remote_node& node) {
  const bool tiered = is_tiered(stored);
  const bool ended = !tiered && !value_of(stored, remote_ended_setting).empty();
  if (!node.has_bucket || (!tiered && !ended && !node.copy_all))
    return std::nullopt;
  remote_settings made;
  made.frees_disk = tiered && value_of(stored, remote_copy_disable_setting) != "true";
  made.uploads = made.frees_disk || node.copy_all;
  made.has_ended = ended;
  if (made.frees_disk) {
    const auto ages = tier_ages(stored, limits);
    const tier_limits sizes{stored, "bytes", limits.max_bytes};
    made.local_age_ns = local_limit_of(ages, ms_in_ns);
    made.local_bytes = local_limit_of(sizes, 1);
    made.keeps_local_bytes = keeps_at_least(stored) && sizes.local > 0;
    // With `copy_all` the operator relies on `segment_s` for every topic, so no upload waits.
    made.lag_ns = node.copy_all ? 0 : copy_lag_of(ages, ms_in_ns);
    made.lag_bytes = node.copy_all ? 0 : copy_lag_of(sizes, 1);
  }
  made.segment_ns = copied_segment_ns(stored, made.local_age_ns, node.segment_s);
  if (const auto bytes = stored_number(stored, "segment.bytes"))
    made.segment_bytes = static_cast<std::uint32_t>(
        std::max(static_cast<std::uint64_t>(*bytes), compacted_segment_bytes_min));
  return made;
}

bool is_tiered(const topic_settings& all) noexcept {
  return value_of(all, remote_enable_setting) == "true";
}

bool ends_tiering(const topic_settings& current, const topic_settings& changes) {
  return is_tiered(current) && std::ranges::any_of(changes, [](const auto& each) {
           return each.name == remote_enable_setting && each.value != "true";
         });
}

bool is_for_tiering(std::string_view name) noexcept {
  return name.starts_with("remote.") || name.starts_with("local.retention.");
}

std::string remote_flaw_of(const topic_settings& all, const retention& limits) {
  if (!is_tiered(all))
    return {};
  if (is_compacted(all))
    return "a topic with remote.storage.enable=true cannot have compact in its cleanup.policy; "
           "with remote.copy_all, nodes copy compacted topics to the bucket";
  auto flaw = tier_flaw_of(all, {all, "bytes", limits.max_bytes});
  return flaw.empty() ? tier_flaw_of(all, tier_ages(all, limits)) : flaw;
}

} // namespace lance::wire
