#include "actors/health/history_patterns.hpp"

#include <catch2/catch.hpp>

#include "actors/history/cluster_watch.hpp"
#include "actors/history/differences.hpp"

namespace lance::actors {
namespace {

struct day_of_history {
  day_of_history() { clock.set_wall_ns(20'000 * history::day_ms * ms_in_ns); }

  void pass_seconds(std::uint64_t seconds) {
    clock.advance_ns(seconds * s_in_ns);
    kept.age();
  }
  void note(std::string_view words) { kept.note({.text = "Node 1" + std::string{words}}); }
  [[nodiscard]] std::string unsteady() const {
    std::vector<wire::warning> found;
    kept.read([&](const auto& all) { find_unsteady_nodes(all, nodes, kept.now_ms(), found); });
    return found.empty() ? "" : found.front().kind + ": " + found.front().cause;
  }

  runtime::manual_clock clock;
  history::store kept{node_id{1}, clock};
  std::vector<node_id> nodes{node_id{1}, node_id{2}};
};

TEST_CASE_METHOD(day_of_history, "patterns: the third crash is a warning, until the node is calm") {
  for (int restart = 0; restart < 10; ++restart) {
    note(" stopped");
    note(" started");
  }
  for (int crash = 0; crash < 3; ++crash) {
    CHECK(unsteady().empty());
    pass_seconds(15);
    note(history::crash_words);
  }
  pass_seconds(9 * std::uint64_t{60});
  CHECK_THAT(unsteady(), Catch::StartsWith("node_restarts") && Catch::Contains("3 times"));
  pass_seconds(120);
  CHECK(unsteady().empty());
}

TEST_CASE_METHOD(day_of_history, "patterns: a crash every six hours is named between the crashes") {
  for (int crash = 0; crash < 3; ++crash) {
    note(history::crash_words);
    pass_seconds(6 * std::uint64_t{3'600});
  }
  CHECK_THAT(unsteady(), Catch::StartsWith("node_restarts"));
  nodes = {node_id{2}}; // The operator has removed the node.
  CHECK(unsteady().empty());
}

TEST_CASE_METHOD(day_of_history, "patterns: three long intervals between ticks are freezes") {
  history::cluster_watch watch{kept};
  for (const std::uint64_t seconds : {100U, 1U, 3U, 5U, 1U, 3U, 6U, 1U}) {
    pass_seconds(seconds);
    watch.tick(leader_map{}, {});
  }
  CHECK(unsteady().empty());
  pass_seconds(5);
  watch.tick(leader_map{}, {});
  CHECK_THAT(unsteady(), Catch::StartsWith("node_freezes"));
}

TEST_CASE_METHOD(day_of_history,
                 "patterns: Kafka's clients count after one visit in this run, and stay counted") {
  const auto started_ms = kept.now_ms();
  const auto present = [&](std::uint64_t since_ms) {
    return kept.read(
        [&](const auto& all) { return find_kafka_presence(all, since_ms, kept.now_ms()); });
  };
  pass_seconds(10);
  CHECK_FALSE(present(started_ms));
  const history::span taken{kept.now_ms() - history::sample_step_ms,
                            kept.now_ms(),
                            {history::point_of(history::node_key::kafka_clients, 2, 1)}};
  kept.add({{{nodes.front(), history::subject::node, taken}}});
  pass_seconds(10);
  CHECK_FALSE(present(started_ms));
  pass_seconds(10);
  CHECK(present(started_ms).value().remote);
  CHECK_FALSE(present(started_ms + 15'000));
  pass_seconds(600);
  CHECK(present(started_ms));
}

} // namespace
} // namespace lance::actors
