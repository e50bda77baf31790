// What `lance new-cluster` tells before it does anything: what a stopped node has, what may be
// missing, and what the other nodes must never do again.
//
// Plain values and text; any thread.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "runtime/types.hpp"

namespace lance::cluster::remote {
struct restore_report;
}

namespace lance::actors {

struct topic_left {
  std::string name;
  std::uint32_t partitions = 0;
  std::vector<std::uint32_t> missing; ///< partitions without a replica here: they begin empty
  std::uint64_t records = 0;
  std::uint64_t newest_ns = 0; ///< when the newest record was appended; 0: there is none
  /// Other nodes had replicas, too, and may have acknowledged later records.
  bool may_lack_newest = false;
};

/// The bucket has later records of this partition than the node's replica.
struct lagging_partition {
  std::string name;
  record_number local_end;
  record_number uploaded_end;
};

struct new_cluster_report {
  std::string data_dir;
  node_id node;
  std::string cluster; ///< the uuid of the one that is given up; empty: the node is alone already
  std::vector<node_id> others;
  std::vector<topic_left> topics; ///< by name
  std::uint64_t consumer_groups = 0;
  std::uint64_t tokens = 0;
  std::uint64_t rules = 0;
  std::uint64_t tees = 0;
  std::uint64_t mirrors = 0;   ///< The member counts the links.
  bool has_bucket = false;     ///< The new cluster only reads it, until an adoption.
  std::uint64_t tables_ns = 0; ///< when the newest change of topics, tokens and rules came here
  bool done = false;           ///< the node has its own cluster now; else nothing was changed
  std::vector<lagging_partition> lagging;
  bool restores_lagging = false; ///< Whether those are restored, which needs format level 6.
  std::vector<std::string> unknown_partitions; ///< Only the bucket knows these, and has records.
  std::string bucket_error;                    ///< Why the bucket was not compared with the node.
};

[[nodiscard]] std::string text_of(const new_cluster_report& report);
/// One line.
[[nodiscard]] std::string json_of(const new_cluster_report& report);

/// With --from-bucket the command reports this instead.
struct bucket_restore_report {
  const cluster::remote::restore_report& found;
  std::string data_dir{};
  std::string url{};
  node_id node{};
  bool done = false;        ///< The directory is filled. Otherwise nothing was changed.
  std::string advertised{}; ///< network.advertised of the configuration.
};

[[nodiscard]] std::string text_of(const bucket_restore_report& report);
[[nodiscard]] std::string json_of(const bucket_restore_report& report);

} // namespace lance::actors
