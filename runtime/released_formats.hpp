// The format level that each released feature needs. formats.hpp describes the levels. This file
// changes only after a release, so a new feature does not rebuild the files that include it.
#pragma once

#include <cstdint>

#include "runtime/format_range.hpp"

namespace lance::runtime {

inline constexpr std::uint32_t idle_groups_level = 2;
inline constexpr std::uint32_t leader_states_level = 4; ///< frames of the kind `leaders`
inline constexpr std::uint32_t node_reports_level = 4;
inline constexpr std::uint32_t group_extensions_level = 4;
inline constexpr std::uint32_t acknowledging_level = 2; ///< reports say how leaders acknowledge
inline constexpr std::uint32_t kafka_level =
    3; ///< Kafka's clients, settings of topics, dots in their names
/// Nodes may ask each other for the ends of partitions that a fetch does not read, and for the
/// batches with the newest records.
inline constexpr std::uint32_t kafka_reads_level = 4;
inline constexpr std::uint32_t topic_settings_level = 4; ///< Topics take all settings of Kafka.
inline constexpr std::uint32_t acl_level = 4;
inline constexpr std::uint32_t transactions_level = 4;
inline constexpr std::uint32_t compaction_level = 4;
inline constexpr std::uint32_t history_level = 4; ///< Nodes save and copy their history.
inline constexpr std::uint32_t wal_level = 4;     ///< Shards have write-ahead logs.
/// A connection to a node that reads this level vouches for all its Raft groups.
inline constexpr std::uint32_t resignations_level = 5;
/// A record batch may have several gzip or Snappy streams, which older nodes cannot compact.
inline constexpr std::uint32_t concatenated_streams_level = 5;
/// OffsetCommit stores a record number, and the coordinator finds its place in bytes later.
inline constexpr std::uint32_t unplaced_offsets_level = 5;
inline constexpr std::uint32_t move_throttles_level = 5;
inline constexpr std::uint32_t acknowledgements_level = 5; ///< Problems can be acknowledged.
inline constexpr std::uint32_t change_authors_level = 5;
inline constexpr std::uint32_t kept_groups_level = 5; ///< Retention waits for named groups.
inline constexpr std::uint32_t group_gaps_level = 5;
inline constexpr std::uint32_t issuer_logins_level = 5;
inline constexpr std::uint32_t group_expiry_level = 5; ///< Idle consumer groups expire.
inline constexpr std::uint32_t relay_level = 5;        ///< frames of the kind `relay`
/// Every replica to which a leader sends a consumer has to serve it.
inline constexpr std::uint32_t follower_reads_level = 5;
/// Clients may set the flag `only_waits` of FetchPartitions, which a node forwards.
inline constexpr std::uint32_t idle_fetches_level = 5;
/// Every node that a producer reaches has to shorten its id in the same way.
inline constexpr std::uint32_t long_transactional_ids_level = 5;
/// Users have Kafka's names, subjects of certificates are users, and rules may name groups.
inline constexpr std::uint32_t principals_level = 5;
inline constexpr std::uint32_t mirrors_level = 5;
inline constexpr std::uint32_t remote_level = 5; ///< Logs are copied to a bucket.

} // namespace lance::runtime
