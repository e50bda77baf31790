// The simulator of failovers has the command line of tests/sim/seed_runner.hpp for its histories
// with few logs, and two more forms:
//
//   PROGRAM --many --seeds N [--from S] | --many --seed S [--trace]   histories with many logs
//   PROGRAM --storm                    the timers of 0.4.0 must have their storm, and links none
//
// Without arguments it runs some of each, and all planted bugs.
#include <string_view>

#include "tests/sim/failover/environment.hpp"
#include "tests/sim/failover/failover_world.hpp"

int main(int count, char** words) {
  using namespace lance;
  namespace failover = sim::failover;
  const sim::seed_runner few{.program = "lance_failover_sim",
                             .run_history = failover::run_with_few_logs,
                             .counted_names = failover::counted_names,
                             .default_seeds = 1'000,
                             .first_plant = runtime::first_failover_plant,
                             .end_plant = runtime::first_gap_plant};
  // The planted bugs are searched in the quicker histories.
  const sim::seed_runner many{.program = "lance_failover_sim --many",
                              .run_history = failover::run_with_many_logs,
                              .counted_names = failover::counted_names,
                              .default_seeds = 10};
  const std::string_view form = count > 1 ? words[1] : "";
  if (form == "--many")
    return many.run(count - 1, words + 1);
  if (form == "--storm" && count == 2)
    return failover::storm_needs_old_timers() ? 0 : 1;
  const auto code = few.run(count, words);
  if (code != 0 || count > 1)
    return code;
  return many.run(count, words) == 0 && failover::storm_needs_old_timers() ? 0 : 1;
}
