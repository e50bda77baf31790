#include <cmath>
#include <filesystem>
#include <fstream>
#include <random>

#include <catch2/catch.hpp>
#include <malloc.h>

#include "actors/history/history_file.hpp"
#include "actors/history/meters.hpp"
#include "actors/history/series.hpp"
#include "storage/disk/posix_disk.hpp"
#include "tests/runtime/made_tree.hpp"
#include "wire/byte_layout.hpp"

namespace lance::actors::history {
namespace {

struct recorded_cluster {
  recorded_cluster() { clock.set_wall_ns(20'000 * day_ms * ms_in_ns); }

  void pass(std::uint64_t ms) {
    clock.advance_ns(ms * ms_in_ns);
    passed_ms = ms;
    kept.age();
  }
  /// Adds a sample of the time that has passed last.
  page add(std::uint16_t node, subject about, std::vector<point> points) {
    const auto now_ms = kept.now_ms();
    return kept.add({{{node_id{node}, about, {now_ms - passed_ms, now_ms, std::move(points)}}}});
  }
  static std::vector<double> shown(const store& from, bool day, subject about, std::uint64_t key,
                                   std::size_t value = 0) {
    auto series = from.read([&](const contents& all) {
      return series_of(all, last_window(all, day, from.now_ms()), about, key, value);
    });
    for (auto& each : series)
      each = std::isnan(each) ? missing : each;
    return series;
  }
  static std::size_t change_count(const store& from) {
    return from.read([](const contents& all) { return all.changes.all().size(); });
  }
  [[nodiscard]] disk_trend trend() const {
    return kept.read([](const contents& all) { return trend_of(all.nodes.at(node_id{1})); })
        .value();
  }

  static constexpr double missing = -1;
  runtime::manual_clock clock;
  std::uint64_t passed_ms = 0;
  store kept{node_id{1}, clock};
  runtime::testing::made_tree directory;
  const std::string path = directory.root() + "/history";
  std::unique_ptr<storage::disk> files = storage::make_posix_disk({});
  history_file file{*files, directory.root(), kept};
};

TEST_CASE_METHOD(recorded_cluster, "history: rates are summed, and latency is the slowest node's") {
  pass(sample_step_ms);
  add(1, subject::node,
      {point_of(node_key::written, 10, 0), point_of(node_key::first_stage, 3, 9)});
  add(2, subject::node, {point_of(node_key::written, 5, 0), point_of(node_key::first_stage, 4, 7)});
  pass(sample_step_ms);
  add(1, subject::node, {point_of(node_key::written, 20, 0)});

  // The newest step waits for the sample of node 2.
  CHECK(shown(kept, false, subject::node, node_key::written).back() == 15);
  CHECK(shown(kept, false, subject::node, node_key::first_stage, 0).back() == 4);
  CHECK(shown(kept, false, subject::node, node_key::first_stage, 1).back() == 9);

  pass(3 * sample_step_ms);
  const auto records = shown(kept, false, subject::node, node_key::written);
  CHECK(std::vector(records.end() - 6, records.end()) ==
        std::vector<double>{missing, 15, 20, missing, missing, missing});
}

TEST_CASE_METHOD(recorded_cluster, "history: the day keeps mean rates and the highest lag") {
  for (int step = 0; step < 30; ++step) {
    pass(sample_step_ms);
    add(1, subject::topics, step == 7 ? std::vector{point_of(1, 300, 0)} : std::vector<point>{});
    add(1, subject::groups, {point_of(1, step == 7 ? 900 : 2, 0)});
  }
  pass(2 * hour_ms);
  CHECK(kept.since(std::vector<cursor>{{node_id{1}}}, kept.now_ms()).samples.size() == 2);
  CHECK(shown(kept, true, subject::topics, 1)[287 - 24] == Approx(10));
  CHECK(shown(kept, true, subject::topics, 2)[287 - 24] == 0);
  CHECK(shown(kept, true, subject::groups, 1)[287 - 24] == 900);
  CHECK(shown(kept, true, subject::groups, 2)[287 - 24] == missing);
  pass(day_ms);
  CHECK(kept.ends().empty());
}

TEST_CASE_METHOD(recorded_cluster, "history: recording continues after the clock was set back") {
  pass(sample_step_ms);
  add(1, subject::groups, {point_of(1, 5, 0)});
  kept.note({.text = "before"});
  REQUIRE(file.save({}, {}));
  clock.set_wall_ns(clock.wall_ns() - hour_ms * ms_in_ns);
  pass(sample_step_ms);
  kept.note({.text = "after"});
  REQUIRE(file.save(add(1, subject::groups, {point_of(1, 6, 0)}), {}));
  store loaded{node_id{1}, clock};
  history_file{*files, directory.root(), loaded}.load();
  CHECK(shown(loaded, false, subject::groups, 1).back() == 6);
  CHECK(change_count(loaded) == 1);
}

TEST_CASE_METHOD(recorded_cluster, "history: the trend names the time at which the disk is full") {
  const auto use = [&](int bytes, bool stopped = false) {
    pass(sample_step_ms);
    add(1, subject::node,
        {point_of(node_key::disk, bytes, 100'000),
         point_of(node_key::disk_limit, 95'000, stopped)});
  };
  use(3'000);
  add(1, subject::growth, {point_of(1, 500, 0), point_of(2, 100, 0)});
  use(4'000);
  add(1, subject::growth, {point_of(1, -500, 0), point_of(2, 100, 0)});
  CHECK(!trend().full_ms);
  use(5'000);
  CHECK(trend().bytes_per_s == 100);
  CHECK(trend().full_ms == kept.now_ms() + 900'000);
  // Retention has deleted all that the busier topic wrote.
  CHECK(trend().growth.points.at(0).values[0] == 0);
  CHECK(trend().growth.points.at(1).values[0] == 100);
  use(0);
  CHECK(!trend().full_ms);
  use(0, true);
  CHECK(trend().full_ms == kept.now_ms());
}

TEST_CASE_METHOD(recorded_cluster,
                 "history: a change is listed once, and outlasts a client storm") {
  const change made{.kind = change_kind::setting, .text = "Topic orders was deleted"};
  kept.note(made);
  kept.note(made);
  auto copy = made;
  copy.node = node_id{2};
  copy.time_us = kept.now_ms() * 1000 + 500;
  CHECK(kept.add({.changes = {copy}}).changes.empty());
  for (int n = 0; n < 1000; ++n)
    kept.note({.kind = change_kind::client, .text = std::string(1000, 'c')});
  CHECK(change_count(kept) < 300);
  CHECK(kept.read([&](const contents& all) {
    return std::ranges::count(all.changes.all(), made.text, &change::text);
  }) == 2);
}

TEST_CASE_METHOD(recorded_cluster, "history: a damaged file yields its intact beginning") {
  const process_state state{"0.4.0", "[node]\nid = 1\n", true};
  std::vector<std::uint64_t> ends;
  for (int n = 0; n < 8; ++n) {
    pass(sample_step_ms);
    const auto added = add(1, subject::groups, {point_of(1, 7, 0)});
    REQUIRE(file.save(added, state));
    ends.push_back(std::filesystem::file_size(path));
  }
  const auto position = ends[4] + GENERATE(0U, 3U, 5U, 30U);
  if (GENERATE(true, false))
    std::filesystem::resize_file(path, position);
  else
    std::fstream{path}.seekp(static_cast<std::streamoff>(position)).put('\xff');

  for (const auto expected : {5, 6}) {
    store loaded{node_id{1}, clock};
    history_file reopened{*files, directory.root(), loaded};
    CHECK(reopened.load() == state);
    CHECK(std::ranges::count(shown(loaded, false, subject::groups, 1), 7) == expected);
    pass(sample_step_ms);
    REQUIRE(reopened.save(loaded.add(add(1, subject::groups, {point_of(1, 7, 0)})), state));
  }
}

TEST_CASE_METHOD(recorded_cluster, "history: what could not be saved is saved later") {
  REQUIRE(file.save({}, {}));
  pass(sample_step_ms);
  const auto added = add(2, subject::groups, {point_of(1, 7, 0)});
  std::filesystem::remove(path);
  std::filesystem::create_directory(path + ".tmp");
  CHECK(!file.save(added, {}));
  std::filesystem::remove(path + ".tmp");
  REQUIRE(file.save({}, {}));
  store loaded{node_id{1}, clock};
  history_file{*files, directory.root(), loaded}.load();
  CHECK(shown(loaded, false, subject::groups, 1).back() == 7);
}

TEST_CASE_METHOD(recorded_cluster, "history: timelines stay ordered whatever pages arrive") {
  std::mt19937 random{Catch::rngSeed()};
  for (int round = 0; round < 1000; ++round) {
    pass(sample_step_ms);
    const span measured{kept.now_ms() - random() % hour_ms,
                        kept.now_ms() - random() % day_step_ms,
                        {point_of(random() % 4, 1, 2), point_of(random() % 4, 3, 4)}};
    auto bytes = wire::to_bytes(page{{{node_id{1}, subject::node, measured}}, {{.text = "text"}}});
    bytes[random() % bytes.size()] = static_cast<std::byte>(random());
    if (auto read = wire::from_bytes<page>(bytes))
      kept.add(*std::move(read));
  }
  const auto spans =
      kept.read([](const contents& all) { return all.nodes.at(node_id{1}).of(subject::node); });
  REQUIRE(spans.size() > 10);
  CHECK(std::ranges::adjacent_find(spans, [](const span& early, const span& late) {
          return early.from_ms >= early.to_ms || early.to_ms > late.from_ms;
        }) == spans.end());
}

// Each partition is a busy topic of its own, which is the most expensive way to have 10,000.
TEST_CASE_METHOD(recorded_cluster,
                 "history: 10,000 partitions and 1,000 groups stay within bounds") {
  const auto heap = [] { return ::mallinfo2().uordblks + ::mallinfo2().hblkhd; };
  const auto points = [](std::uint64_t from, std::uint64_t step, std::uint64_t end) {
    std::vector<point> all;
    for (auto key = from; key < end; key += step)
      all.push_back(point_of(key, 7, 700));
    return all;
  };
  const auto heap_before = heap();
  cluster_watch tables{kept};
  topic_meter meter;
  std::vector<log_size> sizes;
  const journal_contents none{cluster::metadata{}, cluster::consumer_offsets{}};
  for (std::uint32_t id = 1; id <= 10'000; ++id) {
    cluster::metadata_change made{cluster::change_kind::created, {}};
    made.row.id = topic_id{id};
    made.row.name = "payments.europe.settlements-" + std::to_string(id);
    tables.applied(none, {.topic = made}, false);
    sizes.push_back({log_id{id}});
  }
  (void)meter.measure(tables.take_logs(), std::move(sizes), 10);

  std::size_t heap_max = 0;
  std::uintmax_t file_max = 0;
  // The spans of topics are longer than real ones, because a few of them fill their budgets.
  for (int step = 1; step <= 276 + 360; ++step) {
    const auto step_ms = step <= 276 ? day_step_ms : sample_step_ms;
    pass(step_ms);
    for (std::uint16_t node = 0; node < 3; ++node) {
      kept.note({static_cast<change_kind>(step % 5), {}, std::string(400, 'c')});
      passed_ms = step_ms;
      REQUIRE(file.save(add(node, subject::node, points(0, 1, 11)), {}));
      REQUIRE(file.save(add(node, subject::groups, points(node, 3, 1'000)), {}));
      if (step % 12 != 0)
        continue;
      passed_ms = 12 * step_ms;
      REQUIRE(file.save(add(node, subject::topics, points(node, 3, 10'000)), {}));
      REQUIRE(file.save(add(node, subject::growth, points(0, 1, 10'000)), {}));
      heap_max = std::max(heap_max, heap());
      file_max = std::max(file_max, std::filesystem::file_size(path));
    }
  }
  CHECK(heap_max <= heap_before + 14 * MiB); // The remaining 2 MiB are for taking a sample.
  CHECK(2 * file_max <= 64 * MiB);           // The file exists twice while it is replaced.

  store loaded{node_id{1}, clock};
  history_file{*files, directory.root(), loaded}.load();
  for (const bool day : {false, true}) {
    const std::vector<double> complete(day ? 288 : 360, 7);
    CHECK(shown(loaded, day, subject::groups, 999) == complete);
    CHECK(shown(loaded, day, subject::topics, 9'999) == complete);
  }
  CHECK(change_count(loaded) == change_count(kept));
}

} // namespace
} // namespace lance::actors::history
