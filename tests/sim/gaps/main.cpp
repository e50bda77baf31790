// The simulator of gaps has the command line of tests/sim/seed_runner.hpp.
#include "tests/sim/gaps/gap_world.hpp"

int main(int count, char** words) {
  using namespace lance;
  return sim::seed_runner{.program = "lance_gap_sim",
                          .run_history = sim::gaps::run_history,
                          .counted_names = sim::gaps::counted_names,
                          .default_seeds = 5'000,
                          .first_plant = runtime::first_gap_plant,
                          .end_plant = runtime::first_mirror_plant}
      .run(count, words);
}
