// Each replica compacts its own log, and the leader sets two bounds for all of them. The limit
// keeps passes away from batches that a follower still needs. The horizon says which tombstones may
// be removed. cluster/design.md has the reasons.
//
// The class does no I/O. A replica has one for each term in which it leads a compacted log.
#pragma once

#include <optional>
#include <vector>

#include "cluster/raft/raft.hpp"
#include "storage/log/log.hpp"

namespace lance::cluster {

inline constexpr std::uint64_t never_due_ns = ~std::uint64_t{0};

/// Segments that end at or below the result may enter a front part. Their batches are committed,
/// and so are the markers of their transactions. Unless the log is `unshared`, the batch behind
/// each of them is committed too, so that a segment begins there on every replica.
[[nodiscard]] batch_number settled_limit(const replica_log& known, const storage::log& log,
                                         bool unshared);
/// Returns how far a pass on this replica may go: to `wanted`, or else to the beginning of the
/// segment with the settled_limit().
[[nodiscard]] batch_number safe_limit(const replica_log& known, const storage::log& log,
                                      bool unshared, batch_number wanted);

class compaction_leader {
 public:
  /// `chosen` and `core` outlive the object. Sequence and horizon continue from `known`.
  compaction_leader(const raft_options& chosen, const raft& core, const compaction_state& known)
      : chosen_(chosen), core_(core), term_(core.current_term()), sequence_(known.sequence),
        horizon_(known.horizon) {}

  /// Takes the followers from the core. Returns whether they have changed.
  bool update_members();
  /// Sets the limit to `safe`, or to the beginning of the first segment that a follower needs.
  void update_limit(const storage::log& log, batch_number safe, bool ignore_replicas,
                    std::uint64_t now_ns);
  /// Raises the horizon to the least aged clean end of all replicas, of which `own` is the
  /// leader's.
  void update_horizon(record_number own, std::uint64_t now_ns);

  void receive(node_id from, const compaction_reply& reply) noexcept;
  /// The follower has restarted or gets a new start, so its earlier replies count no more.
  void forget(node_id follower) noexcept;
  /// Returns the followers that get state() now.
  [[nodiscard]] std::vector<node_id> take_recipients(std::uint64_t now_ns);
  [[nodiscard]] std::uint64_t due_ns() const noexcept;

  [[nodiscard]] compaction_state state() const noexcept { return {sequence_, limit_, horizon_}; }
  [[nodiscard]] std::optional<node_id> horizon_holder() const noexcept { return horizon_holder_; }

 private:
  struct peer {
    node_id node;
    std::uint64_t first_sequence = 0; ///< Replies to earlier messages are out of date.
    std::uint64_t answered = 0;       ///< The follower has the state with this sequence.
    record_number aged_clean_end{};
    std::uint64_t sent_ns = 0;
    std::uint64_t pause_ns = 0; ///< The pause doubles with each repetition. 0 means unsent.
  };

  void change_state() noexcept;
  [[nodiscard]] std::uint64_t due_ns(const peer& each) const noexcept;
  [[nodiscard]] std::uint64_t refresh_ns() const noexcept;
  [[nodiscard]] bool is_absent(const follower_view& view, std::uint64_t now_ns) const noexcept;
  [[nodiscard]] batch_number end_of(const follower_view& view) const noexcept;

  const raft_options& chosen_;
  const raft& core_;
  term term_;
  std::vector<peer> peers_; // The order is that of raft::followers().
  std::uint64_t sequence_;
  batch_number limit_;
  record_number horizon_;
  record_number own_clean_end_;
  std::optional<node_id> horizon_holder_;
};

} // namespace lance::cluster
