#include "client/kafka/broker_pool.hpp"

#include <catch2/catch.hpp>

#include "runtime/scram.hpp"
#include "tests/client/kafka/scripted_broker.hpp"

namespace lance::client::kafka {

namespace {

struct pool_story {
  testing::scripted_broker broker;
  credentials login;
  std::string reply;
  broker_pool pool{{.dial = broker.dial(),
                    .login = [this] { return outcome<credentials>{login}; },
                    .timeout = std::chrono::minutes{5}}};

  std::shared_ptr<exchange> list_groups(std::int32_t id = 1) {
    auto asked = exchange_of(wire::kafka::list_groups_request{});
    asked->where = {"one", 9092};
    pool.submit(purpose::control, id, asked);
    pool.wait_until([&] { return asked->done; });
    return asked;
  }
  pool_story() {
    broker.on<wire::kafka::list_groups_request>(
        [](const auto&) { return wire::kafka::list_groups_response{.groups = {{"billing"}}}; });
    broker.on<wire::kafka::sasl_handshake_request>(
        [](const auto&) { return wire::kafka::sasl_handshake_response{}; });
  }
};

} // namespace

TEST_CASE("broker_pool: requests share a connection, and use the newest common version") {
  pool_story story;
  const auto first = story.list_groups();
  const auto second = story.list_groups();
  CHECK(response_of<wire::kafka::list_groups_response>(*second).value().groups.at(0).group_id ==
        "billing");
  CHECK(second->version == wire::kafka::list_groups_request::api.newest);
  CHECK(first->first_of_connection);
  CHECK_FALSE(second->first_of_connection);
  CHECK(story.broker.connections == 1);
}

TEST_CASE("broker_pool: a broker of another cluster than the first gets no request") {
  pool_story story;
  REQUIRE_FALSE(story.list_groups()->fault);
  story.broker.metadata.cluster_id = "new";
  CHECK(story.list_groups(2)->fault.value().code == foreign_broker);
}

TEST_CASE("broker_pool: a response with a bad length or id fails, and the next one connects") {
  pool_story story;
  const auto word = GENERATE(as<std::string>{}, std::string{"\x7f\xff\xff\xff"},
                             std::string{"\xff\xff\xff\xff"}, std::string("\0\0\0\4abcd", 8));
  story.broker.on_frame(wire::kafka::list_groups_request::api.key, [&](const auto&, byte_view) {
    const auto bytes = as_bytes(word);
    return std::vector<std::byte>{bytes.begin(), bytes.end()};
  });
  CHECK(story.list_groups()->fault.value().code == errc::bad_frame);
  CHECK(story.list_groups()->first_of_connection);
}

TEST_CASE("broker_line: a request fails when the broker stops in the middle of its response") {
  testing::scripted_broker broker;
  const auto key = wire::kafka::list_groups_request::api.key;
  broker.on_frame(key, [](const auto&, byte_view) { return std::vector<std::byte>(2); });
  broker_line line{broker.dial()({"one", 9092}, deadline::never()).value(),
                   {"one", 9092},
                   std::chrono::milliseconds{1}};
  line.set_versions({{key, {0, 5}}});
  const auto asked = exchange_of(wire::kafka::list_groups_request{});
  line.complete(asked, deadline::never());
  CHECK(asked->fault.value().code == errc::timed_out);
}

TEST_CASE("broker_pool: a refused login does not repeat the broker's message") {
  pool_story story;
  story.login = {sasl_mechanism::plain, "ann", "hunter2"};
  story.broker.on<wire::kafka::sasl_authenticate_request>([&](const auto& request) {
    story.reply = as_text(request.auth_bytes);
    return wire::kafka::sasl_authenticate_response{58, story.reply};
  });
  const auto why = story.list_groups()->fault.value();
  CHECK(story.reply == std::string("\0ann\0hunter2", 12));
  CHECK(why.code == errc::not_authenticated);
  CHECK_THAT(why.sentence, !Catch::Contains("hunter2"));
}

TEST_CASE("broker_pool: a session that ends is replaced before the next request") {
  pool_story story;
  story.login = {sasl_mechanism::plain, "ann", "hunter2"};
  story.broker.on<wire::kafka::sasl_authenticate_request>([](const auto&) {
    return wire::kafka::sasl_authenticate_response{.session_lifetime_ms = 1};
  });
  CHECK_FALSE(story.list_groups()->fault);
  CHECK_FALSE(story.list_groups()->fault);
  CHECK(story.broker.connections == 2);
}

TEST_CASE("broker_pool: SCRAM needs the broker's proof too") {
  const bool proves = GENERATE(true, false);
  pool_story story;
  story.login = {sasl_mechanism::scram_sha_256, "ann", "hunter2"};
  const auto password =
      runtime::with_secret({runtime::scram_hash::sha_256, 4096, "salt"}, as_bytes("hunter2"));
  runtime::scram_exchange server{runtime::scram_hash::sha_256, "chance"};
  story.broker.on<wire::kafka::sasl_authenticate_request>([&](const auto& request) {
    const auto message = as_text(request.auth_bytes);
    if (story.reply.empty())
      story.reply = server.begin(message) ? server.challenge(password) : "";
    else
      story.reply = proves ? server.finish(message).value_or("") : "v=AAAA";
    return wire::kafka::sasl_authenticate_response{.auth_bytes = as_bytes(story.reply)};
  });
  CHECK(story.list_groups()->fault.has_value() == !proves);
}

} // namespace lance::client::kafka
