// The log is a Raft group as its state machine sees it. An election keeps any prefix of the entries
// that were not committed. The replaced leader gets requests for a while, and commits nothing.
#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <vector>

#include "tests/sim/transactions/environment.hpp"

namespace lance::sim::transactions {

/// A `Leader` has apply(entry) and step_down(). Each leader lives as long as the log.
template <class Entry, class Leader>
class replicated_log {
 public:
  using outcome = std::function<void(bool)>;
  using leader_factory = std::function<std::unique_ptr<Leader>(std::uint64_t in_term)>;

  replicated_log(environment& world, leader_factory make, callback<Entry> on_commit)
      : world_(world), make_(std::move(make)), on_commit_(std::move(on_commit)) {}

  /// Returns the node that a message reaches, or nullptr if that node does not think that it leads.
  [[nodiscard]] Leader* route() {
    return replaced_ != nullptr && world_.fault(3) ? replaced_ : leader_;
  }
  [[nodiscard]] Leader* leader() const noexcept { return leader_; }

  /// `then` gets true when the entry is committed, and false if its outcome is unknown. Without an
  /// entry the call waits for all earlier ones.
  void append(std::uint64_t in_term, std::optional<Entry> entry, outcome then) {
    if (in_term != term_)
      return fail_later(std::move(then));
    uncommitted_.push_back({std::move(entry), std::move(then)});
    world_.after_ms(1, world_.fault(20) ? 80 : 8, [this, in_term] {
      if (in_term == term_)
        commit_next()(true);
    });
  }
  void confirm(std::uint64_t in_term, outcome then) {
    world_.after_ms(0, 4, [leads = in_term == term_, done = std::move(then)] { done(leads); });
  }

  void elect() {
    world_.count(counted::election);
    ++term_;
    if (auto* old = std::exchange(leader_, nullptr)) {
      replaced_ = old;
      world_.after_ms(0, world_.one_in(2) ? 10 : 600, [this, old] {
        if (replaced_ == old)
          replaced_ = nullptr;
        old->step_down();
      });
    }
    for (auto kept = world_.random.below(uncommitted_.size() + 1); kept > 0; --kept)
      fail_later(commit_next());
    for (auto& each : std::exchange(uncommitted_, {}))
      fail_later(std::move(each.then));
    world_.after_ms(1, environment::election_max_ms, [this, in_term = term_] {
      if (in_term == term_)
        leader_ = leaders_.emplace_back(make_(term_)).get();
    });
  }

 private:
  struct appended {
    std::optional<Entry> entry;
    outcome then;
  };

  outcome commit_next() {
    auto next = std::move(uncommitted_.front());
    uncommitted_.pop_front();
    if (next.entry)
      on_commit_(*next.entry);
    if (next.entry && leader_ != nullptr)
      leader_->apply(*next.entry);
    return std::move(next.then);
  }
  void fail_later(outcome then) {
    world_.after_ms(1, 100, [done = std::move(then)] { done(false); });
  }

  environment& world_;
  leader_factory make_;
  callback<Entry> on_commit_;
  std::uint64_t term_ = 0;
  std::deque<appended> uncommitted_;
  std::vector<std::unique_ptr<Leader>> leaders_;
  Leader* leader_ = nullptr;
  Leader* replaced_ = nullptr;
};

} // namespace lance::sim::transactions
