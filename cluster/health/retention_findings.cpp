#include "cluster/health/retention_findings.hpp"

#include "cluster/health/cluster_view.hpp"
#include "cluster/health/wording.hpp"
#include "runtime/formats.hpp"

namespace lance::cluster {

void find_retention_problems(const health_facts& facts, std::vector<wire::finding>& to) {
  const auto& topics = facts.without_retention_rule;
  if (topics.empty() || facts.status.formats < runtime::retention_rule_level)
    return;
  to.push_back(advice(about(
      "retention_rule_unset",
      "retention.bytes is an upper limit, as before version 0.6.0, so retention deletes records "
      "that Kafka would keep: " +
          some_of(topics),
      "to keep at least this size, which takes up to segment.bytes more for each partition: lnc "
      "topic set TOPIC --setting lance.retention.rule=at-least. The value at-most keeps the upper "
      "limit, and ends this warning too. For future topics, set retention.rule on all nodes",
      topics)));
}

} // namespace lance::cluster
