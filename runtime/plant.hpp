// Bugs on purpose, to prove that the simulator's checkers bite. In every build but the simulator's
// `planted()` is false at compile time and costs nothing.
#pragma once

#include <cstdint>

namespace lance::runtime {

enum class plant : std::uint8_t {
  none,
  ack_before_write,              ///< a batch counts as durable when it is handed over
  group_without_flush,           ///< a group is written, not flushed
  retry_after_failed_flush,      ///< a failed flush is simply asked for once more
  last_flush_dropped,            ///< a segment is left with batches that were never flushed
  name_not_awaited,              ///< the first group counts before its file's name is durable
  directory_not_synced,          ///< a new segment's name is never synced
  close_not_synced,              ///< a closed segment gets its name before its size is durable
  closed_cut_short,              ///< a closed segment is cut one byte too early
  index_ahead_of_flush,          ///< the index vouches for batches that are not flushed
  tail_not_synced,               ///< what recovery read back is served without a flush
  tail_not_rewritten,            ///< it is flushed, although an earlier flush may have lost it
  checksum_unchecked,            ///< recovery believes a payload it did not verify
  last_batch_forgotten,          ///< recovery leaves the last whole batch out
  rot_unseen,                    ///< reads from disk are not verified
  reader_past_limit,             ///< a reader is given what lies beyond the limit it was given
  one_segment_too_many,          ///< retention takes a segment that has batches to be kept
  durable_end_passed,            ///< retention takes the segment that is being written
  drop_not_synced,               ///< a segment that was dropped comes back
  numbers_not_kept,              ///< a log that retention emptied begins anew
  age_never_met,                 ///< retention by age takes nothing
  age_by_wall_clock,             ///< retention by age believes a clock that jumped
  records_counted_anew,          ///< record numbers begin at 0 after each opening
  unknown_told_as_refused,       ///< a client takes a batch that may be stored for one that is not
  sent_again_unasked,            ///< a client sends again what it was told not to
  perhaps_stored_renumbered,     ///< a client believes who says that a batch is missing
  producers_of_active_forgotten, ///< recovery knows producers only up to the last whole segment
  producers_of_closed_forgotten, ///< or only as far as it was last written down
  producers_not_noted,           ///< what retention drops takes along what was known of them
  duplicate_appended,            ///< what a producer sends again is stored again
  gap_taken,                     ///< a batch is taken though the one before it is missing
  block_written_in_place,        ///< a block is written while the next batch is copied into it
  missing_unnoticed,             ///< a log begins wherever its first file does
  // These bugs are in the write-ahead log.
  wal_without_flush,          ///< Batches count before the flush of the write-ahead log.
  direct_group_overtaken,     ///< A batch is deferred behind one that is not flushed.
  deferred_before_name,       ///< A batch is deferred before its segment has a name.
  wal_flush_retried,          ///< The write-ahead log is flushed again after a failure.
  deferred_group_not_flushed, ///< The start passes a group that is only written.
  wal_reused_early,           ///< The ring is reused before its start is durable.
  index_follows_wal,          ///< The index has batches that are only deferred.
  closed_with_deferred,       ///< A segment is left before its deferred batches are written.
  deferred_dropped,           ///< A fenced log gives up its deferred batches.
  deferred_file_skipped,      ///< Opening a log ignores the file `deferred`.
  old_lap_believed,           ///< The replay takes a write of an earlier lap.
  replay_not_synced,          ///< The write-ahead log is deleted before segments are synced.
  replay_skips_readable,      ///< The replay does not rewrite what reads correctly.
  replay_of_whole_blocks,     ///< The replay overwrites the rest of the last block.
  wal_corruption_ignored,     ///< The replay takes a corrupted write for a torn one.
  other_shards_not_replayed,  ///< The replay leaves out the files of some shards.
  // Replication, from here on: found by the simulated cluster.
  vote_not_persisted,        ///< a vote is given and not written down
  vote_without_log_check,    ///< it is given to who lacks batches
  old_term_committed,        ///< a batch of an earlier term is committed by counting
  ack_before_durable,        ///< a follower tells what it has not synced
  own_undurable_counted,     ///< a leader counts itself with what it has not synced
  unmatched_tail_acked,      ///< a follower tells its own tail, which the leader has not
  stale_durability,          ///< news of batches that are no more count for those in their place
  previous_term_unchecked,   ///< an append is taken wherever it fits by number
  tail_cut_by_old_append,    ///< an append that ends earlier cuts off what lies behind it
  duplicate_applied,         ///< batches that are there already are written again
  commit_beyond_matched,     ///< a follower takes its own tail for committed
  stale_term_accepted,       ///< a leader of a term that is over is followed
  learner_counted,           ///< learners decide
  eviction_shrinks_quorum,   ///< the majority is one of those that keep up
  two_changes_at_once,       ///< a membership changes before the last change is committed
  learner_in_kept_term,      ///< the first other member comes in a term that a restart keeps
  window_overrun,            ///< a follower gets more than its window
  transfer_without_catch_up, ///< leadership goes to who lacks batches
  read_unconfirmed,          ///< a leader reads without asking whether it still is one
  majority_not_missed,       ///< a leader that nobody answers goes on
  deposed_leader_acks,       ///< who leads no more acknowledges what its successor committed
  changes_uncounted,         ///< an append has more memberships than its receiver reads
  lost_commits_insisted,     ///< what was committed counts for ever, where members may lose it
  uncommitted_shown,         ///< A follower's readers get all that it has made durable.
  // Its storage: found by the simulated cluster on disks.
  vote_not_awaited,   ///< a vote leaves before votes.log is synced
  stale_terms_kept,   ///< what is written down of batches that were cut off is believed
  start_not_noted,    ///< retention does not write down what stood before the log's new start
  turn_in_one_frame,  ///< all that ingestion took at once goes to followers as one message
  closed_not_awaited, ///< A log ends before its record `closed` is durable.
  closed_ignored,     ///< The replay uses records that are void.
  dropped_run_logged, ///< A run of a lost term reaches the log, and so the write-ahead log.
  appender_taken_back_early, ///< A deposed leader forgets the producers of its undurable batches.
  // Consumer groups: found by their own simulator.
  handed_over_at_once,       ///< a partition is given on before its owner let go
  release_of_old_generation, ///< "I do not have it" counts though it was said before it was given
  ended_session_heard,       ///< who was given up may go on
  session_cut_short,         ///< a new coordinator does not give everybody a whole session
  older_topics_believed,     ///< what a new coordinator has not heard of yet counts as deleted
  commit_unfenced,           ///< anybody may commit
  commit_of_old_generation,  ///< also for a partition that was somebody else's meanwhile
  owners_forgotten,          ///< partitions are dealt out anew each time
  // The simulator of transactions finds these bugs.
  marker_needs_open,            ///< A partition appends no marker where nothing is open.
  repeated_marker_ends_next,    ///< A repeated marker ends the producer's next transaction.
  completed_before_markers,     ///< A transaction is complete when its markers are only sent.
  join_answered_early,          ///< A batch is appended before its join is committed.
  transaction_acked_durable,    ///< A batch or marker is acknowledged at the durable end.
  late_end_accepted,            ///< A late EndTxn of the older protocol ends the next transaction.
  unknown_outcome_as_error,     ///< A coordinator that leads no longer answers a final error.
  generation_judged_early,      ///< A group checks the generation before the join is answered.
  replaced_coordinator_answers, ///< A coordinator answers without a confirmed leadership.
  open_transaction_forgotten,   ///< A partition forgets a producer with an open transaction.
  missing_aborts_as_empty,      ///< A deleted `.abt` file counts as an empty one.
  old_instance_not_fenced,      ///< InitProducerId gives a new instance the old epoch.
  // The simulator of compaction must find the following bugs.
  horizon_of_leader_alone, ///< The horizon ignores the clean ends of the followers.
  clean_end_moved_early,   ///< The clean end moves before the last file of a pass.
  aborted_record_mapped,   ///< An aborted record supersedes older ones.
  last_record_removed,     ///< The last record below the border is treated as any other.
  trim_before_switch,      ///< Segments are deleted before the list is durable.
  rebase_before_files,     ///< A follower answers a rebase before the copied files are durable.
  shorter_original_kept,   ///< A batch keeps all records if it would grow without some.
  start_moves_with_border, ///< A switch moves the start of the readers.
  backup_stops_early,      ///< A backup stops at the end that it took at its start.
  // The simulator of failovers must find the following bugs.
  append_ends_patience,           ///< A follower of a busy log does not trust the link.
  resignation_not_sent,           ///< A leader that gives its log up does not say so.
  patience_survives_connection,   ///< A follower trusts a new connection for an old leader.
  old_leader_trusted,             ///< A link vouches for a version that resigns without a word.
  late_append_undoes_resignation, ///< An append that a resignation has overtaken renews the trust.
  short_break_deposes,            ///< A leader steps down as soon as a connection ends.
  link_counts_as_answer,          ///< A leader acknowledges at L1 while it only believes its links.
  permit_not_returned,            ///< A campaign keeps its permit after its outcome.
  heirs_start_together,           ///< Both heirs campaign at once, and neither yields.
  hopeless_holds_permit,          ///< A log without a linked majority campaigns.
  lost_gets_no_permit,            ///< A log whose majority is given up never campaigns.
  resigner_wins_back,             ///< A leader that has resigned campaigns at once.
  resigner_never_campaigns,       ///< A leader that has resigned never campaigns again.
  own_stall_counted,              ///< A link takes this node's own stall for the other's silence.
  common_pause_believed,          ///< An empty socket ends a link after a pause of both nodes.
  hung_shard_vouched,             ///< A node with a hung shard keeps its connections.
  all_nodes_give_up,              ///< A majority of the nodes resigns its logs together.
  slow_node_gets_logs_back,       ///< A node gets logs back as soon as it has resigned them.
  flapping_link_supports,         ///< Each new connection renews a leader's patience.
  session_renewed_unconfirmed,    ///< A coordinator renews sessions without a recent round.
  slow_round_starves,             ///< A round that took over an election timeout renews no session.
  out_of_range_unconfirmed,       ///< A leader calls a position out of range without a round.
  idle_time_counts_as_answer,     ///< A leader that leaves the idle state acknowledges at L1.
  any_term_confirmed,             ///< A follower confirms the term of a former leader.
  // The next bugs are in the gaps of consumer groups.
  gap_left_out_of_snapshot, ///< The next coordinator lacks the gaps that are still open.
  reset_counts_again,       ///< A reset lists records that are listed or were read.
  fetched_called_unread,    ///< Records deleted between a fetch and its commit count as unread.
  late_commit_ignored,      ///< Such records stay listed after their commit.
  // The next bugs are in mirrors.
  mirror_end_unchecked,       ///< A mirrored batch is appended wherever the log ends.
  mirror_stale_fetcher,       ///< A fetcher starts without asking the leader of `__meta`.
  mirror_end_before_fence,    ///< A cut-over reads the ends before the fence holds.
  mirror_checks_transactions, ///< A following log aborts transactions of the source.
  mirror_local_abort,         ///< A cut-over does not wait for open transactions.
  mirror_gap_in_sequence,     ///< The gap before a batch counts in its sequences.
  mirror_producer_zero_lost,  ///< The producer id 0 counts as no producer.
  mirror_epoch_unchecked,     ///< A fetcher does not look for a truncation.
  mirror_offset_above_end,    ///< A copied offset lies above the end of the log.
  mirror_copy_after_own,      ///< A copy moves the offsets of an own group.
  mirror_fence_copied,        ///< The fence is copied with the ACLs.
  mirror_forward_acked_early, ///< A forwarded batch is acknowledged when it is sent.
  mirror_epochs_end_with_log, ///< The epochs of the source end with the log, not the fork.
  mirror_watermark_as_end,    ///< A cut-over takes the high watermark for the end.
  mirror_local_end_told,      ///< ListOffsets tells the local end while the copy lags.
  mirror_idle_group_owned,    ///< An empty group becomes own though no client came.
  mirror_name_unclaimed,      ///< A client creates a topic between two polls.
  mirror_recopy_old_base,     ///< A recopy keeps the epoch base.
  mirror_old_producers_kept,  ///< Copied producers fill the share of own ones.
  // The next bugs are in tiered storage.
  remote_trim_without_head,     ///< A replica offloads a segment on its leader's word.
  remote_upload_unstable,       ///< A segment above the stable end is uploaded.
  remote_key_without_checksum,  ///< The segments of two histories share a key.
  remote_sweep_uncommitted,     ///< The sweep deletes by a start that is not committed.
  remote_missing_is_deleted,    ///< A reader takes a missing object for deleted records.
  remote_parked_holds_buffer,   ///< A read keeps its reply buffer while it waits for a piece.
  remote_offset_beyond_end,     ///< A restore leaves a committed offset beyond the log's end.
  remote_foreign_owner_ignored, ///< A node writes and deletes under another cluster's owner.
  remote_owner_made_again,      ///< A missing owner is written anew without an adoption.
  remote_new_cluster_sweeps,    ///< A restored cluster sweeps before its adoption.
  remote_restore_by_term,       ///< A restore prefers the higher term to the higher history.
  remote_restore_revives,       ///< A restore ignores the first record that stays.
  remote_list_before_files,     ///< A stored list names a compacted file that was not uploaded.
  remote_lone_start_unreported, ///< A log that leads alone keeps its start to itself.
  remote_end_deletes_offloaded, ///< After tiering has ended, a leader deletes what it has
                                ///< offloaded.
  remote_keep_for_gives_way,    ///< Keep-for gives way to a low disk that offloading can free.
  count
};

/// The first bug of replication.
inline constexpr plant first_cluster_plant = plant::vote_not_persisted;
/// And the first of those that take a disk.
inline constexpr plant first_replica_plant = plant::vote_not_awaited;
/// And the first of consumer groups.
inline constexpr plant first_group_plant = plant::handed_over_at_once;
/// The bugs of transactions begin here.
inline constexpr plant first_transaction_plant = plant::marker_needs_open;
/// The bugs of compaction begin here.
inline constexpr plant first_compaction_plant = plant::horizon_of_leader_alone;
/// The bugs of failovers begin here.
inline constexpr plant first_failover_plant = plant::append_ends_patience;
/// The bugs of gaps begin here.
inline constexpr plant first_gap_plant = plant::gap_left_out_of_snapshot;
/// The bugs of mirrors begin here.
inline constexpr plant first_mirror_plant = plant::mirror_end_unchecked;
/// The bugs of tiered storage begin here.
inline constexpr plant first_remote_plant = plant::remote_trim_without_head;

#ifdef LANCE_PLANTS
#ifndef LANCE_PLANT
#define LANCE_PLANT 0
#endif
/// The simulator's choice; one thread. -DLANCE_PLANT=n is the choice of a build.
inline plant planted_now = static_cast<plant>(LANCE_PLANT);
[[nodiscard]] inline bool planted(plant which) noexcept {
  return planted_now == which;
}
#else
[[nodiscard]] constexpr bool planted(plant) noexcept {
  return false;
}
#endif

} // namespace lance::runtime
