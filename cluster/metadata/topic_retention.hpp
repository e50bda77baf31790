// Decides which retention rule a topic stores (wire/retention_rule.hpp), and which retention its
// logs get.
//
// The functions are pure, so any thread may call them.
#pragma once

#include "cluster/metadata/topic_checks.hpp"
#include "storage/segments/retention_policy.hpp"

namespace lance::cluster {

/// Returns the policy of a request with the rule that follows from it. `current` is null for a new
/// topic. Only Kafka's clients get the cluster's default without asking, so a restore or an import
/// over LWP recreates a topic exactly.
[[nodiscard]] wire::topic_policy with_retention_rule(const topic_facts& facts,
                                                     const topic_policy* current,
                                                     const wire::topic_change_request& request);

/// Returns whether a Kafka client's retention.bytes acts as an upper limit that the operator has
/// not chosen.
[[nodiscard]] bool awaits_retention_rule(const topic_policy& policy) noexcept;

/// `usual` has the node's limits. A mirror that `follows_source` deletes nothing by size: its
/// segments end at other offsets than the source's, and it copies the source's log start offset.
[[nodiscard]] storage::retention_policy log_retention_of(const topic_policy& policy,
                                                         const wire::retention& usual,
                                                         bool follows_source = false);

} // namespace lance::cluster
