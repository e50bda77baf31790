// The simulator of mirrors has the command line of tests/sim/seed_runner.hpp.
#include "tests/sim/mirror/mirror_world.hpp"

int main(int count, char** words) {
  using namespace lance;
  return sim::seed_runner{.program = "lance_mirror_sim",
                          .run_history = sim::mirror::run_history,
                          .counted_names = sim::mirror::counted_names,
                          .default_seeds = 1'000,
                          .first_plant = runtime::first_mirror_plant,
                          .end_plant = runtime::first_remote_plant}
      .run(count, words);
}
