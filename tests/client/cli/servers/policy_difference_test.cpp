#include "client/cli/servers/policy_difference.hpp"

#include <catch2/catch.hpp>

namespace lance::client::cli {

TEST_CASE("compare_policies: a topic with defaults gets the policy of a compacted one") {
  const wire::topic_policy original{
      .replicas = 3, .settings = {{"cleanup.policy", "compact"}}, .compact = true};
  const wire::topic_policy automatic{.replicas = 1, .max_age_secs = 604'800, .max_bytes = 0};

  const auto found = compare_policies(original, automatic);

  CHECK(found.change ==
        wire::topic_policy{.max_age_secs = 0, .settings = original.settings, .compact = true});
  CHECK(found.changed.starts_with("cleanup.policy is not set instead of compact; max-age is "));
  CHECK(found.changed.ends_with("; compaction is off instead of on"));
  CHECK(found.kept.empty());
  CHECK(compare_policies(original, original).all().empty());
}

TEST_CASE("compare_policies: a longer retention and further settings stay, and are named") {
  const wire::topic_policy original{.max_age_secs = 60, .max_bytes = 1000};
  const wire::topic_policy chosen{
      .max_age_secs = 3600, .max_bytes = 0, .settings = {{"max.message.bytes", "5"}}};

  const auto found = compare_policies(original, chosen);

  CHECK(found.change == wire::topic_policy{});
  CHECK(found.changed.empty());
  CHECK(found.kept.starts_with("max.message.bytes is 5 instead of not set; max-age is "));
  CHECK(found.kept.find("max-bytes is unlimited instead of ") != std::string::npos);
}

TEST_CASE("compare_policies: the copy gets or keeps a lower bound") {
  const wire::topic_settings rule{{"lance.retention.rule", "at-least"}};
  const wire::topic_policy least{.max_bytes = 5, .settings = rule};
  CHECK(compare_policies(least, {.max_bytes = 5}).change.settings == rule);
  CHECK(compare_policies(least, {.max_bytes = 4, .settings = rule}).change == least);
  CHECK(compare_policies({.max_bytes = 5}, least).change == wire::topic_policy{});
}

TEST_CASE("compare_policies: the copy of a topic that kept everything is not compacted") {
  const wire::topic_policy only_named{.settings = {{"cleanup.policy", "compact"}}};
  const wire::topic_policy compacted{.settings = only_named.settings, .compact = true};

  CHECK(compare_policies(only_named, {}).change ==
        wire::topic_policy{.settings = only_named.settings, .compact = false});
  CHECK(compare_policies({}, compacted).change ==
        wire::topic_policy{.settings = {{"cleanup.policy", ""}}, .compact = false});
}

} // namespace lance::client::cli
