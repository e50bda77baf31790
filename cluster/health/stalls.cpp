#include "cluster/health/stalls.hpp"

#include <string>

#include "cluster/health/wording.hpp"

namespace lance::cluster {

namespace {

wire::finding stalled_node(node_id node, wire::stall_cause cause, bool lacks_cpu) {
  const auto text = text_of(cause, lacks_cpu);
  const auto name = name_of(node);
  return about_nodes("stalled", "stalled: on " + name + ", " + std::string{text.problem},
                     std::string{text.remedy} + "; the event requests_stalled in the log of " +
                         name + " has details",
                     {node});
}

} // namespace

stall_text text_of(wire::stall_cause cause, bool lacks_cpu) noexcept {
  using wire::stall_cause;
  constexpr std::string_view more_cpu = "the node lacks CPU: raise its CPU limit, stop other "
                                        "programs on its machine, or lower the load";
  const std::string_view unexplained =
      lacks_cpu ? more_cpu
                : "check the CPU of all nodes; if they have enough, no other finding explains it "
                  "and it lasts, restart the node and report it as a bug";
  switch (cause) {
  case stall_cause::lane:
    return {
        "a thread that serves clients does not run",
        lacks_cpu
            ? more_cpu
            : "check the CPU limit, memory and disk of the node; if it lasts, restart the node"};
  case stall_cause::disk_writes:
    return {"batches wait for the disk", "check the disk: lance doctor"};
  case stall_cause::disk_reads:
    return {"reads wait for the disk", "check the disk: lance doctor"};
  case stall_cause::reply_buffers:
    return {"reads wait for reply buffers",
            "find the consumers that take their replies slowly, or raise io.buffer_bytes"};
  case stall_cause::replicas:
    return {"batches wait for a majority of their replicas",
            "check the disks of the other nodes, and the network to them"};
  case stall_cause::network_memory:
    return {"connections wait for memory",
            "find the clients that send more than the node can store, or raise io.buffer_bytes"};
  case stall_cause::read:
    return {"reads get no answer", unexplained};
  case stall_cause::commit:
    return {"batches get no acknowledgement", unexplained};
  case stall_cause::request:
    break;
  }
  return {"requests get no answer", unexplained};
}

void find_stalls(const health_facts& facts, std::vector<wire::finding>& to) {
  if (!facts.cluster) {
    if (facts.stall)
      to.push_back(stalled_node(facts.status.node, *facts.stall, facts.lacks_cpu));
    return;
  }
  for (const auto& node : facts.cluster->nodes)
    if (node.condition && node.condition->stall)
      to.push_back(stalled_node(node.id, *node.condition->stall, node.condition->lacks_cpu));
}

void find_repeated_elections(const health_facts& facts, std::vector<wire::finding>& to) {
  std::vector<node_id> nodes;
  if (facts.cluster) {
    for (const auto& node : facts.cluster->nodes)
      if (node.condition && node.condition->elections_repeat)
        nodes.push_back(node.id);
  } else if (facts.elections_repeat) {
    nodes.push_back(facts.status.node);
  }
  if (nodes.empty())
    return;
  to.push_back(about_nodes("elections_repeat",
                           "repeated elections: " + nodes_named(nodes) +
                               (nodes.size() == 1 ? " loses" : " lose") +
                               " the same leaderships again and again",
                           "check the CPU limit and the load of all nodes (lance doctor), then the "
                           "network between them; the event leadership_lost has the cause",
                           nodes));
}

} // namespace lance::cluster
