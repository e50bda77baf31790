#include "actors/health/acknowledgement_table.hpp"

#include <catch2/catch.hpp>

#include "client/health/acknowledgements.hpp"

namespace lance::actors {
namespace {

TEST_CASE("acknowledgements: the newest row counts, also against a node that has missed it") {
  acknowledgement_table missed;
  REQUIRE(missed.put({"node_restarts:3", 3'600, "new memory"}, "token:ann", 1'000));
  acknowledgement_table current{
      wire::decode_acknowledgement_list(as_bytes(encode(missed.all()))).value()};
  const auto author_at = [&](std::uint64_t now_ms) {
    std::vector<client::problem> problems{{.id = "node_restarts:3"}, {.id = "node_restarts:2"}};
    auto rows = missed.all().rows;
    rows.push_back(current.all().rows.at(0));
    client::mark_acknowledged(problems, rows, now_ms);
    CHECK(problems[1].is_urgent());
    return problems[0].is_urgent() ? "" : problems[0].acknowledged.value().by;
  };
  CHECK(author_at(2'000) == "token:ann");
  CHECK(author_at(3'601'000).empty());
  REQUIRE(current.put({"node_restarts:3", 0}, "token:bob", 5'000));
  CHECK(author_at(4'000).empty()); // The clock of the reader is behind.
}

TEST_CASE("acknowledgements: a full table gives up only rows that have ended") {
  acknowledgement_table table;
  for (std::size_t i = 0; i < wire::acknowledgements_max; ++i)
    REQUIRE(table.put({"group_lags:" + std::to_string(i), 10 + i}, "a", 0));
  CHECK_FALSE(table.put({"slow_acks", 10}, "a", 9'000));
  CHECK(table.put({"group_lags:7", 0}, "a", 9'000));
  CHECK(table.put({"slow_acks", 10}, "a", 9'000));
  CHECK(table.all().rows.size() == wire::acknowledgements_max);
}

TEST_CASE("acknowledgements: the id of any problem is a valid request") {
  std::string long_name = "\x15";
  for (int i = 0; i < 300; ++i)
    long_name += "\xc3\xa4";
  const auto id = client::id_of({.kind = "group_stuck", .groups = {{long_name}}});
  const wire::acknowledge_request request{id, 1};
  CHECK(fault_of(request).empty());
  CHECK(wire::decode_acknowledge_request(as_bytes(encode(request))).value().problem == id);
  CHECK(client::id_of({.kind = "link_cut", .nodes = {node_id{1}, node_id{3}}}) == "link_cut:1,3");
  CHECK_FALSE(fault_of(wire::acknowledge_request{"moon:3", 1}).empty());
}

} // namespace
} // namespace lance::actors
