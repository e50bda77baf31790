#include "actors/shard/report_rounds.hpp"

#include <catch2/catch.hpp>

using namespace lance;
using namespace lance::actors;

TEST_CASE(
    "each idle log is named in one of twenty reports, and in all while another node collects") {
  report_rounds rounds;
  std::uint64_t now_ns = s_in_ns;
  const auto named = [&](int reports, std::uint32_t log) {
    std::ptrdiff_t times = 0;
    for (int i = 0; i < reports; ++i, now_ns += report_rounds::every_ns) {
      CHECK(rounds.due(now_ns));
      rounds.begin(now_ns, false);
      CHECK_FALSE(rounds.due(now_ns + report_rounds::every_ns - 1));
      times += std::ranges::count(rounds.named(), log_id{log});
    }
    return times;
  };
  for (const std::uint32_t log : {7U, 8U, 1000U}) {
    rounds.set_active(log_id{log});
    CHECK(named(100, log) == 100);
    rounds.set_idle(log_id{log});
    CHECK(named(100, log) == 5);
  }
  rounds.set_active(log_id{8});
  CHECK(named(100, 8) == 100);
  rounds.name_all();
  CHECK(named(3, 7) == 3);
  rounds.forget(log_id{8});
  rounds.forget(log_id{1000});
  CHECK(rounds.named() == std::vector{log_id{7}});
}

TEST_CASE("a log that no report has named is told of soon") {
  report_rounds rounds;
  CHECK(rounds.new_due_ns() == never_ns);
  rounds.has_new(s_in_ns);
  rounds.has_new(2 * s_in_ns);
  CHECK(rounds.new_due_ns() == s_in_ns + report_rounds::soon_ns);
  rounds.told_new();
  CHECK(rounds.new_due_ns() == never_ns);
}
