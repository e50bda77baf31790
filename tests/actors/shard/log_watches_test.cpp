#include "actors/shard/log_watches.hpp"

#include <catch2/catch.hpp>

namespace lance::actors {
namespace {

constexpr fetch_address reader_a{0, 1};
constexpr fetch_address reader_b{3, 1};

watch_logs watching(const fetch_address& who, std::initializer_list<std::uint64_t> starts) {
  watch_logs what{who, 0, true, true, {}};
  std::uint32_t log = 0;
  for (const auto start : starts)
    what.logs.push_back({log_id{++log}, byte_offset{start}});
  return what;
}

/// "3/1: 0=10 1!", by fetch; empty: there are none.
std::string news_of(log_watches& all) {
  std::string text;
  fetch_address to;
  while (const auto news = all.take_news(to)) {
    text += (text.empty() ? "" : "; ") + std::to_string(to.network) + "/" +
            std::to_string(news->fetch) + ":";
    for (const auto& each : news->logs)
      text += " " + std::to_string(each.at) + (each.wrong ? "!" : "=" + std::to_string(each.bytes));
  }
  return text;
}

} // namespace

TEST_CASE("who watches logs hears at once how they are, and then of what changes") {
  log_watches all;
  log_watches::list first;
  log_watches::list second;
  auto& fetch = all.begin(watching(reader_a, {100, 0}));
  all.add(fetch.logs[0], first, {byte_offset{0}, byte_offset{100}});
  all.add(fetch.logs[1], second, {byte_offset{20}, byte_offset{50}}); // retention took some
  CHECK(news_of(all) == "0/1: 1=30");
  all.changed(first, {byte_offset{0}, byte_offset{100}});
  CHECK_FALSE(all.has_news());
  all.changed(first, {byte_offset{0}, byte_offset{107}});
  all.changed(first, {byte_offset{0}, byte_offset{110}});
  CHECK(news_of(all) == "0/1: 0=10");
  all.end(reader_a);
  CHECK(first.first == nullptr);
  CHECK(second.first == nullptr);
  CHECK(all.find(reader_a) == nullptr);
}

TEST_CASE("the first word comes also where there is nothing to tell") {
  log_watches all;
  log_watches::list log;
  all.add(all.begin(watching(reader_a, {7})).logs[0], log, {byte_offset{0}, byte_offset{7}});
  CHECK(news_of(all) == "0/1:");
  CHECK(news_of(all).empty());
}

TEST_CASE("a place beyond the end is nothing to wait for") {
  log_watches all;
  log_watches::list log;
  all.add(all.begin(watching(reader_a, {8})).logs[0], log, {byte_offset{0}, byte_offset{7}});
  CHECK(news_of(all) == "0/1: 0!");
}

TEST_CASE("a log that goes tells all who watch it, and keeps none of them") {
  log_watches all;
  log_watches::list log;
  for (const auto& who : {reader_a, reader_b})
    all.add(all.begin(watching(who, {0})).logs[0], log, {byte_offset{0}, byte_offset{0}});
  (void)news_of(all);
  all.leave(log);
  CHECK(log.first == nullptr);
  CHECK(news_of(all) == "0/1: 0!; 3/1: 0!");
  all.end(reader_b);
  all.end(reader_a);
  all.end(reader_a); // it is told so twice where both sides end it
}

TEST_CASE("a fetch that ends leaves the others in line, wherever it stood, and takes its news") {
  for (std::uint64_t gone = 1; gone <= 3; ++gone) {
    log_watches all;
    log_watches::list log;
    for (std::uint64_t fetch = 1; fetch <= 3; ++fetch)
      all.add(all.begin(watching({0, fetch}, {0})).logs[0], log, {byte_offset{0}, byte_offset{0}});
    (void)news_of(all);
    all.changed(log, {byte_offset{0}, byte_offset{4}});
    all.end({0, gone});
    std::string expected;
    for (const auto fetch : {1, 2, 3})
      if (static_cast<std::uint64_t>(fetch) != gone)
        expected += (expected.empty() ? "0/" : "; 0/") + std::to_string(fetch) + ": 0=4";
    CHECK(news_of(all) == expected);
  }
}

TEST_CASE("a watch that rests keeps its news for the next fetch") {
  log_watches all;
  log_watches::list first;
  log_watches::list second;
  auto& fetch = all.begin(watching(reader_a, {0, 0}));
  all.add(fetch.logs[0], first, {byte_offset{0}, byte_offset{5}});
  all.add(fetch.logs[1], second, {byte_offset{0}, byte_offset{0}});
  CHECK(news_of(all) == "0/1: 0=5");
  all.changed(second, {byte_offset{0}, byte_offset{2}});
  all.rest(fetch);
  all.changed(first, {byte_offset{0}, byte_offset{7}});
  all.changed(second, {byte_offset{0}, byte_offset{4}});
  CHECK_FALSE(all.has_news());
  all.go_on(fetch, 9);
  fetch.logs[0].start = byte_offset{5};
  all.add(fetch.logs[0], first, {byte_offset{0}, byte_offset{7}});
  CHECK(news_of(all) == "0/1: 1=4 0=2");
  all.rest(fetch);
  all.go_on(fetch, 10);
  CHECK(news_of(all) == "0/1:"); // the first word comes always
  all.leave(first);
  all.leave(second);
  CHECK(news_of(all) == "0/1: 0! 1!");
  all.end(reader_a);
}

TEST_CASE("a watch by record keeps the number, and the place that it is told") {
  log_watches all;
  auto by_record = watching(reader_a, {7});
  by_record.logs[0].start = record_number{7};
  auto& fetch = all.begin(by_record);
  CHECK(fetch.logs[0].record == record_number{7});
  CHECK(fetch.logs[0].start == byte_offset{0});
  log_watches::move(fetch.logs[0], record_number{9});
  CHECK(fetch.logs[0].record == record_number{9});
  all.end(reader_a);
  auto& next = all.begin(watching(reader_b, {7})); // in the same memory
  CHECK(next.logs[0].start == byte_offset{7});
}

TEST_CASE("a watch whose memory was another one's has nothing of it") {
  log_watches all;
  log_watches::list log;
  auto& old = all.begin(watching(reader_a, {0, 0, 0}));
  for (auto& each : old.logs)
    all.add(each, log, {byte_offset{0}, byte_offset{9}});
  all.end(reader_a);
  auto& fresh = all.begin(watching(reader_b, {9}));
  CHECK(fresh.logs.size() == 1);
  all.add(fresh.logs[0], log, {byte_offset{0}, byte_offset{9}});
  CHECK(news_of(all) == "3/1:");
}

TEST_CASE("a watch by record hears where a log begins and ends, also if it has nothing to read") {
  log_watches all;
  log_watches::list log;
  auto wanted = watching(reader_a, {0});
  wanted.logs[0].start = record_number{0};
  const record_range before{record_number{0}, record_number{9}};
  const record_range after{record_number{4}, record_number{9}};
  fetch_address to;
  all.add(all.begin(wanted).logs[0], log, {{}, {}, {}, before});
  CHECK(all.take_news(to).value().logs.at(0).records == before);
  all.changed(log, {{}, {}, {}, before});
  CHECK_FALSE(all.has_news());
  all.changed(log, {{}, {}, {}, after});
  CHECK(all.take_news(to).value().logs.at(0).records == after);
  all.leave(log);
  CHECK_FALSE(all.take_news(to).value().logs.at(0).records);
}

TEST_CASE("a committed watcher is woken by the stable end, and may wait behind it") {
  log_watches all;
  log_watches::list log;
  log_extent extent{.start = {}, .end = byte_offset{50}, .stable = byte_offset{10}};
  auto uncommitted = watching(reader_b, {30});
  uncommitted.isolation = wire::isolation::uncommitted;
  all.add(all.begin(watching(reader_a, {30})).logs[0], log, extent);
  all.add(all.begin(uncommitted).logs[0], log, extent);
  CHECK(news_of(all) == "3/1: 0=20; 0/1:");
  extent.end = byte_offset{60};
  all.changed(log, extent);
  CHECK(news_of(all) == "3/1: 0=30");
  extent.stable = byte_offset{45};
  all.changed(log, extent);
  CHECK(news_of(all) == "0/1: 0=15");
}

} // namespace lance::actors
