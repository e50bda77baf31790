#include "storage/format/producer_table.hpp"

#include <deque>
#include <limits>
#include <map>
#include <set>
#include <utility>
#include <vector>

#include <catch2/catch.hpp>

#include "tests/wire/random.hpp"

using namespace lance;
using namespace lance::storage;

namespace {

producer_verdict judged(const producer_table& table, std::uint64_t producer, std::uint32_t epoch,
                        std::uint64_t sequence) {
  return table.judge({producer, epoch, sequence}).verdict;
}

producer_snapshot example_rows() {
  producer_snapshot what{log_id{5}, batch_number{100}, {}};
  what.table.appended({7, 2, 3}, batch_number{50}, 11);
  what.table.appended({7, 2, 4}, batch_number{60}, 11, record_number{1000});
  what.table.appended({3, 0, 9}, batch_number{99}, 12);
  return what;
}

std::vector<std::byte> encoded(const producer_snapshot& what) {
  return encode_producers(what.log, what.end, what.table);
}

} // namespace

TEST_CASE("a producer's batches are taken once each, in order") {
  producer_table table;
  CHECK(judged(table, 7, 0, 1) == producer_verdict::fresh);
  table.appended({7, 0, 1}, batch_number{10}, 1);
  CHECK(judged(table, 7, 0, 1) == producer_verdict::duplicate);
  CHECK(judged(table, 7, 0, 2) == producer_verdict::fresh);
  CHECK(judged(table, 7, 0, 3) == producer_verdict::gap);
  CHECK(judged(table, 7, 0, 0) == producer_verdict::gap);
  table.appended({7, 0, 2}, batch_number{15}, 2);
  const auto again = table.judge({7, 0, 1});
  CHECK(again.verdict == producer_verdict::duplicate);
  CHECK(again.newest == batch_number{15}); // what the first one repeats lies before it
  const auto row = table.find(7);
  REQUIRE(row);
  CHECK(row->newest() == produced_batch{2, 2, batch_number{15}, std::nullopt});
  CHECK(row->seen_ns == 2);
}

TEST_CASE("a duplicate of one of the last five batches is told where its records begin") {
  producer_table table;
  for (std::uint64_t i = 1; i <= 7; ++i)
    table.appended({7, 0, i}, batch_number{10 * i}, i, record_number{100 * i});
  for (std::uint64_t i = 1; i <= 7; ++i) {
    const auto again = table.judge({7, 0, i});
    CHECK(again.verdict == producer_verdict::duplicate);
    CHECK(again.newest == batch_number{70});
    CHECK(again.first_record == (i <= 2 ? std::nullopt : std::optional{record_number{100 * i}}));
  }
  const auto back = table.before(batch_number{50});
  CHECK(back.judge({7, 0, 4}).newest == batch_number{40});
  CHECK(back.judge({7, 0, 5}).verdict == producer_verdict::fresh);
  CHECK(table.before(batch_number{30}).size() == 0);
  table.appended({7, 1, 1}, batch_number{80}, 8, record_number{800});
  CHECK(table.find(7)->count == 1);
}

TEST_CASE("a later epoch begins anew and fences the earlier ones off") {
  producer_table table;
  table.appended({7, 1, 5}, batch_number{10}, 1);
  CHECK(judged(table, 7, 0, 6) == producer_verdict::stale);
  CHECK(judged(table, 7, 0, 1) == producer_verdict::stale);
  CHECK(judged(table, 7, 2, 6) == producer_verdict::gap);
  CHECK(judged(table, 7, 2, 1) == producer_verdict::fresh);
  table.appended({7, 2, 1}, batch_number{11}, 1);
  CHECK(judged(table, 7, 1, 6) == producer_verdict::stale);
  CHECK(judged(table, 7, 2, 1) == producer_verdict::duplicate);
}

TEST_CASE("who is not known begins with the first batch, and nobody's batches are always taken") {
  producer_table table;
  CHECK(judged(table, 9, 0, 2) == producer_verdict::unknown);
  CHECK(judged(table, 0, 0, 0) == producer_verdict::fresh);
  CHECK(judged(table, 0, 3, 77) == producer_verdict::fresh);
  table.appended({0, 3, 77}, batch_number{10}, 1);
  CHECK(table.size() == 0);
}

TEST_CASE("the last number there is has no successor") {
  constexpr auto last = std::numeric_limits<std::uint64_t>::max();
  producer_table table;
  table.appended({7, 0, last}, batch_number{10}, 1);
  CHECK(judged(table, 7, 0, last) == producer_verdict::duplicate);
  CHECK(judged(table, 7, 0, 0) == producer_verdict::gap);
  CHECK(judged(table, 7, 0, 1) == producer_verdict::duplicate);
}

TEST_CASE("a table grows, and forgets only producers that were silent for long") {
  constexpr auto kept = producer_table::rows_kept;
  constexpr auto hour = producer_table::keep_ns;
  producer_table table;
  for (std::uint64_t i = 1; i <= kept; ++i)
    table.appended({i, 0, 1}, batch_number{i}, 1);
  CHECK(table.size() == kept); // whatever their age
  for (std::uint64_t i = 1; i <= 2 * kept; ++i)
    table.appended({kept + i, 0, 1}, batch_number{kept + i}, hour);
  CHECK(table.size() == 3 * kept);
  for (std::uint64_t i = 1; i <= 3 * kept; ++i)
    REQUIRE(judged(table, i, 0, 1) == producer_verdict::duplicate);
  for (std::uint64_t i = 1; i <= 2 * kept; ++i)
    table.appended({3 * kept + i, 0, 1}, batch_number{3 * kept + i}, hour + 2);
  CHECK(table.size() < 5 * kept); // where new ones came
  for (std::uint64_t i = kept + 1; i <= 5 * kept; ++i)
    REQUIRE(judged(table, i, 0, 1) == producer_verdict::duplicate);
}

TEST_CASE("a leader whose machine has run for longer makes no producer silent") {
  constexpr auto kept = producer_table::rows_kept;
  constexpr auto hour = producer_table::keep_ns;
  producer_table table;
  std::uint64_t number = 0;
  const auto producers_come = [&](moment now) { // as many as are kept, whatever their age
    for (std::uint64_t i = 0; i < kept; ++i) {
      batch_header header;
      header.number = batch_number{++number};
      header.append_time_ns = now.wall_ns;
      header.key = wire::sort_key::make(now.elapsed_ns, node_id{1}, 0, 0);
      header.producer_id = number;
      header.producer_sequence = 1;
      table.appended(header);
    }
  };
  const auto known = [&] {
    std::uint64_t rows = 0;
    for (std::uint64_t i = 1; i <= number; ++i)
      rows += judged(table, i, 0, 1) == producer_verdict::duplicate && table.find(i) ? 1 : 0;
    return rows;
  };
  producers_come({50 * hour, hour});
  producers_come({50 * hour + s_in_ns, 9 * hour}); // another one leads
  CHECK(known() == 2 * kept);
  producers_come({51 * hour, 10 * hour - s_in_ns});
  CHECK(known() == 3 * kept);
  producers_come({52 * hour, 11 * hour});
  CHECK(known() < 3 * kept);
}

TEST_CASE("in older formats there is room for so many, until others were silent for long") {
  constexpr auto most = producer_table::rows_max_v1;
  constexpr auto hour = producer_table::keep_ns;
  producer_table table;
  for (std::uint64_t i = 1; i <= most; ++i)
    table.appended({i, 0, 1}, batch_number{i}, i <= 10 ? 0 : 10 * s_in_ns);
  CHECK(table.make_room({5'000, 0, 2}, hour, most)); // is known
  CHECK(table.make_room({0, 0, 0}, hour, most));
  CHECK(table.make_room({most + 1, 0, 1}, hour, most).error().code == errc::exhausted);
  CHECK(table.size() == most);
  CHECK(table.make_room({most + 1, 0, 1}, hour + s_in_ns, most));
  CHECK(table.size() == most - 10);
  CHECK(table.make_room({most + 1, 0, 1}, hour)); // else there is
}

TEST_CASE("the tables of a process are counted together, and shared rows once") {
  const auto before = producer_table::bytes_of_all();
  const auto rows = [&] {
    return (producer_table::bytes_of_all() - before) / producer_table::row_bytes;
  };
  {
    producer_table one;
    producer_table other;
    for (std::uint64_t i = 1; i <= 5'000; ++i)
      (i % 5 == 0 ? other : one).appended({i, 0, 1}, batch_number{i}, 1);
    const auto copy = one;
    CHECK(rows() == 5'000);
    one = {};
    other = {};
    CHECK(rows() == 4'000);
    CHECK(producer_table::rows_to_search(2 * producer_table::bytes_of_all()) == 0);
    CHECK(producer_table::rows_to_search(producer_table::bytes_of_all()) > 0);
  }
  CHECK(rows() == 0);
}

TEST_CASE("when memory is scarce, a small table forgets producers after an hour of silence") {
  constexpr auto minute = 60 * s_in_ns;
  constexpr auto of_leader = 9'000 * minute; // the clock of this node shows something else
  const auto before = producer_table::bytes_of_all();
  producer_table table;
  for (std::uint64_t i = 1; i <= 300; ++i) // a hundred every 40 minutes
    table.appended({i, 0, 1}, batch_number{i}, of_leader + (i - 1) / 100 * 40 * minute);
  if (GENERATE(false, true))
    table = decode_producers(encode_producers(log_id{1}, batch_number{301}, table))->table;
  const auto size_at = [&](std::uint64_t minutes, std::size_t rows_left = 1'000) {
    table.forget_silent(minutes * minute, rows_left);
    return table.size();
  };
  CHECK(size_at(10) == 300); // it has only just been seen
  CHECK(size_at(16, 0) == 300);
  CHECK(size_at(16) == 200);
  CHECK(size_at(29) == 200);
  CHECK(size_at(35) == 100);
  CHECK(size_at(69) == 100);
  CHECK(judged(table, 300, 0, 1) == producer_verdict::duplicate);
  // The elapsed time of a leader can stand still. A new batch begins the silence anew.
  table.appended({300, 0, 2}, batch_number{301}, of_leader + 80 * minute);
  CHECK(size_at(80) == 100);
  CHECK(size_at(141) == 0);
  CHECK(producer_table::bytes_of_all() == before);
  table.appended({7, 0, 1}, batch_number{302}, of_leader + 300 * minute);
  CHECK(judged(table, 7, 0, 1) == producer_verdict::duplicate);
}

TEST_CASE("a shortened expiration applies only to a large table, or while memory is scarce") {
  constexpr auto minute = 60 * s_in_ns;
  producer_table table;
  const std::uint64_t count = GENERATE(std::uint64_t{300}, producer_table::rows_kept + 1);
  for (std::uint64_t i = 1; i <= count; ++i) // The last one comes half a minute after the others.
    table.appended({i, 0, 1}, batch_number{i}, i < count ? minute : minute + 30 * s_in_ns);
  const auto size_at = [&](std::uint64_t secs) {
    auto rows_left = producer_table::rows_per_round;
    table.forget_silent(secs * s_in_ns, rows_left, minute);
    return table.size();
  };
  CHECK(size_at(100) == count);
  CHECK(size_at(159) == count); // It was first seen less than a minute ago.
  CHECK(size_at(160) == (count == 300 ? count : 1));
  CHECK(judged(table, count, 0, 1) == producer_verdict::duplicate);
  producer_table::set_bytes_max(1);
  const auto left = size_at(170);
  producer_table::set_bytes_max(~std::uint64_t{0});
  CHECK(left == 0);
}

TEST_CASE("a copy of a table stays as it was, whatever is done to the other") {
  wire::test::random_source random{"producer tables"};
  std::map<std::uint64_t, std::uint64_t> known;
  producer_table table;
  std::vector<std::pair<producer_table, std::map<std::uint64_t, std::uint64_t>>> copies;
  for (std::uint64_t number = 1; number <= 5'000; ++number) {
    const auto producer = 1 + random.up_to(1'500);
    table.appended({producer, 0, ++known[producer]}, batch_number{number}, 1);
    if (number % 500 == 0)
      copies.emplace_back(table, known);
    if (number % 1'500 == 0) // the one goes on where the other was
      copies.back().first.appended({producer, 0, ++copies.back().second[producer]},
                                   batch_number{number + 1}, 1);
  }
  copies.emplace_back(std::move(table), known);
  for (const auto& [copy, expected] : copies) {
    CHECK(copy.size() == expected.size());
    for (const auto& [producer, sequence] : expected)
      REQUIRE(copy.find(producer)->newest().last_sequence == sequence);
  }
}

TEST_CASE("a cut that takes somebody's newest batch calls for a new table") {
  producer_table table;
  CHECK(table.survives_cut(batch_number{1}));
  table.appended({7, 0, 1}, batch_number{10}, 1);
  CHECK(table.survives_cut(batch_number{11}));
  CHECK_FALSE(table.survives_cut(batch_number{10}));
}

TEST_CASE("whatever is sent again, and in whatever epoch, stands in the log once and in order") {
  wire::test::random_source random{"producers"};
  producer_table table;
  std::map<std::uint64_t, std::map<std::uint32_t, std::uint64_t>> last; // by producer and epoch
  std::set<std::tuple<std::uint64_t, std::uint32_t, std::uint64_t>> stored;
  std::uint64_t number = 1;
  for (int i = 0; i < 20'000; ++i) {
    const producer_stamp stamp{1 + random.up_to(4), static_cast<std::uint32_t>(random.up_to(2)),
                               random.up_to(40)};
    const auto said = table.judge(stamp);
    const auto key = std::tuple{stamp.producer, stamp.epoch, stamp.sequence};
    if (said.verdict == producer_verdict::fresh) {
      CHECK(stored.insert(key).second);
      CHECK(stamp.sequence == last[stamp.producer][stamp.epoch] + 1);
      last[stamp.producer][stamp.epoch] = stamp.sequence;
      table.appended(stamp, batch_number{number++}, 1);
    } else if (said.verdict == producer_verdict::duplicate) {
      CHECK(stored.contains(key));
    } else if (said.verdict != producer_verdict::stale) {
      CHECK_FALSE(stored.contains(key)); // nothing that is here is refused but for its epoch
    }
  }
  CHECK(stored.size() > 100);
}

TEST_CASE("producers that count records go on from anywhere, and repeat whole batches") {
  producer_table table;
  const auto judge = [&](std::uint32_t epoch, std::uint64_t first, std::uint32_t records) {
    return table.judge({7, epoch, first, records});
  };
  CHECK(judge(0, 500, 10).verdict == producer_verdict::fresh); // retention took what came before
  table.appended({7, 0, 500, 10}, batch_number{1}, 1, record_number{70});
  CHECK(judge(0, 510, 4).verdict == producer_verdict::fresh);
  CHECK(judge(0, 511, 4).verdict == producer_verdict::gap);
  CHECK(judge(0, 500, 10).verdict == producer_verdict::duplicate);
  CHECK(judge(0, 500, 10).first_record == record_number{70});
  CHECK(judge(0, 500, 9).verdict == producer_verdict::gap);
  CHECK(judge(0, 501, 9).verdict == producer_verdict::gap);
  CHECK(judge(0, 490, 10).verdict == producer_verdict::gap); // it was refused, and is not here
  for (std::uint64_t i = 0; i < 5; ++i)
    table.appended({7, 0, 510 + 4 * i, 4}, batch_number{2 + i}, 1, record_number{80 + 4 * i});
  const auto late = judge(0, 500, 10);
  CHECK(late.verdict == producer_verdict::duplicate);
  CHECK(late.newest == batch_number{6});
  CHECK_FALSE(late.first_record);
  CHECK(judge(0, 505, 6).verdict == producer_verdict::gap); // it reaches into what is known
  CHECK(judge(1, 530, 1).verdict == producer_verdict::gap);
  CHECK(judge(1, 0, 1).verdict == producer_verdict::fresh);
  table.appended({7, 1, 0, 1}, batch_number{7}, 1);
  CHECK(judge(0, 530, 1).verdict == producer_verdict::stale);
}

TEST_CASE("behind the last number of a record comes 0, also in the file") {
  constexpr auto last = record_sequences - 1;
  producer_table made;
  made.appended({7, 0, last - 4, 10}, batch_number{1}, 1, record_number{0});
  const auto read = decode_producers(encode_producers(log_id{1}, batch_number{2}, made));
  REQUIRE(read);
  for (const producer_table& table : {made, read->table}) {
    CHECK(table.judge({7, 0, 5, 3}).verdict == producer_verdict::fresh);
    CHECK(table.judge({7, 0, 0, 3}).verdict == producer_verdict::gap);
    CHECK(table.judge({7, 0, last - 4, 10}).first_record == record_number{0});
  }
}

namespace {

/// A client of Kafka and its connection: five batches under way at most, sent again in their order
/// when the connection is lost. Copies on lost connections may arrive later than all else.
struct kafka_producer {
  struct sent {
    producer_stamp stamp;
    std::uint64_t id = 0;
  };
  std::uint64_t next = record_sequences - 200; // retention took what came before
  std::uint32_t epoch = 0;
  std::uint64_t ids = 0;
  bool known = false; ///< the log has a batch of this epoch
  std::deque<sent> under_way{};
  std::deque<sent> line{};
  std::vector<sent> late{};

  void send(std::uint64_t producer, std::uint32_t records) {
    under_way.push_back({{producer, epoch, next, records}, ++ids});
    line.push_back(under_way.back());
    next = (next + records) % record_sequences;
  }
  void reconnect() {
    late.insert(late.end(), line.begin(), line.end());
    line = under_way;
  }
};

} // namespace

TEST_CASE("records of Kafka's producers are stored once and in order, whatever is lost or late") {
  wire::test::random_source random{"kafka producers"};
  std::array<kafka_producer, 3> producers;
  std::vector<batch_header> log;
  std::map<std::pair<std::uint64_t, std::uint64_t>, record_number> stored; // by producer and id
  producer_table table;
  const auto arrives = [&](std::uint64_t producer, const kafka_producer::sent& what) {
    const auto said = table.judge(what.stamp);
    if (said.verdict != producer_verdict::fresh)
      return said;
    batch_header header;
    header.flags = batch_flag::record_batch | batch_flag::counts_records;
    header.number = batch_number{log.size() + 1};
    header.first_record = log.empty() ? record_number{} : log.back().end_record();
    header.record_count = what.stamp.records;
    header.key = wire::sort_key::make(log.size() + 1, node_id{1}, 0, 0);
    header.append_time_ns = log.size() + 1;
    header.producer_id = what.stamp.producer;
    header.producer_epoch = what.stamp.epoch;
    header.producer_sequence = what.stamp.sequence;
    REQUIRE(stored.emplace(std::pair{producer, what.id}, header.first_record).second);
    REQUIRE((what.id == 1 || stored.contains({producer, what.id - 1})));
    table.appended(header);
    log.push_back(header);
    return said;
  };
  for (int step = 0; step < 30'000; ++step) {
    const auto number = random.up_to(producers.size() - 1);
    auto& from = producers[number];
    const auto choice = random.up_to(19);
    if (choice < 8 && from.under_way.size() < 5) {
      from.send(number + 1, static_cast<std::uint32_t>(1 + random.up_to(6)));
    } else if (choice < 16 && !from.line.empty()) {
      const auto what = from.line.front();
      from.line.pop_front();
      const auto said = arrives(number, what);
      REQUIRE(
          (said.verdict == producer_verdict::fresh || said.verdict == producer_verdict::duplicate));
      const auto place = stored.at({number, what.id});
      const bool waits = !from.under_way.empty() && from.under_way.front().id <= what.id;
      if (waits && said.verdict == producer_verdict::duplicate)
        REQUIRE(said.first_record == place);
      from.known = true;
      if (waits && random.up_to(3) > 0) // else the answer is lost, with the connection
        from.under_way.pop_front();
      else
        from.reconnect();
    } else if (choice == 16 && from.known) {
      from.reconnect();
    } else if (choice < 19 && !from.late.empty()) {
      const auto at = from.late.begin() + static_cast<long>(random.up_to(from.late.size() - 1));
      const auto what = *at;
      from.late.erase(at);
      (void)arrives(number, what); // nobody hears the answer
    } else if (choice == 19 && from.under_way.empty()) {
      from.line.clear();
      ++from.epoch;
      from.next = 0;
      from.known = false;
    }
  }
  CHECK(log.size() > 3'000);
  producer_table again; // as recovery and replicas make it
  for (const auto& header : log)
    again.appended(header);
  CHECK(again == table);
}

TEST_CASE("a table as bytes has its layout, and comes back") {
  const auto bytes = encoded(example_rows());
  REQUIRE(bytes.size() == 24 + (24 + 32) + (24 + 2 * 32) + 4);
  CHECK(as_text(byte_view{bytes}.first(6)) == "LNCPRD");
  CHECK(bytes[7] == std::byte{2});
  CHECK(load_le<std::uint32_t>(bytes.data() + 8) == 5);
  CHECK(load_le<std::uint32_t>(bytes.data() + 12) == 2);
  CHECK(load_le<std::uint64_t>(bytes.data() + 16) == 100);
  const auto* row = bytes.data() + 24; // ascending by producer
  CHECK(load_le<std::uint64_t>(row) == 3);
  CHECK(load_le<std::uint64_t>(row + 8) == 12);
  CHECK(load_le<std::uint32_t>(row + 16) == 0);
  CHECK(load_le<std::uint32_t>(row + 20) == 1);
  CHECK(load_le<std::uint64_t>(row + 24) == 9);
  CHECK(load_le<std::uint64_t>(row + 32) == 9);
  CHECK(load_le<std::uint64_t>(row + 40) == 99);
  CHECK(load_le<std::uint64_t>(row + 48) == ~std::uint64_t{0});
  row += 24 + 32;
  CHECK(load_le<std::uint64_t>(row) == 7);
  CHECK(load_le<std::uint32_t>(row + 20) == 2);
  CHECK(load_le<std::uint64_t>(row + 24) == 4); // the newest first
  CHECK(load_le<std::uint64_t>(row + 48) == 1000);
  CHECK(load_le<std::uint64_t>(row + 56) == 3);
  const auto back = decode_producers(bytes);
  REQUIRE(back);
  CHECK(back->log == log_id{5});
  CHECK(back->end == batch_number{100});
  CHECK(back->table == example_rows().table);
  CHECK(decode_producers(encode_producers(log_id{1}, batch_number{1}, {}))->table.size() == 0);
}

TEST_CASE("files of version 1 are written for older programs, and read always") {
  const auto what = example_rows();
  const auto bytes = encode_producers(what.log, what.end, what.table, 1);
  REQUIRE(bytes.size() == 24 + 2 * 40 + 4);
  CHECK(bytes[7] == std::byte{1});
  CHECK(load_le<std::uint32_t>(bytes.data() + 12) == 2);
  CHECK(load_le<std::uint64_t>(bytes.data() + 24) == 3); // ascending by producer
  CHECK(load_le<std::uint64_t>(bytes.data() + 32) == 9);
  CHECK(load_le<std::uint64_t>(bytes.data() + 40) == 99);
  CHECK(load_le<std::uint64_t>(bytes.data() + 48) == 12);
  CHECK(load_le<std::uint32_t>(bytes.data() + 56) == 0);
  const auto back = decode_producers(bytes);
  REQUIRE(back);
  CHECK(back->table.size() == 2);
  CHECK(back->table.judge({7, 2, 4}).newest == batch_number{60});
  CHECK(judged(back->table, 7, 2, 5) == producer_verdict::fresh);
  CHECK_FALSE(back->table.judge({7, 2, 4}).first_record);
}

TEST_CASE("deletions of records are kept with the producers") {
  batch_header header;
  header.flags = batch_flag::control;
  header.first_record = record_number{90};
  producer_table table;
  for (const std::uint64_t i : {1, 2, 3}) {
    header.number = batch_number{10 * i};
    header.producer_sequence = 20 * i; // the first record that stays
    table.appended(header);
  }
  CHECK(table.size() == 0);
  CHECK_FALSE(table.empty());
  const deletion second{batch_number{20}, record_number{40}};
  const deletion third{batch_number{30}, record_number{60}};
  CHECK(table.deleted().newest_below(batch_number{31}) == third);
  CHECK(table.deleted().newest_below(batch_number{30}) == second); // the third is not committed
  CHECK_FALSE(table.survives_cut(batch_number{30}));
  CHECK(table.survives_cut(batch_number{31}));
  const auto back = table.before(batch_number{30});
  CHECK(back.deleted().newest_below(batch_number{99}) == second);
  CHECK(table.before(batch_number{20}).empty());

  const auto bytes = encode_producers(log_id{5}, batch_number{40}, table);
  REQUIRE(bytes.size() == 24 + 4 + 2 * 16 + 4);
  CHECK(bytes[7] == std::byte{3});
  CHECK(load_le<std::uint32_t>(bytes.data() + 24) == 2);
  CHECK(load_le<std::uint64_t>(bytes.data() + 28) == 20); // the oldest first
  CHECK(load_le<std::uint64_t>(bytes.data() + 36) == 40);
  CHECK(load_le<std::uint64_t>(bytes.data() + 44) == 30);
  CHECK(load_le<std::uint64_t>(bytes.data() + 52) == 60);
  REQUIRE(decode_producers(bytes));
  CHECK(decode_producers(bytes)->table == table);
  CHECK_FALSE(decode_producers(encode_producers(log_id{5}, batch_number{30}, table)));
}

TEST_CASE("where there is room for some, producers that were heard of last are written down") {
  producer_table table;
  constexpr auto count = producer_table::rows_max_v1 + 5;
  for (std::uint64_t i = 1; i <= count; ++i) // the first one last
    table.appended({count + 1 - i, 0, 1}, batch_number{i}, i);
  const auto older =
      decode_producers(encode_producers(log_id{1}, batch_number{1'000'000}, table, 1));
  REQUIRE(older);
  CHECK(older->table.size() == producer_table::rows_max_v1);
  CHECK(older->table.find(1));
  CHECK_FALSE(older->table.find(producer_table::rows_max_v1 + 1));
  const auto few = encode_producers(log_id{1}, batch_number{1'000'000}, table, 2, 28 + 3 * 56 + 55);
  REQUIRE(decode_producers(few));
  CHECK(decode_producers(few)->table.size() == 3);
  CHECK(decode_producers(few)->table.find(3));
}

TEST_CASE("a table that is cut, changed or contradicts itself is none") {
  const auto good = encoded(example_rows());
  for (std::size_t size = 0; size < good.size(); ++size)
    CHECK_FALSE(decode_producers(byte_view{good}.first(size)));
  for (std::size_t bit = 0; bit < good.size() * 8; ++bit) {
    auto bytes = good;
    bytes[bit / 8] ^= static_cast<std::byte>(1 << bit % 8);
    CHECK_FALSE(decode_producers(bytes));
  }
  auto behind = example_rows();
  behind.end = batch_number{99};
  CHECK_FALSE(decode_producers(encoded(behind)));
}
