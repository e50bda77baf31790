#include "actors/shard/move_pace.hpp"

#include <algorithm>

namespace lance::actors {

bool move_pace::may_read(copy which, byte_offset log_end, std::uint64_t now_ns,
                         std::uint64_t wall_ns) {
  constexpr std::uint64_t sample_interval_ns = 50 * ms_in_ns;
  constexpr std::uint64_t credit_bytes_max = 64 * MiB;
  const auto phase_ns = wall_ns % probe_period_ns;
  if (now_ns >= sampled_ns_ + sample_interval_ns)
    sample(now_ns, phase_ns);
  auto& state = copies_.try_emplace(which, copy_state{log_end}).first->second;
  const auto grown = log_end.value - std::min(log_end, state.log_end).value;
  state.credit_bytes = std::min(state.credit_bytes + grown + grown / 4, credit_bytes_max);
  state.log_end = log_end;
  state.asked_ns = now_ns;
  if (state.credit_bytes >= state.read_bytes)
    return true;
  limited_ = limited_ || now_ns < next_read_ns_;
  return phase_ns >= probe_ns && now_ns >= next_read_ns_;
}

std::uint64_t move_pace::read_bytes(copy which) const {
  constexpr std::uint64_t reads_per_s = 32;
  const auto known = copies_.find(which);
  return std::max<std::uint64_t>(
      {64 * KiB, rate_ / reads_per_s, known == copies_.end() ? 0 : known->second.credit_bytes});
}

void move_pace::sent(copy which, std::uint64_t bytes, std::uint64_t now_ns) {
  // A waiting log wakes up late by a tick, and may make up for that time.
  constexpr std::uint64_t slack_ns = 20 * ms_in_ns;
  if (const auto known = copies_.find(which); known != copies_.end()) {
    auto& state = known->second;
    state.read_bytes = std::max<std::uint64_t>(bytes, 1);
    const auto covered = std::min(bytes, state.credit_bytes);
    state.credit_bytes -= covered;
    bytes -= covered;
  }
  next_read_ns_ =
      std::max(next_read_ns_, now_ns - std::min(now_ns, slack_ns)) + bytes * s_in_ns / rate_;
}

void move_pace::sample(std::uint64_t now_ns, std::uint64_t phase_ns) {
  constexpr std::uint64_t forget_after_ns = 30 * s_in_ns;
  // Disks work off their queues at the beginning of a probe, and clocks differ a little.
  constexpr std::uint64_t settling_ns = 150 * ms_in_ns;
  const auto all = commits_();
  const auto fresh = all.since(std::exchange(seen_, all));
  const auto elapsed_ns = now_ns - std::exchange(sampled_ns_, now_ns);
  std::erase_if(copies_,
                [&](const auto& each) { return now_ns > each.second.asked_ns + forget_after_ns; });
  // The load may have changed since the previous move. Short copies at the rate of an idle node
  // meet no probe, and would never notice that producers have begun.
  if (copies_.empty() || (elapsed_ns > 2 * s_in_ns && usual_.count() == 0)) {
    usual_ = window_ = {};
    probed_ns_ = 0;
    rate_ = rate_min_;
    adjusted_ns_ = now_ns;
  } else if (phase_ns >= probe_ns) {
    window_ += fresh;
    adjust(now_ns);
  } else if (phase_ns >= settling_ns + elapsed_ns) {
    usual_ += fresh;
    probed_ns_ += elapsed_ns;
    if (probed_ns_ > 4 * probe_ns) { // Older probes lose weight.
      probed_ns_ /= 2;
      for (auto& count : usual_.counts)
        count /= 2;
    }
  }
}

void move_pace::adjust(std::uint64_t now_ns) {
  // A percentile needs some commits above it. The window of slow producers ends by time instead.
  constexpr std::uint64_t window_commits = 1'000;
  constexpr std::uint64_t window_ns_min = 250 * ms_in_ns;
  constexpr std::uint64_t window_ns_max = 2 * s_in_ns;
  // Commits that stop in every probe are those of copies which this node receives.
  const bool idle = window_.count() == 0 || (probed_ns_ >= probe_ns / 2 && usual_.count() == 0);
  const bool complete = idle || window_.count() >= window_commits;
  if (now_ns < adjusted_ns_ + (complete ? window_ns_min : window_ns_max))
    return;
  const auto exceeds = [this](double percentile) {
    return 2 * window_.percentile_ns(percentile) > 3 * usual_.percentile_ns(percentile);
  };
  // One stall of the disk during a probe raises the usual p99 for long, but not the p90.
  if (!idle && (exceeds(0.99) || exceeds(0.9)))
    rate_ /= 2;
  else if (limited_)
    rate_ += idle ? rate_ : rate_ / 8;
  rate_ = std::max(rate_min_, std::min(rate_, bytes_per_s_max));
  window_ = {};
  adjusted_ns_ = now_ns;
  limited_ = false;
}

} // namespace lance::actors
