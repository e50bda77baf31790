// Who leads which log, as far as this node knows. Pure; one thread; each actor that has to choose a
// way keeps one of its own, fed by the messages log_led, log_placed and leaders_reported. The
// actors that forward requests also tell it the relayed nodes of nodes_seen.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <unordered_map>
#include <vector>

#include "actors/messages/tables_status.hpp"
#include "runtime/types.hpp"
#include "wire/leader_states.hpp"

namespace lance::actors {

enum class place : std::uint8_t {
  unknown, ///< nothing is known of the log: it is served here, as on a node alone
  here,
  node,       ///< on another node
  leaderless, ///< no leader is known, or this one takes no appends yet
};

struct whereabouts {
  place at = place::unknown;
  node_id node{}; ///< with place::node
  friend bool operator==(const whereabouts&, const whereabouts&) = default;
};

/// The metadata actor tells the networks and the forwarder what a node reports of the logs that it
/// leads. A storage actor tells the metadata actor the same of this node's logs.
struct leaders_reported {
  node_id node;
  std::vector<wire::led_log> logs{};
  bool unlinked = false; ///< The connection to the node has ended, and so have its reports.
};

/// A log's newest leader has reported its term and the replicas that are in sync.
struct reported_leader {
  node_id leader;
  term in_term;
  std::vector<node_id> in_sync{}; ///< The list is empty once the node leads no longer, or is gone.
  [[nodiscard]] bool leads() const noexcept { return !in_sync.empty(); }
};

class leader_map {
 public:
  explicit leader_map(node_id self = {}) noexcept : self_(self) {}

  /// Of a node in a cluster: what is not known here is its metadata leader's to say. Without this
  /// every log is served here.
  void ask_leader_of(log_id metadata) noexcept {
    metadata_ = metadata;
    ++edition_;
  }
  /// This node leads the metadata and knows all of it: what is not known here does not exist.
  void knows_all(bool now) noexcept {
    knows_all_ = now;
    ++edition_;
  }

  /// Who leads in that term, as a member of the log's group here says, or its leader itself. What
  /// belongs to an earlier term is ignored; within a term the newest word counts.
  void led(log_id log, term in_term, std::optional<node_id> leader, bool here);
  /// A node that runs alone has opened a log that was led in this term. All others are in term 0.
  void led_alone(log_id log, term in_term);
  /// These nodes have a replica of the log, the preferred leader first. None: it is gone.
  void placed(log_id log, std::span<const node_id> replicas);
  void take(const leaders_reported& what);
  /// Relayed nodes run, but only other nodes reach them. The replicas here do not hear them, so
  /// where() believes their reports.
  void set_relayed(std::vector<node_id> nodes);

  [[nodiscard]] node_id self() const noexcept { return self_; }
  [[nodiscard]] bool is_relayed(node_id node) const;
  [[nodiscard]] whereabouts where(log_id log) const;
  /// The term of the last leader that the replica here has heard of. Nothing without a replica:
  /// what such a node hears may stay out of date.
  [[nodiscard]] std::optional<term> leader_term(log_id log) const;
  /// While it is the same, so is what where() and leader_term() say of each log.
  [[nodiscard]] std::uint64_t edition() const noexcept { return edition_; }
  /// The nodes that are to have one, the preferred leader first.
  [[nodiscard]] std::span<const node_id> replicas(log_id log) const;
  /// Returns null if no leader has reported the log. Nodes of format level 3 report none.
  [[nodiscard]] const reported_leader* report_of(log_id log) const;
  /// Returns whether any partition is known to have a leader.
  [[nodiscard]] bool any_partition_led() const;
  /// Returns whether the log has as many replicas in sync as it is to have, without this node's.
  /// That is the case during a move to this node.
  [[nodiscard]] bool is_spare_here(log_id log) const;

 private:
  struct entry {
    term in_term;
    term led_in; ///< the last one with a leader
    std::optional<node_id> leader;
    bool here = false;
    bool heard = false;     ///< of a leader, or that there is none any more
    bool elsewhere = false; ///< there is no replica here
    std::vector<node_id> replicas;
  };

  [[nodiscard]] whereabouts where_without_relays(log_id log) const;

  node_id self_;
  std::vector<node_id> relayed_;
  std::optional<log_id> metadata_;
  bool knows_all_ = false;
  std::uint64_t edition_ = 0;
  std::unordered_map<std::uint32_t, entry> logs_;
  std::unordered_map<std::uint32_t, reported_leader> reports_;
};

/// Returns whether a node lists all its topics for a client. A list cannot say that it may be
/// incomplete, so it needs current tables, with one exception: many clients list all topics before
/// they produce, and partitions that keep their majority stay usable while `__meta` has none.
[[nodiscard]] inline bool may_list_topics(tables_status tables, const leader_map& leaders) {
  return tables == tables_status::current ||
         (tables == tables_status::unconfirmed && leaders.any_partition_led());
}

} // namespace lance::actors
