#include "actors/mirror/kafka_source.hpp"

#include <catch2/catch.hpp>

#include "tests/client/kafka/scripted_broker.hpp"

namespace lance::actors::mirror::kafka_source_test {

namespace api = wire::kafka;
using wire::mirror_cause;

constexpr api::uuid orders_id{std::byte{7}};
constexpr std::uint64_t timeout_ns = 300 * s_in_ns;

struct story {
  client::testing::scripted_broker broker;
  std::unique_ptr<cluster::mirror::source_cluster> source;

  explicit story(std::vector<std::string> from = {"one:9092"}) {
    broker.metadata.topics = {
        {.name = "orders", .topic_id = orders_id, .partitions = {{0, 1, 1, 4}, {0, 0, 1, 3}}},
        {.name = "__consumer_offsets", .is_internal = true, .partitions = {{0, 0, 1, 0}}}};
    broker.on<api::find_coordinator_request>([](const auto& request) {
      api::find_coordinator_response response;
      for (const auto key : request.coordinator_keys)
        response.coordinators.push_back({key, 1, "one", 9092});
      return response;
    });
    source = make_kafka_source({.name = "old", .from = std::move(from)},
                               {.dial = broker.dial(), .timeout = std::chrono::minutes{5}});
  }
  cluster::mirror::source_fetched fetch(const cluster::mirror::source_fetch_limits& limits = {}) {
    const std::vector<cluster::mirror::source_offset> from{{{"orders", 0}, 10},
                                                           {{"orders", 1}, 20}};
    source->start_fetch(1, from, limits);
    return source->finish_fetches(timeout_ns).at(0);
  }
  std::map<std::uint64_t, cluster::mirror::source_produced> produced(std::size_t count) {
    std::map<std::uint64_t, cluster::mirror::source_produced> all;
    while (all.size() < count)
      for (const auto& each : source->finish_produces(timeout_ns))
        REQUIRE(all.emplace(each.cookie, each).second);
    return all;
  }
};

TEST_CASE("kafka_source: the catalog passes over a dead address, and isolates a bad topic") {
  story the{{"down:9092", "one:9092"}};
  the.broker.metadata.topics.push_back({.name = "twice", .partitions = {{0, 0, 1}, {0, 0, 1}}});
  const auto catalog = the.source->catalog({}).value();
  CHECK(catalog.cluster == "old");
  REQUIRE(catalog.topics.size() == 2);
  CHECK(catalog.topics[0].uuid == wire::topic_uuid_text(orders_id));
  CHECK(catalog.topics[0].partitions.at(0).epoch == 3);
  CHECK(catalog.topics[1].error.cause == mirror_cause::bad_answer);
}

TEST_CASE("kafka_source: an address that the dialer refuses is named before one that is down") {
  story the{{"down:9092", "forbidden:9092"}};
  CHECK(the.source->catalog({}).error().cause == mirror_cause::address_refused);
}

TEST_CASE("kafka_source: another cluster at the same address is refused") {
  story the;
  REQUIRE(the.source->catalog({}));
  the.broker.metadata.cluster_id = "new";
  CHECK(the.source->catalog({}).error().cause == mirror_cause::other_cluster);
}

TEST_CASE("kafka_source: a fetch names the id and the epochs, and takes only what it asked for") {
  story the;
  REQUIRE(the.source->catalog({}));
  api::fetch_request seen;
  api::fetch_response answer;
  answer.responses.push_back({.topic_id = orders_id});
  answer.responses[0].partitions.push_back(
      {.partition_index = 1, .high_watermark = 25, .records = as_bytes("batch")});
  the.broker.on<api::fetch_request>([&](const auto& request) {
    seen = request;
    return answer;
  });
  const auto first = the.fetch();
  CHECK(seen.topics.at(0).topic_id == orders_id);
  CHECK(seen.topics.at(0).partitions.at(1).current_leader_epoch == 4);
  CHECK(first.reconnected);
  CHECK(first.partitions.at(0).asked.offset == 20);
  CHECK(as_text(first.partitions.at(0).batches) == "batch");

  answer.responses[0].partitions[0].partition_index = 2;
  const auto second = the.fetch();
  CHECK_FALSE(second.reconnected);
  CHECK(second.error.cause == mirror_cause::bad_answer);
}

TEST_CASE("kafka_source: a fetch beyond its bound ends with the front of the large partition") {
  story the;
  REQUIRE(the.source->catalog({}));
  const auto large = "front" + std::string(18 * MiB, 'x');
  the.broker.on<api::fetch_request>([&](const auto&) {
    api::fetch_response answer;
    auto& topic = answer.responses.emplace_back();
    topic.topic_id = orders_id;
    topic.partitions.push_back({.partition_index = 0, .records = as_bytes("small")});
    topic.partitions.push_back({.partition_index = 1, .records = as_bytes(large)});
    return answer;
  });
  const auto fetched = the.fetch({.bytes = 1024});
  REQUIRE(fetched.partitions.size() == 2);
  CHECK(as_text(fetched.partitions[0].batches) == "small");
  CHECK(as_text(fetched.partitions[1].batches).starts_with("front"));
  CHECK(fetched.partitions[1].batches.size() < large.size());
}

TEST_CASE("kafka_source: wake() ends the next wait") {
  story the;
  the.source->wake();
  CHECK(the.source->finish_fetches(~std::uint64_t{0}).empty());
}

TEST_CASE("kafka_source: a request has one batch of each partition, and keeps their order") {
  story the;
  REQUIRE(the.source->catalog({}));
  std::vector<std::string> requests;
  the.broker.on<api::produce_request>([&](const auto& request) {
    api::produce_response answer;
    answer.responses.push_back({.name = "orders"});
    auto& sizes = requests.emplace_back();
    for (const auto& each : request.topic_data.at(0).partition_data) {
      sizes += std::to_string(each.records->size());
      answer.responses[0].partition_responses.push_back(
          {.index = each.index, .base_offset = std::ssize(*each.records) * 100});
    }
    return answer;
  });
  the.source->start_produce(1, {"orders", 0}, std::vector<std::byte>(1));
  the.source->start_produce(2, {"orders", 0}, std::vector<std::byte>(2));
  the.source->start_produce(3, {"orders", 1}, std::vector<std::byte>(3));
  the.source->start_produce(4, {"unknown", 0}, std::vector<std::byte>(4));
  const auto ended = the.produced(4);
  CHECK(requests == std::vector<std::string>{"13", "2"});
  CHECK(ended.at(2).offset == 200);
  CHECK(ended.at(3).offset == 300);
  CHECK(ended.at(4).error == 3);
}

TEST_CASE("kafka_source: a lost connection fails all later batches, and repeats none") {
  story the;
  REQUIRE(the.source->catalog({}));
  int requests = 0;
  the.broker.on_frame(api::produce_request::api.key, [&](const auto&, byte_view) {
    ++requests;
    return std::vector<std::byte>{};
  });
  for (std::uint64_t cookie = 0; cookie < 9; ++cookie)
    the.source->start_produce(cookie, {"orders", 0}, std::vector<std::byte>(1));
  for (const auto& each : the.produced(9))
    CHECK(each.second.error == 7);
  CHECK(requests == 1);
}

TEST_CASE("kafka_source: a time behind the last record gives the watermark") {
  story the;
  the.broker.on<api::list_offsets_request>([](const auto& request) {
    api::list_offsets_response answer;
    answer.topics.push_back({.name = "orders"});
    for (const auto& each : request.topics.at(0).partitions) {
      const std::int64_t by_time = each.partition_index == 0 ? 5 : -1;
      answer.topics[0].partitions.push_back(
          {.partition_index = each.partition_index, .offset = each.timestamp < 0 ? 9 : by_time});
    }
    return answer;
  });
  const std::vector<cluster::mirror::source_partition> asked{
      {"orders", 1}, {"orders", 0}, {"orders", 2}};
  const auto found = the.source->offsets(asked, cluster::mirror::source_position::time, 1000);
  CHECK(found.at(0).value() == 9);
  CHECK(found.at(1).value() == 5);
  CHECK(found.at(2).error().cause == mirror_cause::not_listed);
}

TEST_CASE("kafka_source: a group that DescribeGroups calls dead may have members") {
  story the;
  the.broker.on<api::describe_groups_request>([](const auto& request) {
    api::describe_groups_response answer;
    for (const auto name : request.groups) {
      answer.groups.push_back({.group_id = name, .group_state = name == "old" ? "Stable" : "Dead"});
      answer.groups.back().members.resize(name == "old" ? 3 : 0);
    }
    return answer;
  });
  the.broker.on<api::consumer_group_describe_request>([](const auto& request) {
    api::consumer_group_describe_response answer;
    for (const auto name : request.group_ids) {
      answer.groups.push_back({.group_id = name});
      if (name == "new")
        answer.groups.back().members.resize(2);
      else
        answer.groups.back().error_code = 69;
    }
    return answer;
  });
  the.broker.on<api::list_groups_request>([](const auto&) {
    return api::list_groups_response{.groups = {{"streams", "streams", "Stable"}}};
  });
  const std::vector<std::string> names{"old", "new", "streams", "none"};
  std::vector<std::uint32_t> counts;
  for (const auto& each : the.source->members(names))
    counts.push_back(each.value());
  CHECK(counts == std::vector<std::uint32_t>{3, 2, 1, 0});
}

TEST_CASE("kafka_source: an unstable offset fails its group and no other") {
  story the;
  the.broker.on<api::offset_fetch_request>([](const auto& request) {
    api::offset_fetch_response answer;
    for (const auto& each : request.groups) {
      auto& group = answer.groups.emplace_back();
      group.group_id = each.group_id;
      group.topics.push_back({"orders", {{0, 12, 3, "note"}, {1, -1}}});
      if (each.group_id == "open" && request.require_stable)
        group.topics[0].partitions[1].error_code = 88;
    }
    return answer;
  });
  const std::vector<std::string> names{"open", "billing"};
  CHECK(the.source->group_offsets(names, false).at(0));
  const auto found = the.source->group_offsets(names, true);
  CHECK_FALSE(found.at(0));
  CHECK(found.at(1).value() ==
        std::vector<wire::mirror_offset>{{"billing", "orders", 0, 12, "note"}});
}

TEST_CASE("kafka_source: a source without an authorizer has no fence") {
  story the;
  the.broker.on<api::describe_acls_request>(
      [](const auto&) { return api::describe_acls_response{.error_code = 54}; });
  CHECK(the.source->acls({}, -1).error().cause == mirror_cause::no_fence);
}

TEST_CASE("kafka_source: the default for topics without ACLs is known only if a broker shows it") {
  using enum cluster::mirror::default_access;
  story the;
  api::describe_configs_response response;
  auto& configs = response.results.emplace_back().configs;
  the.broker.on<api::describe_configs_request>([&](const auto&) { return response; });
  CHECK(the.source->access_without_acls() == unknown);
  configs.push_back({.name = "super.users", .value = std::nullopt});
  CHECK(the.source->access_without_acls() == denied);
  configs.push_back({.name = "allow.everyone.if.no.acl.found", .value = std::nullopt});
  CHECK(the.source->access_without_acls() == unknown);
  configs.back().value = "true";
  CHECK(the.source->access_without_acls() == allowed);
}

} // namespace lance::actors::mirror::kafka_source_test
