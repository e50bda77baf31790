#include "actors/shard/acks.hpp"

#include <catch2/catch.hpp>

#include "tests/wire/random.hpp"

namespace lance::actors {
namespace {

struct answered {
  std::uint64_t ticket;
  batch_number batch;
  bool done;
  errc refusal;
  friend bool operator==(const answered&, const answered&) = default;
};

struct notebook final : answer_sink {
  void answer(const pending_ack& to, log_id log, bool done, errc refusal) override {
    CHECK(log == log_id{9});
    list.push_back({to.to.ticket, to.batch, done, refusal});
  }
  std::vector<answered> list;
};

pending_ack ack(std::uint64_t number) {
  return {{.network = 1, .session = 2, .generation = 3, .ticket = number + 100},
          batch_number{number}};
}

} // namespace

TEST_CASE("only what is durable is acknowledged, in order", "[acks]") {
  ack_line line;
  notebook told;
  CHECK(line.empty());
  for (std::uint64_t i = 10; i < 20; ++i)
    line.wait(ack(i));
  line.durable(log_id{9}, batch_number{10}, batch_number{10},
               told); // below the first: nothing of ours
  CHECK(told.list.empty());
  line.durable(log_id{9}, batch_number{13}, batch_number{13}, told); // up to 13, exclusively
  CHECK(told.list == std::vector<answered>{{110, batch_number{10}, true, {}},
                                           {111, batch_number{11}, true, {}},
                                           {112, batch_number{12}, true, {}}});
  line.durable(log_id{9}, batch_number{13}, batch_number{13}, told); // said once
  CHECK(told.list.size() == 3);
  CHECK_FALSE(line.empty());

  told.list.clear();
  line.failed(log_id{9}, batch_number{15}, errc::io_failed, told);
  CHECK(told.list == std::vector<answered>{{113, batch_number{13}, false, errc::io_failed},
                                           {114, batch_number{14}, false, errc::io_failed}});
  told.list.clear();
  line.fail_all(log_id{9}, errc::topic_not_found, told);
  CHECK(told.list.size() == 5);
  for (const auto& each : told.list)
    CHECK((!each.done && each.refusal == errc::topic_not_found));
  CHECK(line.empty());
}

TEST_CASE("batches that follow each other wait as one run, and are answered as far as is durable",
          "[acks]") {
  const auto of_three_records = [](std::uint64_t number) {
    auto one = ack(number);
    one.first_record = record_number{3 * number};
    one.records_each = 3;
    return one;
  };
  auto run = of_three_records(10);
  for (std::uint64_t number = 11; number < 20; ++number)
    REQUIRE(extend(run, of_three_records(number)));
  for (const auto change : std::initializer_list<void (*)(pending_ack&)>{
           [](pending_ack& one) { ++one.to.network; }, [](pending_ack& one) { ++one.to.session; },
           [](pending_ack& one) { ++one.to.generation; }, [](pending_ack& one) { ++one.to.ticket; },
           [](pending_ack& one) { ++one.batch.value; },
           [](pending_ack& one) { ++one.first_record->value; },
           [](pending_ack& one) { one.first_record.reset(); }}) {
    auto other = of_three_records(20);
    change(other);
    CHECK_FALSE(extend(run, other));
  }

  struct run_notebook final : answer_sink {
    void answer(const pending_ack& to, log_id, bool done, errc) override {
      runs.push_back({to.to.ticket, to.first_record->value, to.batches, done ? 1U : 0U});
    }
    std::vector<std::array<std::uint64_t, 4>> runs;
  } told;
  ack_line line;
  line.wait(run);
  line.durable(log_id{9}, batch_number{10}, batch_number{10}, told);
  line.durable(log_id{9}, batch_number{14}, batch_number{14}, told);
  line.failed(log_id{9}, batch_number{19}, errc::io_failed, told);
  line.durable(log_id{9}, batch_number{20}, batch_number{20}, told);
  CHECK(told.runs == decltype(told.runs){{110, 30, 4, 1}, {114, 42, 5, 0}, {119, 57, 1, 1}});
  CHECK(line.empty());
}

TEST_CASE("a part of a transaction waits for its commit, and holds up no plain batch", "[acks]") {
  ack_line line;
  notebook told;
  for (std::uint64_t number = 10; number < 13; ++number) {
    auto one = ack(number);
    one.needs_commit = number != 12;
    line.wait(one);
  }
  line.durable(log_id{9}, batch_number{13}, batch_number{10}, told);
  CHECK(std::exchange(told.list, {}) == std::vector<answered>{{112, batch_number{12}, true, {}}});
  line.durable(log_id{9}, batch_number{13}, batch_number{11}, told);
  CHECK(std::exchange(told.list, {}) == std::vector<answered>{{110, batch_number{10}, true, {}}});
  REQUIRE_FALSE(line.empty());
  CHECK(line.first().batch == batch_number{11});
  line.fail_all(log_id{9}, errc::outcome_unknown, told);
  CHECK(told.list == std::vector<answered>{{111, batch_number{11}, false, errc::outcome_unknown}});
  CHECK(line.empty());
}

TEST_CASE("every waiting batch gets one answer", "[acks]") {
  wire::test::random_source random{"acks"};
  ack_line line;
  notebook told;
  std::uint64_t next = 1;
  std::uint64_t durable = 1;
  for (int step = 0; step < 20'000; ++step) {
    if (random.up_to(1) == 0) {
      // A number may be missing: batches of a control entry wait for nobody.
      next += random.up_to(2) == 0 ? 1 : 0;
      line.wait(ack(next++));
    } else {
      durable += random.up_to(next - durable);
      if (random.up_to(50) == 0)
        line.failed(log_id{9}, batch_number{durable}, errc::io_failed, told);
      else
        line.durable(log_id{9}, batch_number{durable}, batch_number{durable}, told);
      if (!told.list.empty())
        REQUIRE(told.list.back().batch.value < durable);
    }
  }
  line.fail_all(log_id{9}, errc::closed, told);
  for (std::size_t i = 1; i < told.list.size(); ++i)
    REQUIRE(told.list[i - 1].batch < told.list[i].batch);
  CHECK(line.empty());
}

} // namespace lance::actors
