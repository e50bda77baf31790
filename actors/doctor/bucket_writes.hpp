// The checks of `lance doctor` that write to the bucket. They send each kind of request that
// uploads, a restore and an adoption use, for objects in a random folder below `doctor/`.
#pragma once

#include "actors/doctor/bucket_check.hpp"
#include "actors/remote/scheduler_thread.hpp"
#include "config/config.hpp"

namespace lance::actors::doctor {

struct write_checks {
  bucket_check objects{"bucket_objects", "A node writes, reads, lists and deletes objects."};
  bucket_check guards{"bucket_guards",
                      "The store should keep two clusters from both taking the bucket, and must "
                      "refuse an upload that was corrupted on its way."};
  bucket_check segment{"bucket_segment", "A node uploads each segment with a single PUT."};
};

/// Blocks. Deletes its objects, or warns that they stay.
[[nodiscard]] write_checks try_writes(remote::scheduler_thread& thread,
                                      const config::config& values);

} // namespace lance::actors::doctor
