// A cut-over stores the producer id, epoch and outcome of the source's transactional ids, so that a
// commit that Flink repeats from a checkpoint gets the response that Kafka would give.
//
// The object lives as long as cut-overs run, and stores only what has changed since its last call.
// One thread owns it. Calls block as those of the source and the target do.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "cluster/mirror/takeover_source.hpp"
#include "cluster/mirror/target_cluster.hpp"

namespace lance::cluster::mirror {

/// A node with 256 MiB of memory holds about five times as many transactional ids.
inline constexpr std::size_t imported_ids_max = 2'000;

/// Reduces a list of more than imported_ids_max ids. Flink uses a transactional id for each subtask
/// and checkpoint, and Kafka keeps it for a week. Two sets of up to imported_ids_max ids remain:
/// those that wrote to the topics most recently, and those with the highest numeric suffixes among
/// ids with the same prefix.
void keep_recent_transactions(std::vector<source_transaction>& listed,
                              const std::map<std::int64_t, std::int64_t>& last_write_ms);

class transaction_import {
 public:
  /// Errors: old_format, if one of the topics has transactions and the source cannot list them.
  [[nodiscard]] call_result<> run(source_topics topics, source_cluster& source,
                                  target_cluster& target);

 private:
  void find_producers(source_topics topics, source_cluster& source);

  std::set<std::string> searched_;      ///< `last_write_ms_` has the producers of these topics.
  std::set<std::string> transactional_; ///< Those of them in which a transaction has ended.
  std::map<std::int64_t, std::int64_t> last_write_ms_; ///< By producer id.
  std::set<std::string> stored_;                       ///< The bytes of each stored row.
};

} // namespace lance::cluster::mirror
