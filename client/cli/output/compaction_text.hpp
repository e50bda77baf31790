// Puts the state of compaction into the words of `lnc topic describe`.
//
// The functions are pure, so any thread may call them.
#pragma once

#include "client/cli/output/table.hpp"
#include "wire/control_json.hpp"

namespace lance::client::cli {

/// Adds whether compaction is on, if the topic has cleanup.policy=compact.
void add_compaction(fact_lines& to, const wire::topic_info& topic);
/// Adds the last pass of a partition, what waits for the next one, and why.
void add_compaction(fact_lines& to, const wire::compaction_status& status);

} // namespace lance::client::cli
