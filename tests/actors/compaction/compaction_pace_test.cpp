#include "actors/compaction/compaction_pace.hpp"

#include <catch2/catch.hpp>

namespace lance::actors {
namespace {

constexpr std::uint64_t paced_step_ns = 1 * ms_in_ns;
constexpr std::uint64_t paced_bytes = compaction_pace::short_step_bytes;

// A producer commits every 100 us, and `delayed` of its commits during each step take 5 ms.
// Returns the share of these among all commits.
double run_paced_steps(compaction_pace& pace, std::uint64_t& now_ns, std::uint64_t delayed) {
  constexpr std::uint64_t commit_ns = 100 * us_in_ns;
  constexpr std::uint64_t steps = 2000;
  const auto began_ns = now_ns;
  for (std::uint64_t step = 0; step < steps; ++step) {
    runtime::histogram_snapshot during;
    during.counts[runtime::bucket_of(commit_ns)] = paced_step_ns / commit_ns - delayed;
    during.counts[runtime::bucket_of(5 * ms_in_ns)] = delayed;
    pace.add(during, now_ns += paced_step_ns);
    const auto pause_ns = pace.pause_ns(paced_step_ns, paced_bytes, now_ns);
    runtime::histogram_snapshot paused;
    paused.counts[runtime::bucket_of(commit_ns)] = pause_ns / commit_ns;
    pace.add_undisturbed(paused);
    pace.add(paused, now_ns += pause_ns);
  }
  return static_cast<double>(steps * delayed * commit_ns) / static_cast<double>(now_ns - began_ns);
}

} // namespace

TEST_CASE("compaction_pace: pauses follow the delay of producers", "[compaction]") {
  compaction_pace pace;
  std::uint64_t now_ns = 1000 * s_in_ns;
  CHECK(pace.pause_ns(paced_step_ns, paced_bytes, now_ns) == 0);

  CHECK(run_paced_steps(pace, now_ns, 1) < 0.01);

  run_paced_steps(pace, now_ns, 10);
  CHECK(pace.pause_ns(paced_step_ns, paced_bytes, now_ns) == 32 * paced_step_ns);
  CHECK(pace.pause_ns(5 * s_in_ns, paced_bytes, now_ns + 5 * s_in_ns) ==
        compaction_pace::pause_max_ns);

  CHECK(pace.pause_ns(paced_step_ns, paced_bytes / 16, now_ns) == 2 * paced_step_ns);

  run_paced_steps(pace, now_ns, 0);
  run_paced_steps(pace, now_ns, 0);
  CHECK(pace.pause_ns(paced_step_ns, paced_bytes, now_ns) == paced_step_ns);

  CHECK(pace.pause_ns(paced_step_ns, paced_bytes, now_ns + s_in_ns) == 0);
}

TEST_CASE("compaction_pace: pauses stay long after the disk was saturated", "[compaction]") {
  compaction_pace pace;
  const std::uint64_t now_ns = 1000 * s_in_ns;
  runtime::histogram_snapshot usual;
  usual.counts[runtime::bucket_of(ms_in_ns)] = 500;
  runtime::histogram_snapshot stalled;
  stalled.counts[runtime::bucket_of(50 * ms_in_ns)] = 500;
  CHECK_FALSE(pace.take_probe(now_ns));
  pace.add(usual, now_ns);
  CHECK(pace.take_probe(now_ns));
  CHECK_FALSE(pace.take_probe(now_ns));
  pace.add_undisturbed(usual);

  const auto saturating_ns = pace.pause_ns(paced_step_ns, paced_bytes, now_ns);
  pace.add(stalled, now_ns);
  for (int window = 0; window < 30; ++window)
    pace.add(usual, now_ns);
  CHECK(pace.pause_ns(paced_step_ns, paced_bytes, now_ns) > saturating_ns);
}

TEST_CASE("compaction_pace: a stall during a probe hides no later delay", "[compaction]") {
  compaction_pace pace;
  const std::uint64_t now_ns = 1000 * s_in_ns;
  runtime::histogram_snapshot probe;
  probe.counts[runtime::bucket_of(ms_in_ns)] = 450;
  probe.counts[runtime::bucket_of(50 * ms_in_ns)] = 50;
  pace.add_undisturbed(probe);
  runtime::histogram_snapshot delayed;
  delayed.counts[runtime::bucket_of(2 * ms_in_ns)] = 500;
  for (int window = 0; window < 5; ++window)
    pace.add(delayed, now_ns);
  CHECK(pace.pause_ns(paced_step_ns, paced_bytes, now_ns) == 32 * paced_step_ns);
}

} // namespace lance::actors
