// Which formats this node may write: data directory, entries of the internal logs, files beside a
// log. A build reads all formats up to its newest; it writes the newest ones only where every
// program that may open or receive them reads them too. So an upgrade can be undone until the
// operator finishes it (`lnc cluster upgrade --finish`).
//
//   level  released build  what it adds
//       1  b5a2e1e (0.1.0)
//       2  ab4d1c9 (0.1.0) positions of consumer groups as record numbers; the `producers` file
//                          with the last batches of each producer; tees whose addresses are judged;
//                          append times that go back with the clock; heartbeats of idle Raft
//                          groups, which nodes send to those that read this level; how leaders
//                          acknowledge, in their reports; topics whose logs do not begin at 0;
//                          nodes that were removed, in snapshots
//       3  7cc3a4d (0.3.0) record batches of Kafka's producers with the times of their records;
//                          dots in names of topics; groups of Kafka's classic protocol; keys of
//                          tokens for SCRAM; quotas; the rights create and describe; deleted
//                          offsets; control batches that delete records; users with passwords
//       4  2b7aa40 (0.4.0) data directories with a uuid of version 10
//                          consumer groups: patterns of topics, members with more than 255 topics,
//                          negative offsets, the protocol of the last commit
//                          flag 8 of FetchPartitions and kind 6 of OffsetLookup between nodes
//                          settings of topics: LogAppendTime, retention as it was set, empty and
//                          long lists; dry runs and assigned replicas in CreateTopicX and SetTopic
//                          frames that name leaders and replicas in sync, which nodes send to those
//                          that read this level
//                          ACLs of Kafka; the address of the client in forwarded requests
//                          write-ahead logs, and the file `deferred` of a log
//                          transactions: their batches, markers, entries, commands and reads
//                          compaction: compacted parts of logs, sparse batches, their messages
//                          GetNodeReports, which nodes send to those that read this level
//                          the file `history`
//       5  (0.5.0)         data directories with a uuid of version 11
//                          transactional ids of more than 255 bytes
//                          resignations of Raft leaders, which nodes send to those that read this
//                          level
//                          committed offsets without a place in bytes, and entries that add it
//                          record batches with several gzip or Snappy streams
//                          frames that pass on which nodes a node reaches, and their leaders, which
//                          nodes send to those that read this level
//                          the flag `only_waits` of FetchPartitions
//                          throttles of moves: their entry, and SetThrottles
//                          entries that mark idle consumer groups, and let them expire
//                          gaps of consumer groups: their entries, and kind 7 of OffsetLookup
//                          the setting `keep.for.groups` of topics
//                          the file `acknowledgements`; authors of changes and Kafka's clients in
//                          the history
//                          clusters with a uuid of version 11; Kafka's names of users; rules for
//                          groups
//                          logins with the tokens of issuers, and the files `issuer-HASH.json`
//                          reads from followers: the flag `for_readers` of Raft's messages, and
//                          read_report
//                          mirrors: their entries and commands, ingest format 7, the origins of
//                          groups, and imported transactional ids
//                          tiered storage: remote parts of logs, their messages, the entries and
//                          commands of the bucket, and all objects in it
//
// A level never goes back. New data directories and new clusters begin with the newest one.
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
/// The version of a data directory's uuid tells the build that made the directory: b5a2e1e wrote 4,
/// ab4d1c9 wrote 8, 7cc3a4d wrote 9, 2b7aa40 wrote 10.
inline constexpr unsigned directory_uuid_version = 11;
/// The newest level that this build knew. No older one has run a cluster that only such directories
/// founded, so the cluster begins with that level.
[[nodiscard]] constexpr std::uint32_t level_of_directory(unsigned uuid_version) noexcept {
  switch (uuid_version) {
  case 8:
    return 2;
  case 9:
    return 3;
  case 10:
    return 4;
  default:
    return uuid_version >= directory_uuid_version ? newest_formats : oldest_formats;
  }
}

} // namespace lance::runtime
