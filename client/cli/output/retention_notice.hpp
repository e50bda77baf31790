// What a retention means, in words: `--max-age 7` is seven seconds, and that of another system may
// be in milliseconds. And what a shortened one deletes, while it can still be undone.
#pragma once

#include <string>

#include "client/admin/retention.hpp"
#include "client/cli/output/context.hpp"
#include "wire/control_json.hpp"

namespace lance::client::cli {

/// After a change: what the topic's retention will delete, if the server says that it was
/// shortened. `before`: the policy until then; `changed`: what the command changed of it. False:
/// nothing to say.
bool tell_of_deletion(const context& shared, const wire::topic_info& now,
                      const wire::topic_policy& before, const wire::topic_policy& changed);

/// Warns if the change has switched tiering off, and names the command that undoes the change.
void tell_of_ended_tiering(const context& shared, const wire::topic_info& now,
                           const wire::topic_policy& before, const wire::topic_policy& changed);

/// Says so if the topic has cleanup.policy=compact, and waits for `lnc topic set --compact`.
void tell_of_waiting_compaction(const context& shared, const wire::topic_info& topic);

/// Warns if the change has switched compaction on for a topic with records, and names the command
/// that undoes the change. Also says whether the limits of age and size hold beside compaction, and
/// what more partitions mean for keys.
void tell_of_compaction(const context& shared, const wire::topic_info& now,
                        const wire::topic_policy& before, const wire::topic_policy& changed);

} // namespace lance::client::cli
