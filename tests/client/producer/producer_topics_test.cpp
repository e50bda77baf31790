#include "client/producer/producer_topics.hpp"

#include <algorithm>
#include <array>
#include <set>

#include <catch2/catch.hpp>

#include "client/producer/partitioner.hpp"
#include "client/producer/producer.hpp"
#include "tests/client/partitions_server.hpp"

using namespace lance;
using namespace lance::client;
using namespace lance::client::testing;

namespace {

producer_options options_for(const partitions_server& server) {
  producer_options options;
  options.connection = server.connection();
  options.linger = std::chrono::milliseconds{1};
  return options;
}

std::string value_of(int n) {
  return "record " + std::to_string(n);
}

} // namespace

TEST_CASE("a record with a key goes to the key's partition, in order") {
  partitions_server server{5};
  producer to{options_for(server)};
  std::array<std::vector<std::string>, 5> expected;
  for (int n = 0; n < 400; ++n) {
    const auto key = "key " + std::to_string(n % 40);
    const auto value = value_of(n);
    REQUIRE(to.send({"t", as_bytes(value), as_bytes(key)}));
    expected[partition_of_key(as_bytes(key), 5)].push_back(value);
  }
  REQUIRE(to.flush(soon()));
  for (std::uint32_t partition = 0; partition < 5; ++partition)
    CHECK(server.values(partition) == expected[partition]);
}

TEST_CASE("a named partition wins over the key, one that is not there is refused") {
  partitions_server server{3};
  producer to{options_for(server)};
  for (int n = 0; n < 10; ++n) {
    const auto value = value_of(n);
    REQUIRE(to.send({"t", as_bytes(value), as_bytes(value), 2U}));
  }
  REQUIRE(to.flush(soon()));
  CHECK(server.values(2).size() == 10);
  const auto refused = to.send({"t", as_bytes("x"), std::nullopt, 3U});
  REQUIRE_FALSE(refused);
  CHECK(refused.error().code == errc::topic_not_found);
}

TEST_CASE("records without a key fill a batch for one partition, then for the next") {
  partitions_server server{4};
  auto options = options_for(server);
  options.batch_bytes = 200;
  options.linger = std::chrono::seconds{5}; // only full batches leave before the flush
  producer to{options};
  for (int n = 0; n < 1000; ++n) {
    const auto value = value_of(n);
    REQUIRE(to.send({"t", as_bytes(value)}));
  }
  REQUIRE(to.flush(soon()));
  std::set<std::string> all;
  std::size_t batches = 0;
  for (std::uint32_t partition = 0; partition < 4; ++partition) {
    const auto got = server.batches(partition);
    CHECK(got.size() > 5);
    batches += got.size();
    for (const auto& batch : got)
      all.insert(batch.begin(), batch.end());
  }
  CHECK(all.size() == 1000);
  CHECK(batches < 120); // a dozen records each
}

TEST_CASE("records without a key go to the partitions that take them") {
  partitions_server server{3};
  server.lose_leaders_from(2);
  producer to{options_for(server)};
  for (int n = 0; n < 30; ++n) {
    const auto value = value_of(n);
    REQUIRE(to.send({"t", as_bytes(value)}));
    if (n % 10 == 0)
      REQUIRE(to.flush(soon()));
  }
  REQUIRE(to.flush(soon()));
  CHECK(server.values(0).size() + server.values(1).size() == 30);
  CHECK(to.stats().refused == 0);
}

TEST_CASE("an idempotent producer's burst without keys passes lost partitions, in order") {
  const auto partitions = GENERATE(3U, 24U);
  const auto led = partitions / 3 * 2;
  partitions_server server{partitions};
  server.lose_leaders_from(led);
  auto options = options_for(server);
  options.idempotent = true;
  options.batch_bytes = 1; // Each record is a batch.
  // The lost partitions are tried again and again, or never: no batch may wait for a try.
  options.connection.retry.first = options.connection.retry.longest =
      std::chrono::milliseconds{GENERATE(1, 3'600'000)};
  producer to{options};
  for (int n = 1000; n < 1200; ++n) {
    const auto value = value_of(n);
    REQUIRE(to.send({"t", as_bytes(value)}));
    if (n % 50 == 49)
      REQUIRE(to.flush(soon()));
  }
  std::size_t stored = 0;
  for (std::uint32_t partition = 0; partition < led; ++partition) {
    const auto values = server.values(partition);
    CHECK(std::ranges::is_sorted(values));
    stored += values.size();
  }
  CHECK(stored == 200);
}

TEST_CASE("records without a key keep their order when they move beside records that cannot") {
  partitions_server server{3};
  server.lose_leaders_from(1);
  auto options = options_for(server);
  options.in_flight_max = 1;
  options.batch_bytes = 250; // A batch takes two records without a key.
  options.linger = std::chrono::seconds{5};
  producer to{options};
  std::string key = "a";
  while (partition_of_key(as_bytes(key), 3) != 0)
    ++key.front();
  // The producer begins at any partition. One of the counts ends when it returns to partition 0.
  const auto count = GENERATE(std::size_t{3}, std::size_t{7});
  for (std::size_t n = 0; n < count; ++n) {
    const auto value = std::to_string(n) + std::string(89, '.');
    REQUIRE(to.send({"t", as_bytes("x"), as_bytes(key)}));
    REQUIRE(to.send({"t", as_bytes(value)}));
  }
  // Batches move meanwhile. Those that would break the order wait for their partitions.
  static_cast<void>(to.flush(deadline::after(std::chrono::milliseconds{200})));
  server.find_leaders();
  REQUIRE(to.flush(soon()));
  std::size_t stored = 0;
  for (std::uint32_t partition = 0; partition < 3; ++partition) {
    auto values = server.values(partition);
    std::erase(values, "x");
    CHECK(std::ranges::is_sorted(values));
    stored += values.size();
  }
  CHECK(stored == count);
}

TEST_CASE("records of a partition that takes none hold up no others") {
  partitions_server server{4};
  server.lose_leaders_from(3);
  auto options = options_for(server);
  options.batch_bytes = 100;
  options.memory_bytes = 3000;
  options.send_timeout = std::chrono::milliseconds{200};
  options.idempotent = GENERATE(false, true);
  producer to{options};
  const std::string value(40, 'v');
  const auto send_to = [&](std::uint32_t partition) {
    return to.send({"t", as_bytes(value), std::nullopt, partition});
  };
  std::uint64_t waiting = 0;
  while (send_to(3)) // all of the memory, while no other partition is known
    ++waiting;
  // A slow acknowledgement may outlast send_timeout. Partition 3 frees no memory meanwhile.
  for (std::uint32_t n = 0; n < 100; ++n) {
    auto sent = send_to(1 + n % 2);
    for (const auto until = soon();
         !sent && sent.error().code == errc::exhausted && !until.passed();)
      sent = send_to(1 + n % 2);
    REQUIRE(sent);
  }
  for (const auto until = soon();
       server.values(1).size() + server.values(2).size() < 100 && !until.passed();)
    std::this_thread::sleep_for(std::chrono::milliseconds{1});
  CHECK(server.values(1).size() == 50);
  CHECK(server.values(2).size() == 50);
  const auto full = send_to(3);
  REQUIRE_FALSE(full);
  CHECK(full.error().code == errc::exhausted);
  CHECK(full.error().sentence.find("partition 3") != std::string::npos);
  const auto now = to.progress();
  REQUIRE(now.outages.size() == 1);
  CHECK(now.outages[0].partition == 3);
  SECTION("until it has a leader again") {
    server.find_leaders();
    REQUIRE(to.flush(soon()));
    CHECK(server.values(3).size() == waiting);
    CHECK(to.progress().outages.empty());
  }
  SECTION("or are given up with its name") {
    const auto closed = to.close(deadline::after(std::chrono::milliseconds{100}));
    REQUIRE_FALSE(closed);
    CHECK(closed.error().sentence.starts_with("partition 3: "));
    CHECK(to.stats().refused + to.stats().unknown == waiting); // one batch may be under way
  }
}

TEST_CASE("partitions that are added are sent to soon") {
  partitions_server server{1};
  auto options = options_for(server);
  options.partitions_look = std::chrono::milliseconds{20};
  producer to{options};
  REQUIRE(to.send({"t", as_bytes("first")}));
  REQUIRE(to.flush(soon()));
  server.grow_to(2);
  for (const auto until = soon(); server.values(1).empty() && !until.passed();) {
    REQUIRE(to.send({"t", as_bytes("more")}));
    REQUIRE(to.flush(soon()));
  }
  CHECK_FALSE(server.values(1).empty());
}
