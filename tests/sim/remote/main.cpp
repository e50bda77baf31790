// The simulator of tiered storage has the command line of tests/sim/seed_runner.hpp.
#include "tests/sim/remote/remote_world.hpp"

int main(int count, char** words) {
  using namespace lance;
  return sim::seed_runner{.program = "lance_remote_sim",
                          .run_history = sim::remote::run_history,
                          .counted_names = sim::remote::counted_names,
                          .default_seeds = 500,
                          .first_plant = runtime::first_remote_plant,
                          .end_plant = runtime::plant::count}
      .run(count, words);
}
