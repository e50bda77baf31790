#include "tests/sim/seed_runner.hpp"

#include <cinttypes>
#include <cstdio>
#include <cstdlib>
#include <string>
#include <string_view>

#include "runtime/log.hpp"
#include "runtime/plant.hpp"
#include "tests/sim/plants.hpp"

namespace lance::sim {

namespace {

constexpr std::uint64_t seeds_per_plant = 5'000;
/// On average, each counted event must occur once in so many histories.
constexpr std::uint64_t seeds_per_event = 100;

} // namespace

bool seed_runner::run_seed(std::uint64_t seed, bool print) const {
  if (print) { // The events of the product go to the standard error, a little later.
    std::setvbuf(stdout, nullptr, _IOLBF, 0);
    runtime::configure_log(runtime::log_level::info, runtime::log_format::text);
  }
  const auto one = run_history(seed, print);
  std::printf("seed %" PRIu64 ": %" PRIu64 " events, trace %016" PRIx64 ", %s\n", seed, one.events,
              one.hash, one.violation.empty() ? "no promise was broken" : one.violation.c_str());
  return one.violation.empty();
}

bool seed_runner::run_seeds(std::uint64_t first, std::uint64_t seeds) const {
  seed_report all;
  all.counts.resize(counted_names.size());
  for (auto seed = first; seed < first + seeds; ++seed) {
    auto one = run_history(seed, false);
    if (seed == first && run_history(seed, false).hash != one.hash)
      one.violation = "the same seed made another history";
    if (!one.violation.empty()) {
      std::printf("replay: %s --seed %" PRIu64 " --trace\nbroken: %s\n", program, seed,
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

bool seed_runner::run_plants() const {
  const auto first = static_cast<std::size_t>(first_plant);
  const auto end = static_cast<std::size_t>(end_plant);
  if (first == end)
    return true;
  std::size_t found = 0;
  for (auto bug = first; bug < end; ++bug) {
    select_plant(static_cast<runtime::plant>(bug));
    std::uint64_t seed = 0;
    std::string violation;
    while (seed < seeds_per_plant && violation.empty())
      violation = run_history(++seed, false).violation;
    std::printf("%-28s %6" PRIu64 "  %s\n", std::string{plant_names[bug]}.c_str(), seed,
                violation.empty() ? "NOT FOUND" : violation.c_str());
    found += violation.empty() ? 0 : 1;
  }
  select_plant(runtime::plant::none);
  std::printf("%zu of %zu planted bugs found\n", found, end - first);
  return found == end - first;
}

int seed_runner::run(int count, char** words) const {
  runtime::configure_log(runtime::log_level::off, runtime::log_format::text);
  if (count == 1)
    return run_seeds(1, default_seeds) && run_plants() ? 0 : 1;
  const std::string_view what = words[1];
  if (what == "--plants" && count == 2)
    return run_plants() ? 0 : 1;
  const auto number = count > 2 ? std::strtoull(words[2], nullptr, 10) : 0;
  const bool from = count == 5 && std::string_view{words[3]} == "--from";
  if (number > 0 && what == "--seeds" && (count == 3 || from))
    return run_seeds(from ? std::strtoull(words[4], nullptr, 10) : 1, number) ? 0 : 1;
  const bool print = count == 4 && std::string_view{words[3]} == "--trace";
  if (number > 0 && what == "--seed" && (count == 3 || print))
    return run_seed(number, print) ? 0 : 1;
  std::fprintf(stderr, "usage: %s [--seeds N [--from S] | --plants | --seed S [--trace]]\n",
               program);
  return 2;
}

} // namespace lance::sim
