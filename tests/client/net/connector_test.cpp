#include "client/net/connector.hpp"

#include <catch2/catch.hpp>

#include "tests/client/fake_server.hpp"

using namespace lance;
using namespace lance::client;
using namespace lance::client::testing;

namespace {

// Nobody listens here: the port was just given back.
endpoint nobody() {
  const fake_server gone{[](peer&, int) {}};
  return gone.where();
}

void stay_alive(peer& from, int) {
  from.hides_greetings = false;
  while (from.read())
    from.send(wire::keepalive_header());
}

} // namespace

TEST_CASE("nobody there is a retriable failure that names the server") {
  connection_options options;
  options.servers = {nobody()};
  const auto line = connector{options}.connect(soon());
  REQUIRE_FALSE(line);
  CHECK(line.error().code == errc::io_failed);
  CHECK(line.error().retriable);
  CHECK(line.error().node == to_text(options.servers[0]));
  CHECK(line.error().sentence.find("refused") != std::string::npos);
}

TEST_CASE("a host that does not exist is told as such") {
  const auto line = dial({"no-such-host.invalid", 1}, soon());
  REQUIRE_FALSE(line);
  CHECK(line.error().sentence.find("looking up") != std::string::npos);
}

TEST_CASE("the first server that answers is taken, and stays the first") {
  fake_server server{stay_alive};
  auto options = server.options();
  options.servers.insert(options.servers.begin(), nobody());
  std::vector<endpoint> dialled;
  options.dial = [&](const endpoint& where, deadline until) {
    dialled.push_back(where);
    return dial(where, until);
  };
  connector to{options};
  REQUIRE(to.connect(soon()));
  const auto again = to.connect(soon());
  REQUIRE(again);
  CHECK((*again)->node() == to_text(server.where()));
  CHECK(dialled.size() == 3);
}

TEST_CASE("a leader that was named is tried first, nonsense is not") {
  std::vector<std::string> dialled;
  connection_options options;
  options.servers = {{"a", 1}, {"b", 2}};
  options.dial = [&](const endpoint& where, deadline) -> outcome<std::unique_ptr<transport>> {
    dialled.push_back(to_text(where));
    return refuse(errc::io_failed, "not today");
  };
  connector to{options};
  to.prefer("b:2");
  to.prefer("");
  to.prefer("not an address");
  CHECK_FALSE(to.connect(soon()));
  to.prefer("10.0.0.9:1992");
  CHECK_FALSE(to.connect(soon()));
  CHECK(dialled == std::vector<std::string>{"b:2", "a:1", "10.0.0.9:1992", "a:1", "b:2"});
}

namespace {

// Says hello as a node of that cluster, and knows one log.
fake_server::script node_of(std::string cluster, std::uint64_t made = 1) {
  return [cluster = std::move(cluster), made](peer& from, int) {
    from.hides_greetings = false;
    while (const auto asked = from.read()) {
      if (asked->command() != wire::command::hello)
        return;
      wire::hello_reply reply{.server = "lance", .node = node_id{1}};
      reply.cluster = cluster;
      const auto wanted = wire::decode_hello(asked->payload);
      for (const auto log : wanted->logs)
        reply.logs.push_back({log, made});
      from.reply(wire::command::topic_response, wire::encode(reply));
    }
  };
}

} // namespace

TEST_CASE("a server of another cluster is passed over, wherever it stands") {
  fake_server stranger{node_of("other")};
  fake_server ours{node_of("ours")};
  fake_server older{stay_alive}; // names no cluster
  auto options = ours.options();
  connector to{options = of_one_cluster(options)};
  REQUIRE(to.connect(soon(), log_id{7}));
  for (const auto& servers :
       {std::vector{stranger.where(), ours.where()}, std::vector{ours.where(), stranger.where()}}) {
    options.servers = servers;
    const auto line = connector{options}.connect(soon());
    REQUIRE(line);
    CHECK((*line)->node() == to_text(ours.where()));
  }
  options.servers = {older.where()};
  CHECK(connector{options}.connect(soon()));
}

TEST_CASE("where only another cluster answers, that is said, and after a while for good") {
  fake_server ours{node_of("ours")};
  fake_server stranger{node_of("other")};
  auto options = of_one_cluster(ours.options());
  REQUIRE(connector{options}.connect(soon(), log_id{7}));
  options.servers = {stranger.where()};
  const auto told = connector{options}.connect(soon());
  REQUIRE_FALSE(told);
  CHECK(told.error().code == other_cluster);
  CHECK(told.error().retriable);
  CHECK(told.error().node == to_text(stranger.where()));
  options.other_cluster_patience = std::chrono::milliseconds{0};
  CHECK_FALSE(connector{options}.connect(soon()).error().retriable);
  options.servers.push_back(nobody()); // ours may be back soon
  const auto away = connector{options}.connect(soon());
  CHECK(away.error().retriable);
  CHECK(away.error().sentence.find("another cluster") != std::string::npos);
}

TEST_CASE("each producer, consumer and admin has a cluster of its own") {
  fake_server ours{node_of("ours")};
  fake_server other{node_of("other")};
  CHECK(connector{ours.options()}.connect(soon(), log_id{7}));
  CHECK(connector{other.options()}.connect(soon(), log_id{7}));
}

TEST_CASE("a log that got another topic's number is not gone on with") {
  fake_server before{node_of("ours", 1)};
  fake_server restored{node_of("ours", 2)};
  auto options = of_one_cluster(before.options());
  REQUIRE(connector{options}.connect(soon(), log_id{7}));
  options.servers = {restored.where()};
  const auto told = connector{options}.connect(soon(), log_id{7});
  REQUIRE_FALSE(told);
  CHECK(told.error().code == errc::topic_not_found);
  CHECK_FALSE(told.error().retriable);
  CHECK(connector{options}.connect(soon(), log_id{8}));
}

TEST_CASE("client_id: Hello has it, cut to what a server accepts") {
  fake_server echo{[](peer& from, int) {
    const auto seen = from.read_any();
    const auto hello = seen ? wire::decode_hello(seen->payload) : fail(errc::closed);
    from.reply(wire::command::topic_response,
               wire::encode(wire::hello_reply{.cluster = hello ? hello->client_id : "rejected"}));
    (void)from.read_any();
  }};
  const auto received = [&](std::string id) {
    auto options = echo.options();
    options.client_id = std::move(id);
    connector named{options};
    REQUIRE(named.connect(soon()));
    return named.cluster();
  };
  CHECK(received("checkout") == "checkout");
  CHECK(received(std::string(1'000, '\xff')).size() == 240);
}
