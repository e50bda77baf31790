#include "wire/topic_settings.hpp"

#include <algorithm>

#include <catch2/catch.hpp>

#include "runtime/released_formats.hpp"
#include "wire/control_json.hpp"
#include "wire/known_settings.hpp"

namespace lance::wire {

TEST_CASE("topic settings: every default is possible, and other names are not", "[settings]") {
  for (const auto& each : known_settings())
    CHECK(flaw_of(each.name, each.default_value).empty());
  CHECK_FALSE(flaw_of("no.such.setting", "1").empty());
  CHECK(known_settings().size() < topic_settings_max);
  for (const auto& each : known_settings())
    CHECK(each.name.size() <= setting_name_bytes_max);
}

TEST_CASE("topic settings: values have their types", "[settings]") {
  CHECK(flaw_of("segment.bytes", "1000").empty());
  CHECK_FALSE(flaw_of("segment.bytes", "1k").empty());
  CHECK_FALSE(flaw_of("preallocate", "yes").empty());
  CHECK(flaw_of("min.cleanable.dirty.ratio", "0.25").empty());
  CHECK_FALSE(flaw_of("min.cleanable.dirty.ratio", "half").empty());
  CHECK_FALSE(flaw_of("flush.ms", std::string(setting_value_bytes_max + 1, '1')).empty());
  CHECK(flaw_of("compression.type", "lz4").empty());
  CHECK_FALSE(flaw_of("compression.type", "brotli").empty());
  CHECK(flaw_of("message.timestamp.type", "LogAppendTime").empty());
  CHECK_FALSE(flaw_of("remote.storage.enable", "on").empty());
  CHECK(flaw_of("min.insync.replicas", "0").empty()); // Backups of 0.3.0 may have it.
}

TEST_CASE("topic settings: a batch never has more than 16 MiB", "[settings]") {
  CHECK(flaw_of("max.message.bytes", "2147483647").empty());
  CHECK(batch_bytes_max({{"max.message.bytes", "2147483647"}}) == 16 * MiB);
}

TEST_CASE("topic settings: values that 0.3.0 would misread need level 4", "[settings]") {
  CHECK(level_of_setting("compression.type", "lz4") == runtime::kafka_level);
  CHECK(level_of_setting("retention.ms", "") == runtime::kafka_level);
  CHECK(level_of_setting("retention.ms", "1") == 4);
  CHECK(level_of_setting("cleanup.policy", empty_list) == 4);
  CHECK(level_of_setting("message.timestamp.type", "LogAppendTime") == 4);
  CHECK(level_of_setting("leader.replication.throttled.replicas", std::string(256, '1')) == 4);
}

TEST_CASE("topic settings: the cleanup policy decides about retention and keys", "[settings]") {
  const auto with = [](std::string_view value) {
    CHECK(flaw_of("cleanup.policy", value).empty());
    return topic_settings{{"cleanup.policy", std::string{value}}};
  };
  CHECK(has_retention({}));
  CHECK_FALSE(is_compacted({}));
  CHECK(has_retention(with("delete")));
  CHECK_FALSE(has_retention(with("compact")));
  CHECK(is_compacted(with("compact")));
  CHECK_FALSE(has_retention(with(empty_list)));
  CHECK_FALSE(is_compacted(with(empty_list)));
  for (const auto* both : {"compact,delete", "delete, compact"}) {
    CHECK(has_retention(with(both)));
    CHECK(is_compacted(with(both)));
  }
  for (const auto* wrong : {"shrink", "compact,", ",", "Compact"})
    CHECK_FALSE(flaw_of("cleanup.policy", wrong).empty());
}

TEST_CASE("topic settings: a change replaces, adds and removes", "[settings]") {
  topic_settings all{{"flush.ms", "1"}, {"segment.bytes", "5"}};
  merge(all, {{"cleanup.policy", "compact"}, {"flush.ms", ""}, {"segment.bytes", "6"}});
  CHECK(all == topic_settings{{"cleanup.policy", "compact"}, {"segment.bytes", "6"}});
  CHECK(value_of(all, "segment.bytes") == "6");
  CHECK(value_of(all, "flush.ms").empty());
  CHECK(batch_bytes_max({{"max.message.bytes", "1000"}}) == 1000);
}

TEST_CASE("topic settings are an object in JSON", "[settings]") {
  const topic_change_request change{
      "t", {.settings = {{"cleanup.policy", "compact"}, {"flush.ms", ""}}}};
  const auto text = encode(change);
  CHECK(text == R"({"name":"t","settings":{"cleanup.policy":"compact","flush.ms":""}})");
  CHECK(decode_set_topic(as_bytes(text)) == change);
  for (const auto* wrong : {R"({"name":"t","settings":[]})", R"({"name":"t","settings":{"a":1}})"})
    CHECK_FALSE(decode_set_topic(as_bytes(std::string_view{wrong})));
}

TEST_CASE("a topic request has assignments and dry runs in JSON", "[settings]") {
  const topic_change_request creation{.name = "t",
                                      .assignments = {{node_id{2}, node_id{1}}},
                                      .validate_only = true,
                                      .kafka_errors = true};
  const auto text = encode(creation);
  CHECK(text == R"({"assignments":[[2,1]],"kafka_errors":true,"name":"t","validate_only":true})");
  CHECK(decode_create_topic_x(as_bytes(text)) == creation);
  CHECK_FALSE(decode_set_topic(as_bytes(R"({"assignments":[[1]],"name":"t","replicas":1})")));
  const kafka_topic_error refusal{38, "why"};
  CHECK(encode(refusal) == R"({"error_code":38,"error_message":"why"})");
  CHECK(decode_kafka_topic_error(as_bytes(encode(refusal))) == refusal);
}

} // namespace lance::wire
