#include "actors/net/silent_clients.hpp"

#include <algorithm>
#include <utility>

#include "runtime/formats.hpp"
#include "runtime/uuid.hpp"

namespace lance::actors {

std::optional<std::uint64_t> silent_clients::see(const nodes_seen& nodes, std::uint64_t now_ns) {
  const auto id = uuid_of(nodes.cluster);
  is_older_cluster_ =
      id && runtime::level_of_directory(version_of(*id)) < runtime::idle_connections_level;
  const auto absent = std::ranges::count(nodes.list, false, &nodes_seen::node::connected);
  if (absent >= 2 && 2 * absent >= std::ssize(nodes.list)) { // One node elects no leader.
    isolated_ns_ = isolated_ns_.value_or(now_ns);
    return std::nullopt;
  }
  const auto since_ns = std::exchange(isolated_ns_, std::nullopt);
  return since_ns && now_ns >= *since_ns + isolation_min_ns ? since_ns : std::nullopt;
}

} // namespace lance::actors
