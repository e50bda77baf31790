// `lance dev -n 3`: a cluster to try things on, of this program's own processes on loopback. All of
// them lie in one directory that goes with them, and end when this process does, however it ends.
#pragma once

#include <string>
#include <vector>

#include "actors/node/dev_node.hpp"

namespace lance::actors {

/// What one of the nodes is started with; `peer_ports` of all of them, by their order.
[[nodiscard]] std::vector<std::string> words_of_dev_member(std::size_t number,
                                                           const std::vector<unsigned>& peer_ports,
                                                           const std::string& directory,
                                                           const flag_values& given);

/// Comments for people, and the line that makes `lnc` talk to the cluster. `nodes`: host:port.
/// `http` is the address of one node's console.
[[nodiscard]] std::string greeting_of_dev_cluster(const std::vector<std::string>& nodes,
                                                  const std::string& http,
                                                  const std::string& directory);

/// Blocks until SIGINT or SIGTERM, until the terminal in whose foreground it runs is closed, or
/// until a node exits by itself. The program's exit code.
int run_dev_cluster(unsigned nodes, const flag_values& given);

} // namespace lance::actors
