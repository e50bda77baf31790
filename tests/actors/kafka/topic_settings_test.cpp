#include "actors/kafka/topic_settings.hpp"

#include <algorithm>

#include <catch2/catch.hpp>

#include "storage/segments/retention.hpp"

namespace lance::actors::kafka {

namespace {

using wire::kafka::error_code;

constexpr std::uint64_t seven_days_s = 604'800;
constexpr std::string_view throttled_leaders = "leader.replication.throttled.replicas";

// Keeps a policy as the topic table does, and changes it as a request with one setting does.
struct configured_topic {
  error_code change(std::string_view name, std::optional<std::string_view> value,
                    config_operation operation = config_operation::set) {
    settings_change request{policy.settings, retention_s, formats};
    const auto members =
        request.apply(operation, name, value).and_then([&] { return request.finish(); });
    if (!members)
      return members.error().code;
    if (members->max_age_secs) {
      policy.max_age_secs = members->max_age_secs;
      wire::set(policy.settings, "retention.ms", {});
    }
    if (members->max_bytes) {
      policy.max_bytes = members->max_bytes;
      wire::set(policy.settings, "retention.bytes", {});
    }
    wire::merge(policy.settings, members->settings);
    return error_code::none;
  }
  [[nodiscard]] std::pair<std::string, setting_source> read(std::string_view name) const {
    const auto all = settings_of(policy, retention_s);
    const auto found = std::ranges::find(all, name, &setting::name);
    REQUIRE(found != all.end());
    return {found->value, found->source};
  }

  std::uint32_t formats = 4;
  std::uint64_t retention_s = seven_days_s;
  wire::topic_policy policy{.max_age_secs = retention_s};
};

std::pair<std::string, setting_source> set_on_topic(std::string_view value) {
  return {std::string{value}, setting_source::topic};
}

} // namespace

TEST_CASE("kafka settings: a default that is set reads back as the topic's", "[kafka]") {
  for (const auto& each : wire::known_settings()) {
    if (each.internal)
      continue;
    CAPTURE(each.name);
    configured_topic topic;
    const auto before = topic.read(each.name);
    CHECK(before ==
          (each.name == "segment.index.bytes"
               ? std::pair{std::string{"2147483647"}, setting_source::broker}
               : std::pair{std::string{each.default_value}, setting_source::default_value}));
    REQUIRE(topic.change(each.name, each.default_value) == error_code::none);
    CHECK(topic.read(each.name) == set_on_topic(each.default_value));
    REQUIRE(topic.change(each.name, std::nullopt, config_operation::remove) == error_code::none);
    CHECK(topic.read(each.name) == before);
  }
}

TEST_CASE("kafka settings: retention takes whole seconds, and reads back as set", "[kafka]") {
  configured_topic topic;
  for (const auto& [value, seconds] : {std::pair<const char*, std::uint64_t>{"1500", 2},
                                       {"0", 1},
                                       {"-1", 0},
                                       {"9223372036854775807", 9'223'372'036'854'776}}) {
    REQUIRE(topic.change("retention.ms", value) == error_code::none);
    CHECK(topic.policy.max_age_secs == seconds);
    CHECK(topic.read("retention.ms") == set_on_topic(value));
  }
  for (const auto& [value, bytes] :
       {std::pair<const char*, std::uint64_t>{"1000", 1000}, {"0", 1}, {"-2", 0}}) {
    REQUIRE(topic.change("retention.bytes", value) == error_code::none);
    CHECK(topic.policy.max_bytes == bytes);
    CHECK(topic.read("retention.bytes") == set_on_topic(value));
  }
}

TEST_CASE("kafka settings: a retention from the node's file is the broker's", "[kafka]") {
  configured_topic topic{.retention_s = 60};
  CHECK(topic.read("retention.ms") == std::pair{std::string{"60000"}, setting_source::broker});
  topic.policy.max_age_secs = 90; // This is what lnc topic set --max-age does.
  CHECK(topic.read("retention.ms") == set_on_topic("90000"));
}

TEST_CASE("kafka settings: what is not set reads back as the topic behaves", "[kafka]") {
  const auto implied = [](const char* value) {
    return std::pair{std::string{value}, setting_source::broker};
  };
  configured_topic topic;
  topic.policy.replicas = 3;
  CHECK(topic.read("min.insync.replicas") == implied("2"));
  topic.policy.replicas = 5;
  CHECK(topic.read("min.insync.replicas") == implied("3"));
  REQUIRE(topic.change("min.insync.replicas", "1") == error_code::none);
  CHECK(topic.read("min.insync.replicas") == set_on_topic("1"));
  topic.policy.durability = durability::written;
  CHECK(topic.read("flush.messages") == implied("9223372036854775807"));

  const auto all = settings_of(topic.policy, seven_days_s, {MiB, 32 * MiB, false});
  const auto value = [&](std::string_view name) {
    return std::ranges::find(all, name, &setting::name)->value;
  };
  CHECK(value("max.message.bytes") == "1048576");
  CHECK(value("segment.bytes") == "33554432");
  CHECK(value("preallocate") == "false");
}

TEST_CASE("kafka settings: segments read back as the limits of topic and node end them",
          "[kafka]") {
  const wire::node_settings node{.max_age_secs = 60, .max_bytes = 40 * MiB};
  const auto values = [&](const wire::topic_policy& policy) {
    std::string text;
    for (const auto& each : settings_of(policy, seven_days_s, node))
      if (each.name.starts_with("retention.") || each.name == "segment.bytes" ||
          each.name == "segment.ms")
        text += each.value + ' ';
    return text;
  };
  CHECK(values({}) == "41943040 60000 10485760 60000 ");
  CHECK(values({.max_age_secs = 0, .max_bytes = 0}) == "-1 -1 134217728 9223372036854775807 ");
  CHECK(values({.max_age_secs = 1, .max_bytes = 1}) ==
        "1 1000 " + std::to_string(storage::min_roll_bytes) + " 1000 ");
  CHECK_THAT(values({.settings = {{"cleanup.policy", "compact"}}, .compact = true}),
             Catch::EndsWith(" 134217728 604800000 "));
}

TEST_CASE("kafka settings: a change of all settings leaves the groups of retention", "[kafka]") {
  wire::topic_settings current{
      {"keep.for.groups", "billing"}, {"lance.retention.rule", "at-least"}, {"segment.ms", "5"}};
  settings_change request{current, seven_days_s, 5};
  request.remove_all();
  const auto members = request.finish();
  REQUIRE(members);
  wire::merge(current, members->settings);
  CHECK(current ==
        wire::topic_settings{{"keep.for.groups", "billing"}, {"lance.retention.rule", "at-least"}});
}

TEST_CASE("kafka settings: only those that the manual names have an effect", "[kafka]") {
  const auto with_effect = [](const wire::topic_policy& policy) {
    std::string names;
    for (const auto& each : wire::known_settings())
      if (wire::why_without_effect(each.name, policy).empty())
        names.append(each.name) += ' ';
    return names;
  };
  CHECK(with_effect({}) ==
        "cleanup.policy follower.replication.throttled.replicas "
        "leader.replication.throttled.replicas max.message.bytes message.timestamp.after.max.ms "
        "message.timestamp.before.max.ms message.timestamp.type "
        "remote.log.delete.on.disable remote.storage.enable retention.bytes retention.ms ");
  CHECK_THAT(with_effect({.settings = {{"remote.storage.enable", "true"}}}),
             Catch::Contains("local.retention.ms") && Catch::Contains("segment.ms"));
  CHECK(wire::why_without_effect("segment.ms", {}, true).empty());
  const auto compacted =
      with_effect({.settings = {{"cleanup.policy", "compact"}}, .compact = true});
  CHECK_THAT(compacted, Catch::Contains("segment.ms") && !Catch::Contains("retention.bytes"));
}

TEST_CASE("kafka settings: a broker takes throttles, and nothing else", "[kafka]") {
  constexpr std::string_view rate = "leader.replication.throttled.rate";
  wire::throttle_change change;
  const auto code = [&](std::string_view name, std::string_view value) {
    const auto taken = change_throttle(change, config_operation::set, name, value);
    return taken ? error_code::none : taken.error().code;
  };
  CHECK(code("log.retention.ms", "1") == error_code::invalid_request);
  for (const auto* wrong : {"-1", "fast", "", "9223372036854775808"})
    CHECK(code(rate, wrong) == error_code::invalid_request);
  CHECK(code(rate, " +120 ") == error_code::none);
  CHECK(change.rates == wire::throttle_rates{.leader = 120});
  CHECK(code(rate, "5") == error_code::invalid_request);
}

TEST_CASE("kafka settings: other spellings read back as Kafka shows them", "[kafka]") {
  configured_topic topic;
  for (const auto& [name, given, shown] :
       {std::array{"preallocate", "False", "false"},
        {"retention.ms", " +5000 ", "5000"},
        {"compression.type", " lz4", "lz4"},
        {"cleanup.policy", "compact, delete,compact", "compact,delete"},
        {"cleanup.policy", " ", ""}}) {
    REQUIRE(topic.change(name, given) == error_code::none);
    CHECK(topic.read(name) == set_on_topic(shown));
  }
  CHECK_FALSE(wire::has_retention(topic.policy.settings));
}

TEST_CASE("kafka settings: what Kafka refuses gets its code, and changes nothing", "[kafka]") {
  configured_topic topic;
  REQUIRE(topic.change("max.compaction.lag.ms", "10") == error_code::none);
  const auto before = topic.policy;
  for (const auto& [name, value] : {std::pair{"no.such.setting", "1"},
                                    {"retention.ms", "soon"},
                                    {"retention.ms", "-2"},
                                    {"retention.ms", ""},
                                    {"segment.bytes", "4294967296"},
                                    {"min.insync.replicas", "0"},
                                    {"min.cleanable.dirty.ratio", "7"},
                                    {"min.cleanable.dirty.ratio", "nan"},
                                    {"min.compaction.lag.ms", "11"},
                                    {"cleanup.policy", "none"},
                                    {"cleanup.policy", "[]"},
                                    {"message.format.version", "3.0\x1b[2J"},
                                    {"leader.replication.throttled.replicas", "all"},
                                    {"local.retention.ms", "-3"}}) {
    CAPTURE(name, value);
    CHECK(topic.change(name, value) == error_code::invalid_config);
  }
  CHECK(topic.change("segment.ms", "1", config_operation::append) == error_code::invalid_config);
  CHECK(topic.change("segment.ms", std::nullopt) == error_code::invalid_request);
  CHECK(topic.change("segment.ms", "1", config_operation{4}) == error_code::invalid_request);
  CHECK(topic.change("remote.storage.enable", "TRUE") == error_code::policy_violation);
  CHECK(topic.policy == before);
}

TEST_CASE("kafka settings: a tiered topic reads back the bounds of its segments", "[kafka]") {
  const wire::topic_policy policy{
      .settings = {{"local.retention.bytes", "67108864"}, {"remote.storage.enable", "true"}}};
  const auto all = settings_of(policy, 0, {.remote = {.has_bucket = true, .segment_s = 100}});
  CHECK(std::ranges::find(all, "segment.bytes", &setting::name)->value == "16777216");
  CHECK(std::ranges::find(all, "segment.ms", &setting::name)->value == "70000");
}

TEST_CASE("kafka settings: lists change in parts, up to a length", "[kafka]") {
  configured_topic topic;
  REQUIRE(topic.change("cleanup.policy", "compact,delete", config_operation::append) ==
          error_code::none);
  CHECK(topic.read("cleanup.policy") == set_on_topic("delete,compact"));
  REQUIRE(topic.change("cleanup.policy", "delete", config_operation::subtract) == error_code::none);
  CHECK(topic.read("cleanup.policy") == set_on_topic("compact"));

  std::string replicas = "0:0";
  for (int at = 1; at < 3 * 1024; ++at)
    replicas += "," + std::to_string(at / 3) + ":" + std::to_string(at % 3);
  REQUIRE(topic.change(throttled_leaders, replicas, config_operation::append) == error_code::none);
  CHECK(topic.read(throttled_leaders) == set_on_topic(replicas));
  // Only the length refuses this list, whose items the topic has already.
  CHECK(topic.change(throttled_leaders, replicas + "," + replicas, config_operation::append) ==
        error_code::invalid_config);
}

TEST_CASE("kafka settings: a request that repeats a setting is refused early", "[kafka]") {
  const wire::topic_settings none;
  settings_change request{none, seven_days_s, 4};
  int taken = 0;
  while (taken < 200'000 && request.apply(config_operation::set, "flush.ms", "1"))
    ++taken;
  CHECK((taken > 1000 && taken < 3000));
}

TEST_CASE("kafka settings: before the upgrade is finished, level 3 is written", "[kafka]") {
  configured_topic topic{.formats = 3};
  CHECK(topic.change("retention.ms", "1500") == error_code::none);
  CHECK(topic.change(throttled_leaders, "") == error_code::none);
  CHECK(topic.change("compression.type", "lz4") == error_code::none);
  CHECK(topic.change("cleanup.policy", "") == error_code::policy_violation);
  CHECK(topic.change("message.timestamp.type", "LogAppendTime") == error_code::policy_violation);
  CHECK(topic.policy ==
        wire::topic_policy{.max_age_secs = 2, .settings = {{"compression.type", "lz4"}}});
}

} // namespace lance::actors::kafka
