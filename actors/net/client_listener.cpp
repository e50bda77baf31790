#include "actors/net/client_listener.hpp"

#include <algorithm>

#include "actors/auth/sasl_mechanism.hpp"
#include "actors/messages/group_messages.hpp"
#include "wire/cluster_commands.hpp"
#include "wire/control_json.hpp"

namespace lance::actors {

namespace {

bool has_named_listeners(const nodes_seen::node& node) noexcept {
  return node.listeners && !node.listeners->empty();
}

// Returns whether a response that names each node's first listener is right for this listener.
bool is_first_on_all_nodes(const client_listener& listener, node_id self,
                           const nodes_seen& nodes) noexcept {
  if (nodes.list.empty()) // A node forwards requests before it has read the table of nodes.
    return listener.login == listener_login::optional &&
           listener.name == config::default_listener_name;
  return std::ranges::all_of(nodes.list, [&](const nodes_seen::node& each) {
    return listener.address_of(each.id, self, nodes) == each.address;
  });
}

} // namespace

std::vector<std::string_view> client_listener::offered_mechanisms(bool encrypted) const {
  if (login == listener_login::none)
    return {};
  if (mechanisms.empty())
    return sasl_mechanism_names(encrypted);
  return {mechanisms.begin(), mechanisms.end()};
}

std::string client_listener::mechanism_refusal(bool encrypted) const {
  if (login == listener_login::optional)
    return "the mechanism is not SCRAM-SHA-256, SCRAM-SHA-512, or PLAIN or OAUTHBEARER over TLS";
  if (login == listener_login::none)
    return "the listener " + name + " has no SASL: connect without a login, or to another listener";
  std::string list;
  for (const auto each : offered_mechanisms(encrypted))
    list.append(list.empty() ? "" : ", ").append(each);
  return "the listener " + name + " offers only " + list;
}

std::string_view client_listener::address_of(node_id node, node_id self,
                                             const nodes_seen& nodes) const noexcept {
  // A node that runs alone has no named listeners in `nodes`.
  if (node == self && !alone && login != listener_login::optional)
    return advertised;
  const auto* found = nodes.find(node);
  // The table has only the address of a node's first listener. Until the node has named its
  // listeners, that address may belong to any of them.
  if (found == nullptr ||
      (!found->listeners && std::ranges::any_of(nodes.list, has_named_listeners)))
    return {};
  return found->address_on(name);
}

std::optional<std::string> client_listener::readdressed(wire::command request, byte_view response,
                                                        node_id self,
                                                        const nodes_seen& nodes) const {
  using wire::command;
  if ((request != command::hello && request != command::describe_topic &&
       request != command::describe_cluster) ||
      this == &inner_listener || is_first_on_all_nodes(*this, self, nodes))
    return std::nullopt;
  if (request == command::hello) {
    auto hello = wire::decode_hello_reply(response);
    if (!hello || hello->leaders.empty())
      return std::nullopt;
    for (auto& each : hello->leaders)
      each.address = address_of(each.node, self, nodes);
    std::erase_if(hello->leaders, [](const auto& each) { return each.address.empty(); });
    return wire::encode(*hello);
  }
  if (request == command::describe_topic) {
    auto topic = wire::decode_topic_description(response);
    if (!topic)
      return std::nullopt;
    for (auto& each : topic->partitions)
      if (each.leader)
        each.leader_address = address_of(*each.leader, self, nodes);
    return wire::encode(*topic);
  }
  auto all = wire::decode_cluster_description(response);
  if (!all)
    return std::nullopt;
  for (auto& each : all->nodes)
    each.client = address_of(each.id, self, nodes);
  return wire::encode(*all);
}

} // namespace lance::actors
