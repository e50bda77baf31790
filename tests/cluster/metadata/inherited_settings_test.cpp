#include "cluster/metadata/inherited_settings.hpp"

#include <catch2/catch.hpp>

#include "cluster/metadata/topic_retention.hpp"
#include "runtime/formats.hpp"
#include "wire/retention_rule.hpp"
#include "wire/topic_defaults.hpp"

namespace lance::cluster::inherited_settings_test {

using node_defaults = std::optional<wire::topic_settings>;
const node_defaults down;

wire::topic_settings keeping(int seconds, wire::topic_settings more = {}) {
  wire::set(more, "retention.ms", seconds < 0 ? "-1" : std::to_string(seconds * 1000));
  return more;
}

struct inheriting_topics {
  inheriting_topics() {
    nodes({keeping(70)});
    create("t");
  }
  // Gives the nodes these defaults, and returns how many entries the leader writes.
  std::size_t nodes(const std::vector<node_defaults>& all) {
    facts.defaults = combine_defaults(all);
    std::size_t count = 0;
    for (auto entries = updates.next(facts); !entries.empty(); entries = updates.next(facts)) {
      REQUIRE(entries.size() <= default_updates::entries_max);
      for (const auto& each : entries)
        apply(each);
      count += entries.size();
    }
    return count;
  }
  void apply(const metadata_entry& entry) {
    REQUIRE(topics.apply(decode_metadata(encode(entry)).value()));
  }
  void create(const std::string& name, wire::topic_policy policy = {}) {
    wire::inherit_unnamed(policy);
    apply(plan_topic_creation(facts, {name, policy}, 1).value());
  }
  void change(const wire::topic_policy& policy) {
    apply(plan_topic_change(facts, row().id, {"t", policy}).value());
  }
  [[nodiscard]] const topic& row(std::string_view name = "t") const { return *topics.find(name); }
  [[nodiscard]] std::uint64_t age(std::string_view name = "t") const {
    return limits_of(row(name).policy, {}).max_age_secs;
  }
  [[nodiscard]] bool compacts(std::string_view name = "t") const {
    return info_of(row(name)).policy.compact.value_or(false);
  }

  metadata topics;
  topology places;
  topic_facts facts{.topics = topics,
                    .places = places,
                    .self = node_id{1},
                    .alone = true,
                    .formats = runtime::inherited_settings_level,
                    .has_bucket = true,
                    .default_retention_rule = wire::at_least_rule};
  default_updates updates;
};

TEST_CASE_METHOD(inheriting_topics, "inherited settings: one node raises a limit for good") {
  CHECK(nodes({keeping(70), keeping(90), down}) == 1);
  CHECK(nodes({keeping(70), down, keeping(70)}) == 0);
  change({.settings = {{"retention.ms", "inherit"}}});
  CHECK(age() == 90);
  CHECK(nodes({keeping(-1), keeping(90), keeping(90)}) == 1);
  CHECK(age() == 0);
}

TEST_CASE_METHOD(inheriting_topics, "inherited settings: only all nodes together lower a limit") {
  const wire::topic_settings without_defaults;
  CHECK(nodes({keeping(1), keeping(70), keeping(70)}) == 0);
  CHECK(nodes({keeping(1), keeping(1), down}) == 0);
  CHECK(nodes({keeping(1), keeping(1), without_defaults}) == 0);
  CHECK(nodes({without_defaults, without_defaults}) == 0);
  CHECK(nodes({keeping(1), keeping(30), keeping(30)}) == 1);
  CHECK(age() == 30);
}

TEST_CASE_METHOD(inheriting_topics, "inherited settings: a topic's own value stays") {
  apply(plan_topic_creation(facts, {"copy", info_of(row()).policy}, 1).value());
  change({.max_age_secs = 70});
  CHECK(nodes({keeping(5)}) == 0);
  change({.settings = {{"retention.ms", "inherit"}}});
  CHECK(age() == 5);
  CHECK(nodes({keeping(6)}) == 1);
  CHECK(age("copy") == 70);
}

TEST_CASE_METHOD(inheriting_topics, "inherited settings: a default size is always a lower limit") {
  nodes({keeping(70, {{"retention.bytes", "3000000"}})});
  change({.max_bytes = GENERATE(3'000'000U, 6'000'000U)});
  CHECK_FALSE(wire::keeps_at_least(row().policy.settings));
  change({.settings = {{"retention.bytes", "inherit"}}});
  CHECK(wire::keeps_at_least(row().policy.settings));
}

TEST_CASE_METHOD(inheriting_topics, "inherited settings: a disputed policy removes nothing") {
  create("tiered", {.settings = {{"remote.storage.enable", "true"}}});
  const auto compacting = keeping(70, {{"cleanup.policy", "compact"}});
  nodes({compacting, keeping(70)});
  CHECK((age() == 0 && !compacts()));
  nodes({compacting, compacting});
  create("new");
  CHECK((compacts() && compacts("new")));
  CHECK((age("tiered") == 0 && !compacts("tiered")));
  nodes({keeping(70), keeping(70)});
  CHECK((age() == 70 && !compacts()));
}

TEST_CASE_METHOD(inheriting_topics, "inherited settings: keys of a compacted topic do not expire") {
  create("table", {.compact = true});
  CHECK((age("table") == 0 && compacts("table")));
}

TEST_CASE_METHOD(inheriting_topics, "inherited settings: a default size is a lower bound") {
  nodes({keeping(70, {{"retention.bytes", "1000"}})});
  create("new");
  for (const auto* name : {"t", "new"}) {
    const auto retention = log_retention_of(row(name).policy, {});
    CHECK((retention.max_bytes == 1000 && retention.keeps_size));
  }
  change({.max_bytes = 1000});
  change({.settings = {{"retention.bytes", "inherit"}}});
  nodes({keeping(70), down});
  CHECK(log_retention_of(row().policy, {}).max_bytes == 0);
}

TEST_CASE_METHOD(inheriting_topics, "inherited settings: a node alone only keeps more") {
  CHECK(keeping_own_defaults(row(), keeping(90)).policy.limits->max_age_secs == 90);
  CHECK(keeping_own_defaults(row(), keeping(1, {{"retention.bytes", "1"}})) == row());
  CHECK(keeping_own_defaults(row(), {}) == row());
}

TEST_CASE_METHOD(inheriting_topics, "inherited settings: many topics change in batches") {
  for (std::size_t at = 0; at < 2 * default_updates::entries_max; ++at)
    create("t" + std::to_string(at));
  CHECK(nodes({keeping(90)}) == topics.topics().size());
  updates.restart();
  CHECK(updates.next(facts).empty());
}

TEST_CASE_METHOD(inheriting_topics, "inherited settings: requests that are rejected") {
  const auto why = [&](const wire::topic_setting& setting) {
    const auto planned = plan_topic_creation(facts, {"new", {.settings = {setting}}}, 1);
    REQUIRE_FALSE(planned);
    return planned.error().why;
  };
  CHECK_THAT(why({"lance.inherited", "1"}), Catch::Contains("no setting"));
  CHECK_THAT(why({"flush.ms", "inherit"}), Catch::Contains("a whole number"));
  facts.formats = runtime::inherited_settings_level - 1;
  CHECK_THAT(why({"segment.ms", "inherit"}), Catch::Contains("upgrade --finish"));
  facts.defaults = {};
  CHECK_THAT(why({"segment.ms", "inherit"}), Catch::Contains("kafka.inherit_defaults"));
}

} // namespace lance::cluster::inherited_settings_test
