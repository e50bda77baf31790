// The command line of the simulated consumer groups.
//
//   lance_group_sim                       1,000 seeds, then every planted bug of groups
//   lance_group_sim --seeds N             the first N seeds
//   lance_group_sim --plants              the planted bugs alone
//   lance_group_sim --seed S [--trace]    one history, event by event
//
// Exit code: 0 all promises kept, 1 one was broken or a proof failed, 2 wrong usage.
#include <cstdio>
#include <cstdlib>
#include <string>
#include <string_view>

#include "runtime/plant.hpp"
#include "tests/sim/group_world.hpp"
#include "tests/sim/plants.hpp"

namespace {

using namespace lance::sim;
using lance::runtime::plant;

constexpr std::uint64_t full_seeds = 1000;
// Seeds a planted bug may take before the checkers are called blind.
constexpr std::uint64_t seeds_per_plant = 1000;

unsigned long long shown(std::uint64_t value) {
  return value;
}

bool run_one(std::uint64_t seed, bool print) {
  const auto one = run_group({seed, print});
  std::printf("seed %llu: %llu events, trace %016llx, %s\n", shown(seed), shown(one.events),
              shown(one.hash),
              one.violation.empty() ? "no promise was broken" : one.violation.c_str());
  return one.violation.empty();
}

bool run_many(std::uint64_t seeds) {
  group_report all;
  for (std::uint64_t seed = 1; seed <= seeds; ++seed) {
    const auto one = run_group({seed, false});
    if (!one.violation.empty()) {
      std::printf("replay: lance_group_sim --seed %llu --trace\nbroken: %s\n", shown(seed),
                  one.violation.c_str());
      return false;
    }
    if (seed == 1 && run_group({seed, false}).hash != one.hash) {
      std::printf("broken: the same seed made another history\n");
      return false;
    }
    all.rebalances += one.rebalances;
    all.takeovers += one.takeovers;
    all.zombies += one.zombies;
    all.commits += one.commits;
    all.refused += one.refused;
  }
  std::printf("%llu seeds: %llu rebalances, %llu coordinators, %llu members that went on after "
              "their session,\n%llu commits, %llu refused; no promise was broken\n",
              shown(seeds), shown(all.rebalances), shown(all.takeovers), shown(all.zombies),
              shown(all.commits), shown(all.refused));
  // A simulator in which nothing happens proves nothing.
  const bool enough = all.rebalances >= 20 * seeds && all.takeovers >= 5 * seeds &&
                      all.zombies >= seeds && all.commits >= 100 * seeds && all.refused >= seeds;
  if (!enough)
    std::printf("too little happened\n");
  return enough;
}

bool run_planted() {
  constexpr auto first = static_cast<std::size_t>(lance::runtime::first_group_plant);
  constexpr auto end = static_cast<std::size_t>(lance::runtime::first_transaction_plant);
  std::size_t found = 0;
  for (auto i = first; i < end; ++i) {
    lance::sim::select_plant(static_cast<plant>(i));
    std::uint64_t seed = 0;
    std::string how;
    while (seed < seeds_per_plant && how.empty())
      how = run_group({++seed, false}).violation;
    std::printf("%-26s %6llu  %s\n", std::string{plant_names[i]}.c_str(), shown(seed),
                how.empty() ? "NOBODY" : how.c_str());
    found += how.empty() ? 0 : 1;
  }
  lance::sim::select_plant(plant::none);
  std::printf("%zu of %zu planted bugs found\n", found, end - first);
  return found == end - first;
}

int usage() {
  std::fprintf(stderr, "usage: lance_group_sim [--seeds N | --plants | --seed S [--trace]]\n");
  return 2;
}

} // namespace

int main(int count, char** words) {
  if (count == 1)
    return run_many(full_seeds) && run_planted() ? 0 : 1;
  const std::string_view what = words[1];
  if (what == "--plants" && count == 2)
    return run_planted() ? 0 : 1;
  const auto number = count > 2 ? std::strtoull(words[2], nullptr, 10) : 0;
  if (number == 0)
    return usage();
  if (what == "--seeds" && count == 3)
    return run_many(number) ? 0 : 1;
  const bool print = count == 4 && std::string_view{words[3]} == "--trace";
  if (what == "--seed" && (count == 3 || print))
    return run_one(number, print) ? 0 : 1;
  return usage();
}
