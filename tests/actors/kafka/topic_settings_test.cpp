#include "actors/kafka/topic_settings.hpp"

#include <algorithm>

#include <catch2/catch.hpp>

namespace lance::actors::kafka {

TEST_CASE("kafka settings: retention becomes the topic's, in whole seconds", "[kafka]") {
  wire::topic_policy policy;
  REQUIRE(take_setting("retention.ms", "1500", policy));
  CHECK(policy.max_age_secs == 2U);
  REQUIRE(take_setting("retention.ms", "-1", policy));
  CHECK(policy.max_age_secs == 0U);
  REQUIRE(take_setting("retention.bytes", "1000", policy));
  CHECK(policy.max_bytes == 1000U);
  const auto all = settings_of(policy);
  const auto value = [&](std::string_view name) {
    return std::ranges::find(all, name, &setting::name)->value;
  };
  CHECK(value("retention.ms") == "-1");
  CHECK(value("retention.bytes") == "1000");
  CHECK(value("cleanup.policy") == "delete");
  const auto source = [&](std::string_view name) {
    return std::ranges::find(all, name, &setting::name)->source;
  };
  CHECK(source("retention.bytes") == setting_source::topic);
  REQUIRE(take_setting("retention.bytes", "-1", policy));
  const auto without = settings_of(policy);
  CHECK(std::ranges::find(without, "retention.bytes", &setting::name)->source ==
        setting_source::default_value);
}

TEST_CASE("kafka settings: others are stored, and shown as the topic's", "[kafka]") {
  wire::topic_policy policy;
  REQUIRE(take_setting("segment.bytes", "1000", policy));
  REQUIRE(take_setting("cleanup.policy", "compact", policy));
  REQUIRE(take_setting("flush.ms", std::nullopt, policy));
  CHECK(policy.settings == wire::topic_settings{{"cleanup.policy", "compact"},
                                                {"flush.ms", ""},
                                                {"segment.bytes", "1000"}});
  const auto all = settings_of(policy);
  const auto of = [&](std::string_view name) {
    return *std::ranges::find(all, name, &setting::name);
  };
  CHECK(of("cleanup.policy").value == "compact");
  CHECK(of("cleanup.policy").source == setting_source::topic);
  CHECK(of("segment.bytes").value == "1000");
  CHECK(of("flush.ms").source == setting_source::default_value);
}

TEST_CASE("kafka settings: the longest time is one that clients can read", "[kafka]") {
  wire::topic_policy policy;
  REQUIRE(take_setting("retention.ms", "9223372036854775807", policy));
  const auto all = settings_of(policy);
  CHECK(std::ranges::find(all, "retention.ms", &setting::name)->value == "9223372036854775807");
}

TEST_CASE("kafka settings: what cannot be kept is refused", "[kafka]") {
  wire::topic_policy policy;
  CHECK_FALSE(take_setting("message.timestamp.type", "LogAppendTime", policy));
  CHECK_FALSE(take_setting("retention.ms", "soon", policy));
  CHECK_FALSE(take_setting("no.such.setting", "1", policy));
  CHECK(policy == wire::topic_policy{});
}

} // namespace lance::actors::kafka
