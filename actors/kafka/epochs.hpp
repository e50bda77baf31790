// Leader epochs are Raft's terms, plus a base in a mirrored topic. Consumers read committed records
// only, and only a confirmed leader tells where a log ends: so no answer depends on the epoch that
// a client names. An epoch is judged only to send the client to the current leader, and never so
// that it cannot continue.
//
// Pure functions; any thread.
#pragma once

#include <algorithm>
#include <cstdint>
#include <limits>
#include <optional>

#include "actors/messages/mirrored_logs.hpp"
#include "cluster/mirror/mirror_rules.hpp"
#include "runtime/types.hpp"

namespace lance::actors::kafka {

inline constexpr std::int32_t no_epoch = -1;

[[nodiscard]] constexpr std::int32_t epoch_of(std::optional<term> in_term) noexcept {
  constexpr std::uint64_t last = std::numeric_limits<std::int32_t>::max();
  return in_term ? static_cast<std::int32_t>(std::min(in_term->value, last)) : no_epoch;
}

[[nodiscard]] inline std::int32_t epoch_of(const mirror_view* mirrors, log_id log,
                                           std::optional<term> in_term) noexcept {
  const auto* row = in_term ? find_mirrored(mirrors, log).row : nullptr;
  return row == nullptr ? epoch_of(in_term) : cluster::mirror::shown_epoch(row, *in_term);
}
/// Returns the epoch that clients see for a term of this log.
[[nodiscard]] inline std::int32_t epoch_of(const topic_directory& topics, log_id log,
                                           std::optional<term> in_term) noexcept {
  return epoch_of(topics.mirrors().get(), log, in_term);
}

/// Whether a client that takes `believed` for the leader's epoch has to ask for metadata first
/// (FENCED_LEADER_EPOCH). Two kinds of clients are served as they are:
/// - with 0, which librdkafka sends when a node told it no epoch;
/// - with a later epoch than this node knows. UNKNOWN_LEADER_EPOCH would stop such a client for
///   ever where a lost log began again with lower terms, because clients ignore lower epochs.
[[nodiscard]] constexpr bool is_fenced(std::int32_t believed, std::int32_t known) noexcept {
  return believed > 0 && believed < known;
}

} // namespace lance::actors::kafka
