#include "actors/kafka/session.hpp"

#include <algorithm>
#include <array>
#include <functional>

#include <catch2/catch.hpp>

#include "actors/kafka/request_table.hpp"
#include "actors/kafka/response_errors.hpp"
#include "actors/messages/group_logs.hpp"
#include "runtime/released_formats.hpp"
#include "tests/actors/kafka/kafka_bench.hpp"
#include "tests/wire/random.hpp"
#include "wire/batch_commands.hpp"
#include "wire/control_json.hpp"
#include "wire/kafka/error_names.hpp"

namespace lance::actors::kafka {
namespace {

using namespace wire::kafka;

/// A batch of an idempotent producer with so many records.
kafka_bytes batch_of_records(int count, std::int32_t sequence = 0, codec with = codec::none) {
  kafka_bytes bytes;
  batch_builder batch{
      bytes, {.base_offset = 0, .producer = 99, .producer_epoch = 0, .first_sequence = sequence}};
  for (int i = 0; i < count; ++i)
    batch.add(1'600'000'000'000 + i, std::nullopt, as_bytes("some value that repeats itself"));
  REQUIRE(batch.finish(with));
  return bytes;
}

struct wanted_batch {
  std::int32_t partition = 0;
  byte_view records;
};
produce_request produce_of(std::string_view topic, const std::vector<wanted_batch>& batches,
                           std::int16_t acks = -1) {
  produce_request request{.acks = acks, .timeout_ms = 1000};
  auto& to = request.topic_data.emplace_back();
  to.name = topic;
  for (const auto& each : batches)
    to.partition_data.push_back({.index = each.partition, .records = each.records});
  return request;
}

} // namespace

TEST_CASE("kafka session: versions are told in whatever version a client asks", "[kafka]") {
  kafka_bench client;
  client.send(api_versions_request{}, 2);
  CHECK(client.hear<api_versions_response>(2).api_keys.size() == std::tuple_size_v<requests>);
  // A newer client, whose request has a layout that nobody knows here.
  auto frame = client.frame_of(api_versions_request{}, 4, 2);
  store_be(frame.data() + length_bytes + 2, std::int16_t{99});
  client.it.feed(frame);
  const auto answer = client.hear<api_versions_response>(0, 2);
  CHECK(answer.error_code == static_cast<std::int16_t>(error_code::unsupported_version));
  CHECK_FALSE(answer.api_keys.empty());
  client.send(api_versions_request{}, 3, 3);
  CHECK(client.hear<api_versions_response>(3, 3).error_code == 0);
}

TEST_CASE("kafka session: a batch reaches its log as it was sent, however it is torn", "[kafka]") {
  wire::test::random_source random{"kafka produce"};
  for (const auto version : std::initializer_list<std::int16_t>{3, 8, 9, 11}) {
    kafka_bench client;
    const auto small = batch_of_records(3, 5);
    const auto large = batch_of_records(2000, 0, codec::lz4);
    const auto plain = batch_of_records(900);
    const auto frame =
        client.frame_of(produce_of("orders", {{0, small}, {1, large}, {0, plain}}), version, 42);
    for (byte_view rest{frame}; !rest.empty();) {
      const auto size = std::min<std::size_t>(rest.size(), 1 + random.up_to(9000));
      client.it.feed(rest.first(size));
      rest = rest.subspan(size);
    }
    auto& batches = client.it.batches;
    REQUIRE(batches.size() == 3);
    CHECK(batches[0].payload == small);
    CHECK(batches[1].payload == large);
    CHECK(batches[2].payload == plain);
    CHECK(batches[1].batch.log == orders_1);
    CHECK(batches[1].batch.record_count == 2000);
    CHECK(batches[0].batch.record_batch);
    CHECK(batches[0].batch.producer == storage::producer_stamp{99, 0, 5, 3});
    for (const auto& each : batches)
      CHECK(each.batch.payload_crc == wire::checksum(each.batch.kind, each.payload));

    // Outcomes come in any order; the response names all.
    CHECK(client.it.out.empty());
    const auto settle = [&](std::size_t which, std::uint64_t first) {
      client.it.client.protocol().settled(std::vector<ingest_outcome>{
          {.ticket = batches[which].batch.from.ticket, .first_record = record_number{first}}});
      client.it.run();
    };
    settle(2, 30);
    settle(0, 10);
    CHECK(client.it.out.empty());
    settle(1, 20);
    const auto answer = client.hear<produce_response>(version, 42);
    REQUIRE(answer.responses.size() == 1);
    const auto& partitions = answer.responses[0].partition_responses;
    REQUIRE(partitions.size() == 3);
    CHECK(partitions[0].base_offset == 10);
    CHECK(partitions[1].base_offset == 20);
    CHECK(partitions[2].base_offset == 30);
  }
}

TEST_CASE("Produce: a transaction is retried at a node that may have missed the upgrade",
          "[kafka][produce]") {
  const runtime::formats_in_use older{3};
  kafka_bench client{{.formats = &older}};
  auto expected = error_code::unsupported_for_message_format;
  SECTION("the tables are current") {}
  SECTION("the tables are stale") {
    client.it.tables = tables_status::behind;
    expected = error_code::not_leader_or_follower;
  }
  kafka_bytes records;
  batch_builder batch{
      records, {.transactional = true, .producer = 99, .producer_epoch = 0, .first_sequence = 0}};
  batch.add(1'600'000'000'000, std::nullopt, as_bytes("a value"));
  REQUIRE(batch.finish(codec::none));
  auto request = produce_of("orders", {{0, records}});
  request.transactional_id = "shop";
  client.send(request, 8);
  const auto answer = client.hear<produce_response>(8);
  CHECK(answer.responses.at(0).partition_responses.at(0).error_code == number_of(expected));
  CHECK(client.it.batches.empty());
}

TEST_CASE("Produce: batches behind one that the client retries are retried, too",
          "[kafka][produce]") {
  kafka_bench client;
  const auto offer = [&](std::int32_t partition, std::int32_t sequence) {
    const auto records = batch_of_records(1, sequence);
    client.send(produce_of("orders", {{partition, records}}), 8);
  };
  const auto send = [&](std::int32_t partition, std::int32_t sequence = 7) {
    const auto before = client.it.batches.size();
    offer(partition, sequence);
    REQUIRE(client.it.batches.size() == before + 1);
    return client.it.batches.back().batch.from.ticket;
  };
  const auto settle = [&](std::uint64_t ticket, std::optional<errc> refusal) {
    client.it.client.protocol().settled(
        std::vector<ingest_outcome>{{.ticket = ticket,
                                     .done = !refusal,
                                     .refusal = refusal.value_or(errc{}),
                                     .first_record = record_number{0}}});
    client.it.run();
  };
  const auto heard = [&] {
    const auto response = client.hear<produce_response>(8);
    return static_cast<error_code>(response.responses.at(0).partition_responses.at(0).error_code);
  };
  const auto answer_to = [&](std::int32_t partition, std::optional<errc> refusal) {
    settle(send(partition), refusal);
    return heard();
  };
  constexpr auto gap = errc::out_of_sequence;
  constexpr auto retried = error_code::not_leader_or_follower;
  constexpr auto reported = error_code::out_of_order_sequence_number;

  SECTION("as often as batches can be under way, and in that partition alone") {
    CHECK(answer_to(0, gap) == reported);
    answer_to(0, GENERATE(errc::not_leader, errc::outcome_unknown, errc::read_only,
                          errc::topic_not_found));
    CHECK(answer_to(1, gap) == reported);
    for (std::uint32_t i = 0; i < batch_order::followers_max; ++i)
      CHECK(answer_to(0, gap) == retried);
    CHECK(answer_to(0, gap) == reported);
  }
  SECTION("until a later batch is stored") {
    const auto earlier = send(0);
    settle(send(0), errc::not_leader);
    settle(earlier, std::nullopt);
    CHECK(heard() == error_code::none);
    CHECK(heard() == retried);
    CHECK(answer_to(0, gap) == retried);
    CHECK(answer_to(0, std::nullopt) == error_code::none);
    CHECK(answer_to(0, gap) == reported);
  }
  SECTION("also if the new leader answers before the previous one") {
    const auto earlier = send(0);
    settle(send(0), gap);
    settle(send(1), gap);
    settle(earlier, errc::outcome_unknown);
    CHECK(heard() == error_code::request_timed_out);
    CHECK(heard() == retried);
    CHECK(heard() == reported);
  }
  SECTION("and no batch overtakes the producer's first one") {
    const auto first = send(0, 0);
    offer(0, 1);
    CHECK(client.it.batches.size() == 1);
    settle(first, errc::log_opening);
    CHECK(heard() == retried);
    CHECK(heard() == retried);
    CHECK(client.it.batches.size() == 1);

    const auto again = send(0, 0);
    offer(0, 1);
    CHECK(client.it.batches.size() == 2);
    settle(again, std::nullopt);
    CHECK(heard() == error_code::none);
    CHECK(client.it.batches.size() == 3);
  }
  SECTION("or a first one that no log has seen, unless the client has sent it to another node") {
    const auto logs = client.it.topics.find(orders)->logs;
    client.it.topics.put(orders, {"orders", {logs.front()}});
    offer(1, 0);
    CHECK(heard() == error_code::unknown_topic_or_partition);
    client.it.topics.put(orders, {"orders", logs});
    for (std::uint32_t i = 0; i < batch_order::followers_max; ++i) {
      offer(1, 1);
      CHECK(heard() == retried);
    }
    CHECK(client.it.batches.empty());
    CHECK(answer_to(1, std::nullopt) == error_code::none);
  }
  SECTION("but not behind a batch that the client gives up") {
    answer_to(0, errc::too_large);
    CHECK(answer_to(0, gap) == reported);
  }
}

TEST_CASE("Produce: a batch of two gzip members is taken when the upgrade is finished",
          "[kafka][produce]") {
  const bool finished = GENERATE(false, true);
  const runtime::formats_in_use formats{runtime::concatenated_streams_level - (finished ? 0U : 1U)};
  kafka_bench client{{.formats = &formats}};
  const auto plain = batch_of_records(2);
  const auto records = byte_view{plain}.subspan(batch_head_bytes);
  kafka_bytes zipped(batch_head_bytes);
  for (const auto part : {records.first(5), records.subspan(5)}) {
    const auto member = compress(codec::gzip, part).value();
    zipped.insert(zipped.end(), member.begin(), member.end());
  }
  auto head = read_batch_head(plain.data());
  head.compression = codec::gzip;
  seal_batch(zipped, head);
  client.send(produce_of("orders", {{0, zipped}}), 8);
  CHECK(client.it.batches.size() == (finished ? 1U : 0U));
  if (finished)
    return;
  const auto answer = client.hear<produce_response>(8);
  const auto& partition = answer.responses.at(0).partition_responses.at(0);
  CHECK(partition.error_code == number_of(error_code::invalid_record));
  CHECK(partition.error_message.value().ends_with("lnc cluster upgrade --finish"));
}

TEST_CASE("kafka session: what is wrong with a batch is said for its partition alone", "[kafka]") {
  kafka_bench client;
  const auto good = batch_of_records(2);
  auto changed = good;
  changed.back() ^= std::byte{1};
  auto miscounted = good;
  store_be(miscounted.data() + 57, std::int32_t{3});
  store_be(miscounted.data() + 23, std::int32_t{2});
  store_be(miscounted.data() + 17, batch_checksum(miscounted));
  client.send(produce_of("orders", {{0, changed}, {1, miscounted}, {2, good}, {0, good}}), 8);
  REQUIRE(client.it.batches.size() == 1);
  client.it.complete(client.it.batches[0].batch.from, true, errc::not_leader);
  client.it.run();
  const auto answer = client.hear<produce_response>(8);
  const auto& partitions = answer.responses[0].partition_responses;
  const auto code = [&](std::size_t at) {
    return static_cast<error_code>(partitions[at].error_code);
  };
  CHECK(code(0) == error_code::corrupt_message);
  CHECK(code(1) == error_code::invalid_record);
  CHECK(partitions[1].error_message);
  CHECK(code(2) == error_code::unknown_topic_or_partition);
  CHECK(code(3) == error_code::not_leader_or_follower);
}

TEST_CASE("Produce: a batch that is forbidden, too large or over quota is not decompressed",
          "[kafka][produce]") {
  kafka_bench client;
  client.it.topics.put(topic_id{test::connection_bench::forbidden_topic},
                       {"secret", {log_id{test::connection_bench::forbidden_topic}}});
  const auto batch = batch_of_records(2000, 0, codec::zstd);
  const auto error_of = [&](std::string_view topic) {
    client.send(produce_of(topic, {{0, batch}}), 8);
    return error_code{
        client.hear<produce_response>(8).responses.at(0).partition_responses.at(0).error_code};
  };
  CHECK(error_of("secret") == error_code::topic_authorization_failed);

  client.it.client.client.payload_limit = static_cast<std::uint32_t>(batch.size() - 1);
  CHECK(error_of("orders") == error_code::message_too_large);

  client.it.client.client.payload_limit = static_cast<std::uint32_t>(batch.size());
  client.it.quota_wait_ns = 20 * s_in_ns;
  client.it.quota_holds = false;
  CHECK(error_of("orders") == error_code::request_timed_out);
  CHECK(client.it.batches_judged == 0);

  client.it.quota_wait_ns = 0;
  client.send(produce_of("orders", {{0, batch}}), 8);
  CHECK(client.it.batches.size() == 1);
  CHECK(client.it.produced_bytes == batch_of_records(2000).size() - batch.size());
}

TEST_CASE("Produce: batches with acks=0 wait for their quota without a receive buffer",
          "[kafka][produce]") {
  kafka_bench client;
  const auto small = batch_of_records(3);
  const auto large = batch_of_records(900);
  client.it.quota_wait_ns = 20 * s_in_ns;
  client.send(produce_of("orders", {{0, small}, {1, large}, {0, small}}, 0), 9);
  CHECK(client.it.batches.empty());
  CHECK(client.it.receive->lent() == 0);
  CHECK_FALSE(client.it.socket.receiving);

  SECTION("until the quota allows them") {
    client.it.quota_wait_ns = 0;
  }
  SECTION("or are taken on credit when the node has no room to hold them") {
    client.it.quota_holds = false;
  }
  client.it.active = true;
  client.it.run();
  REQUIRE(client.it.batches.size() == 3);
  CHECK(client.it.batches[1].payload == large);
  CHECK(client.it.batches[2].payload == small);
  CHECK(client.it.produced_bytes == (client.it.quota_holds ? 0 : 2 * small.size() + large.size()));
  CHECK(client.it.client.inputs().copied_bytes() == 0);
  CHECK(client.it.socket.receiving);
}

TEST_CASE("Produce: when the lane's turn is over, one batch is decompressed in each turn",
          "[kafka][produce]") {
  kafka_bench client;
  const auto batch = batch_of_records(3000, 0, codec::zstd);
  client.it.turn_over = true;
  REQUIRE(client.it.receive_bytes(
      client.frame_of(produce_of("orders", {{0, batch}, {1, batch}, {0, batch}}), 9, 1)));
  for (const int judged : {1, 2, 3}) {
    CHECK(std::exchange(client.it.active, false));
    client.it.work();
    CHECK(client.it.batches_judged == judged);
  }
  CHECK(client.it.batches.size() == 3);
}

TEST_CASE("Produce: a long response is encoded over several turns, in each version",
          "[kafka][produce]") {
  for (std::int16_t version = produce_request::api.oldest; version <= produce_request::api.newest;
       ++version) {
    kafka_bench client;
    client.it.turn_over = true;
    auto request = produce_of("orders", std::vector<wanted_batch>(2000));
    request.topic_data.push_back({.name = "without-partitions"});
    request.topic_data.push_back(produce_of("unknown", {{5, {}}}).topic_data.front());
    client.send(request, version);
    const auto response = client.hear<produce_response>(version);
    const auto whole = response_frame(
        {.key = produce_request::api.key, .version = version, .correlation = 1}, response);
    CHECK(std::ranges::equal(byte_view{whole}.subspan(length_bytes), client.heard));
    REQUIRE(response.responses.size() == 3);
    const auto& failed = response.responses[0].partition_responses;
    CHECK(failed.size() == 2000);
    CHECK(std::ranges::count_if(failed, [](const auto& each) {
            return each.error_message.has_value();
          }) == (version >= 8 ? std::ptrdiff_t{produce_calls::messages_max} : 0));
    CHECK(response.responses[1].partition_responses.empty());
    CHECK(response.responses[2].partition_responses.at(0).index == 5);
    CHECK(client.it.client.held_bytes() <= pending_bytes_min);
  }
}

TEST_CASE("kafka session: a long request is decoded, checked and encoded over many turns",
          "[kafka]") {
  constexpr std::size_t count = 20'000;
  kafka_bench client{options{}, 16};
  client.it.hidden = "hidden";
  client.it.turn_over = true;
  // The first and the last key are forbidden, so the audit log shows when the guard reaches them.
  find_coordinator_request request;
  request.coordinator_keys.assign(count, "ab");
  request.coordinator_keys.front() = request.coordinator_keys.back() = "hidden";
  request.coordinator_keys[count / 2] = "the middle";
  auto frame = client.frame_of(request, 4, 1);
  // A request of this size is decoded in steps. Bytes behind a message are ignored.
  frame.resize(clock_check_bytes + 100);
  store_be(frame.data(), static_cast<std::uint32_t>(frame.size() - length_bytes));
  const byte_view bytes{frame};
  client.it.feed(bytes.first(bytes.size() / 2));
  REQUIRE(client.it.receive_bytes(bytes.subspan(bytes.size() / 2)));

  std::array<int, 3> turns_by_refusals{};
  while (std::exchange(client.it.active, false) && client.it.socket.unsent.empty()) {
    client.it.work();
    ++turns_by_refusals.at(client.it.audited.size());
  }
  CHECK(turns_by_refusals[0] > 20);
  CHECK(turns_by_refusals[1] > 20);
  CHECK(turns_by_refusals[2] > 20);

  client.it.run();
  const auto response = client.hear<find_coordinator_response>(4);
  REQUIRE(response.coordinators.size() == count);
  CHECK(response.coordinators.front().error_code ==
        number_of(error_code::group_authorization_failed));
  CHECK(response.coordinators.back().key == "hidden");
  CHECK(response.coordinators[count / 2].key == "the middle");
  CHECK(response.coordinators[count / 2].host == "broker.example");
}

TEST_CASE("kafka session: a long response to a short request is encoded over many turns",
          "[kafka]") {
  constexpr std::uint32_t partitions = 20'000;
  kafka_bench client;
  std::vector<log_id> logs(partitions);
  for (std::uint32_t at = 0; at < partitions; ++at)
    logs[at] = log_id{0x8000'0010U + at};
  client.it.topics.put(topic_id{6}, {"wide", logs});
  client.it.turn_over = true;
  REQUIRE(client.it.receive_bytes(client.frame_of(metadata_request{.topics = std::nullopt}, 9, 1)));
  int turns = 0;
  for (; std::exchange(client.it.active, false) && client.it.socket.unsent.empty(); ++turns)
    client.it.work();
  CHECK(turns > 20);
  client.it.run();
  const auto response = client.hear<metadata_response>(9);
  REQUIRE(response.topics.size() == 2);
  CHECK(response.topics[0].partitions.size() + response.topics[1].partitions.size() ==
        partitions + 2);
}

TEST_CASE("Fetch: a wide session gives the same answers whether or not it pauses", "[kafka]") {
  constexpr std::int32_t per_topic = 4500;
  const auto version = GENERATE(std::int16_t{7}, std::int16_t{12});
  const bool pauses = GENERATE(false, true);
  kafka_bench client{options{}, 256};
  client.it.turn_over = pauses;
  using named_partitions = std::vector<std::pair<std::string, std::int32_t>>;
  fetch_request request{.session_epoch = 0};
  // No topic exists, so each response names all partitions of the session with an error.
  const auto fetch = [&] {
    const auto frame = client.frame_of(request, version, 1);
    byte_view rest{frame};
    for (; rest.size() > 8000; rest = rest.subspan(8000))
      client.it.feed(rest.first(8000));
    REQUIRE(client.it.receive_bytes(rest));
    int turns = 0;
    // The bench has no timer that would activate the connection.
    for (; turns < 10'000 && client.it.socket.unsent.empty(); ++turns)
      client.it.work();
    CHECK((turns > 15) == pauses);
    client.it.run();
    const auto response = client.hear<fetch_response>(version);
    request = {.session_id = response.session_id, .session_epoch = request.session_epoch + 1};
    named_partitions named;
    for (const auto& topic : response.responses)
      for (const auto& each : topic.partitions)
        named.emplace_back(topic.topic, each.partition_index);
    return named;
  };
  named_partitions expected;
  for (const std::string_view topic : {"x", "z", "y"}) {
    request.topics.push_back({.topic = topic});
    for (auto index = per_topic; index-- > 0;) {
      request.topics.back().partitions.push_back({.partition = index});
      expected.emplace_back(topic, index);
    }
  }
  CHECK(std::ranges::equal(fetch(), expected));

  // The other topics get new numbers when the first one is forgotten.
  request.forgotten_topics_data.push_back({.topic = "x"});
  for (std::int32_t index = 0; index < per_topic; ++index)
    request.forgotten_topics_data[0].partitions.push_back(index);
  expected.erase(expected.begin(), expected.begin() + per_topic);
  CHECK(std::ranges::equal(fetch(), expected));

  request.forgotten_topics_data.push_back({.topic = "y", .partitions = {0}});
  expected.pop_back();
  CHECK(std::ranges::equal(fetch(), expected));
}

TEST_CASE("Produce: a response lists a bounded number of records without a key",
          "[kafka][produce]") {
  kafka_bench client;
  client.it.topics.put(orders, {"orders", {log_id{orders.value}, orders_1}, {.needs_keys = true}});
  const auto few = batch_of_records(3);
  const auto many = batch_of_records(20'000, 0, codec::zstd);
  const auto frame = client.frame_of(produce_of("orders", {{0, few}, {1, many}, {0, few}}), 9, 1);
  for (byte_view rest{frame}; !rest.empty(); rest = rest.subspan(std::min(rest.size(), 8000UL)))
    client.it.feed(rest.first(std::min(rest.size(), 8000UL)));
  const auto told = client.hear<produce_response>(9).responses.at(0).partition_responses;
  REQUIRE(told.size() == 3);
  for (const auto& each : told)
    CHECK(error_code{each.error_code} == error_code::invalid_record);
  CHECK(told[0].record_errors.size() == 3);
  REQUIRE(told[1].record_errors.size() == produce_calls::faulty_max - 3);
  CHECK(told[1].record_errors[7].batch_index == 7);
  CHECK(told[2].record_errors.empty());
  CHECK(client.it.batches_judged == 3);
}

TEST_CASE("Produce: a request that waits for batches with acks=0 is served after them",
          "[kafka][produce]") {
  kafka_bench client;
  const auto batch = batch_of_records(1);
  client.send(produce_of("orders", {{0, batch}}, 0), 8);
  client.send(api_versions_request{}, 2, 2);
  CHECK(client.it.out.empty());
  client.it.client.protocol().settled(
      std::vector<ingest_outcome>{{.ticket = client.it.batches.at(0).batch.from.ticket,
                                   .done = true,
                                   .first_record = record_number{0}}});
  client.it.run();
  CHECK(client.hear<api_versions_response>(2, 2).error_code == 0);
}

TEST_CASE("kafka session: a slow reader is not closed for assembly buffers that it does not hold",
          "[kafka]") {
  kafka_bench client;
  client.it.stuck = true;
  client.send(api_versions_request{}, 2, 1);
  client.send(api_versions_request{}, 2, 2);
  CHECK_FALSE(client.it.client.sweep(client.it.now + stalled_peer_ns, 0, {.assembly = true}));
}

TEST_CASE("Produce: a client that reads no responses is not read", "[kafka][produce]") {
  kafka_bench client;
  client.it.memory_scarce = GENERATE(false, true);
  client.it.stuck = true;
  const auto frame = client.frame_of(produce_of("none", std::vector<wanted_batch>(5000)), 8, 1);
  int sent = 0;
  for (; sent < 50 && client.it.receive_bytes(frame); ++sent)
    client.it.run();
  CHECK(sent < 50);
  CHECK(client.it.client.held_bytes() > 100 * KiB);
  CHECK(client.it.client.held_bytes() <
        (client.it.memory_scarce ? 0 : pending_bytes_max) + 400 * KiB);

  SECTION("until it does") {
    client.it.stuck = false;
    client.it.run();
    for (; sent > 0; --sent)
      CHECK(client.hear<produce_response>(8).responses.at(0).partition_responses.size() == 5000);
  }
  SECTION("and is closed soon while others need the memory") {
    const auto soon = client.it.now + 3 * s_in_ns;
    CHECK_FALSE(client.it.client.sweep(soon, 0, {}));
    CHECK(client.it.client.sweep(soon, 0, {.memory = true}));
    CHECK(client.it.client.held_bytes() == 0);
  }
}

TEST_CASE("kafka session: without acknowledgements only a failure is heard", "[kafka]") {
  kafka_bench client;
  const auto batch = batch_of_records(1);
  client.send(produce_of("orders", {{0, batch}}, 0), 8);
  client.it.client.protocol().settled(std::vector<ingest_outcome>{
      {.ticket = client.it.batches[0].batch.from.ticket, .first_record = record_number{0}}});
  client.it.run();
  CHECK(client.it.out.empty());
  client.send(produce_of("orders", {{0, batch}}, 0), 8);
  client.it.complete(client.it.batches[1].batch.from, true, errc::read_only);
  client.it.run();
  CHECK(client.it.out.empty());
  CHECK(client.it.client.free()); // the connection was closed
}

TEST_CASE("kafka session: a connection ends with a client that sent half a request", "[kafka]") {
  for (const bool drained : {false, true}) {
    kafka_bench client;
    const auto batch = batch_of_records(1);
    client.send(produce_of("orders", {{0, batch}}), 8, 1);
    const auto frame = client.frame_of(produce_of("orders", {{0, batch}, {1, batch}}), 8, 2);
    client.it.feed(byte_view{frame}.first(frame.size() - 10));
    if (drained)
      client.it.client.drain();
    else
      client.it.client.receive_ended(0);
    client.it.run();
    CHECK_FALSE(client.it.client.free()); // the first response is still to come
    client.it.complete(client.it.batches[0].batch.from);
    client.it.run();
    (void)client.hear<produce_response>(8, 1);
    CHECK((drained ? client.it.socket.said_all : client.it.client.free()));
  }
}

TEST_CASE("kafka session: a request that ends where a varint is due closes its connection at once",
          "[kafka]") {
  kafka_bench client;
  auto frame = client.frame_of(produce_of("orders", {}), 9, 1);
  frame.pop_back(); // The last byte counts the tagged fields.
  store_be(frame.data(), static_cast<std::uint32_t>(frame.size() - length_bytes));
  client.it.feed(frame);
  client.it.run();
  CHECK(client.it.out.empty());
  CHECK(client.it.client.free());
}

TEST_CASE("kafka session: responses leave in the order of the requests", "[kafka]") {
  kafka_bench client;
  const auto batch = batch_of_records(1);
  client.send(produce_of("orders", {{0, batch}}), 8, 1);
  client.send(metadata_request{}, 8, 2); // has to wait
  client.send(produce_of("orders", {{1, batch}}), 8, 3);
  CHECK(client.it.out.empty());
  client.it.complete(client.it.batches[0].batch.from);
  client.it.run();
  (void)client.hear<produce_response>(8, 1);
  const auto told = client.hear<metadata_response>(8, 2);
  REQUIRE(told.brokers.size() == 1);
  CHECK(told.brokers[0].host == "broker.example");
  CHECK(told.brokers[0].port == 9092);
  REQUIRE(client.it.batches.size() == 2);
  client.it.complete(client.it.batches[1].batch.from);
  client.it.run();
  (void)client.hear<produce_response>(8, 3);
}

TEST_CASE("kafka session: topics are described from what the node knows", "[kafka]") {
  kafka_bench client{{.auto_create = false}};
  client.it.hidden = "secret";
  metadata_request request{.topics = std::nullopt};
  client.send(request, 12);
  auto told = client.hear<metadata_response>(12);
  REQUIRE(told.topics.size() == 1);
  CHECK(told.topics[0].name == "orders");
  CHECK(told.topics[0].partitions.size() == 2);
  const auto id = told.topics[0].topic_id;
  request.topics.emplace();
  request.topics->push_back({.name = "missing"});
  request.topics->push_back({.name = "secret"});
  request.topics->push_back({.topic_id = id, .name = std::nullopt});
  client.send(request, 12);
  told = client.hear<metadata_response>(12);
  REQUIRE(told.topics.size() == 3);
  CHECK(told.topics[0].error_code == number_of(error_code::unknown_topic_or_partition));
  CHECK(told.topics[1].error_code == number_of(error_code::topic_authorization_failed));
  CHECK(told.topics[2].name == "orders");
}

TEST_CASE("kafka session: a topic that is asked for is made once, with the settings for it",
          "[kafka]") {
  kafka_bench client{{.num_partitions = 3, .retention_s = 60}};
  metadata_request request;
  request.topics->push_back({.name = "fresh"});
  client.send(request, 8);
  REQUIRE(client.it.requests.size() == 1);
  CHECK(client.it.requests[0].code == wire::command::create_topic_x);
  const auto wanted = wire::decode_create_topic_x(client.it.requests[0].payload);
  REQUIRE(wanted);
  CHECK(wanted->name == "fresh");
  CHECK(wanted->policy.partitions == 3U);
  CHECK(wanted->policy.max_age_secs == 60U);
  client.it.topics.put(topic_id{9}, {"fresh", {log_id{9}}});
  client.it.answer(client.it.requests[0], wire::encode_topic({.id = topic_id{9}, .name = "fresh"},
                                                             wire::topic_form::extended));
  client.it.run();
  const auto told = client.hear<metadata_response>(8);
  CHECK(told.topics[0].error_code == 0);
  CHECK(told.topics[0].partitions.size() == 1);
}

TEST_CASE("kafka session: offsets are committed while a partition has no leader", "[kafka]") {
  kafka_bench client;
  offset_commit_request request{.group_id = "g", .generation_id_or_member_epoch = 3};
  request.topics.push_back(
      {.name = "orders", .partitions = {{.partition_index = 0, .committed_offset = 50}}});
  client.send(request, 8);
  const auto answer = [&](wire::command wanted, wire::command code, byte_view payload) {
    REQUIRE(client.it.requests.size() == 1);
    CHECK(client.it.requests[0].code == wanted);
    const auto asked = std::exchange(client.it.requests, {});
    client.it.client.answer(code, payload);
    client.it.run();
    return asked[0].payload;
  };
  answer(wire::command::fetch_partitions, wire::command::error_response,
         as_bytes("FORWARD_FAILED: log 7 has no leader"));
  wire::group_positions former;
  former.offsets.push_back(
      {.at = {orders, 0}, .offset = byte_offset{4096}, .record = record_number{40}});
  const auto known = wire::encode(former);
  answer(wire::command::get_group_positions, wire::command::group_reply, known);
  const auto taken = wire::encode_kafka_code(0);
  const auto committed = wire::decode_commit_classic_group(
      answer(wire::command::commit_classic_group, wire::command::group_reply, taken));
  REQUIRE(committed);
  REQUIRE(committed->offsets.size() == 1);
  CHECK(committed->offsets[0].offset == byte_offset{4096});
  CHECK(committed->offsets[0].record == record_number{50});
  CHECK(client.hear<offset_commit_response>(8).topics[0].partitions[0].error_code == 0);
}

TEST_CASE("OffsetCommit: asks no leader in a cluster whose upgrade is finished", "[kafka]") {
  const bool finished = GENERATE(true, false);
  const runtime::formats_in_use formats{runtime::unplaced_offsets_level - (finished ? 0U : 1U)};
  kafka_bench client{{.formats = &formats}};
  client.it.nodes.list.push_back({.id = node_id{2}, .address = "two:9092"});
  offset_commit_request request{.group_id = "g"};
  request.topics.push_back(
      {.name = "orders", .partitions = {{.partition_index = 0, .committed_offset = 50}}});
  client.send(request, 8);
  REQUIRE(client.it.requests.size() == 1);
  const auto& first = client.it.requests[0];
  REQUIRE(first.code ==
          (finished ? wire::command::commit_classic_group : wire::command::fetch_partitions));
  if (finished) {
    const auto commit = wire::decode_commit_classic_group(first.payload).value();
    CHECK(commit.offsets.at(0).offset == wire::unplaced_offset);
    CHECK(commit.offsets.at(0).record == record_number{50});
  }
}

TEST_CASE("FindCoordinator: a node with a majority names itself during an election", "[kafka]") {
  kafka_bench client;
  client.it.nodes.list.push_back({.id = node_id{2}, .address = "two:9092"});
  client.it.group_logs = 1;
  const auto found = [&] {
    client.send(find_coordinator_request{.key = "shop"}, 2);
    return client.hear<find_coordinator_response>(2);
  };
  client.it.leaders.led(log_of_group("shop", 1), term{1}, node_id{2}, false);
  CHECK(found().node_id == 2);
  client.it.leaders.led(log_of_group("shop", 1), term{2}, std::nullopt, false);
  client.it.tables = tables_status::unconfirmed; // `__meta` may elect a leader at the same time.
  CHECK(found().node_id == 1);
  client.it.nodes.list[1].connected = false;
  CHECK(found().error_code == number_of(error_code::coordinator_not_available));
}

TEST_CASE("kafka session: a node without a replica names no leader that is down", "[kafka]") {
  kafka_bench client;
  // The replicas run an older version, which does not report the leader.
  client.it.nodes.list.push_back(
      {.id = node_id{2}, .address = "two:9092", .reports_leaders = false});
  client.it.nodes.list.push_back(
      {.id = node_id{3}, .address = "three:9092", .reports_leaders = false});
  client.it.leaders.placed(log_id{orders.value}, std::vector{node_id{2}, node_id{3}});
  const auto leader = [&] {
    client.send(metadata_request{.topics = std::nullopt}, 8);
    return client.hear<metadata_response>(8).topics.at(0).partitions.at(0).leader_id;
  };
  CHECK(leader() == 2);
  client.it.nodes.list[1].connected = false;
  CHECK(leader() == 3);
  client.it.nodes.list[2].connected = false;
  CHECK(leader() == -1);
}

namespace {

/// Answers the commands that are under way, the last one first, and returns their number. `reply`
/// gets the place of a command among them.
std::size_t answer_round(kafka_bench& client,
                         const std::function<control_reply(std::size_t)>& reply) {
  const auto asked = std::exchange(client.it.requests, {});
  for (auto at = asked.size(); at-- > 0;) {
    CHECK(client.it.requests.empty());
    auto answer = reply(at);
    answer.to = asked[at].from;
    client.it.client.protocol().answer(answer);
    client.it.run();
  }
  return asked.size();
}

control_reply group_reply_of(kafka_bytes payload) {
  control_reply reply;
  reply.code = wire::command::group_reply;
  reply.payload = std::move(payload);
  return reply;
}

} // namespace

TEST_CASE("OffsetFetch: asks 16 groups at once, whose answers come in any order", "[kafka]") {
  std::vector<std::string> names(20);
  offset_fetch_request request;
  for (std::size_t at = 0; at < names.size(); ++at) {
    names[at] = "group-" + std::to_string(at);
    request.groups.push_back({.group_id = names[at], .topics = std::nullopt});
  }
  kafka_bench client;
  client.send(request, 8);
  std::size_t first = 0;
  const auto offset_of_group = [&](std::size_t at) {
    wire::group_positions stored;
    stored.offsets.push_back({.at = {orders, 0}, .record = record_number{40 + first + at}});
    return group_reply_of(wire::encode(stored));
  };
  first = answer_round(client, offset_of_group);
  CHECK(first == 16);
  CHECK(answer_round(client, offset_of_group) == 4);
  const auto response = client.hear<offset_fetch_response>(8);
  REQUIRE(response.groups.size() == names.size());
  for (std::size_t at = 0; at < names.size(); ++at) {
    CHECK(response.groups[at].group_id == names[at]);
    CHECK(response.groups[at].topics.at(0).partitions.at(0).committed_offset ==
          static_cast<std::int64_t>(40 + at));
  }
}

TEST_CASE("DescribeGroups: asks different groups at once, and a repeated one afterwards",
          "[kafka]") {
  const std::string too_long(wire::group_name_bytes_max + 1, 'x');
  kafka_bench client;
  client.send(describe_groups_request{.groups = {"a", too_long, "b", "a"}}, 0);
  const auto first_is_described = [](std::size_t at) {
    describe_groups_response described;
    described.groups.push_back({.group_id = "a", .group_state = "Stable"});
    kafka_bytes body;
    writer{body, 0, false}(described);
    auto reply = group_reply_of(std::move(body));
    if (at > 0) {
      const auto why = as_bytes("FORWARD_FAILED: the group has no leader");
      reply.code = wire::command::error_response;
      reply.payload.assign(why.begin(), why.end());
    }
    return reply;
  };
  CHECK(answer_round(client, first_is_described) == 2);
  CHECK(answer_round(client, first_is_described) == 1);
  const auto groups = client.hear<describe_groups_response>(0).groups;
  REQUIRE(groups.size() == 4);
  CHECK(groups[0].group_state == "Stable");
  CHECK(groups[1].error_code == number_of(error_code::invalid_group_id));
  CHECK(groups[2].group_id == "b");
  CHECK(groups[2].error_code != 0);
  CHECK(groups[3].group_state == "Stable");
}

TEST_CASE("ListGroups: asks 16 group logs at once", "[kafka]") {
  kafka_bench client;
  client.it.group_logs = 20;
  client.send(list_groups_request{}, 0);
  std::size_t first = 0;
  const auto group_of_log = [&](std::size_t at) {
    wire::group_list listed{.logs = 20};
    listed.groups.push_back({.name = std::to_string(first + at)});
    return group_reply_of(bytes_of(wire::encode(listed)));
  };
  first = answer_round(client, group_of_log);
  CHECK(first == 16);
  CHECK(answer_round(client, group_of_log) == 4);
  const auto response = client.hear<list_groups_response>(0);
  CHECK(response.error_code == 0);
  REQUIRE(response.groups.size() == 20);
  for (std::size_t at = 0; at < response.groups.size(); ++at)
    CHECK(response.groups[at].group_id == std::to_string(at));
}

TEST_CASE("OffsetForLeaderEpoch: 16 lookups overlap, and shards answer in any order", "[kafka]") {
  constexpr std::size_t count = 18;
  constexpr std::size_t refused = 3;
  runtime::message_pool<read_reply> messages{count};
  kafka_bench client;
  offset_for_leader_epoch_request request;
  for (std::size_t at = 0; at < count; ++at)
    request.topics.push_back(
        {.topic = "orders", .partitions = {{.leader_epoch = static_cast<std::int32_t>(at)}}});
  client.send(request, 3);
  for (const std::size_t overlapping : {16U, 2U}) {
    auto asked = std::exchange(client.it.requests, {});
    REQUIRE(asked.size() == overlapping);
    std::ranges::reverse(asked);
    for (const auto& each : asked) {
      const auto epoch = wire::decode_offset_lookup(each.payload).value().value;
      fetched_partitions what;
      what.ticket = each.from.ticket;
      what.older = messages.take();
      what.older->kind = read_kind::lookup;
      what.older->done = epoch != refused;
      what.older->refusal = errc::not_leader;
      what.older->start_record = record_number{100 + epoch};
      client.it.client.protocol().answer(std::move(what));
      client.it.run();
    }
  }
  const auto response = client.hear<offset_for_leader_epoch_response>(3);
  REQUIRE(response.topics.size() == count);
  for (std::size_t at = 0; at < count; ++at) {
    const auto& found = response.topics[at].partitions.at(0);
    CHECK(found.error_code ==
          number_of(at == refused ? error_code::not_leader_or_follower : error_code::none));
    CHECK(found.end_offset == (at == refused ? -1 : static_cast<std::int64_t>(100 + at)));
  }
}

TEST_CASE("OffsetCommit: a topic may be deleted in any pause of a long request", "[kafka]") {
  constexpr std::size_t count = 2000;
  offset_commit_request request{.group_id = "g"};
  request.topics.push_back({.name = "orders"});
  request.topics[0].partitions.resize(count);
  int pauses = 0;
  for (;; ++pauses) {
    kafka_bench client;
    client.it.turn_over = true;
    REQUIRE(client.it.receive_bytes(client.frame_of(request, 2, 1)));
    for (int turn = 0; turn < pauses && std::exchange(client.it.active, false); ++turn)
      client.it.work();
    if (!client.it.requests.empty())
      break; // The handler has passed all entries.
    REQUIRE(pauses < 100);
    client.it.topics.remove(orders);
    client.it.run();
    REQUIRE(client.it.requests.empty());
    const auto results = client.hear<offset_commit_response>(2).topics.at(0).partitions;
    REQUIRE(results.size() == count);
    CHECK(results.front().error_code == number_of(error_code::unknown_topic_or_partition));
    CHECK(results.back().error_code == number_of(error_code::unknown_topic_or_partition));
  }
  CHECK(pauses > 5);
}

TEST_CASE("DescribeTopicPartitions: answers each name once, in order", "[kafka]") {
  describe_topic_partitions_request request;
  for (const std::string_view name : {"z", "orders", "a", "z", "orders"})
    request.topics.push_back({.name = name});
  kafka_bench client;
  client.send(request, 0);
  const auto topics = client.hear<describe_topic_partitions_response>(0).topics;
  REQUIRE(topics.size() == 3);
  CHECK(topics[0].name == "a");
  CHECK(topics[1].partitions.size() == 2);
  CHECK(topics[2].name == "z");
}

TEST_CASE("OffsetFetch: omits an epoch that the log has not reached, and asks no leader",
          "[kafka]") {
  for (const std::uint32_t leaders : {2U, 7U}) {
    kafka_bench client;
    client.it.leaders.led(log_id{orders.value}, term{leaders}, node_id{1}, true);
    offset_fetch_request request{.group_id = "g"};
    request.topics->push_back({.name = "orders", .partition_indexes = {0}});
    client.send(request, 5);
    wire::group_positions stored;
    stored.offsets.push_back({.at = {orders, 0}, .record = record_number{40}, .leader_epoch = 7});
    client.it.client.answer(wire::command::group_reply, wire::encode(stored));
    client.it.run();
    const auto told = client.hear<offset_fetch_response>(5).topics.at(0).partitions.at(0);
    CHECK(told.committed_offset == 40);
    CHECK(told.committed_leader_epoch == (leaders == 7 ? 7 : -1));
  }
}

TEST_CASE("OffsetFetch: a member that must retry also gets STALE_MEMBER_EPOCH for its partitions",
          "[kafka]") {
  for (const std::int32_t member_epoch : {-1, 3}) {
    kafka_bench client;
    client.it.tables = tables_status::behind;
    offset_fetch_request request;
    request.groups.push_back({.group_id = "g", .member_epoch = member_epoch});
    request.groups[0].topics->push_back({.name = "just-created", .partition_indexes = {0}});
    client.send(request, 9);
    const auto group = client.hear<offset_fetch_response>(9).groups.at(0);
    CHECK(group.error_code == number_of(error_code::coordinator_load_in_progress));
    if (member_epoch < 0)
      CHECK(group.topics.empty());
    else
      CHECK(group.topics.at(0).partitions.at(0).error_code ==
            number_of(error_code::stale_member_epoch));
  }
}

TEST_CASE("kafka session: who has not shown a token is served nothing but the way to do so",
          "[kafka]") {
  kafka_bench client;
  client.it.known = false;
  client.send(api_versions_request{}, 3);
  (void)client.hear<api_versions_response>(3);
  client.send(sasl_handshake_request{.mechanism = "PLAIN"}, 1); // in clear text
  CHECK(client.hear<sasl_handshake_response>(1).error_code ==
        number_of(error_code::unsupported_sasl_mechanism));
  client.send(metadata_request{}, 8);
  CHECK(client.it.client.free()); // the connection was closed
}

TEST_CASE("kafka session: before the upgrade is finished clients see what is missing", "[kafka]") {
  const runtime::formats_in_use older{2};
  kafka_bench client{{.formats = &older}};
  client.send(api_versions_request{}, 3);
  CHECK(client.it.out.empty()); // those of a new cluster rise in a moment
  client.it.now += 4 * s_in_ns;
  client.it.client.protocol().tick();
  client.it.run();
  CHECK(client.hear<api_versions_response>(3).api_keys.size() == 2);
  client.send(metadata_request{}, 8);
  (void)client.hear<metadata_response>(8);
  const auto batch = batch_of_records(1);
  client.send(produce_of("orders", {{0, batch}}), 8);
  CHECK(client.it.batches.empty());
  CHECK(client.it.client.free());
}

TEST_CASE("kafka session: a node with a new disk does not take its formats for the cluster's",
          "[kafka]") {
  const runtime::formats_in_use oldest{1};
  kafka_bench client{{.formats = &oldest}};
  client.it.tables = tables_status::incomplete;
  client.send(api_versions_request{}, 3);
  client.it.now += 4 * s_in_ns;
  client.it.client.protocol().tick();
  client.it.run();
  CHECK(client.it.out.empty());
  CHECK(client.it.client.free());
}

namespace {

/// One of each request, in its oldest and its newest version.
std::vector<kafka_bytes> all_requests() {
  std::vector<kafka_bytes> frames;
  const auto add = [&](const auto& request) {
    for (const auto version : {request.api.oldest, request.api.newest})
      frames.push_back(kafka_bench::frame_of(request, version, 1));
  };
  [&]<class... Request>(const std::tuple<Request...>&) { (add(Request{}), ...); }(requests{});
  const auto batch = batch_of_records(4);
  add(produce_of("orders", {{0, batch}, {1, batch}}));
  fetch_request fetch{.max_wait_ms = 1, .max_bytes = 1000};
  fetch.topics.push_back({.topic = "orders", .partitions = {{.partition = 0}, {.partition = 1}}});
  add(fetch);
  list_offsets_request offsets;
  offsets.topics.push_back(
      {.name = "orders", .partitions = {{.partition_index = 0, .timestamp = 1'600'000'000'000}}});
  add(offsets);
  create_topics_request topics;
  topics.topics.push_back(
      {.name = "fresh", .num_partitions = 2, .configs = {{.name = "flush.ms", .value = "1"}}});
  add(topics);
  join_group_request join{.group_id = "g", .member_id = "m", .protocol_type = "consumer"};
  join.protocols.push_back({.name = "range", .metadata = batch});
  add(join);
  return frames;
}

/// Whatever the node is asked and sent, in words that need not fit.
void answer_all(kafka_bench& client, wire::test::random_source& random) {
  for (const auto& each : std::exchange(client.it.requests, {})) {
    kafka_bytes words(random.up_to(60));
    for (auto& one : words)
      one = static_cast<std::byte>(random.up_to(255));
    if (client.it.client.free() || each.from.generation != client.it.client.generation())
      return;
    const bool refuses = each.code == wire::command::fetch_partitions || random.up_to(3) == 0;
    client.it.client.answer(refuses ? wire::command::error_response : wire::command::topic_response,
                            words);
    client.it.run();
  }
  for (const auto& each : std::exchange(client.it.batches, {}))
    client.it.complete(each.batch.from, random.up_to(1) == 0, errc::not_leader);
  client.it.run();
}

} // namespace

TEST_CASE("kafka session: a changed request is answered, or ends the connection", "[kafka]") {
  wire::test::random_source random{"kafka requests"};
  const auto frames = all_requests();
  int answered = 0;
  int ended = 0;
  for (int i = 0; i < 4000; ++i) {
    kafka_bench client;
    client.it.known = random.up_to(9) != 0;
    for (int request = 0; request < 2; ++request) {
      auto frame = frames[random.up_to(frames.size() - 1)];
      for (auto changes = random.up_to(3); changes > 0; --changes)
        frame[random.up_to(frame.size() - 1)] = static_cast<std::byte>(random.up_to(255));
      for (byte_view rest{frame}; !rest.empty();) {
        const auto size = std::min<std::size_t>(rest.size(), 1 + random.up_to(200));
        if (!client.it.receive_bytes(rest.first(size)))
          break; // it reads no further, or has ended
        client.it.run();
        rest = rest.subspan(size);
      }
      for (int round = 0; round < 8; ++round)
        answer_all(client, random);
    }
    answered += client.it.out.empty() ? 0 : 1;
    ended += client.it.client.free() ? 1 : 0;
    CHECK(client.it.kept_bytes == 0);
  }
  CHECK(answered > 1000);
  CHECK(ended > 500);
}

namespace {

/// A filler stands in for a reader: each list gets one element, and each text is a topic's name.
struct request_filler {
  void operator()(std::string_view& text) { text = "orders"; }
  template <class T>
  void operator()(std::vector<T>& list) {
    (*this)(list.emplace_back());
  }
  template <class T>
  void operator()(std::optional<T>& value) {
    if (value)
      (*this)(*value);
  }
  template <class T>
  void operator()(T& value) {
    if constexpr (requires { T::layout(value, *this); })
      T::layout(value, *this);
  }
  void end(const auto&... /*tagged*/) const noexcept {}

  std::int16_t version = 0;
};

/// Checks that a request is answered although each command to the cluster fails, and that the
/// metrics have exactly this request and the error codes of its response.
void check_counted(std::int16_t key, const kafka_bytes& frame,
                   const std::function<std::vector<std::int16_t>(kafka_bench&)>& hear_codes) {
  const options chosen;
  kafka_bench client{chosen};
  client.it.feed(frame);
  for (int round = 0; round < 20 && client.it.out.empty(); ++round) {
    if (!std::exchange(client.it.requests, {}).empty())
      client.it.client.answer(wire::command::error_response,
                              as_bytes("FORWARD_FAILED: the cluster has no leader"));
    client.it.now += s_in_ns;
    (void)client.it.client.sweep(client.it.now, 0, {});
    client.it.run();
  }
  const auto codes = hear_codes(client);
  const auto text = chosen.metrics->text();
  const auto label = "{request=\"" + std::string{find_request(key)->name} + '"';
  INFO(label);
  CHECK(text.find("lance_kafka_requests_total" + label + "} 1\n") != std::string::npos);
  CHECK(text.find("lance_kafka_request_seconds_count" + label + "} 1\n") != std::string::npos);
  CHECK((text.find("errors_total{") == std::string::npos) == codes.empty());
  for (const auto code : codes) {
    CHECK(code != number_of(error_code::unknown_server_error));
    CHECK(text.find("lance_kafka_request_errors_total" + label + ",error=\"" + error_name(code) +
                    "\"} " + std::to_string(std::ranges::count(codes, code)) + "\n") !=
          std::string::npos);
  }
}

template <class Request, class Response>
void check_counted_in_all_versions() {
  for (auto version = Request::api.oldest; version <= Request::api.newest; ++version) {
    CAPTURE(Request::api.key, version);
    Request request;
    request_filler{version}(request);
    if constexpr (std::is_same_v<Request, produce_request>)
      request.acks = -1;
    check_counted(Request::api.key, kafka_bench::frame_of(request, version, 1),
                  [version](kafka_bench& client) {
                    std::vector<std::int16_t> codes;
                    error_finder{version, [&](std::int16_t code) { codes.push_back(code); }}(
                        client.hear<Response>(version));
                    return codes;
                  });
  }
}

} // namespace

TEST_CASE("request table: each request is answered in each version, and counted by its name",
          "[kafka]") {
  [&]<class... Request, class... Response>(const std::tuple<Request...>&,
                                           const std::tuple<Response...>&) {
    (check_counted_in_all_versions<Request, Response>(), ...);
  }(requests{}, responses{});
  CHECK(error_name(-1) == "UNKNOWN_SERVER_ERROR");
  CHECK(error_name(number_of(error_code::not_coordinator)) == "NOT_COORDINATOR");
  CHECK(error_name(-2) == "-2");
}

TEST_CASE("kafka session: SCRAM needs no TLS, and a token that has the keys", "[kafka]") {
  const auto secret = as_bytes("the secret");
  const auto log_in = [&](std::string_view name, kafka_bench& client) {
    client.it.known = false;
    REQUIRE(client.it.tokens.add({.name = "old", .hash = runtime::hash_secret(secret)}));
    REQUIRE(client.it.tokens.add({.name = "shop",
                                  .hash = runtime::hash_secret(secret),
                                  .scram = runtime::make_scram_keys(secret).value()}));
    client.send(sasl_handshake_request{.mechanism = "SCRAM-SHA-512"}, 1);
    CHECK(client.hear<sasl_handshake_response>(1).error_code == 0);
    const auto message = "n,,n=" + std::string{name} + ",r=abc";
    client.send(sasl_authenticate_request{.auth_bytes = as_bytes(message)}, 2);
    return client.hear<sasl_authenticate_response>(2);
  };
  {
    kafka_bench client;
    const auto told = log_in("old", client);
    CHECK(told.error_code == number_of(error_code::sasl_authentication_failed));
    CHECK(told.error_message->find("lnc token") != std::string_view::npos);
    CHECK(client.it.socket.said_all); // the connection ends
  }
  {
    kafka_bench client;
    CHECK(log_in("nobody", client).error_code == number_of(error_code::sasl_authentication_failed));
  }
  kafka_bench client;
  const auto told = log_in("shop", client);
  CHECK(told.error_code == 0);
  const std::string challenge{as_text(told.auth_bytes)};
  CHECK(challenge.starts_with("r=abc"));
  const auto wrong =
      "c=biws," + challenge.substr(0, challenge.find(',')) + ",p=" + std::string(86, 'A') + "==";
  client.send(sasl_authenticate_request{.auth_bytes = as_bytes(wrong)}, 2);
  CHECK(client.hear<sasl_authenticate_response>(2).error_code ==
        number_of(error_code::sasl_authentication_failed));
  CHECK(client.it.logged_in_as.empty());
  CHECK(client.it.socket.said_all);
}

} // namespace lance::actors::kafka
