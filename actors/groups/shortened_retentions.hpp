// The observer remembers the topics whose retention was shortened, and their previous policy, until
// retention.grace_s has passed or the change is undone. Any thread may call pending().
#pragma once

#include <cstdint>
#include <map>
#include <mutex>
#include <vector>

#include "actors/metadata/tables_observer.hpp"
#include "runtime/clock.hpp"

namespace lance::actors {

struct shortened_retention {
  wire::topic_info topic{};    ///< Both policies have the limits that are in effect.
  wire::topic_policy before{}; ///< This policy still keeps the records.
  std::uint64_t since_ms = 0;  ///< The time of the last change, on the steady clock.
  std::uint64_t until_ms = 0;
};

class shortened_retentions final : public tables_observer {
 public:
  /// Topics without limits of their own have `defaults`. `clock` outlives the observer.
  shortened_retentions(const wire::retention& defaults, std::uint64_t grace_s,
                       const runtime::clock& clock)
      : defaults_(defaults), grace_ms_(grace_s * 1000), clock_(clock) {}

  void completed(const journal_contents& tables) override;
  void applied(const journal_contents& tables, const applied_entry& what, bool recent) override;
  void tick(const leader_map&, std::span<const peer>) override {}

  [[nodiscard]] std::vector<shortened_retention> pending();

 private:
  [[nodiscard]] wire::topic_info in_effect(const cluster::topic& row) const;

  const wire::retention defaults_;
  const std::uint64_t grace_ms_;
  const runtime::clock& clock_;
  std::map<topic_id, wire::topic_policy> policies_; ///< Only the metadata actor uses the map.
  std::mutex mutex_;
  std::map<topic_id, shortened_retention> pending_;
};

} // namespace lance::actors
