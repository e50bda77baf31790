#include "actors/mirror/local_target_updates.hpp"

#include <catch2/catch.hpp>

#include "actors/messages/group_logs.hpp"

namespace lance::actors::mirror {

TEST_CASE("split_update: a large update becomes bounded requests with the rows last") {
  wire::mirror_update whole{.link = "old", .rows = {{.name = "orders"}}};
  whole.saved.assign(1000, {.group = "g", .topic = "orders", .metadata = std::string(4000, 'm')});
  const auto parts = split_update(whole);
  std::size_t saved = 0;
  for (const auto& part : parts) {
    CHECK(part.link == "old");
    CHECK(wire::encode_mirror_call(part).size() <= wire::mirror_call_bytes_max);
    saved += part.saved.size();
  }
  CHECK(saved == 1000);
  CHECK(parts.back().rows.size() == 1);
  CHECK(split_update({.link = "old"}).size() == 1);
}

TEST_CASE("split_report: one topic with many long troubles fits into requests") {
  wire::mirror_report whole{.link = "old", .topics = {{.name = "orders", .revision = 7}}};
  whole.topics[0].partitions.assign(
      1024, {.error = {wire::mirror_cause::unreachable, std::string(1024, 'x')}});
  std::size_t partitions = 0;
  for (const auto& part : split_report(whole)) {
    CHECK(wire::encode_mirror_call(part).size() <= wire::mirror_call_bytes_max);
    for (const auto& topic : part.topics) {
      CHECK(topic.revision == 7);
      partitions += topic.partitions.size();
    }
  }
  CHECK(partitions == 1024);
}

TEST_CASE("split_group_changes: asks every coordinator, and each change goes to its own") {
  const std::vector<wire::mirror_group_change> changes{{.group = "billing"}};
  const auto requests = split_group_changes("old", changes, 4);
  REQUIRE(requests.size() == 4);
  for (const auto& each : requests)
    CHECK(each.changes.empty() == (each.log != log_of_group("billing", 4)));
}

} // namespace lance::actors::mirror
