// This class creates, finds and lifts the fences of topics at the source. One round of a take-over
// uses one object, which asks each broker for its ACLs at most once. Calls block as those of the
// source do.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "cluster/mirror/source_cluster.hpp"

namespace lance::cluster::mirror {

/// Says what the source needs before a topic without any ACL can be fenced.
[[nodiscard]] std::string first_acl_advice(const std::string& topic, default_access usual);

class takeover_fences {
 public:
  explicit takeover_fences(source_cluster& source) : source_(source) {}

  /// Returns whether the fence exists. Errors: no_fence, if the source has no authorizer, or if a
  /// new fence would lock out the readers.
  [[nodiscard]] call_result<bool> exists(const std::string& topic);
  /// Fails as exists() does, and also if no response could prove that the fence holds.
  [[nodiscard]] call_result<> is_possible(const source_topic& topic);
  /// Sets the brokers that authorize a batch and forward it to its leader, as LANCE's nodes do.
  void set_forwarders(std::vector<std::int32_t> brokers) { forwarders_ = std::move(brokers); }
  /// Succeeds if each forwarder and each leader of a partition of the topic shows the fence.
  [[nodiscard]] call_result<> holds(const source_topic& topic);
  [[nodiscard]] call_result<> create(const std::vector<std::string>& topics);
  [[nodiscard]] call_result<> lift(const std::vector<std::string>& topics);

 private:
  [[nodiscard]] const call_result<std::vector<wire::acl>>& acls_at(std::int32_t broker);

  source_cluster& source_;
  std::optional<default_access> default_;
  std::vector<std::int32_t> forwarders_;
  std::map<std::int32_t, call_result<std::vector<wire::acl>>> acls_;
};

} // namespace lance::cluster::mirror
