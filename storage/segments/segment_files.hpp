// The slow deeds around a segment's files: made ready ahead, taken into use, closed. They block;
// logs run them on a helper thread where there is one.
#pragma once

#include <memory>
#include <string>

#include "storage/disk/file.hpp"
#include "storage/segments/segment.hpp"

namespace lance::storage {

/// A log's directory comes with its first segment. On return its name and that of its topic's
/// directory are durable, also if another log of the topic makes them now, or an earlier start did.
/// A missing data directory is not made: it was deleted or moved away. Errors: io_failed.
result<> make_log_directory(disk& door, const std::string& directory);

/// Makes next.spare anew: empty, `bytes` allocated, the first `zero_bytes` of them zero-written.
/// Errors: io_failed (ENOSPC: the spare is removed again, its space is free). Without `sync` the
/// first flush makes its size durable.
result<std::unique_ptr<file>> prepare_spare(disk& door, const std::string& directory,
                                            std::uint64_t bytes, std::uint64_t zero_bytes,
                                            bool direct, bool sync);

/// Makes next.spare of a recycled file (its present name durable): `bytes` allocated, marked
/// (recycled.hpp), its old blocks left as they are. Errors: io_failed (the file is removed then).
result<std::unique_ptr<file>> prepare_recycled(disk& door, const std::string& directory,
                                               const std::string& name, log_id log,
                                               std::uint64_t bytes, bool direct);

/// Space for `bytes` in an active segment's file. One that was recycled keeps its mark at its end,
/// so that recovery still knows the old batches behind the log's end for what they are. Errors:
/// io_failed.
result<> extend_segment(file& data, log_id log, std::uint64_t bytes, bool recycled);

/// Gives the spare the name of the segment; durable on return. May be tried again after a failure.
/// Returns the segment's empty index file, or null when that could not be made (it is derived).
result<std::unique_ptr<file>> activate_spare(disk& door, const std::string& directory,
                                             segment_id segment);

/// The active segment is written to again. `sync`: for the first time since the log was opened, so
/// what an earlier process changed in the directory is made durable first; a segment that it cut
/// off must not return behind new batches. Returns the index file, which holds `entries`; null when
/// there is none to continue. Errors: io_failed.
result<std::unique_ptr<file>> resume_segment(disk& door, const std::string& directory,
                                             segment_id segment, std::size_t entries, bool sync);

/// Ends an active segment: exact size, whole index, closed name. All durable on return. Returns the
/// index, mapped. May be tried again after a crash, and with `again` after a failure.
result<std::unique_ptr<mapping>> close_segment(disk& door, const std::string& directory, log_id log,
                                               const segment_facts& facts, file& data,
                                               const index_view& index, std::size_t sound_entries,
                                               bool again = false);

} // namespace lance::storage
