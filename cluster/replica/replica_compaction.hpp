// A replica keeps this state only if its log is compacted, has a front part, or copies one. All
// other logs pay for one pointer. Only the source files of `replica` include the header.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "cluster/replica/compaction_leader.hpp"
#include "cluster/replica/snapshot_copy.hpp"
#include "storage/log/compacted_job.hpp"
#include "storage/remote/manifest_job.hpp"

namespace lance::cluster {

/// The owner of a replica is woken when one of these values changes.
struct compaction_view {
  batch_number limit{};
  record_number horizon{};
  std::optional<node_id> horizon_holder{};
  bool copies = false;
  friend bool operator==(const compaction_view&, const compaction_view&) = default;
};

/// The replica changes its front part by one job after the other.
struct compacted_upkeep {
  storage::compacted_job job;
  std::unique_ptr<storage::remote::manifest_job> remote; ///< The job is under way.
  std::vector<std::string> removed_early;          ///< Only a planted bug names segments here.
  std::vector<storage::compacted_facts> discarded; ///< No list has ever named these files.
  batch_number retention_start;
  bool retention_due = false; ///< Segments may follow the files that retention has removed.
  bool discarding = false;    ///< The job deletes discarded files, and is not one of the log's.
  bool trimming = false;      ///< The running trim removes segments below the border.
  bool switching = false;     ///< The jobs of an accepted switch are not finished.
  std::optional<result<>> outcome;
  std::uint64_t retry_at_ns = 0; ///< The value is 0 unless a job has failed.
};

struct replica_compaction {
  replica_compaction(replica& who, replica_owner& owner, const replica_places& shared)
      : copy(who, owner, shared) {}

  // The owner of a leader sets these two members.
  batch_number wish;
  bool ignore_replicas = false;

  std::optional<compaction_leader> leader;
  compaction_state told; ///< The leader of `told_in` has set these bounds.
  term told_in;
  std::uint64_t due_ns = 0;   ///< The bounds are computed again at this time.
  std::uint64_t aging_ns = 0; ///< The leader's own aged clean end may rise at this time.
  record_number aged_clean_end;
  std::optional<node_id> known_leader;
  std::map<node_id, std::uint64_t> former_leaders; ///< The value is the end of the leadership.

  compaction_view view;
  bool has_news = false;

  compacted_upkeep upkeep;
  snapshot_copy copy;
};

} // namespace lance::cluster
