#include "client/admin/replica_change.hpp"

#include <algorithm>

namespace lance::client {

connection_options without_retries(connection_options options) {
  options.retry.first = options.retry.longest = 2 * options.request_timeout;
  return options;
}

bool waits_for_replicas(admin& server, const std::string& name, const wire::topic_policy& policy,
                        const outcome<wire::topic_info>& changed) {
  if (changed || changed.error().code != errc::forward_failed)
    return false;
  const auto cluster = server.describe_cluster({.topic = name});
  return cluster && !cluster->logs.empty() &&
         std::ranges::all_of(cluster->logs, [&](const wire::cluster_log& log) {
           return log.mode == policy.mode.value_or(log.mode) &&
                  log.replicas_wanted == policy.replicas.value_or(log.replicas_wanted);
         });
}

} // namespace lance::client
