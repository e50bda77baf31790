#include "cluster/health/impaired_nodes.hpp"

#include <string>

#include "cluster/health/wording.hpp"

namespace lance::cluster {

namespace {

wire::finding impaired_node(node_id node, wire::impairment cause) {
  const auto text = text_of(cause);
  const auto name = name_of(node);
  return about_nodes("node_impaired",
                     std::string{text.label} + ": " + name + " " + std::string{text.problem} +
                         "; other nodes lead where they can",
                     std::string{text.remedy} + "; " + name +
                         " leads again 1 to 10 minutes after the last sign of the fault",
                     {node});
}

} // namespace

impairment_text text_of(wire::impairment cause) noexcept {
  if (cause == wire::impairment::slow_disk)
    return {"slow disk", "needs seconds to flush batches that the other nodes have stored",
            "check its disk, and the limits of its volume: lance doctor"};
  return {"bad links", "sends batches that do not reach the other nodes, although heartbeats do",
          "check the MTU and the packet loss of its network links to the other nodes"};
}

void find_impaired_nodes(const health_facts& facts, std::vector<wire::finding>& to) {
  if (!facts.cluster) {
    if (facts.impaired)
      to.push_back(impaired_node(facts.status.node, *facts.impaired));
    return;
  }
  for (const auto& node : facts.cluster->nodes)
    if (node.condition && node.condition->impaired)
      to.push_back(impaired_node(node.id, *node.condition->impaired));
}

} // namespace lance::cluster
