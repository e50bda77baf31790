#include "cluster/mirror/fetcher.hpp"

#include <optional>

#include <catch2/catch.hpp>

#include "tests/cluster/mirror/copy_scene.hpp"
#include "wire/kafka/marker_batch.hpp"

namespace lance::cluster::mirror::fetch_stories {

using wire::mirror_cause;
using wire::mirror_state;

struct story {
  copy_scene::source there;
  copy_scene::target here;
  std::optional<fetcher> task;

  explicit story(const wire::mirror_link& link = {}) : here(link) { restart(); }
  void restart() {
    (void)there.finish_fetches(0);
    task.emplace("old", there, here, source_fetch_limits{});
  }
  void run(std::uint64_t seconds = 5) {
    for (auto steps = seconds * 20; steps > 0; --steps) {
      task->step(0);
      here.now_ns += 50 * ms_in_ns;
    }
  }
  [[nodiscard]] fetched_log first() const { return task->logs().at(0); }
};

TEST_CASE("fetcher: copies each batch once, also across a restart") {
  story the;
  the.there.logs[0].write(3);
  the.run();
  the.restart();
  the.there.logs[0].write(2);
  const auto written_ns = the.here.now_ns;
  the.run();
  REQUIRE(the.here.logs[0].batches.size() == 2);
  CHECK(the.here.logs[0].batches[1].bytes == the.there.logs[0].batches[1]);
  CHECK(the.first().progress.end == 5);
  CHECK(has_reached_source(the.first().is_fetching, the.first().complete_ns, written_ns));
  CHECK_FALSE(has_reached_source(true, the.first().complete_ns, the.here.now_ns));
}

TEST_CASE("fetcher: opens no log unless the leader of the metadata agrees") {
  story the;
  the.here.says_fetched = false;
  the.there.logs[0].write(1);
  the.run();
  CHECK_FALSE(the.here.logs[0].is_open);
  the.here.says_fetched = true;
  the.run();
  CHECK(the.here.logs[0].end == 1);
}

TEST_CASE("fetcher: a start inside a batch is no gap, and the log begins there") {
  story the;
  auto& log = the.there.logs[0];
  log.end = 100;
  log.write(10);
  log.start = 105;
  the.run();
  CHECK(the.here.logs[0].start == 105);
  CHECK(the.here.logs[0].batches.back().bytes == log.batches.back());
  CHECK(the.here.row().gaps.empty());
}

TEST_CASE("fetcher: leaves out the batches before the link's time") {
  story the{{.since_ms = 4}};
  the.there.logs[0].write(4);
  the.there.logs[0].write(4);
  the.run();
  CHECK(the.here.logs[0].start == 4);
  CHECK(the.here.logs[0].end == 8);
}

TEST_CASE("fetcher: stores the gap when retention has overtaken the copy") {
  story the;
  auto& log = the.there.logs[0];
  log.write(3);
  the.run();
  log.write(7);
  log.write(2);
  log.start = 10;
  the.run();
  const auto row = the.here.row();
  REQUIRE(row.gaps.size() == 1);
  CHECK(row.gaps[0].from == 3);
  CHECK(row.gaps[0].to == 10);
  CHECK(the.task->totals().gap_offsets == 7);
  CHECK(the.here.logs[0].was_overtaken);
  CHECK(the.here.logs[0].end == 12);
}

TEST_CASE("fetcher: stops a topic that the source has truncated and written again") {
  story the;
  auto& log = the.there.logs[0];
  log.write(3);
  log.write(3);
  the.run();
  log.batches.pop_back();
  log.end = 3;
  ++log.epoch;
  log.write(3);
  log.write(3);
  if (GENERATE(false, true))
    the.restart();
  the.run();
  const auto row = the.here.row();
  CHECK(row.state == mirror_state::stopped);
  CHECK(row.error.cause == mirror_cause::truncated);
  CHECK(row.partitions.at(0).parted == 3);
  CHECK(the.here.logs[0].end == 6);
}

TEST_CASE("fetcher: a wrong checksum stops the topic behind the intact batches") {
  story the;
  auto& log = the.there.logs[0];
  log.write(1);
  log.write(1);
  log.batches.back().back() ^= std::byte{1};
  the.run();
  CHECK(the.here.row().error.cause == mirror_cause::corrupt_batch);
  CHECK(the.here.logs[0].end == 1);
  CHECK(the.task->take_events().size() == 1);
}

TEST_CASE("fetcher: a partition whose answers are malformed stops its topic") {
  story the;
  the.run();
  the.there.logs[1].garbles = true;
  the.run();
  CHECK(the.here.row().state == mirror_state::stopped);
  CHECK(the.here.row().error.cause == mirror_cause::bad_answer);
}

TEST_CASE("fetcher: a source that garbles all answers only pauses the copy") {
  story the;
  the.run();
  the.there.is_away = true;
  the.there.away_cause = mirror_cause::bad_answer;
  the.there.logs[0].write(3);
  the.run(60);
  CHECK(the.first().progress.error.cause == mirror_cause::bad_answer);
  the.there.is_away = false;
  the.run();
  CHECK(the.here.row().state == mirror_state::following);
  CHECK(the.here.logs[0].end == 3);
}

TEST_CASE("fetcher: a gap of compaction stops only a copy that was too long behind") {
  const bool is_late = GENERATE(false, true);
  story the;
  the.here.settings = {{"cleanup.policy", "compact"}, {"delete.retention.ms", "60000"}};
  auto& log = the.there.logs[0];
  log.write(1);
  the.run();
  the.there.is_away = true;
  the.run(is_late ? 70 : 10);
  CHECK(the.first().progress.error.cause == mirror_cause::unreachable);
  CHECK_FALSE(the.first().is_fetching);
  log.end += 5;
  log.write(1);
  the.there.is_away = false;
  the.run(10);
  CHECK(the.here.row().error.cause ==
        (is_late ? mirror_cause::compaction_overtook : mirror_cause::none));
  CHECK(the.here.logs[0].end == (is_late ? 1 : 7));
}

TEST_CASE("fetcher: a new leader knows by the last batch that a gap of compaction is young") {
  const bool is_young = GENERATE(false, true);
  story the;
  the.here.settings = {{"cleanup.policy", "compact"}, {"delete.retention.ms", "60000"}};
  auto& log = the.there.logs[0];
  log.write(1);
  the.run(200);
  log.write(1);
  if (is_young)
    log.change_last([&](auto& head) { head.max_timestamp = the.here.wall_ms(); });
  the.run();
  the.restart();
  log.end += 5;
  log.write(1);
  the.run();
  CHECK(the.here.row().error.cause ==
        (is_young ? mirror_cause::none : mirror_cause::compaction_overtook));
}

TEST_CASE("fetcher: replaces a marker that a LANCE source has compacted away") {
  const bool has_committed = GENERATE(false, true);
  story the{{.source_cluster = "0b9f3c52-7a41-4e8d-9c16-52d7a0e4b3f8"}};
  auto& log = the.there.logs[0];
  log.write(2);
  log.change_last([](auto& head) {
    head.transactional = true;
    head.producer = 7;
    head.producer_epoch = 0;
    head.first_sequence = 0;
  });
  the.run();
  the.here.logs[0].unended = {{0, 7, 0}};
  if (has_committed)
    log.change_last([](auto& head) { head.leader_epoch = -1; });
  else
    log.batches.clear();
  log.end += 1;
  log.write(1);
  the.run();
  const auto& copied = the.here.logs[0].batches;
  REQUIRE(copied.size() == 3);
  CHECK(copied[1].from == 2);
  CHECK(wire::kafka::marker_commits(copied[1].bytes) == has_committed);
  CHECK(the.here.logs[0].unended.empty());
  CHECK(copied[2].bytes == log.batches.back());
}

TEST_CASE("fetcher: stores the gap of an empty partition that a former leader has reported") {
  story the;
  the.here.status.partitions = {{.partition = 0, .end = 0, .complete_ms = 1}};
  auto& log = the.there.logs[0];
  log.start = log.end = 10;
  log.write(1);
  the.run();
  CHECK(the.here.row().gap_offsets == 10);
  CHECK(the.here.logs[0].end == 11);
}

TEST_CASE("fetcher: a partition that fails does not hold up another one") {
  story the;
  the.there.logs[0].error = 29;
  the.there.logs[1].write(2);
  the.run();
  CHECK(the.first().progress.error.cause == mirror_cause::not_authorized);
  CHECK(the.here.logs[1].end == 2);
}

TEST_CASE("fetcher: pauses while the disk is short") {
  story the;
  the.run();
  the.here.is_full = true;
  the.run(1);
  the.there.logs[0].write(1);
  the.run();
  CHECK(the.first().progress.error.cause == mirror_cause::disk_full);
  CHECK(the.here.logs[0].end == 0);
  the.here.is_full = false;
  the.run();
  CHECK(the.here.logs[0].end == 1);
}

TEST_CASE("fetcher: waits until the rate has paid for the previous answer") {
  story the{{.rate = 10}};
  the.there.logs[0].write(5); // The batch has 121 bytes.
  the.run();
  the.there.logs[0].write(1);
  the.run();
  CHECK(the.here.logs[0].end == 5);
  the.run();
  CHECK(the.here.logs[0].end == 6);
}

TEST_CASE("fetcher: the link's time spares a compacted topic") {
  story the{{.since_ms = 4}};
  the.here.settings = {{"cleanup.policy", GENERATE("compact", "compact,delete")}};
  the.there.logs[0].write(4);
  the.there.logs[0].write(4);
  the.run();
  CHECK(the.here.logs[0].start == 0);
  CHECK(the.here.logs[0].batches.at(0).bytes == the.there.logs[0].batches[0]);
}

TEST_CASE("fetcher: without topic ids the last batch shows that a topic was created again") {
  story the;
  auto& log = the.there.logs[0];
  log.write(3);
  the.run();
  if (GENERATE(false, true)) {
    the.restart();
  } else {
    log.error = 3; // UNKNOWN_TOPIC_OR_PARTITION
    the.run(1);
  }
  const bool differs = GENERATE(false, true);
  log = {};
  log.write(3, differs ? "other" : "value");
  log.write(2);
  the.run();
  CHECK(the.here.row().error.cause == (differs ? mirror_cause::recreated : mirror_cause::none));
  CHECK(the.here.logs[0].end == (differs ? 3 : 5));
}

TEST_CASE("fetcher: a last batch that the source has cleaned up is no sign of a new topic") {
  story the;
  the.here.settings = {{"cleanup.policy", "compact,delete"}};
  auto& log = the.there.logs[0];
  log.write(3);
  the.run();
  the.restart();
  log = {};
  SECTION("retention has deleted it") {
    log.start = 3;
  }
  SECTION("compaction has left one record") {
    log.write(1);
    log.change_last([](auto& head) { head.last_offset_delta = 2; });
  }
  log.end = 3;
  const auto restarted_ns = the.here.now_ns;
  the.run();
  CHECK(has_reached_source(the.first().is_fetching, the.first().complete_ns, restarted_ns));
  log.write(2);
  the.run();
  CHECK(the.here.row().state == mirror_state::following);
  CHECK(the.here.logs[0].end == 5);
}

TEST_CASE("fetcher: keeps what a group of --keep-for has not read, unless the disk is short") {
  story the;
  the.here.kept_groups = {"audit", "billing"};
  the.here.committed = {{"billing", "orders", 0, 9}, {"other", "orders", 0, 1}};
  the.there.logs[0].write(10);
  the.run();
  the.there.logs[0].start = 8;
  the.run();
  CHECK(the.here.logs[0].start == 0);
  the.here.committed.push_back({"audit", "orders", 0, 4});
  the.run(15);
  CHECK(the.here.logs[0].start == 4);
  the.here.is_full = true;
  the.run(1);
  the.there.logs[0].start = 9;
  the.run();
  CHECK(the.here.logs[0].start == 9);
}

TEST_CASE("fetcher: a topic that stops keeps forwarding") {
  story the;
  auto row = the.here.row();
  ++row.revision;
  row.state = GENERATE(mirror_state::following, mirror_state::forwarding);
  row.earlier = mirror_state::forwarding;
  the.here.store(row);
  the.there.logs[0].write(3);
  the.run();
  the.there.logs[0] = {.epoch = 2};
  the.run();
  REQUIRE(the.here.row().state == mirror_state::stopped);
  CHECK(the.here.row().forwards() == row.forwards());
}

} // namespace lance::cluster::mirror::fetch_stories
