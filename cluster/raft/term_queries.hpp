// Confirms the leadership of many logs with one message to each other node, as a request for the
// end offsets of all partitions needs it. The proof is that of a round of heartbeats: after the
// request, a majority was still in the leader's term. But no Raft core has an output or a timer to
// change for it.
//
// A query may be lost. The owner then falls back to raft::read(), which repeats its heartbeats.
//
// The class does no I/O and reads no clock. Each shard owns one.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <vector>

#include "cluster/raft/raft.hpp"

namespace lance::cluster {

class term_queries {
 public:
  /// Adds the log to the next query of each other voter. `core` leads.
  void add(log_id log, const raft& core);
  [[nodiscard]] bool empty() const noexcept { return waiting_.empty(); }
  /// Returns the queries, which leave no earlier than `now_ns`.
  [[nodiscard]] std::vector<message> take(node_id self, std::uint64_t now_ns);

 private:
  std::map<node_id, std::vector<log_term>> waiting_;
};

/// Returns the response to a query, if it confirms any log. `core_of` returns null for a log that
/// is not open.
[[nodiscard]] std::optional<message>
respond_to_term_query(message query, const std::function<const raft*(log_id)>& core_of);

/// Returns a part of a query or response for each shard of the receiver that has one of its logs.
[[nodiscard]] std::vector<message> split_term_query(const message& whole, std::size_t shards);

} // namespace lance::cluster
