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
//       5  76962d8 (0.5.0) data directories with a uuid of version 11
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
//       6  (0.6.0)         data directories and clusters with a uuid of version 12
//                          recovery: the lineage of a cluster, rewinds and lost logs in `__meta`;
//                          checkpoints in the bucket
//                          uploaded ends of logs, in ReportLogs and in `__meta`
//                          reset marks of committed offsets in `__groups`
//                          term queries, which nodes send to those that read this level
//                          urgent appends, which followers take on a full disk
//                          the setting `lance.retention.rule` of topics
//                          the setting `lance.producer.id.expiration.ms` of topics
//                          the setting `lance.inherited` of topics
//                          consumer groups: their settings; members of both of Kafka's protocols
//                          events, starts and habits of consumer groups, and their changes in the
//                            history
//                          replication factors of single partitions
//                          mirrors: the source's offset beside a committed one, further kinds of
//                            marks, the step `quieting` before `sealing`, reports of forwarders
//                          the entry with a source's choice for tokens without groups
//
// A level never goes back. New data directories and new clusters begin with the newest one.
//
// This file changes with every feature, so include it only for the newest level. The constants of
// the released levels are in released_formats.hpp.
#pragma once

#include <cstdint>

#include "runtime/format_range.hpp"
#include "runtime/released_formats.hpp"

namespace lance::runtime {

inline constexpr std::uint32_t recovery_level = 6;
inline constexpr std::uint32_t migration_level = 6;
inline constexpr std::uint32_t partition_factor_level = 6;
inline constexpr std::uint32_t inherited_settings_level = 6;
inline constexpr std::uint32_t group_configs_level = 6;
inline constexpr std::uint32_t mixed_groups_level = 6;
inline constexpr std::uint32_t term_queries_level = 6;
inline constexpr std::uint32_t producer_expiration_level = 6;
inline constexpr std::uint32_t urgent_appends_level = 6;
/// The lookup of the newest record takes the record at which it starts.
inline constexpr std::uint32_t newest_record_from_level = 6;
/// Clusters that were founded at this level close idle connections of Kafka's clients by default.
inline constexpr std::uint32_t idle_connections_level = 6;
/// Clusters that were founded at this level also give retention.bytes Kafka's meaning by default.
inline constexpr std::uint32_t retention_rule_level = 6;
/// In clusters that were founded at this level, a token without its groups matches their DENYs.
inline constexpr std::uint32_t missing_groups_level = 6;

/// The version of a data directory's uuid tells the build that made the directory: b5a2e1e wrote 4,
/// ab4d1c9 wrote 8, 7cc3a4d wrote 9, 2b7aa40 wrote 10, 76962d8 wrote 11.
inline constexpr unsigned directory_uuid_version = 12;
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
  case 11:
    return 5;
  default:
    return uuid_version >= directory_uuid_version ? newest_formats : oldest_formats;
  }
}
/// Returns the uuid version of the build whose newest level is `level`.
[[nodiscard]] constexpr unsigned uuid_version_of_level(std::uint32_t level) noexcept {
  return level <= oldest_formats ? 4 : directory_uuid_version - (newest_formats - level);
}

} // namespace lance::runtime
