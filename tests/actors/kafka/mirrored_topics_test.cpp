// A client that comes from the source of a mirror keeps its topic id, and sees higher epochs.
#include <catch2/catch.hpp>

#include "actors/kafka/fetch_session.hpp"
#include "actors/messages/topic_ids.hpp"

namespace lance::actors::kafka::mirrored_topics_testing {

namespace {

constexpr wire::kafka::uuid id_at_source{std::byte{1}, std::byte{2}, std::byte{3}};

topic_directory mirrored_and_own() {
  auto tables = std::make_shared<cluster::mirror::mirror_tables>();
  REQUIRE(tables->table.apply(cluster::mirror::mirror_link_kept{{.name = "old", .revision = 1}}));
  REQUIRE(tables->table.apply(
      cluster::mirror::mirror_topic_kept{{.name = "a",
                                          .link = "old",
                                          .revision = 1,
                                          .uuid = wire::topic_uuid_text(id_at_source),
                                          .epoch_base = 1000}}));
  tables->topics["a"] = {.id = topic_id{1}, .logs = {log_id{1}}};
  topic_directory topics;
  topics.put(topic_id{1}, {"a", {log_id{1}}});
  topics.put(topic_id{2}, {"b", {log_id{2}}});
  topics.set_mirrors(std::make_shared<const mirror_view>(tables, std::make_shared<mirror_board>()));
  return topics;
}

} // namespace

TEST_CASE("mirrored topic: only this topic has the source's id and epoch base", "[kafka]") {
  const auto topics = mirrored_and_own();
  CHECK(uuid_of(topic_id{1}, "c", topics) == id_at_source);
  CHECK(topic_of(id_at_source, "c", topics) == topic_id{1});
  CHECK(uuid_of(topic_id{2}, "c", topics) == uuid_of(topic_id{2}, "c"));
  CHECK(epoch_of(topics, log_id{1}, term{4}) == 1004);
  CHECK(epoch_of(topics, log_id{2}, term{4}) == 4);
  CHECK(epoch_of(topics, log_id{1}, std::nullopt) == no_epoch);
}

TEST_CASE("mirrored topic: a Fetch with the source's epoch has to ask for metadata", "[kafka]") {
  const auto epoch = GENERATE(7, 1004);
  leader_map leaders{node_id{1}};
  leaders.led(log_id{1}, term{4}, node_id{2}, false);
  wire::kafka::fetch_request request;
  request.topics.emplace_back().topic_id = id_at_source;
  request.topics[0].partitions.emplace_back().current_leader_epoch = epoch;
  fetch_session list;
  REQUIRE(list.take(request, 13, 9) == wire::kafka::error_code::none);
  list.resolve(mirrored_and_own(), "c");
  CHECK(list.partitions().at(0).log == log_id{1});
  CHECK(list.fence(leaders) == (epoch == 7));
}

} // namespace lance::actors::kafka::mirrored_topics_testing
