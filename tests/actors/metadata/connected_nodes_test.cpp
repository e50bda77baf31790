#include "actors/metadata/connected_nodes.hpp"

#include <caf/actor_system.hpp>
#include <caf/actor_system_config.hpp>
#include <caf/event_based_actor.hpp>
#include <catch2/catch.hpp>

#include "tests/actors/idle_actor.hpp"

namespace lance::actors {

using wire::peer_lane;

TEST_CASE("nodes that take it are told how this one is, when they connect and when it changes",
          "[caf]") {
  caf::actor_system_config config;
  caf::actor_system system{config};
  const caf::actor broker = spawn_idle_actor(system);
  std::vector<std::string> sent;
  connected_nodes nodes{[&](const caf::actor& to, const peer_write& what) {
    CHECK(to == broker);
    const byte_view frame{what.frames};
    const auto header = wire::judge_peer_header(frame.first(wire::peer_header_bytes), true);
    REQUIRE(header);
    CHECK(header->kind == wire::peer_kind::condition);
    sent.emplace_back(as_text(frame.subspan(wire::peer_header_bytes)));
  }};
  peer_link young{.peer = node_id{2}, .broker = broker, .link = 7, .takes_condition = true};

  nodes.say({.version = "0.3.0"});
  CHECK(sent.empty());
  nodes.linked({.peer = node_id{2}, .lane = peer_lane::bulk, .broker = broker, .link = 6});
  nodes.linked({.peer = node_id{3}, .broker = broker, .link = 8}); // an old build
  CHECK(sent.empty());
  nodes.linked(young);
  nodes.say({.version = "0.3.0"});
  // An older node gets no listeners, because it would cut the connection at a long condition.
  nodes.say({.version = "0.3.0", .disk_full = true, .listeners = {{"OUTSIDE", "host:9094"}}});
  CHECK(sent ==
        std::vector<std::string>{R"({"version":"0.3.0"})", R"({"disk":"full","version":"0.3.0"})"});

  // What they say counts as long as their connection.
  REQUIRE(nodes.of(node_id{3}) != nullptr);
  CHECK(nodes.of(node_id{3})->version == "0.1.0");
  CHECK(nodes.of(node_id{2}) == nullptr);
  CHECK(nodes.has(node_id{2}));
  CHECK(nodes.formats_of(node_id{2}) == runtime::oldest_formats);
  nodes.heard({node_id{2}, 5, {.version = "0.2.0"}}); // of an earlier connection
  CHECK(nodes.of(node_id{2}) == nullptr);
  nodes.heard({node_id{2}, 7, {.version = "0.4.0"}});
  CHECK(nodes.of(node_id{2})->version == "0.4.0");
  young.broker = nullptr;
  young.link = 5;
  nodes.linked(young);
  CHECK(nodes.of(node_id{2}) != nullptr);
  young.link = 7;
  nodes.linked(young);
  CHECK(nodes.of(node_id{2}) == nullptr);
  CHECK_FALSE(nodes.has(node_id{2}));
  CHECK(nodes.formats_of(node_id{2}) == 0);
  caf::anon_send_exit(broker, caf::exit_reason::user_shutdown);
}

TEST_CASE("a slow connection gets no further frames until its own broker has written", "[caf]") {
  caf::actor_system_config config;
  caf::actor_system system{config};
  const caf::actor broker = spawn_idle_actor(system);
  std::uint64_t sent = 0;
  connected_nodes nodes{
      [&](const caf::actor&, const peer_write& what) { sent += what.frames.size(); }};
  const node_id slow{2};
  nodes.linked({.peer = slow,
                .broker = broker,
                .link = 7,
                .formats = runtime::newest_formats,
                .takes_condition = true});
  wire::leader_states frame;
  frame.logs.assign(wire::led_logs_max, wire::led_log{log_id{1}, term{1}, {node_id{1}}});
  for (int i = 0; i < 100; ++i)
    nodes.send(frame, std::nullopt);
  const auto full = sent;
  CHECK(full >= control_outbox::unsent_max);
  CHECK(full < control_outbox::unsent_max + 128 * KiB);

  nodes.wrote({slow, 6, full}); // The broker of an earlier connection reports this.
  CHECK(sent == full);
  nodes.wrote({slow, 7, full});
  CHECK(sent > full);
  caf::anon_send_exit(broker, caf::exit_reason::user_shutdown);
}

} // namespace lance::actors
