#include "cluster/metadata/topic_retention.hpp"

#include <catch2/catch.hpp>

#include "cluster/mirror/catalog_settings.hpp"
#include "runtime/formats.hpp"
#include "storage/segments/retention_grace.hpp"
#include "wire/remote_settings.hpp"
#include "wire/retention_rule.hpp"

namespace lance::cluster::retention_rule_test {

wire::topic_change_request by_kafka(std::uint64_t bytes) {
  return {.name = "t",
          .policy = {.max_bytes = std::max<std::uint64_t>(bytes, 1),
                     .settings = {{"retention.bytes", std::to_string(bytes)}}},
          .kafka_errors = true};
}

wire::topic_change_request with_rule(const std::string& rule) {
  return {"t", {.settings = {{"lance.retention.rule", rule}}}};
}

struct sized_topic {
  // Creates or changes the topic, and returns whether its size is then a lower bound.
  bool send(const wire::topic_change_request& request) {
    const auto* row = topics.find("t");
    const auto planned = row == nullptr ? plan_topic_creation(facts, request, 1)
                                        : plan_topic_change(facts, row->id, request);
    REQUIRE(topics.apply(decode_metadata(encode(planned.value())).value()));
    return log_retention_of(policy(), facts.usual_limits).keeps_size;
  }
  [[nodiscard]] const topic_policy& policy() const { return topics.find("t")->policy; }

  metadata topics;
  topology places;
  topic_facts facts{.topics = topics,
                    .places = places,
                    .self = node_id{1},
                    .alone = true,
                    .formats = runtime::retention_rule_level,
                    .has_bucket = true,
                    .default_retention_rule = wire::at_least_rule};
};

TEST_CASE_METHOD(sized_topic,
                 "retention rule: a size has the meaning of the protocol that set it") {
  CHECK(send(by_kafka(1000)));
  CHECK(send({"t", {.max_age_secs = 5}}));
  CHECK_FALSE(send({"t", {.max_bytes = 1000}}));
  CHECK(send(by_kafka(2000)));
  CHECK_FALSE(send(by_kafka(0)));
  CHECK_FALSE(send(with_rule("at-most")));
  CHECK_FALSE(send(by_kafka(3000)));
}

TEST_CASE_METHOD(sized_topic, "retention rule: an upper limit that a tool writes back stays one") {
  facts.usual_limits.max_bytes = 1000;
  const bool has_own_limit = GENERATE(false, true);
  CHECK_FALSE(
      send({"t", has_own_limit ? wire::topic_policy{.max_bytes = 1000} : wire::topic_policy{}}));
  CHECK_FALSE(send(by_kafka(1000)));
  CHECK_FALSE(awaits_retention_rule(policy()));
}

TEST_CASE_METHOD(sized_topic, "retention rule: an upgraded cluster waits for the operator") {
  facts.formats = runtime::retention_rule_level - 1;
  CHECK_THAT(plan_topic_creation(facts, with_rule("at-least"), 1).error().why,
             Catch::Contains("lnc cluster upgrade --finish"));
  CHECK_FALSE(send(by_kafka(1000)));
  facts.formats = runtime::retention_rule_level;
  facts.default_retention_rule = {};
  CHECK_FALSE(send(by_kafka(2000)));
  CHECK_FALSE(send(with_rule("auto")));
  CHECK(awaits_retention_rule(policy()));
  CHECK(send(with_rule("at-least")));
  CHECK(send(by_kafka(3000)));
  CHECK_FALSE(awaits_retention_rule(policy()));
}

TEST_CASE_METHOD(sized_topic, "retention rule: local.retention.bytes is a lower bound too") {
  send({.name = "t",
        .policy = {.settings = {{"local.retention.bytes", "5"}, {"remote.storage.enable", "true"}}},
        .kafka_errors = true});
  CHECK(wire::remote_settings_of(policy().settings, {}, {.has_bucket = true})
            .value()
            .keeps_local_bytes);
}

TEST_CASE("retention rule: a stricter rule or a smaller step waits for the grace period") {
  const storage::retention_policy lenient{0, 1000, true, 500};
  for (const auto& strict :
       {storage::retention_policy{0, 1000}, storage::retention_policy{0, 1000, true, 499}}) {
    storage::retention_grace grace{lenient, 10, 0};
    grace.set(strict, 100);
    CHECK(grace.in_force(109) == lenient);
    CHECK(grace.in_force(110) == strict);
    CHECK_FALSE(storage::shortens(strict, lenient));
  }
}

TEST_CASE("retention rule: a mirror gets the meaning that the size has at its source") {
  const auto mirrored = [](const wire::topic_settings& source, bool is_lance) {
    auto kept = mirror::select_settings(source, 1).kept;
    mirror::add_retention_rule(kept, source, is_lance);
    return std::string{wire::value_of(kept, wire::retention_rule_setting)};
  };
  CHECK(mirrored({{"retention.bytes", "5"}}, false) == "at-least");
  CHECK(mirrored({{"retention.bytes", "-1"}}, false).empty());
  CHECK(mirrored({{"retention.bytes", "5"}}, true).empty());
  for (const auto* rule : {"at-least", "at-most"})
    CHECK(mirrored({{"lance.retention.rule", rule}, {"retention.bytes", "5"}}, true) == rule);
}

TEST_CASE_METHOD(sized_topic, "retention rule: a topic that follows its source has no age limit") {
  send({"t", {.max_age_secs = 5}});
  CHECK(log_retention_of(policy(), {}, true) == storage::retention_of(0, 0));
  CHECK(log_retention_of(policy(), {}, false) == storage::retention_of(5, 0));
}

} // namespace lance::cluster::retention_rule_test
