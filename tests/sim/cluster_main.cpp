// The command line of the simulated cluster: histories from many seeds, the proof that planted bugs
// are found, and one history told event by event.
//
//   lance_cluster_sim                       1,000 seeds, then every planted bug of replication
//   lance_cluster_sim --seeds N [--plants]  the first N seeds, then the planted bugs if asked for
//   lance_cluster_sim --plants              the planted bugs alone
//   lance_cluster_sim --seed S [--trace]    one history, event by event
//   lance_cluster_sim --seed S --seeds N    N seeds from S on
//   lance_cluster_sim ... --hours H         they take so much simulated time together
//   lance_cluster_sim ... --jobs J          in so many processes
//   lance_cluster_sim --plant P ...         with bug number P of runtime/plant.hpp in it
//
// Exit code: 0 all promises kept, 1 one was broken or a proof failed, 2 wrong usage.
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "runtime/log.hpp"
#include "runtime/plant.hpp"
#include "tests/sim/cluster_world.hpp"
#include "tests/sim/plants.hpp"

namespace {

using namespace lance::sim;
using lance::runtime::plant;

struct arguments {
  std::uint64_t first = 1;
  std::uint64_t seeds = 0;
  std::uint64_t plant = 0;
  std::uint64_t hours = 0;   // of simulated time, over all seeds
  std::uint64_t span_ms = 0; // of one history
  std::uint64_t jobs = 1;    // processes
  bool disks = false;        // all histories with disks
  bool one = false;
  bool plants = false;
  bool trace = false;
};

constexpr std::uint64_t full_seeds = 1000;
// Below, what happens seldom may not have happened at all: nothing is said about it.
constexpr std::uint64_t judged_seeds = 100;
// Seeds a planted bug may take before the checkers are called blind.
constexpr std::uint64_t seeds_per_plant = 4000;
constexpr std::uint64_t median_seeds_max = 100;

// In a campaign of many hours: what happens to members and disks, in each simulated hour.
constexpr std::uint64_t events_an_hour = 10;
// What the disks of a cluster do.
constexpr std::array disk_harm{
    fault::power_cut,      fault::sectors_lost,        fault::sectors_reordered,
    fault::write_torn,     fault::older_version_kept,  fault::size_lost,
    fault::names_lost,     fault::write_failed,        fault::read_failed,
    fault::flush_failed,   fault::cold_deed_failed,    fault::disk_full,
    fault::slow_operation, fault::bit_flipped_on_read, fault::wal_failed,
    fault::wal_lapped,     fault::wal_replayed};

// Every so manieth history has storage under its cores: it takes as long as thirty others.
constexpr std::uint64_t disks_each = 8;

cluster_run now;

unsigned long long shown(std::uint64_t value) {
  return value;
}

// A broken promise of the product's own ends the process: say how to see it again.
void tell_seed(int) {
  char line[96];
  const int size =
      std::snprintf(line, sizeof line, "\nreplay: lance_cluster_sim --seed %llu%s --span-ms %llu\n",
                    shown(now.seed), now.disks ? " --disks" : "", shown(now.span_ns / 1'000'000));
  (void)!::write(STDERR_FILENO, line, static_cast<std::size_t>(size));
  std::signal(SIGABRT, SIG_DFL);
}

cluster_run how_to_run(const arguments& given, std::uint64_t seed) {
  cluster_run how;
  how.seed = seed;
  how.disks = given.disks || (seed % disks_each == 0 && !given.one);
  // Only models run for long: storage shows what it has to within seconds.
  how.span_ns = given.span_ms * 1'000'000;
  // Histories of many logs take some seconds all the same; the others make up for that.
  if (given.hours > 0 && given.seeds > 0)
    how.span_ns = given.hours * 3600 * 1'020'000'000 / given.seeds;
  how.span_ns -= how.span_ns % 1'000'000; // as it is printed
  now = how;
  return how;
}

bool tell_violation(const cluster_report& one) {
  if (one.violation.empty())
    return false;
  std::printf("replay: lance_cluster_sim --seed %llu%s --span-ms %llu\n", shown(one.seed),
              now.disks ? " --disks" : "", shown(now.span_ns / 1'000'000));
  std::printf("broken: %s\n", one.violation.c_str());
  return true;
}

struct totals {
  cluster_counts counts;
  fault_counts disks;
  std::uint64_t events = 0, committed = 0, simulated_ns = 0;

  void add(const totals& other) {
    counts.add(other.counts);
    disks.add(other.disks);
    events += other.events;
    committed += other.committed;
    simulated_ns += other.simulated_ns;
  }
};
static_assert(std::is_trivially_copyable_v<totals>, "goes through a pipe");

// Every so manieth seed, from one of the first on. Nothing when a promise was broken, which is
// told.
std::optional<totals> run_share(const arguments& given, std::uint64_t share) {
  totals all;
  for (auto i = share; i < given.seeds; i += given.jobs) {
    const auto one = run_cluster(how_to_run(given, given.first + i));
    all.add({one.counts, one.disk_faults, one.events, one.committed, one.simulated_ns});
    if (tell_violation(one))
      return std::nullopt;
  }
  return all;
}

// Seeds have nothing to do with each other: shared among processes they come to the same sums.
std::optional<totals> run_shares(const arguments& given) {
  if (given.jobs == 1)
    return run_share(given, 0);
  int ends[2];
  if (::pipe(ends) != 0)
    return std::nullopt;
  std::fflush(nullptr);
  std::vector<pid_t> working;
  while (working.size() < given.jobs) {
    const auto child = ::fork();
    if (child < 0)
      break;
    if (child == 0) {
      const auto done = run_share(given, working.size());
      std::fflush(nullptr);
      const bool told = done && ::write(ends[1], &*done, sizeof *done) == ssize_t{sizeof *done};
      ::_exit(told ? 0 : 1);
    }
    working.push_back(child);
  }
  totals all;
  bool good = working.size() == given.jobs;
  while (!working.empty()) {
    if (!good) // one broken promise is enough
      for (const auto child : working)
        ::kill(child, SIGTERM);
    int status = 0;
    if (const auto ended = ::wait(&status); ended < 0 || std::erase(working, ended) == 0)
      continue;
    totals one;
    good = good && status == 0 && ::read(ends[0], &one, sizeof one) == ssize_t{sizeof one};
    if (good)
      all.add(one);
  }
  ::close(ends[0]);
  ::close(ends[1]);
  if (!good)
    std::printf("a share of the seeds was not brought to its end\n");
  return good ? std::optional{all} : std::nullopt;
}

// What all processes took of the cores.
double core_seconds() {
  double seconds = 0;
  for (const auto who : {RUSAGE_SELF, RUSAGE_CHILDREN}) {
    rusage used{};
    ::getrusage(who, &used);
    for (const auto& each : {used.ru_utime, used.ru_stime})
      seconds += static_cast<double>(each.tv_sec) + static_cast<double>(each.tv_usec) / 1e6;
  }
  return seconds;
}

bool often_enough(std::string_view what, std::uint64_t times, std::uint64_t least) {
  std::printf("  %-22.*s %10llu\n", static_cast<int>(what.size()), what.data(), shown(times));
  if (times >= least)
    return true;
  std::printf("too seldom: %.*s\n", static_cast<int>(what.size()), what.data());
  return false;
}

// A simulator in which nothing happens proves nothing: whether everything did often enough.
bool judge(const arguments& given, const totals& all) {
  const auto least = given.hours > 0              ? events_an_hour * given.hours
                     : given.seeds < judged_seeds ? 0
                                                  : std::min<std::uint64_t>(100, given.seeds / 10);
  bool enough = true;
  for (std::size_t i = 0; i < cluster_event_kinds; ++i) {
    const auto kind = static_cast<cluster_event>(i);
    const bool of_models = kind == cluster_event::batches_lost ||
                           kind == cluster_event::fetch_failed || kind == cluster_event::resigned ||
                           kind == cluster_event::took_turn;
    const bool where_allowed = kind == cluster_event::commits_lost; // in one cluster of six
    const bool of_disks = kind == cluster_event::cut_twice_in_lap;
    const bool of_shards = kind == cluster_event::topic_changed || kind == cluster_event::disk_low;
    enough &= often_enough(cluster_event_names[i], all.counts.of(kind),
                           of_models && given.disks    ? 0
                           : of_disks                  ? (given.disks ? least / 25 : 0)
                           : of_shards && !given.disks ? least / disks_each
                           : where_allowed             ? least / 6
                                                       : least);
  }
  std::printf("\non their disks\n");
  // Few of the short histories have disks.
  for (const auto kind : disk_harm)
    enough &= often_enough(fault_names[static_cast<std::size_t>(kind)], all.disks.of(kind),
                           given.hours > 0 || given.disks ? least : least / 10);
  if (given.seeds >= judged_seeds && all.committed < 100 * given.seeds) {
    std::printf("too few batches were committed\n");
    enough = false;
  }
  return enough;
}

bool run_many(const arguments& given) {
  const auto began = std::chrono::steady_clock::now();
  const auto used_before = core_seconds();
  const auto all = run_shares(given);
  if (!all)
    return false;
  const std::chrono::duration<double> took = std::chrono::steady_clock::now() - began;
  const auto used = core_seconds() - used_before;
  const auto simulated_s = static_cast<double>(all->simulated_ns) / 1e9;
  std::printf("%llu seeds, %.1f hours simulated in %.0f s, with %.0f s of a core: %.0f times as "
              "fast\n%llu events, %llu batches committed\n\n",
              shown(given.seeds), simulated_s / 3600, took.count(), used, simulated_s / used,
              shown(all->events), shown(all->committed));
  const bool enough = judge(given, *all);
  if (enough)
    std::printf("\nno promise was broken\n");
  return enough;
}

bool run_one(const arguments& given) {
  auto how = how_to_run(given, given.first);
  how.print = given.trace;
  const auto one = run_cluster(how);
  if (tell_violation(one))
    return false;
  std::printf(
      "seed %llu: %llu events, trace %016llx, %llu batches committed, no promise was broken\n",
      shown(one.seed), shown(one.events), shown(one.hash), shown(one.committed));
  return true;
}

// The same seed is the same run, and another seed is another.
bool same_again(std::uint64_t first) {
  for (auto seed = first; seed < first + 3; ++seed) {
    const bool disks = seed == first;
    const auto once = run_cluster({.seed = seed, .disks = disks});
    const auto again = run_cluster({.seed = seed, .disks = disks});
    if (once.hash == again.hash && once.events == again.events &&
        run_cluster({.seed = seed + 1, .disks = disks}).hash != once.hash)
      continue;
    std::printf("broken: seed %llu makes trace %016llx and trace %016llx\n", shown(seed),
                shown(once.hash), shown(again.hash));
    return false;
  }
  std::printf("the same seed made the same trace, bit for bit\n");
  return true;
}

// In a process of its own: a planted bug may run into a check of the product itself, which is a way
// of being found too. What found it, or nothing.
std::string found_with(plant which, std::uint64_t seed, bool disks) {
  int ends[2];
  if (::pipe(ends) != 0)
    return {};
  std::fflush(nullptr);
  const auto child = ::fork();
  if (child == 0) {
    std::signal(SIGABRT, SIG_DFL);
    (void)!std::freopen("/dev/null", "w", stderr);
    lance::sim::select_plant(which);
    const auto one = run_cluster({.seed = seed, .disks = disks});
    (void)!::write(ends[1], one.violation.data(), one.violation.size());
    ::_exit(0);
  }
  ::close(ends[1]);
  std::string told;
  char piece[256];
  for (ssize_t got = 0; (got = ::read(ends[0], piece, sizeof piece)) > 0;)
    told.append(piece, static_cast<std::size_t>(got));
  ::close(ends[0]);
  int status = 0;
  while (::waitpid(child, &status, 0) < 0) {
  }
  return WIFSIGNALED(status) ? "a check of the product itself, which ended the process" : told;
}

bool run_planted(const arguments& given) {
  std::printf("%-26s %6s  %s\n", "planted bug", "seeds", "found by");
  constexpr auto first = static_cast<std::size_t>(lance::runtime::first_cluster_plant);
  constexpr auto end = static_cast<std::size_t>(lance::runtime::first_group_plant);
  std::size_t found = 0;
  std::vector<std::uint64_t> needed;
  for (auto i = first; i < end; ++i) {
    std::uint64_t taken = 0;
    std::string how;
    const bool disks =
        given.disks || i >= static_cast<std::size_t>(lance::runtime::first_replica_plant);
    while (taken < seeds_per_plant && how.empty())
      how = found_with(static_cast<plant>(i), given.first + taken++, disks);
    std::printf("%-26s %6llu  %s\n", std::string{plant_names[i]}.c_str(), shown(taken),
                how.empty() ? "NOBODY" : how.c_str());
    std::fflush(stdout);
    found += how.empty() ? 0 : 1;
    needed.push_back(taken);
  }
  const auto middle = needed.begin() + static_cast<std::ptrdiff_t>(needed.size() / 2);
  std::ranges::nth_element(needed, middle);
  std::printf("%zu of %zu planted bugs found, after %llu seeds at the median\n", found, end - first,
              shown(*middle));
  return found == end - first && *middle <= median_seeds_max;
}

std::optional<arguments> parse(int count, char** words) {
  arguments given;
  for (int i = 1; i < count; ++i) {
    const std::string_view word = words[i];
    const auto number = [&]() -> std::optional<std::uint64_t> {
      if (i + 1 == count)
        return std::nullopt;
      char* end = nullptr;
      const auto value = std::strtoull(words[++i], &end, 10);
      return *end == '\0' ? std::optional<std::uint64_t>{value} : std::nullopt;
    };
    if (word == "--plants") {
      given.plants = true;
    } else if (word == "--trace") {
      given.trace = true;
    } else if (word == "--disks") {
      given.disks = true;
    } else if (word == "--span-ms") {
      const auto value = number();
      if (!value)
        return std::nullopt;
      given.span_ms = *value;
    } else if (word == "--seeds" || word == "--seed" || word == "--plant" || word == "--hours" ||
               word == "--jobs") {
      const auto value = number();
      if (!value || *value == 0)
        return std::nullopt;
      (word == "--seed"    ? given.first
       : word == "--seeds" ? given.seeds
       : word == "--hours" ? given.hours
       : word == "--jobs"  ? given.jobs
                           : given.plant) = *value;
      given.one = given.one || word == "--seed";
    } else {
      return std::nullopt;
    }
  }
  if (given.plant >= plant_kinds)
    return std::nullopt;
  if (count == 1) {
    given.seeds = full_seeds;
    given.plants = true;
  }
  given.one = given.one && given.seeds == 0 && !given.plants;
  if (given.trace && !given.one)
    return std::nullopt;
  return given;
}

} // namespace

int main(int count, char** words) {
  const auto given = parse(count, words);
  if (!given) {
    std::fprintf(stderr,
                 "usage: lance_cluster_sim [--seeds N] [--hours H] [--jobs J] [--seed S] "
                 "[--disks] [--plants] [--plant P] | --seed S [--disks] [--span-ms M] --trace\n");
    return 2;
  }
  std::signal(SIGABRT, tell_seed);
  // What goes wrong is meant to.
  lance::runtime::configure_log(given->trace ? lance::runtime::log_level::info
                                             : lance::runtime::log_level::off,
                                lance::runtime::log_format::text);
  lance::sim::select_plant(static_cast<plant>(given->plant));
  if (given->one)
    return run_one(*given) ? 0 : 1;
  bool good = given->seeds == 0 || (same_again(given->first) && run_many(*given));
  if (good && given->plants)
    good = run_planted(*given);
  return good ? 0 : 1;
}
