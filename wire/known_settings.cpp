#include "wire/known_settings.hpp"

#include <algorithm>
#include <array>
#include <charconv>

#include "runtime/formats.hpp"
#include "wire/kept_groups.hpp"
#include "wire/producer_expiration.hpp"
#include "wire/remote_settings.hpp"
#include "wire/retention_rule.hpp"

namespace lance::wire {

namespace {

constexpr std::string_view no_time_limit = "9223372036854775807";

constexpr std::array setting_rows = [] {
  using enum setting_type;
  using row = known_setting;
  return std::array{
      row{.name = "cleanup.policy",
          .default_value = "delete",
          .type = list,
          .choices = "compact, delete"},
      row{"compression.gzip.level", "-1", integer, -1, 9},
      row{"compression.lz4.level", "9", integer, 1, 17},
      row{.name = "compression.type",
          .default_value = "producer",
          .type = text,
          .choices = "producer, uncompressed, gzip, snappy, lz4, zstd"},
      row{"compression.zstd.level", "3", integer, -131'072, 22},
      row{"delete.retention.ms", "86400000", long_integer, 0},
      row{"errors.deadletterqueue.group.enable", "false", boolean},
      row{"file.delete.delay.ms", "0", long_integer, 0},
      row{"flush.messages", "1", long_integer, 1},
      row{"flush.ms", "0", long_integer, 0},
      row{"follower.replication.throttled.replicas", "", list},
      row{"index.interval.bytes", "0", integer, 0},
      row{.name = "internal.segment.bytes", .default_value = "", .type = integer, .internal = true},
      row{"leader.replication.throttled.replicas", "", list},
      row{"local.retention.bytes", "-2", long_integer, -2},
      row{"local.retention.ms", "-2", long_integer, -2},
      row{"max.compaction.lag.ms", no_time_limit, long_integer, 1},
      row{"max.decompressed.message.bytes", "67108864", integer, 1, 2'147'483'639},
      row{"max.message.bytes", "16777216", integer, 0},
      // Kafka had the next two settings before version 4.
      row{"message.downconversion.enable", "false", boolean},
      row{"message.format.version", "3.0-IV1", text},
      row{"message.timestamp.after.max.ms", "3600000", long_integer, 0},
      row{"message.timestamp.before.max.ms", no_time_limit, long_integer, 0},
      row{.name = "message.timestamp.type",
          .default_value = "CreateTime",
          .type = text,
          .choices = "CreateTime, LogAppendTime"},
      row{"min.cleanable.dirty.ratio", "0.5", real, 0, 1},
      row{"min.compaction.lag.ms", "0", long_integer, 0},
      row{"min.insync.replicas", "1", integer, 1},
      row{"preallocate", "true", boolean},
      row{"remote.copy.lag.bytes", "-1", long_integer, -1},
      row{"remote.copy.lag.ms", "0", long_integer, -1},
      row{"remote.log.copy.disable", "false", boolean},
      row{"remote.log.delete.on.disable", "false", boolean},
      row{"remote.storage.enable", "false", boolean},
      row{retention_bytes_setting, "-1", long_integer},
      row{retention_ms_setting, "604800000", long_integer, -1},
      // Kafka 4 demands 1 MiB. This is the bound of Kafka 3, whose topics are mirrored here too.
      row{"segment.bytes", "134217728", integer, 14},
      row{"segment.index.bytes", "10485760", integer, 4},
      row{"segment.jitter.ms", "0", long_integer, 0},
      row{"segment.ms", "604800000", long_integer, 1},
      row{"unclean.leader.election.enable", "false", boolean},
  };
}();
constexpr known_setting keep_for_row{keep_for_setting, "", setting_type::list};
constexpr known_setting retention_rule_row{.name = retention_rule_setting,
                                           .default_value = at_most_rule,
                                           .type = setting_type::text,
                                           .choices = "at-least, at-most, auto"};
constexpr known_setting producer_expiration_row{producer_expiration_setting, "3600000",
                                                setting_type::integer, producer_expiration_ms_min,
                                                producer_expiration_ms_max};
static_assert(std::ranges::is_sorted(setting_rows, {}, &known_setting::name));

// Returns what the value has to be, or an empty text if it is that.
std::string expected_value(const known_setting& setting, std::string_view value) {
  if (setting.name == keep_for_setting)
    return expected_kept_groups(value);
  const auto choices = items_of(setting.choices);
  const auto is_choice = [&](std::string_view item) {
    return choices.empty() || std::ranges::find(choices, item) != choices.end();
  };
  switch (setting.type) {
  case setting_type::boolean:
    return value == "true" || value == "false" ? "" : "true or false";
  case setting_type::integer:
  case setting_type::long_integer:
    return number_in(value) ? "" : "a whole number";
  case setting_type::real:
    return real_in(value) ? "" : "a number";
  case setting_type::text:
    return is_choice(value) ? "" : "one of " + std::string{setting.choices};
  case setting_type::list:
    break;
  }
  const auto items = items_of(value);
  return value == empty_list || (!items.empty() && std::ranges::all_of(items, is_choice))
             ? ""
             : "a list of these items: " + std::string{setting.choices};
}

} // namespace

std::span<const known_setting> known_settings() noexcept {
  return setting_rows;
}

const known_setting* find_setting(std::string_view name) noexcept {
  if (name == keep_for_setting)
    return &keep_for_row;
  if (name == retention_rule_setting)
    return &retention_rule_row;
  if (name == producer_expiration_setting)
    return &producer_expiration_row;
  const auto* const found = std::ranges::lower_bound(setting_rows, name, {}, &known_setting::name);
  return found != setting_rows.end() && found->name == name ? found : nullptr;
}

std::string flaw_of(std::string_view name, std::string_view value) {
  const auto* const setting = find_setting(name);
  if (setting == nullptr)
    return "there is no setting of topics with this name";
  const bool may_be_long = setting->type == setting_type::list && setting->choices.empty();
  const auto bytes_max = may_be_long ? long_setting_bytes_max : setting_value_bytes_max;
  if (value.size() > bytes_max)
    return "the value has at most " + std::to_string(bytes_max) + " bytes";
  if (value.empty())
    return {};
  if (const auto expected = expected_value(*setting, value); !expected.empty())
    return "the value has to be " + expected;
  return name == producer_expiration_setting ? bounds_flaw_of(*setting, value) : std::string{};
}

std::string bounds_flaw_of(const known_setting& setting, std::string_view value) {
  auto least = setting.least;
  auto most = setting.most;
  if (setting.type == setting_type::integer) {
    least = std::max<std::int64_t>(least, std::numeric_limits<std::int32_t>::min());
    most = std::min<std::int64_t>(most, std::numeric_limits<std::int32_t>::max());
  }
  const bool in_bounds = setting.type == setting_type::real
                             ? real_in(value) >= static_cast<double>(least) &&
                                   real_in(value) <= static_cast<double>(most)
                             : number_in(value) >= least && number_in(value) <= most;
  return in_bounds
             ? ""
             : "the value has to be from " + std::to_string(least) + " to " + std::to_string(most);
}

std::uint32_t level_of_setting(std::string_view name, std::string_view value) noexcept {
  if (name == keep_for_setting && !value.empty())
    return runtime::kept_groups_level;
  if (name == retention_rule_setting && !value.empty())
    return runtime::retention_rule_level;
  if (name == producer_expiration_setting && !value.empty())
    return runtime::producer_expiration_level;
  if (name == remote_enable_setting && value == "true")
    return runtime::remote_level;
  // A node of level 3 would ignore LogAppendTime, take an empty cleanup policy for `delete`, and
  // leave a retention setting in place when the policy changes.
  const bool is_retention = name == retention_ms_setting || name == retention_bytes_setting;
  const bool is_new = value.size() > setting_value_bytes_max || value == empty_list ||
                      (is_retention && !value.empty()) ||
                      (name == "message.timestamp.type" && value == "LogAppendTime");
  return is_new ? runtime::topic_settings_level : runtime::kafka_level;
}

std::optional<std::uint64_t> retention_limit_of(std::string_view name,
                                                std::string_view value) noexcept {
  const auto number = number_in(value);
  if (!number)
    return std::nullopt;
  if (*number < 0)
    return 0;
  const auto limit = static_cast<std::uint64_t>(std::max<std::int64_t>(*number, 1));
  return name == retention_ms_setting ? (limit + 999) / 1000 : limit;
}

std::optional<double> real_in(std::string_view value) noexcept {
  double number = 0;
  const auto* const end = value.data() + value.size();
  const auto [at, fault] = std::from_chars(value.data(), end, number);
  return fault == std::errc{} && at == end ? std::optional{number} : std::nullopt;
}

} // namespace lance::wire
