// Asks the nodes how they stand with the bucket of tiered storage, and changes its owner. The
// functions block, for the request timeout at most.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "client/admin/admin.hpp"
#include "wire/bucket_commands.hpp"
#include "wire/remote_report.hpp"

namespace lance::client {

struct remote_node_report {
  node_id node{};
  std::optional<wire::remote_report> report{};
  std::string error{}; ///< Without a report, the sentence says why the node has sent none.
  static void layout(auto& self, auto& io) {
    io("node", self.node);
    io("report", self.report, {.sparse = true});
    io("error", self.error, {.sparse = true});
  }
};

/// Returns one entry for each node. Errors: not_authorized without the right to describe the
/// cluster; unsupported if all nodes are older than tiered storage.
[[nodiscard]] outcome<std::vector<remote_node_report>> ask_remote_reports(admin& servers);

/// Adopts the bucket, or gives up the kept objects. After a lost connection the outcome is unknown.
[[nodiscard]] outcome<wire::bucket_changed> change_bucket(admin& servers,
                                                          const wire::bucket_change& wanted);

/// The node that describes a topic knows only its own replicas, and only a leader knows what it has
/// uploaded. The function replaces `remote` and `bytes` of each partition by those of its leader.
/// The result has a sentence for each node that has not answered.
std::vector<std::string> add_remote_parts(admin& servers, wire::topic_description& topic);

/// Returns whether the topic is tiered, or the description shows that it has objects in the bucket.
[[nodiscard]] bool uses_bucket(const wire::topic_description& topic) noexcept;

} // namespace lance::client
