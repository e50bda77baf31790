// Turns the open transactions that a node coordinates into its gauges, and picks the one that the
// health report names.
//
// One thread calls note() for each open transaction and then publish(), about once a second. It may
// pause after a round without any. It also calls note_commit(). Any thread may call held() and
// habits().
#pragma once

#include <cstdint>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "runtime/metrics.hpp"
#include "wire/node_condition.hpp"
#include "wire/symptoms.hpp"

namespace lance::actors {

class transaction_watch {
 public:
  /// The health report names a transaction that has been open for so long. It calls a transaction
  /// stuck whose markers take so long, which is far more than an election needs.
  static constexpr std::uint64_t patience_ms = 10'000;

  /// A transaction is `decided` while it is committing or aborting.
  void note(std::string_view id, bool decided, std::uint64_t age_ms);
  /// A producer has committed a transaction that was open for so long.
  void note_commit(std::string_view id, std::uint64_t age_ms, std::uint64_t now_ms);
  /// Ends the round. `metrics` belongs to the calling thread.
  void publish(runtime::metric_set& metrics);

  /// Returns the oldest stuck transaction of the last round, or else the oldest long one.
  [[nodiscard]] std::optional<wire::held_transaction> held() const;
  /// Returns the habits of the long transactions of the last round, as far as they are known.
  [[nodiscard]] std::vector<wire::transaction_habit> habits() const;

 private:
  /// The map has each decided transaction's age at the time when note() first saw its decision.
  using decision_ages = std::map<std::string, std::uint64_t, std::less<>>;

  struct round {
    std::uint64_t open = 0;
    std::uint64_t oldest_ms = 0;
    wire::held_transaction long_open{};
    wire::held_transaction stuck{.stuck = true};
    decision_ages decided{};
    std::vector<wire::transaction_habit> habits{};
  };
  struct longest_commit {
    std::uint64_t age_ms = 0;
    std::uint64_t at_ms = 0;
  };

  round round_;
  decision_ages decided_before_;
  /// Flink takes a new id for each checkpoint, so the key is the family of an id.
  std::map<std::uint64_t, longest_commit> longest_;
  mutable std::mutex mutex_; ///< The mutex guards the members below.
  std::optional<wire::held_transaction> held_;
  std::vector<wire::transaction_habit> habits_;
};

} // namespace lance::actors
