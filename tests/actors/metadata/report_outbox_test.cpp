// A late leader of `__meta` gets the newest report of each log, not one for each second.
#include "actors/metadata/report_outbox.hpp"

#include <vector>

#include <catch2/catch.hpp>

namespace lance::actors {

TEST_CASE("report outbox: a newer report replaces one that waits for a late leader") {
  report_outbox outbox{node_id{2}};
  const auto add = [&](std::uint32_t log, std::uint64_t end) {
    outbox.add(std::vector{wire::log_report{.log = log_id{log}, .end = byte_offset{end}}}, {});
  };
  for (std::size_t request = 0; request < report_outbox::under_way_max; ++request) {
    add(7, request);
    REQUIRE(outbox.take().has_value());
  }
  add(7, 100);
  add(3, 200);
  add(7, 300);
  CHECK_FALSE(outbox.take().has_value());

  outbox.answered(2);
  const auto request = outbox.take().value();
  CHECK(request.node.value == 2);
  REQUIRE(request.logs.size() == 2);
  CHECK(request.logs[0].end.value == 300);
  CHECK(request.logs[1].end.value == 200);
  CHECK_FALSE(outbox.take().has_value());
}

TEST_CASE("report outbox: starts travel in requests of their own") {
  report_outbox outbox{node_id{2}};
  const std::vector starts{wire::start_report{log_id{7}, batch_number{5}}};
  outbox.add(std::vector{wire::log_report{.log = log_id{7}}}, {}, starts);
  CHECK(outbox.take() == wire::logs_report{.node = node_id{2}, .starts = starts});
  CHECK(outbox.take().value().logs.size() == 1);
}

TEST_CASE("report outbox: long lists are split into requests that the leader accepts") {
  std::vector<wire::log_report> logs;
  std::vector<log_id> damaged;
  for (std::uint32_t log = 0; log <= wire::reported_logs_max; ++log) {
    logs.push_back({.log = log_id{log}});
    damaged.emplace_back(log);
  }
  report_outbox outbox{node_id{2}};
  outbox.add(logs, damaged);
  for (const auto expected : {wire::reported_logs_max, std::size_t{1}}) {
    const auto request = outbox.take().value();
    CHECK(request.logs.size() == expected);
    CHECK(request.damaged.size() == expected);
  }
  outbox.add(logs, damaged);
  outbox.clear();
  CHECK_FALSE(outbox.take().has_value());
}

} // namespace lance::actors
