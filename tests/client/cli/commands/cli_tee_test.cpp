#include <catch2/catch.hpp>

#include "client/cli/output/tee_copies.hpp"
#include "tests/client/run_lnc.hpp"
#include "wire/tee_commands.hpp"

using namespace lance;
using namespace lance::client;
using namespace lance::client::testing;

TEST_CASE("the part of a topic that a tee copies is shown as it was asked for") {
  const std::vector<std::pair<std::uint32_t, std::string>> parts{
      {1, "0.0001%"}, {12'500, "1.25%"}, {100'000, "10%"}, {500'000, "50%"}, {999'999, "99.9999%"}};
  fake_server server{[&](peer& from, int) {
    while (from.read()) {
      wire::tee_list tees;
      for (const auto& [sample, shown] : parts)
        tees.tees.push_back({.topic = "a", .to = "b", .sample = sample});
      from.reply(wire::command::topic_response, wire::encode(tees));
    }
  }};
  const auto listed = lnc_to(server, {"tee", "list"}).out;
  for (const auto& [sample, shown] : parts)
    CHECK(listed.find(", " + shown + "\n") != std::string::npos);
}

TEST_CASE("how far a tee is behind has the words that scripts know") {
  fake_server server{[](peer& from, int) {
    wire::tee_list tees;
    tees.tees.push_back({.topic = "a", .to = "b", .lag_bytes = 3 * KiB});
    while (from.read())
      from.reply(wire::command::topic_response, wire::encode(tees));
  }};
  CHECK(lnc_to(server, {"tee", "list"}).out.find(", 3 KiB behind\n") != std::string::npos);
}

TEST_CASE("what users wrote stays within the line of its tee") {
  fake_server server{[](peer& from, int) {
    wire::tee_list tees;
    tees.tees.push_back(
        {.topic = "a", .to = "b\x1b[2J", .key_prefix = "k\ntee 7: x", .problem = "no\nanswer"});
    while (from.read())
      from.reply(wire::command::topic_response, wire::encode(tees));
  }};
  const auto listed = lnc_to(server, {"tee", "list"}).out;
  CHECK(listed.find("a/0 to b\\x1b[2J, ") != std::string::npos);
  CHECK(listed.find(", keys k\\x0atee 7: x*") != std::string::npos);
  CHECK(listed.ends_with("\n  no\\x0aanswer\n"));
}

TEST_CASE("tees that copy the partitions of a topic are one") {
  std::vector<wire::tee_info> tees;
  for (std::uint32_t at = 0; at < 4; ++at)
    tees.push_back({.id = at + 3, .topic = "a", .partition = at, .to = "b", .lag_bytes = 1 * KiB});
  tees.push_back({.id = 7, .topic = "a", .partition = 0, .to = "b"}); // once more
  tees.push_back({.id = 8, .topic = "a", .partition = 4, .to = "b"});
  tees.push_back({.id = 9, .topic = "a", .partition = 0, .to = "c", .offset = byte_offset{5}});
  tees[1].state = wire::tee_state::retrying;
  tees[1].problem = "no answer";
  tees[2].passed_over = {{byte_offset{0}, byte_offset{9}, record_number{4}, 16}};
  const auto copies = copies_of(tees);
  REQUIRE(copies.size() == 3);
  CHECK(
      cli::to_text(copies[0]) ==
      "tee 3-6,8: a (5 partitions) to b, 1 retrying, 4 starting, 4 KiB behind\n"
      "  partition 1: no answer\n"
      "  topic 'a': passed over 16 records (partition 2, records 4 to 19): retention deleted them "
      "before they were copied\n");
  CHECK(cli::to_text(copies[1]) == "tee 7: a/0 to b, starting at 0\n");
  CHECK(cli::to_text(copies[2]) == "tee 9: a/0 to c, starting at 5\n");
}

TEST_CASE("tees are named together by their numbers") {
  using ids = std::vector<std::uint32_t>;
  CHECK(cli::parse_ids("3") == ids{3});
  CHECK(cli::parse_ids("9,3-5,4") == ids{3, 4, 5, 9});
  for (const auto* wrong : {"", "0", "3-", "-3", "5-3", "3,", "3 4", "a", "1-4294967295"})
    CHECK_FALSE(cli::parse_ids(wrong));
  CHECK(show_ids({9, 3, 5, 4}) == "3-5,9");
}

TEST_CASE("a key prefix that is not UTF-8 is wrong usage") {
  fake_server server{[](peer&, int) {}};
  const auto refused = lnc_to(server, {"tee", "create", "a", "--to", "b", "--filter", "caf\xe9"});
  CHECK(refused.code == cli::exit_code::usage);
  CHECK(refused.errors.find("--filter: must be UTF-8 text") != std::string::npos);
  CHECK(server.accepted() == 0);
}
