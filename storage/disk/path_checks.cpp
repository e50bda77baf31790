#include "storage/disk/path_checks.hpp"

namespace lance::storage {

void path_checks::add(path_checks* checks, const std::shared_ptr<checked_file>& wanted,
                      bool awaited) {
  if (checks == nullptr)
    return wanted->check();
  const auto round = checks->begun_ + 1;
  if (std::exchange(wanted->round, round) != round)
    checks->next_.push_back(wanted);
  if (awaited)
    checks->awaited_ = round;
}

void path_checks::start_round() {
  if (job_.busy() || next_.empty())
    return;
  ++begun_;
  running_.swap(next_);
  job_.start(
      &thread_,
      [this] {
        for (const auto& each : running_)
          each->check();
      },
      [this] {
        ++ended_;
        running_.clear();
        for (const auto& then : std::exchange(waiting_, {}))
          then();
      });
}

} // namespace lance::storage
