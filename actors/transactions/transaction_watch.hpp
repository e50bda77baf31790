// Turns the open transactions that a node coordinates into its gauges, and picks the one that the
// health report names.
//
// One thread calls note() for each open transaction and then publish(), about once a second. It may
// pause after a round without any. Any thread may call held().
#pragma once

#include <cstdint>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>

#include "runtime/metrics.hpp"
#include "wire/node_condition.hpp"

namespace lance::actors {

class transaction_watch {
 public:
  /// The health report names a transaction that has been open for so long. It calls a transaction
  /// stuck whose markers take so long, which is far more than an election needs.
  static constexpr std::uint64_t patience_ms = 10'000;

  /// A transaction is `decided` while it is committing or aborting.
  void note(std::string_view id, bool decided, std::uint64_t age_ms);
  /// Ends the round. `metrics` belongs to the calling thread.
  void publish(runtime::metric_set& metrics);

  /// Returns the oldest stuck transaction of the last round, or else the oldest long one.
  [[nodiscard]] std::optional<wire::held_transaction> held() const;

 private:
  /// The map has each decided transaction's age at the time when note() first saw its decision.
  using decision_ages = std::map<std::string, std::uint64_t, std::less<>>;

  struct round {
    std::uint64_t open = 0;
    std::uint64_t oldest_ms = 0;
    wire::held_transaction long_open{};
    wire::held_transaction stuck{.stuck = true};
    decision_ages decided{};
  };

  round round_;
  decision_ages decided_before_;
  mutable std::mutex mutex_; ///< The mutex guards held_.
  std::optional<wire::held_transaction> held_;
};

} // namespace lance::actors
