// `lance new-cluster --from-bucket` makes an empty data directory that of a single node, with the
// tables and the records that the bucket has of a lost cluster. The command only reads the bucket,
// and so does the node until an adoption.
//
// While the directory has the file `restoring`, no node starts on it, and the command may be
// repeated. The function blocks, on the main thread.
#pragma once

#include <iosfwd>

#include "actors/node/new_cluster.hpp"
#include "cluster/remote/restore_cluster.hpp"

namespace lance::actors {

/// Returns the exit code: 0, also of a report alone; 1 after a failure; 2 where the command cannot
/// work (no bucket is configured, or the directory is not empty).
int run_bucket_restore(const config::config& values, const new_cluster_options& options,
                       std::ostream& out, std::ostream& errors);

/// Returns what a restore of this cluster would find, or why the bucket cannot be read. Progress
/// goes to `errors`.
[[nodiscard]] tl::expected<cluster::remote::restored_cluster, std::string>
preview_bucket_restore(const config::config& values, const std::string& cluster,
                       std::ostream& errors);

} // namespace lance::actors
