// Many entries of `__meta` are whole rows, planned from tables that do not have yet what is on its
// way into the journal. Here one plan waits for the other: else the later entry would undo one that
// it has not seen.
//
// Plain; one owner, whom it calls from within its calls.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <utility>
#include <vector>

#include "actors/journal/internal_log.hpp"

namespace lance::actors {

class plan_turns {
 public:
  /// Plans from the tables, and writes what follows.
  using plan = std::function<void()>;

  /// Entries are on their way: who plans now does not see them.
  [[nodiscard]] bool taken() const noexcept { return under_way_ > 0; }
  [[nodiscard]] std::size_t waiting() const noexcept { return waiting_.size(); }

  /// Runs it now, or once the tables have all that is under way.
  void take(plan next) {
    waiting_.push_back(std::move(next));
    run_waiting();
  }

  void write(internal_log& journal, std::vector<std::byte> entry,
             journal_writer::continuation then) {
    journal.append(std::move(entry),
                   [this, round = began(), then = std::move(then)](const auto& what) {
                     ended(round);
                     then(what);
                   });
  }

  /// An entry is about to be written. Returns what ended() wants.
  [[nodiscard]] std::uint64_t began() noexcept {
    ++under_way_;
    return round_;
  }
  /// The tables have it, or it was refused.
  void ended(std::uint64_t round) {
    if (round != round_)
      return;
    --under_way_;
    run_waiting();
  }

  /// Another term has begun: nothing is awaited any more.
  void begin_anew() {
    ++round_;
    under_way_ = 0;
    run_waiting();
  }

 private:
  void run_waiting() {
    if (std::exchange(running_, true))
      return;
    while (!taken() && !waiting_.empty()) {
      const auto next = std::move(waiting_.front());
      waiting_.pop_front();
      next();
    }
    running_ = false;
  }

  std::deque<plan> waiting_;
  std::size_t under_way_ = 0;
  std::uint64_t round_ = 0;
  bool running_ = false;
};

} // namespace lance::actors
