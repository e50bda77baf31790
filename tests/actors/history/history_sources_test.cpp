#include <catch2/catch.hpp>

#include "actors/history/differences.hpp"
#include "actors/history/meters.hpp"

namespace lance::actors::history {
namespace {

std::string sentences_of(const auto& found) {
  std::string text;
  for (const auto& each : found)
    text += each.text + ". ";
  return text;
}

TEST_CASE("history: a topic's rate counts only what producers wrote through this leader") {
  const auto size = [](std::uint32_t log, bool leads, std::uint64_t records) {
    return log_size{log_id{log}, leads,       record_number{records}, byte_offset{10 * records},
                    records,     10 * records};
  };
  std::vector<watched_log> logs{{log_id{1}, 7}, {log_id{2}, 7}, {log_id{3}, 7}};
  topic_meter meter;
  CHECK(meter.measure(logs, {size(1, true, 500), size(2, false, 0), size(3, false, 0)}, 10)
            .rates.empty());
  logs.push_back({log_id{4}, 7, true});
  const auto read = meter.measure(
      logs, {size(4, true, 20), size(1, true, 600), size(2, false, 1000), size(3, true, 9000)}, 10);
  REQUIRE(read.rates.size() == 1);
  CHECK(read.rates[0].values == std::array{12.F, 120.F});
  CHECK(read.growth.at(0).values[0] == 10'120);
}

TEST_CASE("history: only another value of a known key is a change of the configuration") {
  CHECK(sentences_of(config_changes(
            node_id{2}, "[log]\nlevel = \"info\"  # default\nsize = 1  # default\n",
            "[log]\nlevel = \"debug\"  # a.toml:3\nsize = 1  # a.toml:4\n\n[new]\nkey = 1  # x")) ==
        "Node 2: log.level changed from \"info\" to \"debug\". ");
}

TEST_CASE("history: clients connect, leave, and change their version") {
  const wire::client_key old{
      .client_id = "shop", .address = "::1", .library = "kgo", .version = "1"};
  auto upgraded = old;
  upgraded.version = "2";
  const auto between = [](const std::vector<wire::client_key>& before,
                          const std::vector<wire::client_key>& now) {
    return client_changes(node_id{3}, before, now);
  };
  CHECK(between({old}, {old}).empty());
  CHECK(sentences_of(between({}, {old})) == "Client shop at ::1 connected with kgo 1. ");
  CHECK(sentences_of(between({old}, {})) == "Client shop at ::1 disconnected from node 3. ");
  CHECK(sentences_of(between({old}, {upgraded})) ==
        "Client shop at ::1 changed from kgo 1 to kgo 2. ");
  std::vector many(500, old);
  for (std::size_t i = 0; i < many.size(); ++i)
    many[i].client_id = std::to_string(1000 + i);
  CHECK(sentences_of(between({}, many)) == "500 clients at ::1 connected with kgo 1. ");
  CHECK(sentences_of(between(many, {})) == "500 clients at ::1 disconnected from node 3. ");
  for (auto& each : many)
    each.address = each.client_id;
  CHECK(between({}, many).size() == 21);
}

TEST_CASE("history: a node that is cut off does not call the others offline") {
  const runtime::manual_clock clock;
  store kept{node_id{1}, clock};
  cluster_watch watch{kept};
  const auto tick = [&](bool second, bool third, const char* version) {
    watch.tick(leader_map{},
               std::vector<tables_observer::peer>{
                   {node_id{2}, second, wire::node_condition{version}}, {node_id{3}, third}});
  };
  tick(true, true, "0.3.0");
  tick(false, true, "0.3.0");
  tick(false, false, "0.3.0");
  tick(true, true, "0.4.0");
  CHECK(kept.read([](const contents& all) { return sentences_of(all.changes.all()); }) ==
        "Node 2 went offline. Node 1 lost its connection to node 3. Node 2 is online again. "
        "Node 2: version changed from 0.3.0 to 0.4.0. ");
}

} // namespace
} // namespace lance::actors::history
