#include "client/consumer/topic_reader.hpp"

#include <type_traits>

#include <catch2/catch.hpp>

#include "tests/client/partitions_server.hpp"

using namespace lance;
using namespace lance::client;
using namespace lance::client::testing;

static_assert(std::is_nothrow_move_constructible_v<topic_reader>); // functions return it by name
static_assert(std::is_move_assignable_v<topic_reader>);

namespace {

// Tests wait for this request timeout to pass, and their other requests have to succeed within it
// on a busy machine.
constexpr std::chrono::milliseconds awaited_timeout{2500};

consumer_options reading(const partitions_server& server) {
  consumer_options options;
  options.connection = server.connection();
  options.fetch_wait = std::chrono::milliseconds{0};
  return options;
}

// `partition:value` of all that is told, `step` records at a time.
std::string replayed(topic_reader& from, std::size_t step) {
  std::string all;
  while (!from.finished()) {
    const auto records = from.replay(step, soon());
    REQUIRE(records);
    CHECK(records->size() <= step);
    for (const auto& each : *records)
      all += std::to_string(each.partition) + ":" + std::string{as_text(each.record.value)} + " ";
  }
  return all;
}

void fill(partitions_server& server) {
  server.store(0, {"a", "b"}, 10);
  server.store(1, {"c"}, 5);
  server.store(1, {"d", "e"}, 10);
  server.store(1, {"f"}, 30);
  server.store(2, {"g"}, 20);
  server.store(0, {"h"}, 40);
}

} // namespace

TEST_CASE("a replay is in order of time over all partitions, and the same each time") {
  partitions_server server{4}; // one is empty
  fill(server);
  for (const auto step : {std::size_t{1}, std::size_t{2}, std::size_t{100}}) {
    topic_reader all{reading(server)};
    REQUIRE(all.subscribe("t"));
    CHECK(all.partitions() == 4);
    REQUIRE(all.end_at({start_position::kind::latest}));
    CHECK(replayed(all, step) == "1:c 0:a 0:b 1:d 1:e 2:g 1:f 0:h ");
  }
}

TEST_CASE("a replay ends at its bound, whatever is added behind it") {
  partitions_server server{3};
  fill(server);
  topic_reader all{reading(server)};
  REQUIRE(all.subscribe("t", {start_position::kind::time, 10}));
  REQUIRE(all.end_at({start_position::kind::time, 30}));
  server.store(2, {"late"}, 25);
  CHECK(replayed(all, 100) == "0:a 0:b 1:d 1:e 2:g ");
}

TEST_CASE("reading continues behind a replay, and a replay behind that") {
  partitions_server server{2};
  if (GENERATE(true, false))
    server.offer_many();
  server.store(0, {"a", "b", "c"}, 10);
  server.store(1, {"d"}, 20);
  topic_reader all{reading(server)};
  const auto poll_next = [&] {
    const auto records = all.poll(1, soon());
    REQUIRE(records);
    REQUIRE(records->size() == 1);
    return std::string{as_text(records->front().record.value)};
  };
  REQUIRE(all.subscribe("t"));
  const auto length = framed({"a"}).size();
  REQUIRE(all.end_at({start_position::kind::offset, length}));
  CHECK(replayed(all, 100) == "0:a 1:d ");
  REQUIRE(all.end_at({start_position::kind::offset, 2 * length}));
  CHECK(replayed(all, 100) == "0:b ");
  CHECK(poll_next() == "c");
  server.store(1, {"e"}, 30);
  CHECK(poll_next() == "e");
  server.store(0, {"f"}, 50);
  server.store(1, {"g"}, 40);
  REQUIRE(all.end_at({start_position::kind::latest}));
  CHECK(replayed(all, 100) == "1:g 0:f ");
  server.store(0, {"h"}, 60);
  CHECK(poll_next() == "h");
}

TEST_CASE("records are told as they come, from every partition, also from new ones") {
  partitions_server server{2};
  auto options = reading(server);
  options.connection.leader_look = std::chrono::milliseconds{20};
  topic_reader all{options};
  REQUIRE(all.subscribe("t", {start_position::kind::latest}));
  server.store(0, {"a"}, 1);
  server.store(1, {"b"}, 2);
  server.grow_to(3);
  server.store(2, {"c"}, 3);
  std::vector<std::string> values(3);
  for (int got = 0; got < 3; ++got) {
    const auto records = all.poll(1, soon());
    REQUIRE(records);
    REQUIRE(records->size() == 1);
    values.at(records->front().partition) = as_text(records->front().record.value);
  }
  CHECK(values == std::vector<std::string>{"a", "b", "c"});
  CHECK(all.poll(1, deadline::after(std::chrono::milliseconds{5}))->empty());
}

TEST_CASE("new partitions are found while there is much to read, and one alone is read if wanted") {
  partitions_server server{1};
  for (int i = 0; i < 200; ++i)
    server.store(0, {"a"}, 1);
  auto options = reading(server);
  options.connection.leader_look = std::chrono::milliseconds{0};
  topic_reader all{options};
  topic_reader one{options};
  REQUIRE(all.subscribe("t"));
  REQUIRE(one.subscribe("t", {}, 0));
  server.grow_to(2);
  server.store(1, {"b"}, 3);
  const auto read_200 = [](topic_reader& from) {
    std::size_t others = 0;
    for (int i = 0; i < 200; ++i) {
      const auto records = from.poll(1, soon());
      REQUIRE(records);
      REQUIRE(records->size() == 1);
      others += records->front().partition;
    }
    return others;
  };
  CHECK(read_200(all) == 1);
  CHECK(read_200(one) == 0);
  CHECK(one.partitions() == 1);
  CHECK(one.subscribe("t", {}, 2).error().code == errc::topic_not_found);
}

TEST_CASE("a topic that is deleted and created anew is read from its start") {
  partitions_server server{1};
  server.store(0, {"old"}, 1);
  auto options = reading(server);
  options.connection.leader_look = std::chrono::milliseconds{20};
  topic_reader all{options};
  REQUIRE(all.subscribe("t", {start_position::kind::latest}));
  server.remove();
  CHECK(all.poll(1, deadline::after(std::chrono::milliseconds{50}))->empty());
  CHECK(all.renewals() == 0);
  server.create_anew(2);
  server.store(0, {"new"}, 1);
  const auto records = all.poll(10, soon());
  REQUIRE(records);
  REQUIRE(records->size() == 1);
  CHECK(as_text(records->front().record.value) == "new");
  CHECK(all.renewals() == 1);
  CHECK(all.partitions() == 2);
}

TEST_CASE("an old failure does not count when a topic is deleted later") {
  partitions_server server{1};
  server.store(0, {"old"}, 1);
  auto options = reading(server);
  options.connection.leader_look = std::chrono::milliseconds{20};
  options.connection.request_timeout = awaited_timeout;
  topic_reader all{options};
  REQUIRE(all.subscribe("t", {start_position::kind::latest}));
  const auto read_for = [&](std::int64_t ms) {
    return all.poll(10, deadline::after(std::chrono::milliseconds{ms}));
  };
  REQUIRE(read_for(50));
  server.hang_up();
  (void)read_for(50);
  // No record comes that would show that the failure is over.
  REQUIRE(read_for(awaited_timeout.count() + 100));
  server.remove();
  REQUIRE(read_for(50));
  server.create_anew(1);
  server.store(0, {"new"}, 1);
  const auto records = all.poll(10, soon());
  REQUIRE(records);
  REQUIRE(records->size() == 1);
  CHECK(as_text(records->front().record.value) == "new");
}

TEST_CASE("a topic that stays away is not found after the time of a request") {
  partitions_server server{1};
  auto options = reading(server);
  options.connection.leader_look = std::chrono::milliseconds{5};
  options.connection.request_timeout = awaited_timeout;
  topic_reader all{options};
  REQUIRE(all.subscribe("t"));
  server.remove();
  auto records = all.poll(1, soon());
  REQUIRE_FALSE(records);
  CHECK(records.error().code == errc::topic_not_found);
}
