// Stores anchors of a LANCE source's byte offsets while its topics follow, and translates offsets
// with them. cluster/mirror/offset_translation.hpp explains the calculation.
//
// Each anchor is a mark of the link. Its key has the local topic id, the partition u32, the record
// i64, the source's byte offset u64, and a byte that is 1 for a log start.
//
// All calls block, and run on the thread that owns the target.
#pragma once

#include <cstdint>
#include <string>

#include "actors/mirror/kafka_source.hpp"
#include "actors/mirror/local_target.hpp"
#include "wire/mirror_translation.hpp"

namespace lance::actors::mirror {

class anchor_task {
 public:
  /// Stores anchors for the partitions that have changed, and removes those of deleted topics. A
  /// failure only makes translations less precise until a later step succeeds.
  void step(const wire::mirror_link& link, const source_means& means, local_target& target);

 private:
  std::uint64_t charged_until_ns_ = 0; ///< State of the rate limit.
  std::string next_topic_;             ///< First topic for which the previous step had no time.
};

/// Handles mirror_question::translate. Asks the source, and uses the anchors if that fails.
[[nodiscard]] cluster::mirror::call_result<wire::translated_offset>
translate_offset(const wire::ask_mirror_request& asked, const source_means& means,
                 local_target& target);

} // namespace lance::actors::mirror
