#include "actors/groups/confirmed_reads.hpp"

#include <catch2/catch.hpp>

#include "wire/group_commands.hpp"

namespace lance::actors {

TEST_CASE("a confirmation counts only for the reads that came before it was asked for") {
  const auto read = [](std::uint64_t ticket) {
    return control_request{{.ticket = ticket}, wire::command::get_group_positions, {}, nullptr};
  };
  confirmed_reads reads;
  CHECK_FALSE(reads.ask());
  reads.add(read(1));
  const auto first = reads.ask();
  REQUIRE(first);
  reads.add(read(2));
  reads.add(read(3));
  CHECK_FALSE(reads.ask());
  const auto ready = reads.answered(*first);
  REQUIRE(ready.size() == 1);
  CHECK(ready[0].from.ticket == 1);

  const auto second = reads.ask();
  REQUIRE(second);
  reads.add(read(4));
  CHECK(reads.abandon().size() == 3);
  reads.add(read(5)); // The node coordinates again, in a later term.
  const auto third = reads.ask();
  REQUIRE(third);
  CHECK(reads.answered(*second).empty());
  CHECK(reads.answered(*third).size() == 1);
}

TEST_CASE("descriptions of groups wait for a confirmation, heartbeats and commits do not") {
  const auto waits = [](wire::command code, std::uint16_t kafka_key = 0) {
    return confirmed_reads::reads_table(
        {{}, code, encode(wire::classic_group_request{.group = "g", .key = kafka_key}), nullptr});
  };
  CHECK(waits(wire::command::get_group_positions));
  CHECK(waits(wire::command::describe_group));
  CHECK(waits(wire::command::classic_group, 15));       // DescribeGroups
  CHECK(waits(wire::command::classic_group, 69));       // ConsumerGroupDescribe
  CHECK_FALSE(waits(wire::command::classic_group, 12)); // Heartbeat
  CHECK_FALSE(waits(wire::command::commit_classic_group));
}

} // namespace lance::actors
