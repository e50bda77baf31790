// Translates the defaults of topics, consumer groups and connections.
#include <algorithm>
#include <array>
#include <limits>

#include "config/kafka/steps.hpp"

namespace lance::config::kafka {

namespace {

constexpr std::int64_t endless = std::numeric_limits<std::int64_t>::max();
constexpr std::int64_t ms_per_minute = 60'000;
constexpr std::int64_t ms_per_hour = 60 * ms_per_minute;
constexpr std::int64_t ms_per_day = 24 * ms_per_hour;

struct topic_default {
  const char* broker_name;
  const char* topic_name;
  std::string_view usual; ///< Kafka's default, which topics need not store.
};

constexpr auto topic_default_rows = std::to_array<topic_default>({
    {"log.retention.bytes", "retention.bytes", "-1"},
    {"log.cleanup.policy", "cleanup.policy", "delete"},
    {"log.segment.bytes", "segment.bytes", "1073741824"},
    {"log.cleaner.delete.retention.ms", "delete.retention.ms", "86400000"},
    {"log.cleaner.min.cleanable.ratio", "min.cleanable.dirty.ratio", "0.5"},
    {"log.cleaner.min.compaction.lag.ms", "min.compaction.lag.ms", "0"},
    {"log.cleaner.max.compaction.lag.ms", "max.compaction.lag.ms", ""},
    {"log.local.retention.ms", "local.retention.ms", "-2"},
    {"log.local.retention.bytes", "local.retention.bytes", "-2"},
    {"log.message.timestamp.type", "message.timestamp.type", "CreateTime"},
    {"log.message.timestamp.before.max.ms", "message.timestamp.before.max.ms", ""},
    {"log.message.timestamp.after.max.ms", "message.timestamp.after.max.ms", "3600000"},
    {"message.max.bytes", "max.message.bytes", ""},
});

// The name ends with the unit. -1, which means no limit, stays -1.
std::optional<std::int64_t> take_milliseconds(broker_settings& settings, const std::string& name,
                                              std::int64_t least) {
  const auto value = settings.take_number(name, least);
  if (!value || *value < 0 || name.ends_with(".ms"))
    return value;
  const auto unit = name.ends_with(".hours") ? ms_per_hour : ms_per_minute;
  return std::min(*value, endless / unit) * unit;
}

// Rounds up, because nothing may expire early, and because 0 would mean never.
std::string seconds_text(std::int64_t milliseconds) {
  return std::to_string((milliseconds - 1) / 1000 + 1);
}

void translate_retention(translation& to, const std::string& name, const std::string& path) {
  constexpr std::int64_t century_ms = 36'500 * ms_per_day; // More could overflow in nanoseconds.
  const auto time = take_milliseconds(to.settings, name, -1);
  if (time == 0)
    to.settings.reject(name, "must be at least 1, or -1 for no limit");
  else if (time)
    to.set(path, *time < 0 || *time > century_ms ? "0" : seconds_text(*time), name);
}

// `own` is kafka.topic_settings of the other sources.
void translate_topic_settings(translation& to, const std::string& own) {
  auto& settings = to.settings;
  std::string given; // One of Kafka's settings, also if it has its usual value.
  translated_key list{"kafka.topic_settings", {}, {source::kafka, 0, {}}};
  const auto add = [&](const std::string& name, const std::string& entry) {
    given = name;
    list.from.name += (list.text.empty() ? "" : ", ") + settings.origin_of(name).name;
    list.text += (list.text.empty() ? "" : "; ") + entry;
  };
  for (const auto& row : topic_default_rows) {
    std::string name = row.broker_name;
    // Kafka before 4.0 also has one limit for both directions.
    if (ends_with_any(name, {".before.max.ms", ".after.max.ms"}))
      name = settings.first_of({name, "log.message.timestamp.difference.max.ms"});
    const auto value = settings.take(name);
    if (contains_any(value, {";", "="}))
      settings.reject(name, "must have one value, on a line of its own");
    else if (!value.empty() && value != row.usual)
      add(name, row.topic_name + ('=' + value));
    else if (!value.empty())
      given = name;
  }
  const std::string policy = "log.cleanup.policy";
  if (settings.all.contains(policy) && !settings.has(policy)) {
    add(policy, "cleanup.policy=");
    settings.note(policy, "is empty, so topics with this default delete nothing");
  }
  const auto roll = settings.first_of({"log.roll.ms", "log.roll.hours"});
  if (const auto time = take_milliseconds(settings, roll, 1))
    add(roll, "segment.ms=" + std::to_string(*time));
  if (!given.empty() && !own.empty() && own != list.text) // One list would replace the other.
    settings.reject(given, "cannot be combined with kafka.topic_settings: set all defaults of "
                           "topics in one of the two");
  if (!list.text.empty())
    to.keys.push_back(list);
  if (whole_number(settings.peek("log.retention.bytes")) >= 0)
    to.set("retention.rule", "at-least", "log.retention.bytes");
  if (whole_number(settings.peek("message.max.bytes")) > static_cast<std::int64_t>(16 * MiB))
    settings.note("message.max.bytes", "is above LANCE's limit: a batch has at most 16 MiB");
}

void translate_replicas(translation& to, std::int64_t voters) {
  const std::string name = "default.replication.factor";
  const auto replicas = to.settings.take_number(name, 1);
  if (voters == 1 && replicas > 1)
    to.settings.note(name, "is ignored, because the quorum has no other voters");
  else if (replicas > voters)
    to.settings.reject(name, "is larger than the number of voters: lower it");
  else if (replicas && voters > 1)
    to.copy(name, "kafka.replicas");
  if (whole_number(to.settings.peek("min.insync.replicas")) > 2)
    to.settings.note("min.insync.replicas", "has no effect: a write is acknowledged when a "
                                            "majority of its replicas has flushed it");
}

void translate_limits(translation& to) {
  auto& settings = to.settings;
  const std::string interval = "log.retention.check.interval.ms";
  if (const auto time = settings.take_number(interval, 1))
    to.set("retention.interval_s", seconds_text(std::min(*time, ms_per_day)), interval);
  const std::string timeout = "transaction.max.timeout.ms";
  if (const auto time = settings.take_number(timeout, 1))
    to.set("kafka.transaction_timeout_max_s",
           seconds_text(std::min<std::int64_t>(*time, 2'147'483'000)), timeout);
  const std::string idle = "connections.max.idle.ms";
  if (const auto time = settings.take_number(idle, -1))
    to.set("kafka.idle_timeout_ms",
           std::to_string(*time < 0 || *time > 30 * ms_per_day ? 0 : *time), idle);
  if (const auto count = settings.take_number("max.connections", 1); count && *count <= 1'000'000)
    to.copy("max.connections", "network.max_connections");
}

} // namespace

std::string broker_name_of(std::string_view topic_setting) {
  if (is_one_of(topic_setting, {"retention.ms", "retention.minutes", "retention.hours"}))
    return "log." + std::string{topic_setting};
  for (const auto& row : topic_default_rows)
    if (topic_setting == row.topic_name)
      return row.broker_name;
  return topic_setting == "segment.ms" ? "log.roll.ms" : "";
}

void translate_defaults(translation& to, const loaded& own, std::size_t voters) {
  to.copy("auto.create.topics.enable", "kafka.auto_create");
  to.copy("delete.topic.enable", "kafka.delete_topics");
  to.copy("num.partitions", "kafka.num_partitions");
  to.copy("group.initial.rebalance.delay.ms", "groups.initial_rebalance_delay_ms");
  to.copy("group.consumer.session.timeout.ms", "groups.session_timeout_ms");
  to.copy("group.consumer.heartbeat.interval.ms", "groups.heartbeat_ms");
  const words ages{"log.retention.ms", "log.retention.minutes", "log.retention.hours"};
  translate_retention(to, to.settings.first_of(ages), "kafka.retention_s");
  for (const auto each : ages)
    to.settings.take(std::string{each});
  translate_retention(to, "offsets.retention.minutes", "groups.retention_s");
  translate_topic_settings(to, own.values.kafka.topic_settings);
  translate_replicas(to, static_cast<std::int64_t>(voters));
  translate_limits(to);
}

} // namespace lance::config::kafka
