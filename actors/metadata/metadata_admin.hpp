// What operators ask of a cluster: to describe it, and to change its nodes, the placement of
// partitions, and how a topic is replicated. Decisions are those of cluster/metadata/topology.
// Private to the metadata actor's source files.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "actors/metadata/metadata_health.hpp"
#include "actors/metadata/metadata_leader.hpp"
#include "actors/metadata/metadata_nodes.hpp"
#include "wire/cluster_commands.hpp"
#include "wire/move_throttles.hpp"

namespace lance::actors {

class metadata_actor::admin_part {
 public:
  /// All of them outlive this.
  admin_part(metadata_actor& actor, const cluster::journal_progress& journal,
             const node_part& nodes, leader_part& leader, health_part& health);

  /// True: the request was about the cluster, and is answered.
  bool handle(const control_request& request);
  /// Answers SetThrottles, which a node that runs alone takes too (metadata_throttles.cpp).
  void set_throttles(const control_request& request);
  /// A node reports the logs that it leads.
  void take(const wire::logs_report& report);
  /// Answers those who wait until a changed topic is replicated as they asked.
  void answer_changes();

 private:
  /// A topic whose leaders may still acknowledge as before.
  struct changed_topic {
    reply_address to;
    topic_id topic;
    std::uint64_t since_ns = 0;
    std::shared_ptr<const caller> who{};
  };

  void change(const reply_address& to, result<cluster::topology_entry> planned,
              const std::string& refusal, std::function<std::string()> answer);
  void describe(const control_request& request, const wire::describe_cluster_request& asked);
  void transfer(const reply_address& to, const wire::leadership_transfer& asked);
  void unfence(const control_request& request, const wire::describe_topic_request& asked);
  [[nodiscard]] bool needs_bucket_without(node_id node) const;
  void drain(const reply_address& to, const wire::drain_node_request& asked);
  void add(const reply_address& to, const wire::add_node_request& asked);
  void remove(const reply_address& to, const wire::named_node& asked);
  void move(const reply_address& to, const wire::move_replicas_request& asked);
  void restore_on(const reply_address& to, cluster::log_placement row, node_id node);
  void recover_group_logs(const reply_address& to, const wire::move_replicas_request& asked);
  void write_throttles(const reply_address& to, const wire::throttle_change& wanted);
  void finish_upgrade(const reply_address& to);
  [[nodiscard]] bool set_replication(const control_request& request,
                                     const wire::topic_change_request& asked);
  /// nullptr: there is none, and the refusal is sent.
  [[nodiscard]] const cluster::log_placement*
  find(const reply_address& to, const std::string& topic, std::uint32_t partition);

  metadata_actor& actor_;
  const member_options& options_;
  const cluster::journal_progress& journal_;
  const node_part& nodes_;
  leader_part& leader_;
  health_part& health_;
  std::vector<changed_topic> unanswered_;
};

} // namespace lance::actors
