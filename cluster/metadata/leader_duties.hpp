// What the leader of `__meta` does without being asked, in this order: it lists the nodes of the
// cluster, raises the formats, places new partitions, and repairs. Each step is planned from the
// tables alone, so a new leader continues where the previous one stopped.
//
// Plain; one owner. The owner appends the entries, applies them, and asks again. Times are steady.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "cluster/metadata/deletion_holds.hpp"
#include "cluster/metadata/greeted_nodes.hpp"
#include "cluster/metadata/log_reports.hpp"
#include "cluster/metadata/metadata.hpp"
#include "cluster/metadata/paused_moves.hpp"
#include "cluster/metadata/topology.hpp"

namespace lance::cluster {

/// What the duties depend on, now.
struct duty_facts {
  const metadata& topics;
  const topology& places;
  node_id self;
  bool alone = false; ///< there are no other nodes, and none can join
  std::span<const node_id> founders;
  std::span<const node_id> away;    ///< nodes without a connection to this one
  std::span<const log_id> internal; ///< `__meta`, and the logs of consumer groups
  std::uint32_t formats = 0;        ///< that all nodes read, and no operator wants to go back from
  bool disk_full = false;           ///< here
  std::uint64_t now_ns = 0;
};

class leader_duties {
 public:
  /// `reports` outlives this.
  leader_duties(log_reports& reports, std::uint64_t retention_grace_ns)
      : reports_(reports), deletions_(retention_grace_ns) {}

  /// This node leads from now on, or no longer.
  void begin(const metadata& topics);
  void end();
  /// The topic has partitions without a placement, or may have.
  void place(topic_id topic) { to_place_.push_back(topic); }
  /// The topic of the log was altered, and has this retention now.
  void altered(log_id log, const wire::retention& kept, std::uint64_t now_ns);
  /// The log's placement or start has changed.
  void placed(log_id log, bool deleted);
  /// Something has changed that a repair may follow from: all logs are looked at again.
  void check_soon() noexcept { repairs_due_ = true; }
  /// Each second.
  void tick(const greeted_nodes& greeted) noexcept;

  /// Returns the next entries, which the owner appends in their order. The tables are consistent
  /// after each of them. None: there is nothing to do.
  [[nodiscard]] std::vector<topology_entry> next(const duty_facts& now, greeted_nodes& greeted);

  /// Returns the higher replication factor of a topic, if the last call of next() has found one
  /// due.
  [[nodiscard]] std::optional<metadata_entry> take_raise() { return std::exchange(raise_, {}); }

 private:
  [[nodiscard]] std::optional<topology_entry> node_to_admit(const duty_facts& now,
                                                            const greeted_nodes& greeted) const;
  [[nodiscard]] std::vector<topology_entry> repair(const duty_facts& now, greeted_nodes& greeted);
  [[nodiscard]] std::vector<topology_entry> take_reported(const duty_facts& now);
  [[nodiscard]] std::vector<topology_entry> replace_wiped(const duty_facts& now,
                                                          greeted_nodes& greeted) const;
  [[nodiscard]] std::optional<topology_entry> replace_damaged(const duty_facts& now);

  log_reports& reports_;
  deletion_holds deletions_;
  std::optional<metadata_entry> raise_{};
  paused_moves paused_;
  std::deque<topic_id> to_place_;
  bool repairs_due_ = false;
  unsigned ticks_since_repairs_ = 0;
};

} // namespace lance::cluster
