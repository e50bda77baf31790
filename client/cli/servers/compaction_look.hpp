// Asks servers what `lnc` shows of compaction beyond the description of a topic. All functions
// block, and an object belongs to one thread.
#pragma once

#include <map>
#include <string>
#include <utility>
#include <vector>

#include "client/admin/admin.hpp"

namespace lance::client::cli {

/// The node that describes a topic knows only its own replicas, and only the leader of a partition
/// knows why dirty records wait. An object asks each leader once, for at most a second.
class leader_compactions {
 public:
  explicit leader_compactions(connection_options servers) : servers_(std::move(servers)) {}

  /// Gives each partition of a compacted topic the status of its leader, if the leader answers.
  void complete(wire::topic_description& topic);

 private:
  using statuses = std::map<std::pair<std::string, std::uint32_t>, wire::compaction_status>;
  const statuses& statuses_at(const std::string& address);

  connection_options servers_;
  std::map<std::string, statuses> by_address_;
};

/// Returns the topics with cleanup.policy=compact that the client may see, with their policies.
[[nodiscard]] outcome<std::vector<wire::topic_info>> topics_with_compact_policy(admin& server);

/// Returns `a (3 GiB), b (17 B)`. A size is left out unless the servers tell it before `until`.
[[nodiscard]] std::string names_with_sizes(connection_options servers,
                                           const std::vector<std::string>& topics, deadline until);

} // namespace lance::client::cli
