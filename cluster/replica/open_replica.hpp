// A node's copy of a replicated log, from whatever the last process left there to something a raft
// core can start with: the log itself (storage/recovery/open_log.hpp), the file `replica`, and what
// stands in the batches behind it.
//
// Blocks; any thread, one at a time per log. Nothing is started.
#pragma once

#include <memory>
#include <optional>

#include "cluster/replica/replica_state.hpp"
#include "storage/log/log.hpp"

namespace lance::storage {
struct restored_log;
}

namespace lance::cluster {

struct opened_replica {
  std::unique_ptr<storage::log> log;
  raft_start start;
  storage::producer_table first_producers; ///< known where the log starts, or a little behind
  bool past_known = true; ///< false: it will never be fit, and is to be copied anew
};

/// Who a member is, and what it has promised.
struct replica_identity {
  node_id self;
  membership created;                  ///< who the log was made for: holds before its first batch
  std::optional<vote_record> promised; ///< its row of votes.log
  bool votes_sound = true;             ///< false: votes.log is damaged
  /// No other node has had a replica of the log: its terms and members follow from its batches,
  /// whatever the file `replica` says. So a directory of a node that ran alone opens.
  bool unshared_past = false;
  /// And none can get one while this process runs: the file is neither read nor written.
  bool unshared = false;
  /// The log is from a cluster that this node has left: its batches may name other members, who
  /// have no say any more.
  bool left_others = false;
  /// As the tables say: retention has deleted what lay before. The node may have nothing of it all
  /// the same, because the only replica was lost.
  batch_number start{1};
  bool from_bucket = false; ///< The log has once lost all its replicas, and was restored.
  /// The highest committed position in a lost log, which begins there if it has no files.
  byte_offset reached_offset{};
  record_number reached_record{};
  term first_term{}; ///< Set for a lost log that is to begin empty, in this term.
};

/// Returns whether the log's directory is missing, or has only the start that `lance new-cluster`
/// has noted. Blocks briefly.
[[nodiscard]] bool lacks_replica(storage::disk& files, const std::string& directory, log_id log);

/// Finishes what a crash left half done: a retention that was decided, a new start. The segment
/// that a replicated log ends in is the active one on return, however the last process ended: where
/// segments begin is the leader's to say. A log that is damaged, fenced or whose past is not known
/// opens, and its member is not fit. Errors: io_failed, bad_format, as of storage::log::open().
[[nodiscard]] result<opened_replica> open_replica(const storage::log_environment& environment,
                                                  const storage::log_policy& policy,
                                                  const replica_identity& who);
/// The same for a replica whose core continues: only the log.
[[nodiscard]] result<std::unique_ptr<storage::log>>
open_replicated_log(const storage::log_environment& environment, const storage::log_policy& policy);

/// Durable on return. Retention writes it before it takes anything. Errors: io_failed, too_large.
result<> write_replica_state(storage::disk& door, const std::string& directory,
                             const replica_state& state);
/// Drops all a log has and begins it anew, with what the file `replica` is to say then. `producers`
/// may be empty. The log had batches [first, end): those that reach behind the start go first. Else
/// as storage::begin_log_at().
result<> begin_replica_at(storage::disk& door, const std::string& directory,
                          const replica_state& state, const storage::log_start& start,
                          byte_view producers, batch_number first, batch_number end);

/// Writes a replica whose batches are all in the bucket, as storage::write_restored_log() does, and
/// with its errors. In a cluster the replica must open with replica_identity::from_bucket, because
/// `votes.log` lacks the term of its last batch.
result<> write_restored_replica(storage::disk& door, const std::string& directory,
                                const storage::restored_log& what, const membership& members);

} // namespace lance::cluster
