#include "cluster/metadata/compaction_switch.hpp"

#include <catch2/catch.hpp>

#include "cluster/metadata/topic_checks.hpp"
#include "wire/compaction_settings.hpp"

namespace lance::cluster {

namespace {

// Requests for the topic `t` of a single node take the way through the bytes of their entries.
struct switched_topic {
  // Both functions return the refusal, or an empty text.
  std::string create(const wire::topic_policy& policy) {
    return apply(plan_topic_creation(facts(), {"t", policy}, 1));
  }
  std::string change(const wire::topic_policy& policy) {
    return apply(plan_topic_change(facts(), row().id, {"t", policy}));
  }
  std::string apply(const tl::expected<metadata_entry, topic_refusal>& planned) {
    if (!planned)
      return planned.error().why;
    REQUIRE(topics.apply(decode_metadata(encode(*planned)).value()));
    return {};
  }
  [[nodiscard]] topic_facts facts() const { return {topics, places, node_id{1}, true, formats}; }
  [[nodiscard]] const topic& row() const { return *topics.find("t"); }
  [[nodiscard]] wire::topic_policy described() const { return info_of(row()).policy; }
  [[nodiscard]] auto settings() const {
    return wire::compaction_settings_of(row().policy.settings);
  }

  metadata topics;
  topology places;
  std::uint32_t formats = 4;
};

wire::topic_policy cleanup_policy(const char* value) {
  return {.settings = {{"cleanup.policy", value}}};
}

} // namespace

TEST_CASE("compaction switch: a policy from below level 4 waits for the explicit member") {
  switched_topic topic;
  topic.formats = 3;
  REQUIRE(topic.create({}).empty());
  REQUIRE(topic.change(cleanup_policy("compact")).empty());
  CHECK_THAT(topic.change({.compact = true}), Catch::Contains("lnc cluster upgrade --finish"));
  topic.formats = 4;
  for (const auto* repeated : {"compact", "compact,delete"}) {
    REQUIRE(topic.change(cleanup_policy(repeated)).empty());
    CHECK_FALSE(topic.settings());
    CHECK_FALSE(topic.described().compact);
  }
  CHECK_FALSE(topic.change({.settings = {{"lance.compact", "true"}}}).empty());
  REQUIRE(topic.change({.compact = true}).empty());
  CHECK(topic.settings() == wire::compaction_settings{});
  CHECK(topic.described().settings == cleanup_policy("compact,delete").settings);
}

TEST_CASE(
    "compaction switch: a topic that is created from a description compacts as its original") {
  const auto compact = GENERATE(std::optional<bool>{}, std::optional{false}, std::optional{true});
  auto policy = cleanup_policy("compact");
  policy.compact = compact;
  switched_topic original;
  REQUIRE(original.create(policy).empty());
  switched_topic restored;
  REQUIRE(restored.create(original.described()).empty());
  CHECK(restored.described().compact == compact);
  CHECK(restored.settings().has_value() == compact.value_or(false));
}

TEST_CASE("compaction switch: follows the policy at level 4, unless it was switched off") {
  switched_topic topic;
  REQUIRE(topic.create({}).empty());
  CHECK(topic.change({.compact = false}).empty());
  REQUIRE(topic.change(cleanup_policy("compact")).empty());
  CHECK(topic.settings());
  REQUIRE(topic.change({.compact = false}).empty());
  REQUIRE(topic.change(cleanup_policy("compact")).empty());
  CHECK_FALSE(topic.settings());
  REQUIRE(topic.change(cleanup_policy("")).empty());
  CHECK(topic.row().policy.settings.empty());
  CHECK_FALSE(topic.change({.settings = {{"cleanup.policy", "delete"}}, .compact = true}).empty());
}

TEST_CASE("compaction switch: keeps the limits of age and size that a topic has") {
  const std::uint64_t max_age_secs = GENERATE(0U, 60U);
  switched_topic topic;
  REQUIRE(topic.create({.max_age_secs = max_age_secs}).empty());
  REQUIRE(topic.change({.compact = true}).empty());
  CHECK(topic.described().settings ==
        cleanup_policy(max_age_secs == 0 ? "compact" : "compact,delete").settings);
}

TEST_CASE("compaction settings: a value that Kafka refuses is taken only from an old backup") {
  const auto invalid = GENERATE(values<wire::topic_setting>({{"min.cleanable.dirty.ratio", "7"},
                                                             {"min.cleanable.dirty.ratio", "nan"},
                                                             {"delete.retention.ms", "-5"},
                                                             {"max.compaction.lag.ms", "0"},
                                                             {"min.compaction.lag.ms", "-1"},
                                                             {"segment.ms", "0"},
                                                             {"segment.bytes", "4294967296"}}));
  switched_topic topic;
  CHECK_THAT(topic.create({.settings = {invalid}, .compact = true}), Catch::Contains(invalid.name));
  REQUIRE(topic.create({.settings = {{"cleanup.policy", "compact"}, invalid}}).empty());
  CHECK_THAT(topic.change({.settings = {invalid}}), Catch::Contains(invalid.name));
  REQUIRE(topic.change({.compact = true}).empty());
  CHECK(topic.settings() == wire::compaction_settings{});
  CHECK(topic.described().settings == cleanup_policy("compact").settings);
}

TEST_CASE("compaction settings: reach shards in nanoseconds and within their bounds") {
  switched_topic topic;
  REQUIRE(topic
              .create({.settings = {{"delete.retention.ms", "9223372036854775806"},
                                    {"max.compaction.lag.ms", "3"},
                                    {"min.cleanable.dirty.ratio", "0.25"},
                                    {"min.compaction.lag.ms", "2"},
                                    {"segment.bytes", "14"},
                                    {"segment.ms", "5"}},
                       .compact = true})
              .empty());
  CHECK(topic.settings() == wire::compaction_settings{2 * ms_in_ns, 3 * ms_in_ns,
                                                      wire::compaction_ns_max, 5 * ms_in_ns, MiB,
                                                      0.25});
  CHECK_THAT(topic.change({.settings = {{"min.compaction.lag.ms", "4"}}}),
             Catch::Contains("above max.compaction.lag.ms"));
}

} // namespace lance::cluster
