#include "actors/net/silent_clients.hpp"

#include <catch2/catch.hpp>

namespace lance::actors {
namespace {

nodes_seen nodes_with_absent(std::uint16_t count, std::uint16_t absent) {
  nodes_seen nodes{};
  for (std::uint16_t id = 1; id <= count; ++id)
    nodes.list.push_back({.id = node_id{id}, .connected = id > absent});
  return nodes;
}

TEST_CASE("silent clients: only the return from a lasting isolation closes connections") {
  const auto closes = [](std::uint16_t count, std::uint16_t absent, std::uint64_t for_ns) {
    silent_clients silent{std::nullopt};
    CHECK_FALSE(silent.see(nodes_with_absent(count, absent), 7));
    CHECK_FALSE(silent.see(nodes_with_absent(count, absent), 8));
    return silent.see(nodes_with_absent(count, 0), 7 + for_ns) == 7U;
  };
  CHECK(closes(3, 2, s_in_ns));
  CHECK(closes(5, 3, s_in_ns));
  CHECK_FALSE(closes(3, 2, s_in_ns / 10));
  CHECK_FALSE(closes(5, 2, s_in_ns));
  CHECK_FALSE(closes(2, 1, s_in_ns));
}

TEST_CASE("silent clients: only a new cluster closes idle connections by default") {
  const auto idle_ns = [](char uuid_version, std::optional<std::uint64_t> configured) {
    silent_clients silent{configured};
    (void)silent.see({std::string{"01234567-89ab-"} + uuid_version + "def-8123-456789abcdef"}, 0);
    return silent.idle_ns();
  };
  CHECK(idle_ns('c', std::nullopt) == 600 * s_in_ns);
  CHECK(idle_ns('b', std::nullopt) == 0);
  CHECK(idle_ns('c', 0) == 0);
  CHECK(idle_ns('b', 5) == 5);
}

} // namespace
} // namespace lance::actors
