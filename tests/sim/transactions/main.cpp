// The simulator of transactions takes its seeds and plants from the command line.
//
//   lance_transaction_sim                       2,000 seeds, then every planted bug of transactions
//   lance_transaction_sim --seeds N             the first N seeds
//   lance_transaction_sim --plants              the planted bugs alone
//   lance_transaction_sim --seed S [--trace]    one history, event by event
//
// The exit code is 0 if all promises were kept and all bugs found, 1 if not, and 2 for wrong usage.
#include <cinttypes>
#include <cstdio>
#include <cstdlib>
#include <string>
#include <string_view>

#include "runtime/log.hpp"
#include "runtime/plant.hpp"
#include "tests/sim/plants.hpp"
#include "tests/sim/transactions/transaction_world.hpp"

namespace lance::sim::transactions {

namespace {

constexpr std::uint64_t default_seeds = 2'000;
constexpr std::uint64_t seeds_per_plant = 5'000;
/// On average, each counted event must occur once in so many histories.
constexpr std::uint64_t seeds_per_event = 100;

bool run_seed(std::uint64_t seed, bool print) {
  const auto one = run_history(seed, print);
  std::printf("seed %" PRIu64 ": %" PRIu64 " events, trace %016" PRIx64 ", %s\n", seed, one.events,
              one.hash, one.violation.empty() ? "no promise was broken" : one.violation.c_str());
  return one.violation.empty();
}

bool run_seeds(std::uint64_t seeds) {
  history_report all;
  for (std::uint64_t seed = 1; seed <= seeds; ++seed) {
    auto one = run_history(seed);
    if (seed == 1 && run_history(seed).hash != one.hash)
      one.violation = "the same seed made another history";
    if (!one.violation.empty()) {
      std::printf("replay: lance_transaction_sim --seed %" PRIu64 " --trace\nbroken: %s\n", seed,
                  one.violation.c_str());
      return false;
    }
    for (std::size_t kind = 0; kind < all.counts.size(); ++kind)
      all.counts[kind] += one.counts[kind];
  }
  std::printf("%" PRIu64 " seeds: no promise was broken\n", seeds);
  bool enough = true;
  for (std::size_t kind = 0; kind < all.counts.size(); ++kind) {
    const bool is_rare = all.counts[kind] < seeds / seeds_per_event;
    std::printf("%10" PRIu64 " %s%s\n", all.counts[kind], std::string{counted_names[kind]}.c_str(),
                is_rare ? ": too few" : "");
    enough = enough && !is_rare;
  }
  return enough;
}

bool run_plants() {
  constexpr auto first = static_cast<std::size_t>(runtime::first_transaction_plant);
  std::size_t found = 0;
  for (auto bug = first; bug < plant_kinds; ++bug) {
    runtime::planted_now = static_cast<runtime::plant>(bug);
    std::uint64_t seed = 0;
    std::string violation;
    while (seed < seeds_per_plant && violation.empty())
      violation = run_history(++seed).violation;
    std::printf("%-28s %6" PRIu64 "  %s\n", std::string{plant_names[bug]}.c_str(), seed,
                violation.empty() ? "NOT FOUND" : violation.c_str());
    found += violation.empty() ? 0 : 1;
  }
  runtime::planted_now = runtime::plant::none;
  std::printf("%zu of %zu planted bugs found\n", found, plant_kinds - first);
  return found == plant_kinds - first;
}

} // namespace

} // namespace lance::sim::transactions

int main(int count, char** words) {
  using namespace lance::sim::transactions;
  lance::runtime::configure_log(lance::runtime::log_level::off, lance::runtime::log_format::text);
  if (count == 1)
    return run_seeds(default_seeds) && run_plants() ? 0 : 1;
  const std::string_view what = words[1];
  if (what == "--plants" && count == 2)
    return run_plants() ? 0 : 1;
  const auto number = count > 2 ? std::strtoull(words[2], nullptr, 10) : 0;
  if (number > 0 && what == "--seeds" && count == 3)
    return run_seeds(number) ? 0 : 1;
  const bool print = count == 4 && std::string_view{words[3]} == "--trace";
  if (number > 0 && what == "--seed" && (count == 3 || print))
    return run_seed(number, print) ? 0 : 1;
  std::fprintf(stderr,
               "usage: lance_transaction_sim [--seeds N | --plants | --seed S [--trace]]\n");
  return 2;
}
