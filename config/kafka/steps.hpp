// The steps of translate(), in their order. Each takes the settings that it translates.
#pragma once

#include "config/kafka/translation.hpp"

namespace lance::config::kafka {

/// The listeners on which Kafka's nodes talk to each other. An absent one has no name.
struct node_listeners {
  listener_section controller{};
  listener_section inter_broker{};
};

/// Sets the node's id and peers. Returns the number of voters, which is 1 for a single node.
std::size_t translate_quorum(translation& to, const loaded& own, const std::string& host);

/// Adds the clients' listeners with their addresses and protocols.
node_listeners translate_listeners(translation& to, const loaded& own, const load_request& request,
                                   bool in_cluster);

/// Sets the stores of the listeners, and in a cluster the security between the nodes.
void translate_tls(translation& to, const loaded& own, const node_listeners& nodes,
                   bool in_cluster);

/// Sets the mechanisms, the users and the authorizer.
void translate_access(translation& to, const loaded& own, const node_listeners& nodes);

/// Sets the defaults of topics, consumer groups and connections.
void translate_defaults(translation& to, const loaded& own, std::size_t voters);

/// Returns the broker's name for the default of a topic's setting, or an empty text.
[[nodiscard]] std::string broker_name_of(std::string_view topic_setting);

/// Rejects the remaining settings of security and retention, and lists the others in one notice.
void report_remaining(translation& to, const loaded& own);

/// Returns "listener.name.NAME.".
[[nodiscard]] inline std::string prefix_of(const listener_section& listener) {
  return dotted("listener.name." + listener.name + '.');
}

/// Returns the name of the listener's own setting if that is present, and else `name`.
[[nodiscard]] inline std::string scoped(const translation& in, const listener_section& listener,
                                        const std::string& name) {
  return in.settings.first_of({prefix_of(listener) + name, name});
}

} // namespace lance::config::kafka
