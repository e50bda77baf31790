#include <catch2/catch.hpp>

#include "actors/messages/mirror_view.hpp"
#include "tests/actors/kafka/kafka_bench.hpp"
#include "tests/cluster/mirror/two_sides.hpp"

namespace lance::actors::kafka {

namespace {

struct holding_forwarder final : batch_forwarder {
  bool forward(cluster::mirror::source_partition, std::vector<std::byte> batch,
               completion done) override {
    if (!is_full)
      taken.emplace_back(std::move(batch), std::move(done));
    return !is_full;
  }
  std::vector<std::pair<kafka_bytes, completion>> taken;
  bool is_full = false;
};

struct mirrored_producer {
  static constexpr std::int16_t version = 9;
  kafka_bench client;
  std::shared_ptr<holding_forwarder> forwarder = std::make_shared<holding_forwarder>();
  kafka_bytes batch = cluster::mirror::two_sides::batch_with({"a"});

  void set_state(wire::mirror_state state) {
    cluster::mirror::two_sides::near_side site;
    site.change_row([&](wire::mirror_topic& row) {
      row.state = state;
      row.earlier = wire::mirror_state::forwarding;
    });
    site.known.topics["orders"] = {orders, {log_id{orders.value}, orders_1}};
    auto board = std::make_shared<mirror_board>();
    board->set_forwarder("old", forwarder);
    client.it.topics.set_mirrors(std::make_shared<mirror_view>(site.tables(), std::move(board)));
  }
  void pass(std::uint64_t span_ns) {
    client.it.now += span_ns;
    client.it.work();
  }
  void produce(std::int16_t acks = -1) {
    wire::kafka::produce_request request{.acks = acks, .timeout_ms = 1000};
    auto& topic = request.topic_data.emplace_back();
    topic.name = "orders";
    topic.partition_data.push_back({.index = 0, .records = byte_view{batch}});
    client.send(request, version);
  }
  auto outcome() {
    client.it.run();
    const auto response = client.hear<wire::kafka::produce_response>(version);
    return response.responses.at(0).partition_responses.at(0);
  }
};

} // namespace

TEST_CASE_METHOD(mirrored_producer, "Produce: a forwarded batch gets the source's answer") {
  set_state(wire::mirror_state::forwarding);
  produce();
  REQUIRE(forwarder->taken.size() == 1);
  CHECK(forwarder->taken[0].first == batch);
  CHECK(client.it.batches.empty());
  CHECK(client.it.out.empty());
  forwarder->taken[0].second({.offset = 41, .append_time_ms = 77});
  const auto answer = outcome();
  CHECK(answer.error_code == 0);
  CHECK(answer.base_offset == 41);
  CHECK(answer.log_append_time_ms == 77);
}

TEST_CASE_METHOD(mirrored_producer, "Produce: a batch that a mirror cannot take gets 19") {
  SECTION("the topic is following") {
    set_state(wire::mirror_state::following);
    produce();
  }
  SECTION("the tables are stale") {
    set_state(wire::mirror_state::forwarding);
    client.it.tables = tables_status::behind;
    produce();
  }
  SECTION("the forwarder stays full") {
    set_state(wire::mirror_state::forwarding);
    forwarder->is_full = true;
    produce();
    client.it.now += 10 * s_in_ns;
    client.it.work();
  }
  SECTION("the cut-over takes too long") {
    set_state(wire::mirror_state::sealing);
    produce();
    pass(write_pause::request_ns_max);
  }
  SECTION("the shard has newer tables") {
    set_state(wire::mirror_state::own);
    produce();
    client.it.complete(client.it.batches.at(0).batch.from, true, errc::forward_failed);
  }
  CHECK(outcome().error_code == 19);
  CHECK(forwarder->taken.empty());
}

TEST_CASE_METHOD(mirrored_producer, "Produce: a batch is held until the cut-over ends either way") {
  const bool was_queued = GENERATE(false, true);
  forwarder->is_full = true;
  set_state(was_queued ? wire::mirror_state::forwarding : wire::mirror_state::sealing);
  produce(static_cast<std::int16_t>(GENERATE(-1, 0)));
  set_state(wire::mirror_state::sealing);
  forwarder->is_full = false;
  pass(7 * s_in_ns);
  CHECK(client.it.batches.empty());
  CHECK(forwarder->taken.empty());

  const bool succeeds = GENERATE(false, true);
  set_state(succeeds ? wire::mirror_state::own : wire::mirror_state::forwarding);
  pass(s_in_ns);
  CHECK(client.it.batches.size() == (succeeds ? 1 : 0));
  CHECK(forwarder->taken.size() == (succeeds ? 0 : 1));
  CHECK(client.it.out.empty());
}

TEST_CASE("write pause: each operation holds a producer with acks=0 for a bounded time") {
  write_pause pause;
  wire::mirror_topic row{.state = wire::mirror_state::sealing, .ordered_ms = 1};
  CHECK_FALSE(pause.holds(row, 0, 0));
  row.earlier = wire::mirror_state::forwarding;
  constexpr auto limit_ns = write_pause::pause_ns_max;
  CHECK(pause.holds(row, 0, 0));
  CHECK(pause.holds(row, 0, limit_ns - 1));
  CHECK_FALSE(pause.holds(row, 0, limit_ns));

  row = {
      .state = wire::mirror_state::returning, .step = wire::mirror_step::holding, .ordered_ms = 2};
  CHECK(pause.holds(row, 0, limit_ns));
  row = {.state = wire::mirror_state::forwarding};
  CHECK(pause.holds(row, 0, limit_ns + 1));
  CHECK_FALSE(pause.holds(row, 0, limit_ns + write_pause::settle_ns));
}

} // namespace lance::actors::kafka
