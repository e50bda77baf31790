// Decides whether a request switches the compaction of a topic on or off.
//
// Earlier versions accepted cleanup.policy=compact and kept every record. So the policy alone
// removes nothing: a topic is compacted only while wire::compaction_switch_setting is stored as
// true. The leader plans that setting into the entry, so applying an entry needs no format level.
//
// The function is pure, so any thread may call it.
#pragma once

#include "cluster/metadata/metadata.hpp"

namespace lance::cluster {

/// Returns the members of a request at format level 4 as its entry stores them: with changes of
/// settings instead of `compact`. `current` is null for a topic that is being created.
[[nodiscard]] wire::topic_policy with_compaction_switch(const topic_policy* current,
                                                        wire::topic_policy members);

} // namespace lance::cluster
