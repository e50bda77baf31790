// A backup or an export may come from a cluster with a bucket, and go into one without.
#pragma once

#include <string>

#include "client/admin/admin.hpp"
#include "client/cli/output/context.hpp"

namespace lance::client::cli {

/// Removes remote.storage.enable=true from the policy of a topic that is to be created, if the
/// servers cannot tier it, and says so. The topic's retention stays as it is. The function asks the
/// servers only about a tiered topic, and blocks then.
[[nodiscard]] outcome<> fit_to_bucket(const context& shared, admin& server,
                                      const std::string& topic, wire::topic_policy& policy);

} // namespace lance::client::cli
