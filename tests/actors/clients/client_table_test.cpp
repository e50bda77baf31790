#include "actors/clients/client_table.hpp"

#include <atomic>
#include <random>
#include <thread>

#include <catch2/catch.hpp>

#include "actors/clients/client_provider.hpp"
#include "client/admin/clients.hpp"
#include "wire/byte_layout.hpp"

namespace lance::actors {
namespace {

struct listed_clients {
  listed_clients() {
    for (std::uint32_t topic = 1; topic <= 1'100; ++topic)
      names.add(topic_id{topic}, "t" + std::to_string(topic));
  }
  void write(client_activity& connection, std::uint32_t log, std::uint64_t bytes) const {
    connection.writes.select(log_id{log}, names);
    connection.writes.add(1, bytes);
  }
  [[nodiscard]] std::vector<wire::client_info> all() const {
    std::vector<wire::client_info> found;
    clients.for_each_client([&](wire::client_info each) { found.push_back(std::move(each)); });
    return found;
  }
  [[nodiscard]] result<std::string> report(byte_view query) const {
    const access_book open;
    const caller anybody;
    return report_clients(clients, {as_text(query), anybody, {open, anybody}, {nullptr, nullptr}});
  }

  runtime::manual_clock clock;
  client_table clients{clock};
  topic_names names;
};

} // namespace

TEST_CASE("rate_meter: a steady rate is exact from the first second, and ends after 15") {
  for (std::uint32_t first = 0; first < 40; ++first) {
    rate_meter meter;
    CHECK(meter.per_second(first) == 0);
    for (auto second = first; second < first + 30; ++second) {
      meter.add(700, second);
      CHECK(meter.per_second(second) == 700);
      CHECK(meter.per_second(second + 1) == 700);
    }
    CHECK(meter.per_second(first + 35) < 700);
    CHECK(meter.per_second(first + 45) == 0);
    meter.add(1, first + 1'000);
    CHECK(meter.per_second(first + 1'000) == 1);
    CHECK(meter.total() == 21'001);
  }
}

TEST_CASE_METHOD(listed_clients, "client_table: sums connections and partitions by topic") {
  names.add_log(log_id{70'000}, topic_id{1});
  std::array<client_activity, 2> connections;
  for (auto& each : connections) {
    clients.connect(each, {.client_id = "shop"});
    for (const std::uint32_t log : {1, 70'000, 2, 0, 1, 9'999})
      write(each, log, 10);
    clients.update(each, names);
    CHECK(each.empty());
  }
  REQUIRE(all().size() == 1);
  const auto shop = all().front();
  CHECK(shop.connections == 2);
  CHECK(shop.writes.traffic == wire::client_traffic{120, 12, 120, 12});
  REQUIRE(shop.writes.topics.size() == 3);
  CHECK(shop.writes.topics[1].name == "t1");
  CHECK(shop.writes.topics[1].traffic.bytes == 60);

  clock.advance_ns((client_table::unused_topic_ms + 1) * ms_in_ns);
  write(connections[0], 2, 10);
  clients.update(connections[0], names);
  CHECK(all().front().writes.topics.size() == 1);
}

TEST_CASE_METHOD(listed_clients, "client_table: a connection that names itself leaves no trace") {
  client_activity connection;
  clients.connect(connection, {});
  clients.connect(connection, {.client_id = "a"});
  CHECK(all().size() == 1);
  write(connection, 1, 10);
  clients.update(connection, names);
  clients.connect(connection, {.client_id = "b"});
  CHECK(all().size() == 2);
  CHECK(clients.connected_keys() == std::vector<wire::client_key>{{.client_id = "b"}});
}

TEST_CASE_METHOD(listed_clients, "client_table: an error is counted until it pauses or changes") {
  client_activity connection;
  clients.connect(connection, {});
  const auto fail_with = [&](std::string_view text) {
    connection.note_error_reply("ingest", text, log_id{2});
    clients.update(connection, names);
    return all().front().last_error;
  };
  CHECK(fail_with("READ_ONLY: the disk is full").name == "t2");
  CHECK(fail_with("READ_ONLY: the disk is full").times.count == 2);
  CHECK(fail_with("TOO_LARGE: " + std::string(900, 'x')).times.count == 1);
  CHECK(report(wire::to_bytes(wire::client_query{})));
  clock.advance_ns((client_table::episode_pause_ms + 1) * ms_in_ns);
  CHECK(fail_with("TOO_LARGE: x").times.first_ms == clients.now_ms());
}

TEST_CASE_METHOD(listed_clients, "client_table: bounds disconnected clients, topics and refusals") {
  for (int number = 0; number < 1'500; ++number) {
    client_activity connection;
    clients.connect(connection, {.client_id = std::to_string(number)});
    clients.disconnect(connection);
    clients.refuse({.user = std::to_string(number) + std::string(9'000, 'x')});
  }
  CHECK(all().size() == client_table::disconnected_max);
  CHECK(clients.refusals().size() == client_table::refusals_max);
  CHECK(clients.refusals().back().user == "1499" + std::string(251, 'x'));
  clock.advance_ns((client_table::disconnected_ms + 1) * ms_in_ns);
  CHECK(all().empty());

  std::array<client_activity, 22> connections;
  for (std::size_t number = 0; number < connections.size(); ++number) {
    clients.connect(connections[number], {.client_id = "wide" + std::to_string(number)});
    for (std::uint32_t log = 1; log <= 1'100; ++log)
      write(connections[number], log, 1);
    clients.update(connections[number], names);
  }
  std::size_t topics = 0;
  for (const auto& each : all()) {
    CHECK(each.writes.traffic.bytes == 1'100);
    CHECK(each.writes.more_topics);
    topics += each.writes.topics.size();
  }
  CHECK(topics == client_table::topics_max + 2 * client_table::own_topics);
}

TEST_CASE_METHOD(listed_clients, "client_table: a reader sees each lasting client once in churn") {
  std::vector<client_activity> lasting(400);
  for (std::size_t number = 0; number < lasting.size(); ++number)
    clients.connect(lasting[number], {.client_id = std::to_string(number), .tls = true});
  std::atomic<bool> over{false};
  std::thread lane{[&] {
    for (int number = 0; number < 5'000; ++number) {
      client_activity connection;
      clients.connect(connection, {.client_id = std::to_string(number)});
      clients.disconnect(connection);
    }
    over = true;
  }};
  do
    CHECK(std::ranges::count_if(all(), [](const auto& each) { return each.key.tls; }) == 400);
  while (!over);
  lane.join();
}

TEST_CASE_METHOD(listed_clients, "report of clients: says when it is cut, and a search helps") {
  std::vector<client_activity> connections(4'000);
  const std::string filler(250, 'x');
  for (std::size_t number = 0; number < connections.size(); ++number)
    clients.connect(connections[number],
                    {.client_id = "N" + std::to_string(number) + filler, .library = filler});
  const auto search = [&](const wire::client_query& query) {
    return client::merge_client_reports({{.body = *report(wire::to_bytes(query))}}, query);
  };
  CHECK(search({}).truncated);
  const auto found = search({.text = "n999X"});
  CHECK(found.clients.size() == 1);
  CHECK_FALSE(found.truncated);
}

TEST_CASE_METHOD(listed_clients, "report of clients: ages do not depend on any clock") {
  constexpr std::uint64_t hour_ms = 3'600'000;
  constexpr std::uint64_t reader_ms = 500 * hour_ms;
  const auto query = wire::to_bytes(wire::client_query{.troubled_secs = 90});
  clients.refuse({.user = "shop", .reason = "wrong_password"});
  clock.advance_ns(30 * s_in_ns);
  clock.set_wall_ns((reader_ms - 2 * hour_ms) * ms_in_ns);
  const auto behind = *report(query);
  clock.set_wall_ns((reader_ms + hour_ms) * ms_in_ns);
  const auto merged = client::merge_client_reports(
      {{.node = node_id{1}, .body = behind}, {.node = node_id{2}, .body = *report(query)}}, {},
      reader_ms);
  CHECK(merged.now_ms == reader_ms);
  CHECK(merged.refusals.at(0).times ==
        wire::occurrences{2, reader_ms - 30'000, reader_ms - 30'000});
  CHECK(merged.clocks_ahead_ms.at(node_id{1}) == -7'200'000);
}

TEST_CASE_METHOD(listed_clients, "report of clients: damaged bytes are decoded or rejected") {
  client_activity connection;
  clients.connect(connection, {.client_id = "shop"});
  write(connection, 1, 10);
  clients.update(connection, names);
  clients.refuse({.user = "shop", .reason = "wrong_password"});
  const auto query = wire::to_bytes(wire::client_query{.text = "shop", .topics = {"t1"}});
  const auto intact = *report(query);
  for (std::size_t size = 0; size < query.size(); ++size)
    CHECK_FALSE(report(byte_view{query}.first(size)));
  for (std::size_t size = 0; size < intact.size(); ++size)
    CHECK(client::merge_client_reports({{.body = intact.substr(0, size)}}, {}).missing.size() == 1);
  std::mt19937 random{Catch::rngSeed()};
  for (int round = 0; round < 2'000; ++round) {
    auto damaged = intact;
    damaged[random() % damaged.size()] = static_cast<char>(random());
    const auto merged = client::merge_client_reports({{.body = damaged}, {.body = intact}}, {});
    CHECK_FALSE(merged.clients.empty());
  }
}

} // namespace lance::actors
