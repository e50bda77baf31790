// Compares a listing of a log's folder with the replica's manifest and local segments.
//
// The task runs on the scheduler's thread, and reads the disk on its workers. It holds one page of
// the listing and of the manifest at a time, however long the log is.
#pragma once

#include "cluster/remote/object_store.hpp"
#include "cluster/remote/segment_job.hpp"

namespace lance::cluster::remote {

/// Returns just enough metadata for the object's key and size, from the last index entry. If that
/// entry is corrupted, the key matches no object, and an upload computes the correct key. Blocks.
[[nodiscard]] result<storage::remote::segment_metadata>
read_key_metadata(storage::disk& files, const storage::remote::object_source& source,
                  const storage::segment_facts& facts);

/// Runs a job of segment_work::audit, and fills in the outcome. Returns false if the store fails.
task<bool> audit_segments(runtime::task_scheduler& scheduler, bucket_client bucket,
                          storage::disk& files, const segment_job& job, segment_outcome& outcome);

} // namespace lance::cluster::remote
