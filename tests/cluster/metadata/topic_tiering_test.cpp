// The tests follow the settings of tiered storage from a request to what they mean for a log.
#include <catch2/catch.hpp>

#include "cluster/metadata/topic_checks.hpp"
#include "runtime/released_formats.hpp"
#include "wire/remote_settings.hpp"

namespace lance::cluster::tiering_test {

// The text has items such as `a=1 b=`.
wire::topic_policy with(std::string_view text, wire::topic_policy policy = {}) {
  while (!text.empty()) {
    const auto item = text.substr(0, text.find(' '));
    text.remove_prefix(std::min(text.size(), item.size() + 1));
    wire::set(policy.settings, item.substr(0, item.find('=')), item.substr(item.find('=') + 1));
  }
  return policy;
}

const std::string tiered = "remote.storage.enable=true ";
const wire::topic_policy limited{.max_age_secs = 100, .max_bytes = 1000};

// Requests for the topic `t` of a single node take the way through the bytes of their entries.
struct tiered_topic {
  // Both functions return the refusal, or an empty text.
  std::string create(const wire::topic_policy& policy) {
    return apply(plan_topic_creation(facts, {"t", policy}, 1));
  }
  std::string change(const wire::topic_policy& policy) {
    return apply(plan_topic_change(facts, row().id, {"t", policy}));
  }
  std::string apply(const tl::expected<metadata_entry, topic_refusal>& planned) {
    if (!planned) {
      code = planned.error().kafka_code;
      return planned.error().why;
    }
    REQUIRE(topics.apply(decode_metadata(encode(*planned)).value()));
    return {};
  }
  [[nodiscard]] const topic& row() const { return *topics.find("t"); }
  [[nodiscard]] std::optional<wire::remote_settings> meaning() const {
    return wire::remote_settings_of(row().policy.settings,
                                    row().policy.limits.value_or(facts.usual_limits), node);
  }

  metadata topics;
  topology places;
  topic_facts facts{.topics = topics,
                    .places = places,
                    .self = node_id{1},
                    .alone = true,
                    .formats = runtime::remote_level,
                    .has_bucket = true};
  wire::remote_node node{.has_bucket = true};
  wire::kafka::error_code code{};
};

TEST_CASE("tiering: what Kafka refuses is refused at once, and in either order") {
  const auto [settings, named] = GENERATE(table<std::string, std::string>({
      {"cleanup.policy=compact", "compact"},
      {"cleanup.policy=compact,delete", "compact"},
      {"local.retention.ms=100001", "is above retention.ms (100000)"},
      {"local.retention.ms=-1", "(no limit) is above retention.ms"},
      {"local.retention.ms=-3", "local.retention.ms: the value has to be from -2"},
      {"local.retention.bytes=1001", "is above retention.bytes (1000)"},
      {"local.retention.bytes=-1", "(no limit) is above retention.bytes"},
      {"remote.copy.lag.ms=100001", "is above local.retention.ms (100000)"},
      {"local.retention.bytes=0 remote.copy.lag.bytes=1", "is above local.retention.bytes (0)"},
      {"local.retention.ms=5 remote.log.copy.disable=true", "differs from retention.ms"},
      {"cleanup.policy=[] local.retention.ms=100001", "is above retention.ms"},
  }));
  CAPTURE(settings);
  tiered_topic first, second;
  CHECK_THAT(first.create(with(tiered + settings, limited)), Catch::Contains(named));
  CHECK(first.code == wire::kafka::error_code::invalid_config);
  REQUIRE(first.create(with(tiered, limited)).empty());
  CHECK_THAT(first.change(with(settings)), Catch::Contains(named));

  REQUIRE(second.create(with(settings, limited)).empty());
  CHECK(second.change({.partitions = 2, .max_age_secs = 100}).empty());
  CHECK_THAT(second.change(with(tiered)), Catch::Contains(named));
  CHECK_FALSE(second.meaning());
}

TEST_CASE("tiering: limits of the policy count as Kafka's settings, and block no other change") {
  tiered_topic topic;
  REQUIRE(topic.create(with(tiered + "local.retention.ms=100000")).empty());
  CHECK_THAT(topic.change({.compact = true}), Catch::Contains("compact"));
  CHECK_THAT(topic.change({.max_age_secs = 99}), Catch::Contains("retention.ms (99000)"));
  CHECK_THAT(topic.change(with("retention.ms=99999", {.max_age_secs = 100})),
             Catch::Contains("retention.ms (99999)"));

  topic.facts.usual_limits.max_age_secs = 1;
  topic.facts.has_bucket = false;
  CHECK(topic.change(with(tiered, {.partitions = 2})).empty());
  CHECK_FALSE(topic.change(with("local.retention.ms=2000")).empty());
  CHECK_FALSE(topic.change(with("cleanup.policy=compact")).empty());
  CHECK(topic.change(with("remote.log.copy.disable=true", {.max_age_secs = 100})).empty());
  CHECK_FALSE(topic.meaning().value().uploads);
}

TEST_CASE("tiering: a topic needs a bucket and a finished upgrade") {
  tiered_topic topic;
  topic.facts.formats = 4;
  CHECK_THAT(topic.create(with(tiered)), Catch::Contains("lnc cluster upgrade --finish"));
  topic.facts.formats = runtime::remote_level;
  topic.facts.has_bucket = false;
  CHECK_THAT(topic.create(with(tiered)), Catch::Contains("[remote]"));
  CHECK(topic.code == wire::kafka::error_code::invalid_config);
  REQUIRE(topic.create({}).empty());
  CHECK_THAT(topic.change(with(tiered)), Catch::Contains("[remote]"));
  CHECK_THAT(topic.create(with(tiered)), Catch::Contains("already exists"));
}

TEST_CASE("tiering: only the change that ends it deletes the remote part") {
  tiered_topic topic;
  topic.node.copy_all = true;
  topic.facts.formats = 4;
  REQUIRE(topic
              .create(with("remote.log.delete.on.disable=true remote.log.copy.disable=true "
                           "local.retention.ms=1 remote.copy.lag.ms=-1 segment.bytes=-7"))
              .empty());
  topic.facts.formats = runtime::remote_level;
  REQUIRE(topic.change(with("remote.storage.enable=false")).empty());
  CHECK(topic.meaning() == wire::remote_settings{.uploads = true});

  topic.node.copy_all = false;
  REQUIRE(topic.change(with(tiered + "remote.log.copy.disable= remote.log.delete.on.disable="))
              .empty());
  const auto off = GENERATE("remote.storage.enable=false", "remote.storage.enable=");
  CHECK_THAT(topic.change(with(off)), Catch::Contains("remote.log.delete.on.disable=true"));
  REQUIRE(topic.change(with("remote.log.delete.on.disable=true")).empty());
  CHECK_FALSE(topic.meaning().value().has_ended);
  REQUIRE(topic.change(with(off)).empty());
  REQUIRE(topic.change(with("remote.log.delete.on.disable=")).empty());
  CHECK(topic.meaning() == wire::remote_settings{.has_ended = true});
  CHECK(wire::value_of(info_of(topic.row()).policy.settings, wire::remote_ended_setting).empty());
  CHECK_FALSE(topic.change(with("lance.remote.ended=")).empty());
  REQUIRE(topic.change(with(tiered)).empty());
  REQUIRE(topic.meaning().value().frees_disk);
  CHECK(wire::value_of(topic.row().policy.settings, wire::remote_ended_setting).empty());
}

TEST_CASE("tiering: the settings become limits, lags and ends of segments") {
  wire::remote_node node{.has_bucket = true};
  const auto meaning = [&](const std::string& text, wire::retention limits = {}) {
    return wire::remote_settings_of(with(tiered + text).settings, limits, node).value();
  };
  const auto inherited = meaning("", {7200, 1000});
  CHECK(inherited == wire::remote_settings{.local_age_ns = 7200 * s_in_ns,
                                           .local_bytes = 1000,
                                           .lag_bytes = 1000,
                                           .uploads = true,
                                           .frees_disk = true});
  CHECK(inherited.lag_has_passed(0, 0));
  const auto least = meaning("local.retention.ms=0 local.retention.bytes=0 segment.bytes=14");
  CHECK(std::tuple{least.local_age_ns, least.local_bytes, least.segment_ns, least.segment_bytes} ==
        std::tuple{1U, 1U, s_in_ns, MiB});
  CHECK(meaning("local.retention.ms=9223372036854775807").local_age_ns == 0);
  CHECK(meaning("segment.ms=5000 local.retention.ms=9000").segment_ns == 5 * s_in_ns);

  const std::string late = "remote.copy.lag.ms=2000 local.retention.bytes=500";
  CHECK_FALSE(meaning(late).lag_has_passed(2 * s_in_ns - 1, 499));
  CHECK((meaning(late).lag_has_passed(2 * s_in_ns, 0) && meaning(late).lag_has_passed(0, 500)));
  CHECK_FALSE(meaning("remote.copy.lag.ms=-1").lag_has_passed(1ULL << 62U, 1ULL << 62U));
  node.copy_all = true;
  CHECK(meaning(late).lag_has_passed(0, 0));
  CHECK(meaning("remote.log.copy.disable=true", {1, 1}) == wire::remote_settings{.uploads = true});

  for (const auto& [segment_s, ends_after_s] : {std::pair{10U, 5U}, {100U, 70U}, {3600U, 3240U}}) {
    node.segment_s = segment_s;
    CHECK(meaning("").segment_ns == ends_after_s * s_in_ns);
  }
  CHECK_FALSE(wire::remote_settings_of(with(tiered).settings, {}, {}));
}

} // namespace lance::cluster::tiering_test
