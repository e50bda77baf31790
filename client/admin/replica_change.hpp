// A server takes a policy with more replicas at once, but answers with a transient refusal until
// enough of them are complete. These functions let a caller tell that refusal from a failure.
#pragma once

#include <string>

#include "client/admin/admin.hpp"

namespace lance::client {

/// Returns options with which admin returns a transient refusal instead of asking again.
[[nodiscard]] connection_options without_retries(connection_options options);

/// Returns whether the topic has the replicas and the mode of `policy`, although set_topic() has
/// returned the refusal in `changed`. The call blocks.
[[nodiscard]] bool waits_for_replicas(admin& server, const std::string& name,
                                      const wire::topic_policy& policy,
                                      const outcome<wire::topic_info>& changed);

} // namespace lance::client
