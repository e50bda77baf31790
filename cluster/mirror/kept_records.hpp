// Tells the fetcher which records a mirrored topic keeps for the groups of `--keep-for`, although
// the source has deleted them. One thread owns the object. A call may block as those of the target
// do.
#pragma once

#include <map>
#include <string>
#include <tuple>

#include "cluster/mirror/target_cluster.hpp"

namespace lance::cluster::mirror {

class kept_records {
 public:
  /// Returns the first offset that one of the topic's groups has not committed. A group whose
  /// offset is unknown keeps all records.
  [[nodiscard]] std::int64_t first_kept(const mirror_tables& tables, const source_partition& at,
                                        target_cluster& target);

 private:
  std::map<std::tuple<topic_id, std::uint32_t, std::string>, std::int64_t> offsets_;
  std::uint64_t due_ns_ = 0;
};

} // namespace lance::cluster::mirror
