// The report says what a restore has found in the bucket, and what is lost. All values are plain.
#pragma once

#include <string>
#include <vector>

#include "cluster/remote/restore_log.hpp"

namespace lance::cluster {

struct restored_partition {
  std::string topic{};
  std::uint32_t partition = 0;
  log_outcome found{};
  std::uint64_t moved_offsets = 0; ///< So many committed offsets were beyond the end.
};

struct restore_report {
  uuid cluster{};              ///< The tables are those of this cluster.
  std::uint64_t history = 0;   ///< The state of `__meta` has this history.
  std::uint64_t tables_ms = 0; ///< The state of `__meta` was taken at this Unix time.
  /// Each sentence names a state that could not be used, or a doubt about the choice.
  std::vector<std::string> warnings{};
  std::vector<restored_partition> partitions{}; ///< The partitions ascend by topic and number.
  std::uint64_t topics = 0;
  std::uint64_t users = 0; ///< Tokens count as users.
  std::uint64_t acls = 0;  ///< Access rules count as ACLs.
  std::uint64_t quotas = 0;
  std::uint64_t tees = 0;
  std::uint64_t mirrors = 0;
  std::uint64_t consumer_groups = 0;
  std::uint64_t open_transactions = 0;
  std::uint64_t unknown_folders = 0; ///< The tables have no log for so many folders.
};

} // namespace lance::cluster
