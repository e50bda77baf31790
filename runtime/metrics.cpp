#include "runtime/metrics.hpp"

#include <algorithm>
#include <bit>
#include <limits>

#include <prometheus/metric_family.h>
#include <prometheus/text_serializer.h>

#include "runtime/check.hpp"

namespace lance::runtime {

namespace {

template <class Which>
constexpr metric_row row(Which which, std::string_view name, std::string_view help,
                         std::string_view label = {}, std::string_view label_value = {}) {
  return {static_cast<std::uint8_t>(which), name, label, label_value, help};
}

constexpr metric_row ratio(gauge which, std::string_view name, std::string_view help) {
  auto made = row(which, name, help);
  made.largest = true;
  return made;
}

constexpr metric_row share_row(gauge which, std::string_view kind) {
  auto made = row(which, "lance_client_state_saturation_ratio",
                  "Share in use of the memory for a kind of state that clients create, 0 to 1.",
                  "kind", kind);
  made.largest = true;
  return made;
}

constexpr metric_row failure(counter which, std::string_view type) {
  return row(which, "lance_errors_total", "Requests and operations that failed, by type.", "type",
             type);
}

constexpr metric_row tls_failure(counter which, std::string_view reason) {
  return row(which, "lance_tls_failures_total", "TLS connections that failed, by reason.", "reason",
             reason);
}

constexpr metric_row auth_failure(counter which, std::string_view reason) {
  return row(which, "lance_auth_failures_total",
             "Requests and tokens rejected by authentication or permissions, by reason.", "reason",
             reason);
}

constexpr metric_row peer_refusal(counter which, std::string_view reason) {
  return row(which, "lance_peer_refusals_total",
             "Connections between nodes rejected by either side, by reason.", "reason", reason);
}

constexpr metric_row lost_leadership(counter which, std::string_view cause) {
  return row(which, "lance_raft_leaderships_lost_total",
             "Leaderships of logs that have ended on this node, by cause.", "cause", cause);
}

constexpr metric_row raft_message(counter which, std::string_view kind) {
  return row(which, "lance_raft_messages_sent_total", "Raft messages sent to other nodes, by kind.",
             "kind", kind);
}

constexpr metric_row transaction_end(counter which, std::string_view outcome) {
  return row(which, "lance_transactions_total",
             "Transactions that this node has decided as their coordinator, by outcome.", "outcome",
             outcome);
}

constexpr metric_row stalled(gauge which, std::string_view cause) {
  return row(which, "lance_stall_seconds",
             "Seconds that the oldest stalled request of this node has waited, by cause; 0 without "
             "a stall.",
             "cause", cause);
}

constexpr metric_row found(gauge which, std::string_view kind) {
  return row(which, "lance_health_findings",
             "Partitions, topics or nodes with a problem, by its kind. The node that leads the "
             "cluster finds those of all nodes.",
             "kind", kind);
}

constexpr metric_row duration(histogram which, std::string_view name, std::string_view help) {
  auto made = row(which, name, help);
  made.slowest_ns = 1'000'000'000;
  return made;
}

constexpr metric_row stage_row(histogram which, std::string_view name) {
  auto made = row(which, "lance_stage_seconds",
                  "Time that a batch spends in each processing stage.", "stage", name);
  made.slowest_ns = 100'000'000; // most take microseconds
  return made;
}

constexpr metric_table table{
    {
        row(counter::records_ingested, "lance_records_ingested_total",
            "Records accepted from producers, as counted in their frames."),
        row(counter::bytes_ingested, "lance_bytes_ingested_total",
            "Payload bytes accepted from producers."),
        row(counter::batches_written, "lance_batches_written_total",
            "Batches written to segments."),
        row(counter::bytes_written, "lance_bytes_written_total",
            "Bytes written to segments, headers and padding included."),
        row(counter::io_ops_submitted, "lance_io_ops_submitted_total",
            "File operations submitted to the kernel."),
        row(counter::io_ops_completed, "lance_io_ops_completed_total",
            "File operations completed by the kernel."),
        row(counter::wal_writes, "lance_wal_writes_total", "Writes to write-ahead logs."),
        row(counter::wal_groups, "lance_wal_groups_total",
            "Commit groups of partitions that went into write-ahead logs; many share one write."),
        row(counter::wal_bytes, "lance_wal_bytes_total",
            "Bytes written to write-ahead logs, headers and padding included."),
        row(counter::wal_failures, "lance_wal_failures_total",
            "Times that a write-ahead log could not be created, written or flushed."),
        row(counter::connections, "lance_connections_total", "Client connections accepted."),
        row(counter::crc_failures, "lance_crc_failures_total",
            "Checksum mismatches, on the wire or on disk."),
        row(counter::backpressure_events, "lance_backpressure_events_total",
            "Connections paused and batches rejected because of backpressure."),
        row(counter::pool_exhausted, "lance_pool_exhausted_total",
            "Buffer requests that found their pool empty."),
        row(counter::numa_misaligned, "lance_numa_misaligned_total",
            "Buffer pools that could not be allocated on their NUMA node."),
        row(counter::reads, "lance_reads_total", "Fetch requests answered."),
        row(counter::read_bytes, "lance_read_bytes_total", "Payload bytes sent to consumers."),
        row(counter::follower_read_bytes, "lance_follower_read_bytes_total",
            "Payload bytes that followers sent to consumers in their rack."),
        row(counter::streamed_read_bytes, "lance_streamed_read_bytes_total",
            "Payload bytes that were read for Kafka's consumers while their response was sent."),
        row(counter::zero_copy_sends, "lance_zero_copy_sends_total",
            "Sends that the kernel took without a copy (network.zero_copy_send)."),
        row(counter::consumer_throttled, "lance_consumer_throttled_total",
            "Fetch requests delayed or shortened by a limit."),
        row(counter::log_recoveries, "lance_log_recoveries_total",
            "Logs that were opened and recovered."),
        row(counter::quarantined_bytes, "lance_quarantined_bytes_total",
            "Bytes that recovery moved to the quarantine."),
        row(counter::retention_segments, "lance_retention_segments_deleted_total",
            "Segments deleted by retention or by compaction of internal logs."),
        row(counter::retention_bytes, "lance_retention_bytes_deleted_total",
            "Bytes of segments deleted by retention or by compaction of internal logs."),
        row(counter::compaction_passes, "lance_compaction_passes_total",
            "Passes of compaction by key that have finished."),
        row(counter::compaction_failures, "lance_compaction_failures_total",
            "Passes of compaction that ended with an error."),
        row(counter::compaction_read_bytes, "lance_compaction_read_bytes_total",
            "Bytes that passes of compaction have read."),
        row(counter::compaction_written_bytes, "lance_compaction_written_bytes_total",
            "Bytes that passes of compaction have written."),
        row(counter::compaction_removed_records, "lance_compaction_removed_records_total",
            "Records that finished passes of compaction have removed."),
        row(counter::tls_handshakes, "lance_tls_handshakes_total", "TLS handshakes completed."),
        row(counter::tls_resumptions, "lance_tls_resumptions_total",
            "TLS handshakes that resumed an earlier session."),
        row(counter::tls_reloads, "lance_tls_reloads_total",
            "Times changed certificates were loaded without a restart."),
        row(counter::tls_reload_failures, "lance_tls_reload_failures_total",
            "Times changed certificates could not be used; the previous ones stay in use."),
        tls_failure(counter::tls_failures_plaintext, "plaintext"),
        tls_failure(counter::tls_failures_version, "version"),
        tls_failure(counter::tls_failures_cipher, "cipher"),
        tls_failure(counter::tls_failures_no_certificate, "no_certificate"),
        tls_failure(counter::tls_failures_expired, "expired"),
        tls_failure(counter::tls_failures_not_yet_valid, "not_yet_valid"),
        tls_failure(counter::tls_failures_unknown_issuer, "unknown_issuer"),
        tls_failure(counter::tls_failures_self_signed, "self_signed"),
        tls_failure(counter::tls_failures_wrong_host, "wrong_host"),
        tls_failure(counter::tls_failures_bad_certificate, "bad_certificate"),
        tls_failure(counter::tls_failures_refused, "refused"),
        tls_failure(counter::tls_failures_bad_record, "bad_record"),
        tls_failure(counter::tls_failures_renegotiation, "renegotiation"),
        tls_failure(counter::tls_failures_truncated, "truncated"),
        tls_failure(counter::tls_failures_timed_out, "timed_out"),
        tls_failure(counter::tls_failures_internal, "internal"),
        auth_failure(counter::auth_unknown_token, "unknown_token"),
        auth_failure(counter::auth_expired_token, "expired_token"),
        auth_failure(counter::auth_not_authenticated, "not_authenticated"),
        auth_failure(counter::auth_not_authorized, "not_authorized"),
        auth_failure(counter::auth_too_late, "too_late"),
        auth_failure(counter::auth_issuer_token, "issuer_token"),
        row(counter::auth_reloads, "lance_auth_reloads_total",
            "Times changed tokens and access rules were loaded without a restart."),
        row(counter::auth_reload_failures, "lance_auth_reload_failures_total",
            "Times changed tokens or access rules could not be used; the previous ones stay in "
            "use."),
        row(counter::issuer_fetch_failures, "lance_issuer_fetch_failures_total",
            "Times the keys of an issuer could not be fetched; the previous ones stay in use."),
        row(counter::producer_duplicates, "lance_producer_duplicates_total",
            "Duplicate batches of idempotent producers: acknowledged, not stored again."),
        row(counter::producer_refusals, "lance_producer_refusals_total",
            "Batches of idempotent producers rejected: out of sequence, unknown, fenced, too "
            "many."),
        row(counter::votes_saved, "lance_votes_saved_total", "Raft votes written to disk."),
        row(counter::group_messages_dropped, "lance_group_messages_dropped_total",
            "Raft messages dropped: peer not connected or queue full."),
        row(counter::group_messages_refused, "lance_group_messages_refused_total",
            "Raft messages rejected: their batches are corrupted or do not continue the log."),
        row(counter::follower_evictions, "lance_follower_evictions_total",
            "Times a slow follower left the fast path; it then replicates from segments."),
        row(counter::follower_recoveries, "lance_follower_recoveries_total",
            "Times a slow follower caught up and returned to the fast path."),
        row(counter::quorum_failures, "lance_quorum_failures_total",
            "Batches that failed with OUTCOME_UNKNOWN: no majority in time, or leadership lost."),
        row(counter::raft_elections_won, "lance_raft_elections_won_total",
            "Raft leader elections won by this node."),
        row(counter::raft_leader_stepdowns, "lance_raft_leader_stepdowns_total",
            "Times this node lost or handed over the leadership of a log."),
        lost_leadership(counter::raft_lost_handed_over, "handed_over"),
        lost_leadership(counter::raft_lost_newer_term, "newer_term"),
        lost_leadership(counter::raft_lost_lost_majority, "lost_majority"),
        lost_leadership(counter::raft_lost_unfit, "unfit"),
        lost_leadership(counter::raft_lost_resigned, "resigned"),
        lost_leadership(counter::raft_lost_removed, "removed"),
        lost_leadership(counter::raft_lost_closed, "closed"),
        raft_message(counter::raft_sent_vote_request, "vote_request"),
        raft_message(counter::raft_sent_vote_reply, "vote_reply"),
        raft_message(counter::raft_sent_append, "append"),
        raft_message(counter::raft_sent_append_reply, "append_reply"),
        raft_message(counter::raft_sent_heartbeat, "heartbeat"),
        raft_message(counter::raft_sent_heartbeat_reply, "heartbeat_reply"),
        raft_message(counter::raft_sent_timeout_now, "timeout_now"),
        raft_message(counter::raft_sent_rebase, "rebase"),
        raft_message(counter::raft_sent_compaction_state, "compaction_state"),
        raft_message(counter::raft_sent_compaction_reply, "compaction_reply"),
        raft_message(counter::raft_sent_piece_request, "piece_request"),
        raft_message(counter::raft_sent_piece_reply, "piece_reply"),
        raft_message(counter::raft_sent_read_report, "read_report"),
        raft_message(counter::raft_sent_term_query, "term_query"),
        raft_message(counter::raft_sent_resignation, "resignation"),
        row(counter::peer_bytes_in, "lance_peer_bytes_in_total",
            "Bytes received from other nodes, as sent over the network."),
        row(counter::peer_bytes_out, "lance_peer_bytes_out_total",
            "Bytes sent to other nodes, as sent over the network."),
        row(counter::peer_dials_failed, "lance_peer_dials_failed_total",
            "Failed connection attempts to other nodes."),
        peer_refusal(counter::peer_refusals_version, "version"),
        peer_refusal(counter::peer_refusals_cluster, "cluster"),
        peer_refusal(counter::peer_refusals_node, "node"),
        peer_refusal(counter::peer_refusals_identity, "identity"),
        peer_refusal(counter::peer_refusals_duplicate, "duplicate"),
        peer_refusal(counter::peer_refusals_incarnation, "incarnation"),
        peer_refusal(counter::peer_refusals_malformed, "malformed"),
        row(counter::quota_held, "lance_quota_held_total",
            "Frames delayed until their sender was within its quota."),
        row(counter::quota_refused, "lance_quota_refused_total",
            "Frames rejected with THROTTLED because the wait for quota would have been too long."),
        row(counter::quota_connections, "lance_quota_connections_refused_total",
            "Connections rejected because their identity reached its maximum."),
        row(counter::scrub_bytes, "lance_scrub_bytes_total",
            "Bytes of closed segments verified by the background scrub."),
        row(counter::scrub_segments, "lance_scrub_segments_total",
            "Closed segments verified completely by the background scrub."),
        row(counter::scrub_errors, "lance_scrub_errors_total",
            "Corrupted batches and indexes, and unreadable segments, found by the background "
            "scrub."),
        row(counter::scrub_indexes_rebuilt, "lance_scrub_indexes_rebuilt_total",
            "Corrupted indexes rebuilt from their segments."),
        row(counter::tee_bytes, "lance_tee_bytes_total",
            "Bytes of topics that tees of this node have copied or filtered out."),
        row(counter::tee_retries, "lance_tee_retries_total",
            "Times a tee has to retry because its target or its topic failed."),
        row(counter::tee_passed_over_records, "lance_tee_passed_over_records_total",
            "Records that tees of this node have not copied because they were deleted first, as "
            "far "
            "as their number is known."),
        row(counter::tee_passed_over_bytes, "lance_tee_passed_over_bytes_total",
            "Bytes that tees of this node have not copied because they were deleted first."),
        row(counter::clock_steps, "lance_clock_steps_total",
            "Times the system clock was set forward or back by a second or more."),
        row(counter::consumer_group_rebalances, "lance_consumer_group_rebalances_total",
            "Rebalances of consumer groups."),
        transaction_end(counter::transactions_committed, "committed"),
        transaction_end(counter::transactions_aborted, "aborted"),
        transaction_end(counter::transactions_timed_out, "timed_out"),
        failure(counter::errors_protocol, "protocol"),
        failure(counter::errors_io, "io"),
        failure(counter::errors_timeout, "timeout"),
        failure(counter::errors_checksum, "checksum"),
        failure(counter::errors_replication, "replication"),
        failure(counter::errors_backpressure, "backpressure"),
        failure(counter::errors_auth, "auth"),
        failure(counter::errors_internal, "internal"),
    },
    {
        row(gauge::connections_active, "lance_connections_active", "Open client connections."),
        row(gauge::peer_connections, "lance_peer_connections",
            "Established connections to other nodes; two for each node, and two more for each "
            "shard that has its own."),
        row(gauge::pending_io, "lance_pending_io", "File operations in progress."),
        row(gauge::wal_used_bytes, "lance_wal_used_bytes",
            "Bytes of write-ahead logs that cannot be reused until segments have their batches."),
        row(gauge::compaction_blocked_partitions, "lance_compaction_blocked_partitions",
            "Replicas whose compaction is blocked by a full disk, a corrupted batch or an error."),
        row(gauge::compaction_queued_partitions, "lance_compaction_queued_partitions",
            "Replicas whose pass of compaction is due and has not begun."),
        row(gauge::compaction_dirty_bytes, "lance_compaction_dirty_bytes",
            "Bytes of compacted topics that no pass has compacted yet."),
        row(gauge::compaction_keyless_records, "lance_compaction_keyless_records",
            "Records without a key that compaction has found, and keeps."),
        row(gauge::fenced_logs, "lance_fenced_logs",
            "Logs that are read-only because a write or flush failed."),
        row(gauge::damaged_batches, "lance_damaged_batches",
            "Known corrupted batches; reads of them fail."),
        row(gauge::missing_records, "lance_missing_records",
            "Records whose files another program has deleted, as found when the logs were opened."),
        ratio(gauge::scrub_age, "lance_scrub_last_pass_age_seconds",
              "Time since the background scrub last verified all closed segments, or since the "
              "start."),
        ratio(gauge::replication_lag_bytes, "lance_replication_lag_bytes",
              "Bytes by which the slowest follower lags, over all partitions led by this node."),
        ratio(gauge::replication_lag_age, "lance_replication_lag_seconds",
              "Age of the oldest batch that a follower has not replicated, over all partitions led "
              "by this node."),
        row(gauge::recovering_logs, "lance_recovering_logs",
            "Logs that are not open yet after the start."),
        row(gauge::reread_bytes, "lance_reread_bytes",
            "The same as lance_read_cache_bytes, which replaces it."),
        row(gauge::read_cache_bytes, "lance_read_cache_bytes",
            "Bytes of memory that keep records for consumers with lag."),
        ratio(gauge::queue_saturation, "lance_queue_saturation_ratio",
              "Share of the message queues to the ingest lanes in use, 0 to 1."),
        ratio(gauge::memory_saturation, "lance_memory_saturation_ratio",
              "Share of the buffer memory in use, 0 to 1."),
        ratio(gauge::buffer_pool_saturation, "lance_buffer_pool_saturation_ratio",
              "Share in use of the buffer pool with the fewest free buffers, 0 to 1."),
        ratio(gauge::connection_saturation, "lance_connection_saturation_ratio",
              "Open connections as a share of the most that the node takes, 0 to 1."),
        share_row(gauge::share_of_groups, "groups"),
        share_row(gauge::share_of_fetch_sessions, "fetch_sessions"),
        share_row(gauge::share_of_relayed_answers, "relayed_answers"),
        share_row(gauge::share_of_requests, "requests"),
        share_row(gauge::share_of_producers, "producers"),
        share_row(gauge::share_of_transactional_ids, "transactional_ids"),
        share_row(gauge::share_of_partitions, "partitions"),
        row(gauge::disk_total_bytes, "lance_disk_total_bytes",
            "Size of the data directory's file system, without the space reserved for root."),
        row(gauge::disk_free_bytes, "lance_disk_free_bytes",
            "Free bytes in the data directory's file system."),
        row(gauge::disk_watermark, "lance_disk_watermark",
            "Disk usage: 0 ok, 1 warning, 2 producers are rejected."),
        row(gauge::ballast_bytes, "lance_disk_ballast_bytes",
            "Bytes held in reserve; released when the disk is full."),
        row(gauge::ingest_ops_per_second, "lance_ingest_ops_per_second",
            "Batches written in the last second."),
        row(gauge::ingest_bytes_per_second, "lance_ingest_bytes_per_second",
            "Payload bytes accepted from producers in the last second."),
        row(gauge::read_ops_per_second, "lance_read_ops_per_second",
            "Fetch requests answered in the last second."),
        row(gauge::read_bytes_per_second, "lance_read_bytes_per_second",
            "Payload bytes sent to consumers in the last second."),
        row(gauge::cluster_leader_id, "lance_cluster_leader_id",
            "Id of the node that leads the cluster."),
        row(gauge::cluster_current_term, "lance_cluster_current_term",
            "Raft term of the cluster's metadata; 0 on a single node."),
        row(gauge::cluster_node_count, "lance_cluster_nodes", "Nodes in the cluster."),
        row(gauge::cluster_healthy_nodes, "lance_cluster_healthy_nodes",
            "Connected nodes of the cluster, including this one."),
        row(gauge::cluster_is_leader, "lance_cluster_is_leader",
            "1 if this node leads the cluster."),
        row(gauge::cluster_quorum_available, "lance_cluster_quorum_available",
            "1 while a majority of the nodes is connected."),
        row(gauge::cluster_leader_ready, "lance_cluster_leader_ready",
            "1 when the cluster's leader serves requests."),
        row(gauge::cluster_coordinator_ready, "lance_cluster_coordinator_ready",
            "1 while the coordinator runs; always 1 on a single node."),
        found(gauge::found_disk_full, "disk_full"),
        found(gauge::found_not_joined, "not_joined"),
        found(gauge::found_no_majority, "no_majority"),
        found(gauge::found_read_only, "read_only"),
        found(gauge::found_corrupted, "corrupted"),
        found(gauge::found_records_missing, "records_missing"),
        found(gauge::found_no_leader, "no_leader"),
        found(gauge::found_node_offline, "node_offline"),
        found(gauge::found_link_cut, "link_cut"),
        found(gauge::found_node_missing, "node_missing"),
        found(gauge::found_node_unready, "node_unready"),
        found(gauge::found_node_impaired, "node_impaired"),
        found(gauge::found_few_replicas, "few_replicas"),
        found(gauge::found_replica_incomplete, "replica_incomplete"),
        found(gauge::found_replica_lags, "replica_lags"),
        found(gauge::found_stalled, "stalled"),
        found(gauge::found_elections_repeat, "elections_repeat"),
        found(gauge::found_transaction_stuck, "transaction_stuck"),
        found(gauge::found_compaction_blocked, "compaction_blocked"),
        stalled(gauge::stall_lane, "lane"),
        stalled(gauge::stall_disk_writes, "disk_writes"),
        stalled(gauge::stall_disk_reads, "disk_reads"),
        stalled(gauge::stall_reply_buffers, "reply_buffers"),
        stalled(gauge::stall_replicas, "replicas"),
        stalled(gauge::stall_network_memory, "network_memory"),
        stalled(gauge::stall_read, "read"),
        stalled(gauge::stall_commit, "commit"),
        stalled(gauge::stall_request, "request"),
        row(gauge::tls_certificate_expiry, "lance_tls_certificate_expiry_seconds",
            "Seconds until the first certificate of the server's chain expires, negative after "
            "that; 0 without TLS."),
        row(gauge::exposed_ports, "lance_exposed_ports",
            "Ports reachable from other hosts without TLS or without authentication."),
        row(gauge::tees_running, "lance_tees", "Tees running on this node."),
        row(gauge::tees_retrying, "lance_tees_retrying",
            "Tees on this node that wait to retry their target or topic."),
        row(gauge::tee_lag_bytes, "lance_tee_lag_bytes",
            "Bytes by which the slowest tee lags behind its topic."),
        row(gauge::consumer_groups, "lance_consumer_groups",
            "Consumer groups coordinated by this node."),
        row(gauge::consumer_group_members, "lance_consumer_members",
            "Members of the consumer groups coordinated by this node."),
        row(gauge::consumer_lag_records, "lance_consumer_lag_records",
            "Largest lag of the consumer groups coordinated by this node, in records."),
        row(gauge::consumer_lag_seconds, "lance_consumer_lag_seconds",
            "Age of the oldest uncommitted record, over all consumer groups coordinated by this "
            "node."),
        row(gauge::transactions_open, "lance_transactions_open",
            "Open transactions coordinated by this node, including those that wait for markers."),
        ratio(gauge::transaction_oldest_age, "lance_transaction_oldest_age_seconds",
              "Age of the oldest open transaction coordinated by this node; 0 without one."),
    },
    {
        duration(histogram::ingest_latency, "lance_ingest_latency_seconds",
                 "Time from a complete ingest frame to its acknowledgement in the socket, without "
                 "the delay of a quota."),
        duration(histogram::fetch_latency, "lance_fetch_latency_seconds",
                 "Time from a complete fetch frame to its reply in the socket."),
        duration(histogram::io_write_latency, "lance_io_write_latency_seconds",
                 "Duration of one write to a segment or to a write-ahead log."),
        duration(histogram::io_flush_latency, "lance_io_flush_latency_seconds",
                 "Duration of one flush of a segment or of a write-ahead log."),
        duration(histogram::ack_latency, "lance_ack_latency_seconds",
                 "Time from sealing a batch until it is durable and can be acknowledged."),
        duration(histogram::replication_latency, "lance_replication_latency_seconds",
                 "Time from sealing a batch until it is durable on a majority of its replicas."),
        duration(histogram::tls_handshake, "lance_tls_handshake_seconds",
                 "Time from accepting a connection to the end of its TLS handshake."),
        stage_row(histogram::stage_parse, "parse"),
        stage_row(histogram::stage_queue, "queue"),
        stage_row(histogram::stage_write, "write"),
        stage_row(histogram::stage_flush, "flush"),
        stage_row(histogram::stage_ack, "ack"),
    },
    {
        row(info::build_version, "lance_build_info", "Version and commit of the server; always 1.",
            "version"),
        row(info::io_backend, "lance_io_backend", "I/O backend that writes files; always 1.",
            "backend"),
    }};

// -- buckets ---------------------------------------------------------------------------------

constexpr std::array<std::uint64_t, decades + 1> decade_ns{
    1'000, 10'000, 100'000, 1'000'000, 10'000'000, 100'000'000, 1'000'000'000, 10'000'000'000};

// The decade of a duration from 1 us to 10 s, or `decades` beyond.
std::size_t decade_of(std::uint64_t ns) noexcept {
  // log10(2) as 1233/4096 gives the decade from the bit width, one too high at most.
  const auto guess = (static_cast<std::size_t>(std::bit_width(ns)) * 1233) >> 12;
  const auto decade = guess > decades + 3 ? decades : guess - 3;
  return decade > 0 && ns < decade_ns[decade] ? decade - 1 : decade;
}

// Of the bounds that every scrape has: 3 and 10 of each of the five decades up to the slowest. So
// the twelve histograms are half of what a node exports, and not most of it.
bool exported(std::size_t bucket, std::uint64_t slowest_ns) noexcept {
  const auto bound = bucket_bound_ns(bucket);
  const auto step = bucket == 0 ? steps_per_decade : (bucket - 1) % steps_per_decade + 1;
  return (step == 8 || step == steps_per_decade) && bound <= slowest_ns &&
         bound > slowest_ns / 100'000;
}

using family_list = std::vector<prometheus::MetricFamily>;

// These families divide a counter of the table by the shard whose connections carried the bytes.
constexpr std::array<metric_row, 2> peer_rows_by_shard{{
    {static_cast<std::uint8_t>(counter::peer_bytes_in), "lance_shard_peer_bytes_in_total", "shard",
     "none",
     "Bytes received from other nodes on the connections of a shard; none: on those that all "
     "shards share."},
    {static_cast<std::uint8_t>(counter::peer_bytes_out), "lance_shard_peer_bytes_out_total",
     "shard", "none",
     "Bytes sent to other nodes on the connections of a shard; none: on those that all shards "
     "share."},
}};

// The family of a row: the last one when the name goes on, else a new one.
prometheus::MetricFamily& family_of(family_list& families, const metric_row& row,
                                    prometheus::MetricType type) {
  if (families.empty() || families.back().name != row.name)
    families.push_back({std::string{row.name}, std::string{row.help}, type, {}});
  return families.back();
}

prometheus::ClientMetric labelled(const metric_row& row, std::string_view value) {
  prometheus::ClientMetric metric;
  if (!row.label.empty())
    metric.label.push_back({std::string{row.label}, std::string{value}});
  return metric;
}

prometheus::ClientMetric::Histogram to_prometheus(const histogram_snapshot& snapshot,
                                                  const metric_row& row, bool all) {
  prometheus::ClientMetric::Histogram out;
  std::uint64_t below = 0;
  for (std::size_t i = 0; i + 1 < buckets; ++i) {
    below += snapshot.counts[i];
    if (all || exported(i, row.slowest_ns))
      out.bucket.push_back({below, static_cast<double>(bucket_bound_ns(i)) / 1e9});
  }
  out.sample_count = below + snapshot.counts[buckets - 1];
  out.bucket.push_back({out.sample_count, std::numeric_limits<double>::infinity()});
  out.sample_sum = static_cast<double>(snapshot.sum_ns) / 1e9;
  return out;
}

void add_histograms(family_list& families, const metrics_registry& from, bool all) {
  for (const auto& row : table.histogram_rows) {
    auto metric = labelled(row, row.label_value);
    metric.histogram = to_prometheus(from.snapshot(static_cast<histogram>(row.which)), row, all);
    family_of(families, row, prometheus::MetricType::Histogram).metric.push_back(std::move(metric));
  }
}

} // namespace

const metric_table& metric_names() noexcept {
  return table;
}

std::size_t bucket_of(std::uint64_t ns) noexcept {
  if (ns <= decade_ns.front())
    return 0;
  if (ns > decade_ns.back())
    return buckets - 1;
  // Bounds belong to the bucket below them, so all is reckoned for the nanosecond before.
  const auto decade = decade_of(ns - 1);
  const auto step_ns = decade_ns[decade] / 4;
  return 1 + decade * steps_per_decade + (ns - 1 - decade_ns[decade]) / step_ns;
}

std::uint64_t bucket_bound_ns(std::size_t bucket) noexcept {
  LANCE_CHECK(bucket < buckets, bucket);
  if (bucket == 0)
    return decade_ns.front();
  if (bucket == buckets - 1)
    return std::numeric_limits<std::uint64_t>::max();
  const auto decade = (bucket - 1) / steps_per_decade;
  const auto step = (bucket - 1) % steps_per_decade + 1;
  return decade_ns[decade] + step * (decade_ns[decade] / 4);
}

std::uint64_t histogram_snapshot::count() const noexcept {
  std::uint64_t sum = 0;
  for (const auto n : counts)
    sum += n;
  return sum;
}

std::uint64_t histogram_snapshot::mean_ns() const noexcept {
  const auto n = count();
  return n == 0 ? 0 : sum_ns / n;
}

std::uint64_t histogram_snapshot::percentile_ns(double fraction) const noexcept {
  const auto n = count();
  if (n == 0)
    return 0;
  const auto wanted = std::clamp(fraction, 0.0, 1.0) * static_cast<double>(n);
  double below = 0;
  for (std::size_t i = 0; i + 1 < buckets; ++i) {
    const auto here = static_cast<double>(counts[i]);
    if (here > 0 && below + here >= wanted) {
      const auto low = i == 0 ? 0.0 : static_cast<double>(bucket_bound_ns(i - 1));
      const auto high = static_cast<double>(bucket_bound_ns(i));
      return static_cast<std::uint64_t>(low + (high - low) * ((wanted - below) / here));
    }
    below += here;
  }
  return decade_ns.back();
}

histogram_snapshot& histogram_snapshot::operator+=(const histogram_snapshot& other) noexcept {
  for (std::size_t i = 0; i < buckets; ++i)
    counts[i] += other.counts[i];
  sum_ns += other.sum_ns;
  return *this;
}

histogram_snapshot histogram_snapshot::since(const histogram_snapshot& earlier) const noexcept {
  histogram_snapshot left;
  for (std::size_t i = 0; i < buckets; ++i)
    left.counts[i] = counts[i] - earlier.counts[i];
  left.sum_ns = sum_ns - earlier.sum_ns;
  return left;
}

histogram_snapshot metric_set::read(histogram which) const noexcept {
  const auto& cells = histograms_[static_cast<std::size_t>(which)];
  histogram_snapshot copy;
  for (std::size_t i = 0; i < buckets; ++i)
    copy.counts[i] = cells.counts[i].load(std::memory_order_relaxed);
  copy.sum_ns = cells.sum_ns.load(std::memory_order_relaxed);
  return copy;
}

void metrics_registry::time_stages(bool wanted) {
  const std::lock_guard lock{mutex_};
  stages_ = wanted;
}

metric_set& metrics_registry::make_set() {
  const std::lock_guard lock{mutex_};
  sets_.push_back(std::make_unique<metric_set>(stages_));
  return *sets_.back();
}

metric_set& metrics_registry::make_peer_set(std::size_t shard) {
  const std::lock_guard lock{mutex_};
  sets_.push_back(std::make_unique<metric_set>(stages_));
  peer_sets_.emplace_back(shard, sets_.back().get());
  return *sets_.back();
}

void metrics_registry::set_info(info which, std::string text, std::optional<std::string> commit) {
  const std::lock_guard lock{mutex_};
  infos_[static_cast<std::size_t>(which)] = {std::move(text), std::move(commit)};
}

std::uint64_t metrics_registry::total(counter which) const {
  const std::lock_guard lock{mutex_};
  std::uint64_t sum = 0;
  for (const auto& set : sets_)
    sum += set->read(which);
  return sum;
}

double metrics_registry::value(gauge which) const {
  const std::lock_guard lock{mutex_};
  const bool largest = table.gauge_rows[static_cast<std::size_t>(which)].largest;
  double answer = 0;
  for (const auto& set : sets_)
    answer = largest ? std::max(answer, set->read(which)) : answer + set->read(which);
  return answer;
}

histogram_snapshot metrics_registry::snapshot(histogram which) const {
  const std::lock_guard lock{mutex_};
  histogram_snapshot sum;
  for (const auto& set : sets_)
    sum += set->read(which);
  return sum;
}

std::string metrics_registry::histograms_text() const {
  family_list families;
  add_histograms(families, *this, true);
  return prometheus::TextSerializer{}.Serialize(families);
}

std::string metrics_registry::text() const {
  using prometheus::MetricType;
  family_list families;
  for (const auto& row : table.counter_rows) {
    auto metric = labelled(row, row.label_value);
    metric.counter.value = static_cast<double>(total(static_cast<counter>(row.which)));
    family_of(families, row, MetricType::Counter).metric.push_back(std::move(metric));
  }
  for (const auto& row : peer_rows_by_shard) {
    const auto which = static_cast<counter>(row.which);
    const auto add = [&](std::string_view label, std::uint64_t bytes) {
      auto metric = labelled(row, label);
      metric.counter.value = static_cast<double>(bytes);
      family_of(families, row, MetricType::Counter).metric.push_back(std::move(metric));
    };
    const std::lock_guard lock{mutex_};
    std::uint64_t shared = 0;
    for (const auto& set : sets_) {
      const auto own = std::ranges::find_if(
          peer_sets_, [&](const auto& each) { return each.second == set.get(); });
      if (own == peer_sets_.end())
        shared += set->read(which);
      else
        add(std::to_string(own->first), set->read(which));
    }
    add(row.label_value, shared);
  }
  for (const auto& row : table.gauge_rows) {
    auto metric = labelled(row, row.label_value);
    metric.gauge.value = value(static_cast<gauge>(row.which));
    family_of(families, row, MetricType::Gauge).metric.push_back(std::move(metric));
  }
  add_histograms(families, *this, false);
  for (const auto& row : table.info_rows) {
    const std::lock_guard lock{mutex_};
    const auto& said = infos_[row.which];
    if (said.text.empty())
      continue;
    auto metric = labelled(row, said.text);
    if (said.commit)
      metric.label.push_back({"commit", *said.commit});
    metric.gauge.value = 1;
    family_of(families, row, MetricType::Gauge).metric.push_back(std::move(metric));
  }
  return prometheus::TextSerializer{}.Serialize(families);
}

} // namespace lance::runtime
