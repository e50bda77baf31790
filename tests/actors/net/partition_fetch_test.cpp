#include "actors/net/partition_fetch.hpp"

#include <catch2/catch.hpp>

namespace lance::actors {
namespace {

using fetch_deed = partition_fetch::deed;

constexpr std::uint64_t fetch_until_ns = 5 * s_in_ns;
constexpr std::size_t two_shards = 2;

asked_partition wanted_log(std::uint32_t log, std::uint32_t max_bytes = 1000) {
  return {log_id{log}, byte_offset{0}, max_bytes, {}, {place::here, {}}};
}
asked_partition wanted_elsewhere(std::uint32_t log, std::uint16_t node) {
  return {log_id{log}, byte_offset{0}, 1000, {}, {place::node, node_id{node}}};
}
asked_partition refused_log(std::uint32_t log) {
  return {log_id{log}, byte_offset{0}, 1000, "NOT_AUTHORIZED: no", {}};
}

/// What a fetch does up to the next thing that it waits for: "watch 0, read 1".
std::string steps_of(partition_fetch& of, std::uint64_t now_ns = 0) {
  constexpr std::array<std::string_view, 6> names{"watch", "ask",    "end",
                                                  "read",  "forget", "answer"};
  std::string all;
  while (const auto step = of.next(now_ns)) {
    all += (all.empty() ? "" : ", ") + std::string{names.at(static_cast<std::size_t>(step->what))};
    if (step->what != fetch_deed::answer)
      all += " " + std::to_string(step->from);
  }
  return all;
}

/// The logs that are to be read, by their places in the source: "0 2, 500 bytes, whole".
std::string wanted_text(const partition_fetch& of, std::size_t source) {
  read_logs all;
  of.wanted_of(source, all);
  std::string text;
  for (const auto& each : all.logs)
    text += std::to_string(each.at) + " ";
  return text + std::to_string(all.max_bytes) + " bytes" + (all.whole_first ? ", whole" : "");
}

} // namespace

TEST_CASE("a fetch waits for all its partitions, and reads the one that has something") {
  // Logs 4 and 6 lie on shard 0, log 5 on shard 1.
  const std::vector asked{wanted_log(4), wanted_log(5), wanted_log(6)};
  partition_fetch fetch{asked, {1000, 1, fetch_until_ns}, two_shards};
  CHECK(steps_of(fetch) == "watch 0, watch 1");
  fetch.heard(0, {});
  CHECK(steps_of(fetch, fetch_until_ns + 1).empty());
  CHECK(fetch.wake_ns() == ~std::uint64_t{0}); // time alone does not help
  fetch.heard(1, {});
  CHECK(steps_of(fetch).empty());
  CHECK(fetch.wake_ns() == fetch_until_ns);
  fetch.heard(0, std::vector<logs_changed::log>{{.at = 1, .bytes = 10}});
  CHECK(steps_of(fetch) == "read 0");
  CHECK(wanted_text(fetch, 0) == "1 1000 bytes, whole");
  fetch.read(10);
  CHECK(steps_of(fetch) == "forget 1, answer");
  CHECK(steps_of(fetch, fetch_until_ns).empty());
}

TEST_CASE("a fetch without a wait gives partitions in the bucket a moment to load") {
  const std::vector asked{wanted_log(4), wanted_log(6)};
  partition_fetch fetch{asked, {1000, 1, 0}, two_shards};
  CHECK(steps_of(fetch) == "watch 0");
  fetch.heard(
      0, std::vector<logs_changed::log>{{.at = 0, .loading = true}, {.at = 1, .loading = true}});
  CHECK(steps_of(fetch).empty());
  CHECK(fetch.wake_ns() == load_wait_ns);
  fetch.heard(0, std::vector<logs_changed::log>{{.at = 1, .bytes = 10}});
  CHECK(steps_of(fetch, 1) == "read 0");
  CHECK(wanted_text(fetch, 0) == "1 1000 bytes, whole");
}

TEST_CASE("nothing is read before every shard has said what it has") {
  const std::vector asked{wanted_log(4), wanted_log(5)};
  partition_fetch fetch{asked, {1000, 1, fetch_until_ns}, two_shards};
  CHECK(steps_of(fetch) == "watch 0, watch 1");
  fetch.heard(0, std::vector<logs_changed::log>{{.at = 0, .bytes = 600}});
  CHECK(steps_of(fetch).empty());
  fetch.heard(1, std::vector<logs_changed::log>{{.at = 0, .bytes = 900}});
  CHECK(steps_of(fetch) == "read 0");
  fetch.read(600);
  CHECK(steps_of(fetch) == "read 1");
  CHECK(wanted_text(fetch, 1) == "0 400 bytes"); // the limit holds for both
  fetch.read(300);
  CHECK(steps_of(fetch) == "answer");
}

TEST_CASE("a first batch above the limit leaves nothing for the others") {
  const std::vector asked{wanted_log(5), wanted_log(4)};
  partition_fetch fetch{asked, {1000, 1, fetch_until_ns}, two_shards};
  CHECK(steps_of(fetch) == "watch 0, watch 1");
  fetch.heard(1, std::vector<logs_changed::log>{{.at = 0, .bytes = 9}});
  fetch.heard(0, std::vector<logs_changed::log>{{.at = 0, .bytes = 5000}});
  CHECK(steps_of(fetch) == "read 0"); // log 5 was asked for first
  fetch.read(5000);
  CHECK(steps_of(fetch) == "forget 1, answer");
}

TEST_CASE("a fetch that has batches stops reading on a slow disk") {
  const std::vector asked{wanted_log(4), wanted_log(5), wanted_log(6), wanted_log(7)};
  partition_fetch fetch{asked, {1000, 1, fetch_until_ns}, asked.size()};
  CHECK(steps_of(fetch) == "watch 0, watch 1, watch 2, watch 3");
  for (std::size_t source = 0; source < asked.size(); ++source)
    fetch.heard(source, std::vector<logs_changed::log>{{.at = 0, .bytes = 10}});
  CHECK(steps_of(fetch) == "read 0");
  fetch.read(0);
  CHECK(steps_of(fetch, 1 * s_in_ns) == "read 1"); // The time runs only from the first batches.
  fetch.read(10);
  CHECK(steps_of(fetch, 2 * s_in_ns) == "read 2");
  fetch.read(10);
  CHECK(steps_of(fetch, 2 * s_in_ns + read_deadline::patience_ns) == "forget 3, answer");
}

TEST_CASE("min_bytes counts all partitions, each up to its own limit") {
  const std::vector asked{wanted_log(4, 50), wanted_log(6, 50), wanted_log(8, 50)};
  partition_fetch fetch{asked, {1000, 100, fetch_until_ns}, 1};
  CHECK(steps_of(fetch) == "watch 0");
  fetch.heard(0, std::vector<logs_changed::log>{{.at = 0, .bytes = 99}});
  CHECK(steps_of(fetch).empty());
  fetch.heard(0, std::vector<logs_changed::log>{{.at = 1, .bytes = 20}});
  CHECK(steps_of(fetch).empty());
  fetch.heard(0, std::vector<logs_changed::log>{{.at = 1, .bytes = 50}});
  CHECK(steps_of(fetch) == "read 0");
  CHECK(wanted_text(fetch, 0) == "0 1 1000 bytes, whole");

  // More than the limits allow is never there.
  partition_fetch greedy{asked, {1000, 5000, fetch_until_ns}, 1};
  CHECK(steps_of(greedy) == "watch 0");
  greedy.heard(0, std::vector<logs_changed::log>{
                      {.at = 0, .bytes = 50}, {.at = 1, .bytes = 50}, {.at = 2, .bytes = 50}});
  CHECK(steps_of(greedy) == "read 0");
}

TEST_CASE("when the time is over each partition says where it ends") {
  const std::vector asked{wanted_log(4), wanted_log(6), wanted_log(5)};
  partition_fetch fetch{asked, {1000, 1, fetch_until_ns}, two_shards};
  CHECK(steps_of(fetch) == "watch 0, watch 1");
  fetch.heard(0, {});
  fetch.heard(1, {});
  CHECK(steps_of(fetch, fetch_until_ns - 1).empty());
  CHECK(steps_of(fetch, fetch_until_ns) == "read 0");
  CHECK(wanted_text(fetch, 0) == "0 1 1000 bytes, whole");
  fetch.read(0);
  CHECK(steps_of(fetch, fetch_until_ns) == "read 1");
  fetch.read(0);
  CHECK(steps_of(fetch, fetch_until_ns) == "answer");
}

TEST_CASE("where partitions begin and end is read of all, also beside a refused one") {
  const std::vector asked{wanted_log(4, 0), refused_log(7), wanted_log(6, 0)};
  partition_fetch fetch{asked, {0, 0, 0}, 1};
  CHECK(steps_of(fetch) == "watch 0");
  fetch.heard(0, {});
  CHECK(steps_of(fetch) == "read 0");
  CHECK(wanted_text(fetch, 0) == "0 1 0 bytes, whole");
  fetch.read(0);
  CHECK(steps_of(fetch) == "answer");
}

TEST_CASE("an error is told at once, and what else is there with it") {
  const std::vector asked{wanted_log(4), wanted_log(6)};
  partition_fetch fetch{asked, {1000, 500, fetch_until_ns}, 1};
  CHECK(steps_of(fetch) == "watch 0");
  fetch.heard(0, std::vector<logs_changed::log>{{.at = 1, .bytes = 7}});
  CHECK(steps_of(fetch).empty());
  fetch.heard(0, std::vector<logs_changed::log>{{.at = 0, .bytes = 0, .wrong = true}});
  CHECK(steps_of(fetch) == "read 0");
  CHECK(wanted_text(fetch, 0) == "0 1 1000 bytes, whole");

  const std::vector forbidden{refused_log(4), refused_log(6)};
  partition_fetch none{forbidden, {1000, 1, fetch_until_ns}, 1};
  CHECK(steps_of(none) == "answer");
  const std::vector both{refused_log(4), wanted_log(6)};
  partition_fetch one{both, {1000, 1, fetch_until_ns}, 1};
  CHECK(steps_of(one) == "watch 0");
  one.heard(0, {});
  CHECK(steps_of(one) == "forget 0, answer");
}

TEST_CASE("a client that asks for something else gets what there is") {
  const std::vector asked{wanted_log(4), wanted_elsewhere(7, 2)};
  partition_fetch fetch{asked, {1000, 100, fetch_until_ns}, 1};
  CHECK(steps_of(fetch) == "watch 0, ask 1");
  fetch.heard(0, std::vector<logs_changed::log>{{.at = 0, .bytes = 7}});
  CHECK(steps_of(fetch).empty());
  fetch.end_wait();
  CHECK(steps_of(fetch) == "end 1");
  fetch.answered(1, {0, 0});
  CHECK(steps_of(fetch) == "read 0");
  fetch.read(7);
  CHECK(steps_of(fetch) == "answer");
}

TEST_CASE("other nodes share the limit, and what they sent is not sent in vain") {
  const std::vector asked{wanted_log(4), wanted_elsewhere(7, 2), wanted_elsewhere(8, 3)};
  partition_fetch fetch{asked, {900, 1, fetch_until_ns}, 1};
  CHECK(fetch.limits_of(1) == partition_fetch::node_limits{300, 1});
  CHECK(steps_of(fetch) == "watch 0, ask 1, ask 2");
  fetch.heard(0, std::vector<logs_changed::log>{{.at = 0, .bytes = 9999}});
  CHECK(steps_of(fetch) == "end 1, end 2");
  fetch.answered(1, {250, 250});
  CHECK(steps_of(fetch).empty());
  fetch.answered(2, {700, 700}); // one batch that is longer than the share
  CHECK(steps_of(fetch) == "read 0");
  CHECK(wanted_text(fetch, 0) == "0 300 bytes, whole");
  fetch.read(300);
  CHECK(steps_of(fetch) == "answer");
  CHECK(fetch.has_taken(1));
  CHECK_FALSE(fetch.has_taken(2)); // asked again, it may come first
}

TEST_CASE("min_bytes counts what lies on several nodes, however it is spread") {
  const std::vector asked{wanted_log(4), wanted_elsewhere(7, 2), wanted_elsewhere(8, 3)};
  partition_fetch fetch{asked, {900, 600, fetch_until_ns}, 1};
  CHECK(steps_of(fetch) == "watch 0, ask 1, ask 2");
  CHECK(fetch.limits_of(1) == partition_fetch::node_limits{300, 200});
  fetch.heard(0, std::vector<logs_changed::log>{{.at = 0, .bytes = 199}});
  CHECK(steps_of(fetch).empty());
  fetch.answered(1, {210, 210});
  CHECK(steps_of(fetch) == "end 2"); // it may have the rest
  fetch.answered(2, {40, 40});
  CHECK(steps_of(fetch) == "ask 1, ask 2");                            // 151 are missing
  CHECK(fetch.limits_of(1) == partition_fetch::node_limits{300, 261}); // one of three gets 51
  CHECK(fetch.limits_of(2) == partition_fetch::node_limits{300, 91});
  fetch.heard(0, std::vector<logs_changed::log>{{.at = 0, .bytes = 249}});
  CHECK(steps_of(fetch).empty());
  fetch.heard(0, std::vector<logs_changed::log>{{.at = 0, .bytes = 250}});
  CHECK(steps_of(fetch) == "end 1, end 2");
  fetch.answered(1, {260, 260});
  fetch.answered(2, {90, 90});
  CHECK(steps_of(fetch) == "read 0");
}

TEST_CASE("a node has more than it may send, and no more than its partitions' limits allow") {
  const std::vector asked{wanted_log(4), wanted_elsewhere(7, 2), wanted_elsewhere(8, 3)};
  partition_fetch backlog{asked, {900, 600, fetch_until_ns}, 1};
  CHECK(steps_of(backlog) == "watch 0, ask 1, ask 2");
  backlog.heard(0, {});
  backlog.answered(1, {300, backlog.counted(1, 10'000)});
  CHECK(steps_of(backlog) == "end 2"); // there is enough
  backlog.answered(2, {0, 0});
  CHECK(steps_of(backlog) == "forget 0, answer");

  auto small = asked;
  small[1].max_bytes = 50;
  partition_fetch fetch{small, {900, 600, fetch_until_ns}, 1};
  CHECK(steps_of(fetch) == "watch 0, ask 1, ask 2");
  CHECK(fetch.limits_of(1).min_bytes == 50);
  fetch.heard(0, {});
  fetch.answered(1, {50, 50});
  CHECK(steps_of(fetch) == "end 2");
  fetch.answered(2, {0, 0});
  CHECK(steps_of(fetch) == "ask 2"); // the other one has all that it may give
  CHECK(fetch.limits_of(2).min_bytes == 184);
  CHECK(steps_of(fetch).empty());
}

TEST_CASE("the turn of a node's partition comes wherever it stands among the node's") {
  // Node 2 leads the first and the fourth partition, two shards the others.
  const std::vector asked{wanted_elsewhere(10, 2), wanted_log(4), wanted_log(5),
                          wanted_elsewhere(11, 2), wanted_log(6), wanted_log(7)};
  partition_fetch fetch{asked, {900, 1, fetch_until_ns, 3}, two_shards};
  CHECK(steps_of(fetch) == "ask 0, watch 1, watch 2");
  fetch.heard(1, std::vector<logs_changed::log>{{.at = 0, .bytes = 900}, {.at = 1, .bytes = 900}});
  fetch.heard(2, std::vector<logs_changed::log>{{.at = 0, .bytes = 900}, {.at = 1, .bytes = 900}});
  CHECK(steps_of(fetch) == "end 0");
  fetch.answered(0, {450, 450});
  CHECK(steps_of(fetch) == "read 1");
  CHECK(fetch.has_taken(0));
}

TEST_CASE("a node that stands still holds up the others' records for a moment only") {
  const std::vector asked{wanted_log(4), wanted_elsewhere(7, 2)};
  partition_fetch fetch{asked, {900, 1, fetch_until_ns}, 1};
  CHECK(steps_of(fetch) == "watch 0, ask 1");
  fetch.heard(0, std::vector<logs_changed::log>{{.at = 0, .bytes = 5}});
  CHECK(steps_of(fetch, 100) == "end 1");
  CHECK(fetch.wake_ns() == 100 + partition_fetch::node_patience_ns);
  CHECK(steps_of(fetch, fetch.wake_ns()) == "read 0");
  fetch.answered(1, {100, 100}); // too late
  fetch.read(5);
  CHECK(steps_of(fetch, fetch_until_ns) == "answer");
  CHECK_FALSE(fetch.has_taken(1));
}

TEST_CASE("a client that asks again pays for what has moved") {
  const std::vector asked{wanted_log(4), wanted_log(5), wanted_log(6)};
  partition_fetch fetch{asked, {1000, 1, fetch_until_ns}, two_shards};
  CHECK(steps_of(fetch) == "watch 0, watch 1");
  fetch.heard(0, std::vector<logs_changed::log>{{.at = 0, .bytes = 10}, {.at = 1, .bytes = 10}});
  fetch.heard(1, {});
  CHECK_FALSE(fetch.can_go_on());
  CHECK(steps_of(fetch) == "read 0");
  fetch.read(20);
  CHECK(steps_of(fetch) == "forget 1, answer");
  REQUIRE(fetch.can_go_on());

  // The client has taken what came of log 4, and not that of log 6.
  const auto place = fetch.moved(0, 500);
  CHECK(place.from == 0);
  CHECK(place.at == 0);
  fetch.go_on({1000, 1, fetch_until_ns, 2});
  CHECK(steps_of(fetch) == "watch 0, watch 1");
  fetch.heard(0, std::vector<logs_changed::log>{{.at = 0, .bytes = 7}});
  CHECK(steps_of(fetch).empty());
  fetch.heard(1, {});
  CHECK(steps_of(fetch) == "read 0");
  CHECK(wanted_text(fetch, 0) == "1 0 1000 bytes, whole"); // log 6 is looked at first
  fetch.read(17);
  CHECK(steps_of(fetch) == "forget 1, answer");

  // Now it has both, and the time ends without news.
  (void)fetch.moved(0, 500);
  (void)fetch.moved(2, 1000);
  fetch.go_on({1000, 1, fetch_until_ns});
  CHECK(steps_of(fetch) == "watch 0, watch 1");
  fetch.heard(0, {});
  fetch.heard(1, {});
  CHECK(steps_of(fetch).empty());
  CHECK(steps_of(fetch, fetch_until_ns) == "read 0");
  CHECK(wanted_text(fetch, 0) == "0 1 1000 bytes, whole");
}

TEST_CASE("nobody goes on with an error, or with partitions of other nodes") {
  const std::vector elsewhere{wanted_elsewhere(7, 2)};
  partition_fetch far{elsewhere, {900, 1, fetch_until_ns}, 1};
  CHECK(steps_of(far) == "ask 0");
  far.answered(0, {5, 5});
  CHECK(steps_of(far) == "answer");
  CHECK_FALSE(far.can_go_on());

  const std::vector asked{wanted_log(4), wanted_log(6)};
  partition_fetch fetch{asked, {1000, 1, fetch_until_ns}, 1};
  CHECK(steps_of(fetch) == "watch 0");
  fetch.heard(0, std::vector<logs_changed::log>{{.at = 1, .bytes = 0, .wrong = true}});
  CHECK(steps_of(fetch) == "read 0");
  fetch.read(0);
  CHECK(steps_of(fetch) == "answer");
  CHECK_FALSE(fetch.can_go_on());
}

TEST_CASE("a node whose time is over as well is not told to hurry") {
  const std::vector asked{wanted_elsewhere(7, 2)};
  partition_fetch fetch{asked, {900, 1, fetch_until_ns}, 1};
  CHECK(steps_of(fetch) == "ask 0");
  CHECK(steps_of(fetch, fetch_until_ns).empty());
  fetch.answered(0, {0, 0}); // it says where the partition ends
  CHECK(steps_of(fetch, fetch_until_ns) == "answer");
  CHECK(fetch.has_taken(0));
}

TEST_CASE("another node is asked for 4,096 partitions at a time") {
  const std::vector asked(10'000, wanted_elsewhere(7, 2));
  partition_fetch fetch{asked, {900, 1, fetch_until_ns}, 1};
  CHECK(steps_of(fetch) == "ask 0, ask 1, ask 2");
  CHECK(fetch.sources()[1].parts.size() == 4096);
}

TEST_CASE("a fetch with a partition over its quota is judged anew the next time") {
  std::vector asked{wanted_log(4), wanted_log(6)};
  asked[1].refusal = "THROTTLED: over quota";
  partition_fetch fetch{
      asked, {.max_bytes = 900, .until_ns = fetch_until_ns, .by_record = true}, 1};
  CHECK(steps_of(fetch) == "watch 0");
  fetch.heard(0, std::vector<logs_changed::log>{{.at = 0, .bytes = 5}});
  CHECK(steps_of(fetch) == "read 0");
  fetch.read(5);
  CHECK(steps_of(fetch) == "answer");
  CHECK_FALSE(fetch.can_go_on());
}

} // namespace lance::actors
