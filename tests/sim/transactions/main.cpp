// The simulator of transactions has the command line of tests/sim/seed_runner.hpp.
#include "tests/sim/transactions/transaction_world.hpp"

int main(int count, char** words) {
  using namespace lance;
  return sim::seed_runner{.program = "lance_transaction_sim",
                          .run_history = sim::transactions::run_history,
                          .counted_names = sim::transactions::counted_names,
                          .default_seeds = 2'000,
                          .first_plant = runtime::first_transaction_plant,
                          .end_plant = runtime::first_compaction_plant}
      .run(count, words);
}
