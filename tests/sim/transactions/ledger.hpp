// The ledger compares what producers were told with what readers saw. Its promises are:
//
// - Readers see a transaction only if its producer asked for the commit, and no record twice.
// - The records and the offset of a transaction are all visible, or none is.
// - A success of EndTxn is true, and so is a final error.
// - The copy job commits each input once, and in order.
//
// A history that loses data keeps only the first promise.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "tests/sim/transactions/environment.hpp"

namespace lance::sim::transactions {

/// A part is a record or the offset of one attempt. An attempt is a transaction of a client.
struct attempt_part {
  std::size_t attempt = 0;
  std::uint32_t bit = 0;
};

class ledger {
 public:
  explicit ledger(environment& world) : world_(world) {}

  /// Returns a new attempt. One of the copy job has the number of its input.
  std::size_t begin(std::optional<std::uint64_t> input) {
    attempts_.push_back({input});
    return attempts_.size() - 1;
  }
  attempt_part add_part(std::size_t attempt) {
    auto& parts = attempts_[attempt].parts;
    const auto bit = parts + 1;
    parts |= bit;
    return {attempt, bit};
  }
  void asks_commit(std::size_t attempt) { attempts_[attempt].asked_commit = true; }
  void was_told(std::size_t attempt, bool committed) { attempts_[attempt].told = committed; }

  void saw(attempt_part part) {
    auto& one = attempts_[part.attempt];
    world_.note("visible: attempt, part", part.attempt, part.bit);
    world_.require(one.asked_commit, "a transaction is visible without a commit", part.attempt);
    world_.require((one.seen & part.bit) == 0, "a record is visible twice", part.attempt);
    one.seen |= part.bit;
  }

  /// The history calls this when readers have reached the end of all logs.
  void verify() const {
    std::uint64_t next_input = 0;
    for (std::size_t at = 0; at < attempts_.size() && !world_.loses_data; ++at) {
      const auto& one = attempts_[at];
      const bool visible = one.seen != 0;
      world_.require(!visible || one.seen == one.parts, "a transaction is visible in part", at);
      world_.require(visible || one.told != true, "an acknowledged commit is lost", at);
      world_.require(!visible || one.told != false, "a commit was reported as failed", at);
      if (visible && one.input)
        world_.require(*one.input == next_input++, "an input is skipped or copied twice", at);
    }
  }

 private:
  struct attempt_state {
    std::optional<std::uint64_t> input;
    std::uint32_t parts = 0;
    std::uint32_t seen = 0;
    bool asked_commit = false;
    std::optional<bool> told{};
  };

  environment& world_;
  std::vector<attempt_state> attempts_;
};

} // namespace lance::sim::transactions
